// SPDX-License-Identifier: Apache-2.0

internal import Orchestrator
internal import Raft
internal import TestSupport

/// A member's controller during one term. Its keys are the clients' registers.
struct SimulatedController {
    let term: UInt64
    var queue: WorkQueue<Int> = WorkQueue(
        limits: WorkLimits(workers: 3, workersPerNamespace: 2, deadline: .seconds(1), pause: .milliseconds(50)))
    /// The time of the last timer that was planned.
    var wakeAt: Int64?
}

// Controllers on the product's queue. Runs ignore their cancellation, so only Raft can stop a former leader's write.
extension Cluster {
    /// No client uses this register, so controllers do not appear in the clients' history.
    private static let controlledKey: Int = ModelState.keysMax - 1

    private var milliseconds: Int64 { Int64(now / 1_000) }

    /// Controllers draw random numbers, which would change the run of a seed that is known for an earlier fault.
    private var hasControllers: Bool { !isHealing && !KnownSeeds.all.contains { $0.seed == seed } }

    /// Checks an applied entry, and wakes the key that it changed.
    func showController(_ entry: Entry, of member: Member) throws {
        guard entry.kind == .command, let command = try ModelCommand.decoded(entry.payload, isReal: options.isReal)
        else { return }
        guard let term = controllerTerms[command.request] else { return wakeController(of: member, key: command.key) }
        if term != entry.term {
            throw Violation(.termsKept, "\(member.id) applies a write of term \(term) at \(entry.position)")
        }
    }

    /// Starts and ends the controller with the member's term, and starts the runs that are due.
    func control(_ member: Member) {
        guard hasControllers, let raft = member.raft, raft.isLeader, member.state.applied.term == raft.term else {
            return member.controller = nil
        }
        if member.controller?.term != raft.term {
            member.controller = SimulatedController(term: raft.term)
            for key in 0..<options.keys { wakeController(of: member, key: key) }
        }
        for key in member.controller?.queue.advance(to: milliseconds).start ?? [] {
            // Some runs outlast several elections.
            let duration = delay(random.oneIn(5) ? 2_000_000 : 20_000)
            plan(.controllerWrite(member, life: member.life, term: raft.term, key: key), after: duration)
        }
        guard let wakeAt = member.controller?.queue.wakeAt, wakeAt != member.controller?.wakeAt else { return }
        member.controller?.wakeAt = wakeAt
        plan(.control(member, life: member.life), after: UInt64(max(1, wakeAt - milliseconds)) * 1_000)
    }

    func writeAsController(_ member: Member, term: UInt64, key: Int) throws {
        guard hasControllers else { return }
        nextRequest += 1
        nextValue += 1
        controllerTerms[nextRequest] = term
        let command = ModelCommand(kind: .put, request: nextRequest, key: Self.controlledKey, value: nextValue)
        let payload = try encoded(command, 0, at: member)
        feed(member, .propose([Proposal(token: member.token(), payload: payload, term: term)]))
        guard member.controller?.term == term else { return }
        let next: NextRun? = random.oneIn(5) ? nil : random.oneIn(2) ? .done : .after(.milliseconds(500))
        member.controller?.queue.finish(key, next: next, now: milliseconds)
        control(member)
    }

    private func wakeController(of member: Member, key: Int) {
        member.controller?.queue.add(key, namespace: "\(key % 2)", now: milliseconds)
    }
}
