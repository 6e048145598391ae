// SPDX-License-Identifier: Apache-2.0
import ClusterAdmin
import Expectations
import Model
import Raft
import Store
import Testing

/// A cluster that turns on encryption while daemons crash, leaders change and the log reaches nodes late.
private struct EncryptionRun {
    struct Node {
        /// The position in `log` that its kernel has. The kernel outlives the daemon.
        var applied: Int = 0
        var downUntil: Int64 = 0
    }

    var log: [EncryptionStage] = [.off]
    var nodes: [Node] = Array(repeating: Node(), count: 4)
    var isPortBlocked: Bool = true
    private var plan: EncryptionPlan?
    private var random: SplitMix64

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    var stage: EncryptionStage { log[log.count - 1] }

    /// Whether every node accepts what every other sends.
    var isConnected: Bool {
        let stages = nodes.map { log[$0.applied] }
        return stages.allSatisfy { sender in
            stages.allSatisfy { sender.sendsEncrypted ? $0 != .off : $0.acceptsUnencrypted }
        }
    }

    mutating func tick(now: Int64, hasFaults: Bool) {
        for index in nodes.indices where nodes[index].downUntil <= now {
            if hasFaults, chance(40) { nodes[index].downUntil = now + .random(in: 1000...30_000, using: &random) }
            if chance(3) { nodes[index].applied = .random(in: nodes[index].applied..<log.count, using: &random) }
        }
        if hasFaults, chance(60) { plan = nil }
        if stage == .off, chance(4) { log.append(.testing) }
        guard stage == .testing || stage == .switching else { return }
        var current = plan ?? EncryptionPlan(stage: stage, now: now)
        var reports: [String: EncryptionPlan.Report] = [:]
        for (index, node) in nodes.enumerated() {
            reports["\(index)"] = node.downUntil > now ? .silent : node.applied == log.count - 1 ? .ready : .behind
        }
        var action = current.next(reports, now: now)
        if action == .test { action = current.tested(fault: isPortBlocked ? Reason(.networkFailed, "blocked") : nil) }
        plan = current
        if case .take(let step) = action {
            #expect(step.mayFollow(stage))
            log.append(step.stage)
            plan = nil
        }
    }

    private mutating func chance(_ oneIn: Int) -> Bool { Int.random(in: 0..<oneIn, using: &random) == 0 }
}

struct EncryptionPlanTests {
    @Test(arguments: UInt64(1)...50)
    func `all nodes reach each other at every moment, and a blocked port changes nothing`(seed: UInt64) {
        var run = EncryptionRun(seed: seed)
        for second in 0..<Int64(900) {
            run.isPortBlocked = second < 200
            run.tick(now: second * 1000, hasFaults: second < 700)
            guard run.isConnected, !run.isPortBlocked || run.stage <= .testing else {
                Issue.record("seed \(seed), second \(second): \(run.log), \(run.nodes)")
                return
            }
        }
        expectEqual(run.nodes.map { run.log[$0.applied] }, [.on, .on, .on, .on], "seed \(seed)")
    }

    @Test func `a node that fails undoes the test, but only delays the switch`() {
        let reports: [String: EncryptionPlan.Report] = ["a": .ready, "b": .failed(Reason(.networkFailed, "no port"))]
        let reason = Reason(.networkFailed, "node `b`: no port")
        var (testing, switching) = (EncryptionPlan(stage: .testing, now: 0), EncryptionPlan(stage: .switching, now: 0))
        expectEqual(testing.next(reports, now: 0), .take(EncryptionStep(.off, failure: reason)))
        expectEqual(switching.next(reports, now: 1_000_000), .report(reason))
    }

    @Test func `the switch leaves a node behind only after two minutes of silence`() {
        var plan = EncryptionPlan(stage: .switching, now: 0)
        expectEqual(plan.next(["a": .ready, "b": .behind], now: 100_000), .wait)
        expectEqual(plan.next(["a": .ready, "b": .silent], now: 219_000), .wait)
        expectEqual(plan.next(["a": .ready, "b": .silent], now: 220_000), .take(EncryptionStep(.on)))
    }
}
