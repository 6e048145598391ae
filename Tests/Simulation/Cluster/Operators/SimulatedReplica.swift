// SPDX-License-Identifier: Apache-2.0
internal import Model

@testable internal import DatabasePlan

/// Speaks the protocol of `replica/link.py`. Unlike Patroni, it requests a free lease even if it lacks commits, so only
/// the keeper protects the data.
final class SimulatedReplica {
    let machine: Machine
    private let run: OperatorRun
    private(set) var facts: Replica
    private(set) var reply: DatabaseRun.Reply?
    /// The standby that must confirm each commit; nil for any.
    private(set) var waitsFor: Int?
    var hangsUntil: UInt64 = 0
    private var diskFullUntil: UInt64 = 0
    private var leaseUntil: UInt64 = 0
    /// An action with an unknown outcome may still take effect.
    private var isUnsure: Bool = true
    private var life: Int = 0

    var number: Int { facts.number }
    /// Replica 2 has tools from before 0.5.0.
    private var shortLease: Bool? { number == 2 ? nil : true }
    /// The supervisor's fence of 5.4 or 8.4 seconds, on a clock that is 5% slow.
    private var fenceMilliseconds: UInt64 { shortLease == true ? 5_685 : 8_840 }
    var holdsLease: Bool { life == machine.life && leaseUntil > run.fleet.now }
    var isPrimary: Bool { holdsLease && reply?.state.lastPrimary == number }

    init(_ number: Int, on machine: Machine, _ run: OperatorRun) {
        (self.machine, self.run, facts) = (machine, run, Replica(number: number))
        (facts.node, facts.task) = (machine.name, TaskID("db\(number)"))
    }

    func makeHeartbeat() -> ReplicaHeartbeat {
        let now: UInt64 = run.fleet.now
        if life != machine.life { (life, leaseUntil, isUnsure) = (machine.life, 0, true) }
        if run.fault(oneIn: 100) { hangsUntil = now + run.draw(1_000...12_000) }
        // A full disk causes a switchover.
        if isPrimary, run.fault(oneIn: 12) { diskFullUntil = now + 6_000 }
        let action: ReplicaHeartbeat.Action? = isUnsure ? .init(kind: .settle) : hangsUntil > now ? nil : nextAction()
        return ReplicaHeartbeat(
            report: .init(
                epoch: 0, state: isPrimary ? "primary" : "streaming", responsive: hangsUntil <= now, timeline: 1,
                diskFull: diskFullUntil > now, shortLease: shortLease),
            action: action)
    }

    private func nextAction() -> ReplicaHeartbeat.Action? {
        guard let (_, state, peers) = reply else { return nil }
        if state.holder == nil {
            let yields: Bool = state.switchoverTo != nil && state.lastPrimary == number
            return yields ? nil : .init(kind: .acquire, revision: state.revision)
        }
        guard holdsLease else { return nil }
        if let target = state.switchoverTo, target == state.standby || !state.synchronous {
            leaseUntil = 0
            return .init(kind: .release, revision: state.revision)
        }
        let candidates: [Int] = peers.filter { $0.maySync && $0.report?.isServing == true }.map(\.replica)
        if let standby = state.standby {
            return isPrimary && candidates.contains(standby) ? nil : .init(kind: .sync, revision: state.revision)
        }
        guard state.synchronous, let standby = candidates.randomElement(using: &run.fleet.random) else { return nil }
        waitsFor = standby
        return .init(kind: .sync, revision: state.revision, standby: standby)
    }

    func receive(_ answer: DatabaseRun.Reply?, to beat: ReplicaHeartbeat, sentAt: UInt64) {
        isUnsure = answer == nil && beat.action != nil
        guard let answer else { return }
        (reply, waitsFor) = (answer, answer.state.standby)
        if answer.renewed { leaseUntil = sentAt + fenceMilliseconds }
    }
}
