// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

@Suite struct LivenessTableTests {
    @Test func `after each change of liveness, the kept tables equal new ones`() throws {
        var ground = try Ground(nodes: 3), parts = TableParts(node: "n1")
        for (name, replicas) in [("one", 1), ("all", 3)] {
            try ground.deploy(ObjectKey(name: name), [ServiceSpec(name: "web", image: "x:1", replicas: replicas)])
            _ = try ground.settle(ObjectKey(name: name))
        }
        try ground.state.read { try parts.read($0) }
        for node: NodeID in ["n1", "n2", "n3"] {
            for liveness: NodeRow.Liveness in [.suspect, .down, .ready] {
                try ground.apply(.setLiveness(SetLiveness(items: [SetLiveness.Item(node: node, liveness: liveness)])))
                _ = try ground.state.read { try parts.update($0, apps: [], nodes: true) }
                let fresh = try ground.state.read { try Tables.make($0, index: 1, node: "n1") }
                let kept = parts.joined(index: 1)
                expectEqual(kept.names, fresh.names)
                expectEqual(kept.balancing, fresh.balancing)
                if liveness != .down { expectEqual(parts.isUrgent, (liveness == .suspect), "only a loss is urgent") }
            }
        }
    }

    @Test func `new endpoints wait only in a burst of changes among a thousand tasks or more`() {
        let now = Timestamp(milliseconds: 1_000_000)
        var small = TablePace(), large = TablePace()
        large.count(services: 100, tasks: 5_000, now: now)
        #expect(large.delaysTasks)
        expectEqual(large.nextTurn(after: now), nil)
        for _ in 0..<20 {
            small.count(services: 100, tasks: 999, now: now)
            large.count(services: 100, tasks: 5_000, now: now)
        }
        #expect(!small.delaysTasks)
        expectEqual(small.nextTurn(after: now), nil)
        expectEqual(large.nextTurn(after: now), now + 200)
    }
}
