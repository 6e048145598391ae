// SPDX-License-Identifier: Apache-2.0
package import Workers

/// The `TreeMirror` of each volume of a snapshot, in a worker, because it has an entry for each file. All calls block.
package struct MirrorWorker: Sendable {
    package struct Job: WorkerJob {
        private struct FreezeIsOver: Error {}

        fileprivate var volumes: [Volume]

        package func run(_ daemon: WorkerLink, files: [Int32]) throws {
            let mirrors = try volumes.map { try TreeMirror(of: $0.source, in: $0.directory, bytes: $0.bytes) }
            try daemon.send(mirrors.map(\.path))
            while true {
                let end = try (daemon.receive() as Update).endOfFreeze
                var passes: [TreeMirror.Pass]?
                do {
                    passes = try mirrors.map { mirror in
                        try mirror.update(isFrozen: end != nil) {
                            try daemon.checkCancellation()
                            if let end, ContinuousClock.now > end { throw FreezeIsOver() }
                        }
                    }
                } catch is FreezeIsOver {}
                try daemon.send(passes)
            }
        }
    }

    fileprivate struct Volume: Codable {
        var source: String
        var directory: String
        var bytes: Int
    }

    private struct Update: Codable { var endOfFreeze: ContinuousClock.Instant? }

    /// The directories with the copies.
    package let paths: [String]
    private let worker: Worker

    /// - Parameter volumes: the arguments of each `TreeMirror`.
    package init(_ volumes: [(source: String, directory: String, bytes: Int)], share: String?) throws {
        worker = try Worker(Job(volumes: volumes.map(Volume.init)), share: share)
        paths = try worker.answer()
    }

    /// - Parameter end: when the freeze is over; nil if the apps are running.
    /// - Returns: nil if the freeze was over first. The update can then be repeated.
    package func update(until end: ContinuousClock.Instant?, check: () throws -> Void) throws -> [TreeMirror.Pass]? {
        try worker.answer(to: Update(endOfFreeze: end), isUrgent: end != nil, check: check)
    }
}
