// SPDX-License-Identifier: Apache-2.0
internal import Glibc
package import Workers

/// The `TreeSnapshot` of each volume that is copied at one instant, in a worker, because it has an entry for each file.
/// The snapshots end with its last reference. All calls block.
package struct SnapshotWorker: Sendable {
    /// The arguments of a `TreeSnapshot`.
    package struct Volume: Codable, Sendable {
        var source: String
        var directory: String
        var busy: Set<UInt>
        var baseline: Int

        package init(source: String, directory: String, busy: Set<UInt>, baseline: Int) {
            (self.source, self.directory, self.busy, self.baseline) = (source, directory, busy, baseline)
        }
    }

    fileprivate enum Step: Codable {
        case update(endOfFreeze: ContinuousClock.Instant?)
        case mount
        case losses
    }

    package struct Job: WorkerJob {
        private struct FreezeIsOver: Error {}

        fileprivate var volumes: [Volume]

        package func run(_ daemon: WorkerLink, files: [Int32]) throws {
            let descriptors: Int = sysconf(Int32(_SC_OPEN_MAX)) * 3 / 4 / volumes.count
            let trees: [TreeSnapshot] = try volumes.map {
                try TreeSnapshot(
                    of: $0.source, in: $0.directory, busy: $0.busy, baseline: $0.baseline, descriptors: descriptors)
            }
            var mounts: [SnapshotMount] = []
            while true {
                switch try daemon.receive() as Step {
                case .update(let end): try daemon.send(try update(trees, until: end, daemon))
                case .mount:
                    mounts = try trees.map { try $0.mount() }
                    try daemon.send(mounts.map(\.path))
                case .losses: try daemon.send(mounts.map(\.loss))
                }
            }
        }

        private func update(_ trees: [TreeSnapshot], until end: ContinuousClock.Instant?, _ daemon: WorkerLink) throws
            -> [TreeSnapshot.Pass]?
        {
            do {
                return try trees.map { tree in
                    try tree.update(isFrozen: end != nil) {
                        try daemon.checkCancellation()
                        if let end, ContinuousClock.now > end { throw FreezeIsOver() }
                    }
                }
            } catch is FreezeIsOver { return nil }
        }
    }

    private let worker: Worker

    package init(_ volumes: [Volume], share: String?) throws {
        worker = try Worker(Job(volumes: volumes), share: share)
    }

    /// - Parameter end: when the freeze is over; nil if the apps are running.
    /// - Returns: nil if the freeze was over first. The update can then be repeated.
    package func update(until end: ContinuousClock.Instant?, check: () throws -> Void) throws -> [TreeSnapshot.Pass]? {
        try worker.answer(to: Step.update(endOfFreeze: end), isUrgent: end != nil, check: check)
    }

    /// From here on it stays urgent, because apps wait for it when they open a file.
    /// - Returns: the root of each `SnapshotMount`.
    package func mount() throws -> [String] { try worker.answer(to: Step.mount, isUrgent: true) }

    package func losses() throws -> [SnapshotMount.Loss?] { try worker.answer(to: Step.losses, isUrgent: true) }
}
