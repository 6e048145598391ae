// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Replication
internal import Store
internal import Synchronization

/// The nodes and the cluster's settings, for timers that need them often. They are read again after each write.
final class Roster: Sendable {
    private struct Reading {
        var nodes: [NodeRow]
        var meta: MetaRow
        var until: Int64
    }

    /// A repair can replace the state without changing its index.
    private static let ageMilliseconds: Int64 = 5_000

    private let core: CoreOwner
    private let last: Mutex<Reading?> = Mutex(nil)

    init(_ core: CoreOwner) { self.core = core }

    func current() async throws -> (nodes: [NodeRow], meta: MetaRow) {
        let (index, now): (UInt64, Int64) = (core.proposals.appliedIndex, Clock.monotonic())
        if let known = last.withLock({ $0 }), known.meta.appliedIndex == index, now < known.until {
            return (known.nodes, known.meta)
        }
        let (nodes, meta) = try await core.state.read { (try $0.nodes(), try $0.meta()) }
        last.withLock { $0 = Reading(nodes: nodes, meta: meta, until: now + Self.ageMilliseconds) }
        return (nodes, meta)
    }
}
