// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
internal import Model
internal import Raft
internal import Replication
internal import ServiceLifecycle
package import Sessions
internal import StandbyPlan
package import Store
internal import Synchronization
package import VolumeData
internal import VolumeDelta

/// Runs this node's part in volume standbys: as a source and as a standby. `StandbyController` has the leader's part.
package final class StandbyService: Service {
    private let host: StandbyHost
    private let backend: NodeBackend
    private let clocks: NodeClocks = NodeClocks()
    private let senders: Mutex<[String: ChangeSession]> = Mutex([:])

    package init(host: StandbyHost, backend: NodeBackend) {
        self.host = host
        self.backend = backend
    }

    package func register(_ sessions: ServedSessions, reports: StandbyReports) {
        reports.connect { [weak self] in try await self?.statuses() ?? [:] }
        backend.calls.register(StandbyCall.self) { [self] call, member in
            switch call {
            case .standbyClock: return .init(clock: NodeClocks.own)
            case .standbyLeases:
                let (all, caller): ([StoredStandby], NodeID) = try await read(for: member)
                let allowed: [StoredStandby] = all.filter {
                    $0.record.grantor == host.node && $0.allowsLease(for: caller)
                }
                return .init(granted: allowed.map(\.record.id))
            case .standbyChanges(let request):
                return .init(session: try await sessions.add(try await open(request, for: member), for: member))
            }
        }
    }

    package func alerts() async throws -> [Alert] {
        try await Standbys(backend).standbyViews(clocks).compactMap(\.alert)
    }

    private func statuses() async throws -> [ObjectKey: StandbyStatus] {
        var all: [ObjectKey: StandbyStatus] = [:]
        for view in try await Standbys(backend).standbyViews(clocks) { all[view.key] = view.status }
        guard !all.isEmpty else { return all }
        for standby in try await leased() where await host.fence.hasExpired(standby.record) {
            all[standby.volume]?.reason = NodeFence.expired
        }
        return all
    }

    /// After a restart, the local state can be older than one that this node has acted on.
    private var isConfirmed: Bool { backend.core.isConfirmed.withLock { $0 } }

    private func read(for member: MemberID) async throws -> ([StoredStandby], NodeID) {
        guard isConfirmed else { throw Problem(.busy, "the node is starting") }
        return try await host.state.read { view in
            guard let caller = try view.nodes().first(where: { $0.member == member }) else {
                throw Problem(.forbidden, "the caller is not a node of the cluster")
            }
            return (try StoredStandby.all(view), caller.id)
        }
    }

    private func open(_ request: StandbyCall.Changes, for member: MemberID) async throws -> ChangeSession {
        _ = await backend.core.proposals.applied(through: request.index, deadline: Clock.monotonic() + 3000)
        for name in request.bases.map(\.name) + [request.version] where !name.allSatisfy({ $0.isLetter || $0.isNumber })
        {
            throw Problem(.badRequest, "invalid version \(Validation.shown(name))")
        }
        let (all, caller): ([StoredStandby], NodeID) = try await read(for: member)
        let ids: [String] = request.bases.map(\.id)
        let members: [StoredStandby] = try ids.map { (id: String) -> StoredStandby in
            guard let found = all.first(where: { $0.record.id == id }), found.home == host.node,
                found.record.target == caller
            else { throw Problem(.busy, "the volume or its standby has moved") }
            return found
        }
        // Automatic failover is then in force as soon as there is a copy.
        if members.contains(where: { $0.record.needsLease && !$0.record.isArmed }) { try await renewByQuorum() }
        return senders.withLock { senders in
            let session: ChangeSession = ChangeSession(
                request, of: members, after: ids.compactMap { senders[$0] }, host)
            for id in ids { senders[id] = session }
            return session
        }
    }

    package func run() async throws {
        let keeper: CopyKeeper = CopyKeeper(host: host, backend: backend)
        await Authority.duty("standbys").performUntilShutdown { [self] in
            await withDiscardingTaskGroup { group in
                group.addTask { await self.wakeAfterWrites() }
                for await _ in self.host.fence.wakes.stream {
                    if await self.hasWork() { await self.maintain(keeper) }
                }
            }
        }
        for session in senders.withLock({ Array($0.values) }) { await session.close() }
        await keeper.stop()
    }

    /// Also wakes the service at the start, for the copies and frozen containers of an earlier daemon.
    private func wakeAfterWrites() async {
        await Pace.state(every: .seconds(1), backend.core.proposals).run {
            host.fence.wakes.continuation.yield()
            return .onWrite
        }
    }

    /// An error counts as work, so that the loops report it.
    private func hasWork() async -> Bool {
        guard await host.fence.isIdle else { return true }
        do {
            return try await !host.state.read { try $0.volumesWithStandbys().isEmpty }
                || !host.store.ids(.copies).isEmpty || !host.store.ids(.indexes).isEmpty
        } catch { return true }
    }

    /// Returns when no work is left.
    private func maintain(_ keeper: CopyKeeper) async {
        // Separate loops, so that nothing delays a lease.
        await withDiscardingTaskGroup { group in
            group.addTask { await self.every(1000) { try await self.renewByQuorum() } }
            group.addTask { await self.every(2000) { try await self.renewByStandbys() } }
            group.addTask {
                await self.every(500) {
                    try await self.host.fence.refresh()
                    try await self.host.fence.release()
                }
            }
            group.addTask { await self.every(500) { if self.isConfirmed { try await keeper.advance() } } }
            group.addTask { await self.every(5000) { if self.isConfirmed { try await self.deleteIndexes() } } }
            while !Task.isCancelled, await hasWork() { try? await Task.sleep(for: .seconds(5)) }
            group.cancelAll()
        }
    }

    private func every(_ milliseconds: Int, _ body: () async throws -> Void) async {
        var last: String?
        while true {
            do {
                try await body()
                last = nil
            } catch {
                let text: String = failureText(error)
                if text != last, !Task.isCancelled {
                    backend.log.warning("cannot maintain standbys; will retry", metadata: ["reason": "\(text)"])
                }
                last = text
            }
            do { try await Task.sleep(for: .milliseconds(milliseconds)) } catch { return }
        }
    }

    // MARK: - The source

    private func leased() async throws -> [StoredStandby] {
        try await host.records().filter { $0.allowsLease(for: host.node) }
    }

    private func renewByQuorum() async throws {
        guard try await !leased().isEmpty else { return }
        let askedAt: Int64 = Clock.monotonic()
        try await backend.core.readBarrier(deadline: .seconds(3))
        let allowed: [StoredStandby] = try await leased()
        await host.fence.renew(allowed.map(\.record.id), askedAt: askedAt)
        try await host.fence.refresh()
        // Conditional on the versions that the watchdog's orders are based on.
        var unarmed: [StoredStandby] = allowed.filter { !$0.record.isArmed && $0.record.source == host.node }
        for index in unarmed.indices { unarmed[index].record.isArmed = true }
        guard let change = try StoredStandby.change(unarmed) else { return }
        try await backend.core.propose(standbys: change, as: .duty("standbys"))
    }

    private func renewByStandbys() async throws {
        guard isConfirmed else { return }
        let askedAt: Int64 = Clock.monotonic()
        let records: [StandbyRecord] = try await leased().map(\.record)
        guard !records.isEmpty else { return }
        let nodes: [NodeRow] = try await host.state.read { try Set(records.compactMap(\.grantor)).compactMap($0.node) }
        for (node, answer) in await backend.calls.answers(
            to: StandbyCall.standbyLeases, of: nodes, deadline: .seconds(2))
        {
            guard case .success(let reply) = answer, let granted = reply.granted else { continue }
            await host.fence.renew(
                records.filter { $0.grantor == node.id }.map(\.id).filter { granted.contains($0) }, askedAt: askedAt)
        }
        try await host.fence.refresh()
    }

    private func deleteIndexes() async throws {
        let stored: [String] = try host.store.ids(.indexes)
        let all: [StoredStandby] = try await host.records()
        for id in stored where !all.contains(where: { $0.record.id == id && $0.home == host.node }) {
            await senders.withLock { $0.removeValue(forKey: id) }?.close()
            try await blocking { [host] in try host.store.delete(.indexes, id) }
        }
    }
}
