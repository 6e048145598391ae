// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Synchronization
import Testing

@testable import Orchestrator

@Suite struct PlanningShareTests {
    /// Eight apps find no node for a minute, and each attempt takes 100 ms.
    @Test(arguments: [false, true])
    func `the slow apps of a tenant get an eighth of the time`(isTenant: Bool) throws {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(1)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        var limits = NamespaceQuota()
        limits.specBytes = 64 << 20
        if isTenant { try ground.apply(.putQuota(PutQuota(namespace: "default", limits: limits))) }
        let service = ServiceSpec(name: "web", image: "web:1", placement: Placement(constraints: ["node.id == n2"]))
        for number in 0..<8 { try ground.deploy(ObjectKey(name: "a\(number)"), [service]) }
        let readings = Atomic<Int64>(0)
        var planner = LeaderPlanner(state: ground.state, seed: 1)
        planner.cpuMilliseconds = { 100 * readings.add(1, ordering: .relaxed).newValue }
        _ = try planner.lead(true)
        var now = ground.now
        while now - ground.now < 60_000 {
            _ = try planner.next(appliedIndex: 0, now: now)
            let wake = planner.wakeAt
            now = max(now + 1, try #require(wake))
        }
        let attempts = readings.load(ordering: .relaxed) / 2
        let expected: ClosedRange<Int64> = isTenant ? 70...85 : 480...500
        #expect(expected.contains(attempts))
    }

    @Test func `an app waits only behind its own namespace, and for a limited time`() {
        let now = Timestamp(milliseconds: 0)
        let apps = ["a", "b", "c", "d"].map { ObjectKey(name: $0) } + [ObjectKey(namespace: "other", name: "a")]
        var share = PlanningShare()
        for app in apps where app.name != "d" { share.spend(milliseconds: 800, on: app, now: now) }
        let ends = apps.map { share.pauseEnd(of: $0, now: now)?.milliseconds }
        let expected: [Int64?] = [6_400, 12_800, 15_000, nil, 6_400]
        expectEqual(ends, expected)
    }

    @Test func `an app that waits for another placement is not planned again until that ends`() throws {
        var ground = try Ground(nodes: 1)
        let (first, second) = (ObjectKey(name: "a"), ObjectKey(name: "b"))
        let service = ServiceSpec(name: "web", image: "web:1"), readings = Atomic<Int64>(0)
        var planner = LeaderPlanner(state: ground.state, seed: 1)
        planner.cpuMilliseconds = { readings.add(1, ordering: .relaxed).newValue }
        func steps() throws -> [LeaderPlanner.Step] {
            try planner.next(appliedIndex: 0, now: ground.now).compactMap {
                if case .change(_, let step) = $0 { step } else { nil }
            }
        }
        try ground.deploy(first, [service])
        _ = try planner.lead(true)
        try expectEqual(steps(), [.app(first)])
        try ground.deploy(second, [service])
        planner.lookAgain(at: [second])
        for _ in 0..<20 { #expect(try steps().isEmpty) }
        let attempts = readings.load(ordering: .relaxed) / 2
        expectEqual(attempts, 2)
        planner.ended(.app(first), isFruitful: false, now: ground.now)
        try expectEqual(steps(), [.app(second)])
    }
}
