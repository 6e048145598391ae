// SPDX-License-Identifier: Apache-2.0
package import Workers

/// The steps on a standby that hold the whole manifest of a copy in memory. Only the daemon writes the ledger.
package struct ManifestJob: WorkerJob {
    enum Step: Codable { case applyJournal, buildTree }

    var step: Step
    var base: CopyState
    var store: String

    /// Blocks.
    func perform() throws {
        do { _ = try Worker.run(self, share: Worker.share, isUrgent: step == .buildTree) as Bool } catch {
            throw DeltaError(error.reason)
        }
    }

    package func run(_ daemon: WorkerLink, files: [Int32]) throws {
        let copy = try StoredCopy(base, in: CopyStore(path: store))
        switch step {
        case .applyJournal: try copy.applyJournal()
        case .buildTree:
            try TreeBuilder.build(
                try copy.manifest(), objects: copy.objects, in: try copy.directory.ensureDirectory("tree.new"))
        }
        try daemon.send(true)
    }
}
