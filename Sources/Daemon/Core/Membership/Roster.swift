// SPDX-License-Identifier: Apache-2.0
internal import Replication
internal import Store
internal import Synchronization

/// The nodes and the cluster's settings, for timers that need them often. They are read again after each write.
final class Roster: Sendable {
    private struct Reading {
        var nodes: [NodeRow]
        var meta: MetaRow
        var mark: StateMark
    }

    private let core: CoreOwner
    private let last: Mutex<Reading?> = Mutex(nil)

    init(_ core: CoreOwner) { self.core = core }

    func current() async throws -> (nodes: [NodeRow], meta: MetaRow) {
        if let known = last.withLock({ $0 }), known.mark.isCurrent { return (known.nodes, known.meta) }
        let mark: StateMark = StateMark(core.proposals, milliseconds: 5_000)
        let (nodes, meta) = try await core.state.read { (try $0.nodes(), try $0.meta()) }
        last.withLock { $0 = Reading(nodes: nodes, meta: meta, mark: mark) }
        return (nodes, meta)
    }
}
