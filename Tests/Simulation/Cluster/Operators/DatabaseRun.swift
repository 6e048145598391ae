// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

@testable internal import DatabasePlan

/// Runs the product's `DatabaseKeeper` as `Keepers` does, for three simulated replicas.
final class DatabaseRun {
    struct Stored: Codable, Equatable {
        var state: DatabaseState
        var roles: ServiceRoles = ServiceRoles()
    }

    typealias Reply = (renewed: Bool, state: DatabaseState, peers: [ReplicaHeartbeat.Peer])
    typealias Call = (replica: Int, beat: ReplicaHeartbeat, answer: (Reply) -> Void)

    private struct Leader {
        var keeper: DatabaseKeeper
        /// A former leader answers its remaining calls from an outdated copy.
        var stored: RecordCopy<Stored>
        var calls: [Call] = []
    }

    private let run: OperatorRun
    private let replicas: [SimulatedReplica]
    private var stored: RecordCopy<Stored>
    private var leaders: [UInt64: Leader] = [:]
    /// The replicas that have every acknowledged commit.
    private var complete: Set<Int> = [1]
    private var failovers: Int = 0

    private var fleet: Fleet { run.fleet }
    private var state: DatabaseState { stored.value.state }

    init(_ run: OperatorRun) {
        self.run = run
        replicas = run.machines.enumerated().map { SimulatedReplica($0 + 1, on: $1, run) }
        let isSynchronous: Bool = !run.fleet.seed.isMultiple(of: 4)
        stored = RecordCopy(
            Stored(state: DatabaseState(id: "db", app: "db", service: "db", synchronous: isSynchronous)))
    }

    func live() throws -> Int {
        fleet.afterCommit = { [self] in
            let before: Int = state.lastPrimary
            try fleet.state.read { try stored.refresh($0) }
            leaders[fleet.term]?.stored = stored
            if state.lastPrimary != before { failovers += 1 }
            try check()
        }
        for replica in replicas { sendHeartbeat(of: replica) }
        run.every(250, commitTransactions)
        try run.injectFaults(for: 180_000)
        try run.expect(.databaseRecovers, "a primary and two readers", within: 30_000) { isServing(readers: 2) }
        let old: SimulatedReplica = replicas[state.lastPrimary - 1]
        if fleet.seed.isMultiple(of: 2) { old.machine.isHeard = false } else { old.hangsUntil = .max }
        try run.expect(.databaseRecovers, "a failover", within: 15_000) {
            state.holder != old.number && isServing(readers: 1)
        }
        return failovers
    }

    private func isServing(readers: Int) -> Bool {
        guard let primary = replicas.first(where: \.isPrimary), state.switchoverTo == nil else { return false }
        let roles: ServiceRoles = stored.value.roles
        return roles.primary == primary.facts.task && roles.readers.count == readers
            && (state.standby != nil || !state.synchronous)
    }

    private func check() throws {
        for replica in replicas where replica.holdsLease && replica.number != state.holder {
            throw Violation(.onePrimary, "replica \(replica.number) relies on a lease that it lost by \(fleet.now) ms")
        }
        for case let number? in [state.holder, state.lastPrimary, state.standby]
        where state.synchronous && !complete.contains(number) {
            throw Violation(.commitsKept, "replica \(number) may be promoted at \(fleet.now) ms, but lacks commits")
        }
    }

    /// A commit reaches only the one standby that it must wait for. Replicas reach each other even without the leader.
    private func commitTransactions() throws {
        for primary in replicas where primary.isPrimary && state.synchronous {
            let standbys: [SimulatedReplica] = replicas.filter {
                $0.machine.isUp && !$0.holdsLease && primary.waitsFor ?? $0.number == $0.number
            }
            if let standby = standbys.randomElement(using: &fleet.random) {
                complete = [primary.number, standby.number]
            }
            if primary.reply?.state.needsStandby == false {
                throw Violation(.commitsKept, "replica \(primary.number) commits without a standby at \(fleet.now) ms")
            }
        }
        try check()
    }

    private func sendHeartbeat(of replica: SimulatedReplica) {
        let (beat, sentAt): (ReplicaHeartbeat, UInt64) = (replica.makeHeartbeat(), fleet.now)
        // Patroni names a standby only after it has caught up.
        if let standby = beat.action?.standby { complete.insert(standby) }
        let finish: (Reply?) throws -> Void = run.firstResult(within: 2_000) { [self] (reply: Reply?) in
            let isNews: Bool = reply?.state != replica.reply?.state
            replica.receive(reply, to: beat, sentAt: sentAt)
            try check()
            run.after(isNews ? 150 : 1_000) { self.sendHeartbeat(of: replica) }
        }
        guard replica.machine.isUp, replica.machine.isHeard else { return }
        run.after(run.draw(run.fault(oneIn: beat.action == nil ? 30 : 4) ? 1_000...5_000 : 1...20)) { [self] in
            enqueue(
                (
                    replica.number, beat,
                    { [run] reply in
                        if replica.machine.hears, !run.fault(oneIn: 30) {
                            run.after(run.draw(1...20)) { try finish(reply) }
                        }
                    }
                ))
        }
    }

    /// The call has passed the read barrier of the current leader.
    private func enqueue(_ call: Call) {
        let term: UInt64 = fleet.term
        leaders[term, default: Leader(keeper: DatabaseKeeper(name: "\(term)"), stored: stored)].calls.append(call)
        guard leaders[term]?.calls.count == 1 else { return }
        run.after(run.fault(oneIn: 200) ? run.draw(1_000...10_000) : 0) { try self.step(term) }
    }

    private func step(_ term: UInt64) throws {
        guard var leader = leaders[term], let call = leader.calls.first else { return }
        let facts: [Replica] = replicas.map(\.facts)
        var next: Stored = leader.stored.value
        let renewed: Bool = leader.keeper.step(
            &next.state, facts, hearing: (call.replica, call.beat), now: run.clock(of: term).monotonic
        ).renewed
        leaders[term] = leader
        let plan: RolePlan = leader.keeper.plan(next.state, facts)
        next.roles = plan.roles(after: next.roles)
        func finish(_ outcome: Applied.Outcome?) throws {
            if case .done = outcome {
                call.answer((renewed, plan.state, plan.peers))
            } else {
                leaders[term]?.keeper.rename("\(term).\(fleet.steps)")
            }
            leaders[term]?.calls.removeFirst()
            try step(term)
        }
        guard next != leader.stored.value else { return try finish(.done(.unchanged)) }
        run.write(try leader.stored.replaced(by: next), deadline: 3_000) { [self] outcome in
            // A node learns the outcome of its write by applying the log.
            if outcome != nil { leaders[term]?.stored = stored }
            try finish(outcome)
        }
    }
}
