// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

/// The project of `up --archive`. It is unpacked and checked like an upload, and can read no other file. Blocks.
package struct ArchivedProject: Sendable {
    package let directory: String
    package let notes: [String]
    package private(set) var files: LocalFiles = LocalFiles.machine

    /// - Parameters:
    ///   - scratch: a private directory with the archive in its file `upload`.
    ///   - name: for a project that is not in a directory of its own.
    ///   - others: files of the user that it may read too.
    package init(in scratch: String, name: String, others: [String]) throws {
        let job: ProjectJob = ProjectJob(app: ObjectKey(namespace: "", name: ""), origin: .archive, directory: scratch)
        do { notes = try ProjectArchive.unpack(job).notes } catch let problem as Problem {
            throw CLIError.usage(problem.detail, hint: problem.hint)
        }
        let unpacked: String = ProjectFolder.unwrapped(job)
        // A path with `..` must not pass for a path of the nodes.
        let parent: String = scratch + String(repeating: "/_", count: 32)
        let directory: String = "\(parent)/\(unpacked == job.folder ? name : PathText.name(of: unpacked))"
        try createDirectories(parent)
        try FileManager.default.moveItem(atPath: unpacked, toPath: directory)
        self.directory = directory
        let outer: LocalFiles = LocalFiles.real
        @Sendable func owner(_ path: String) -> LocalFiles? {
            others.contains(path) ? outer : ConfinedFiles.isInside(path, directory) ? LocalFiles.machine : nil
        }
        files.folder = scratch
        files.access = FileAccess(
            kind: { owner($0)?.kind($0) ?? .missing },
            read: { (path: String) throws(FileAccess.Failure) -> [UInt8] in
                guard let owner: LocalFiles = owner(path) else { throw FileAccess.Failure("it is outside the archive") }
                return try owner.access.read(path)
            })
    }
}
