// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import TestSupport
import Testing

/// The leader raises the feature level by itself, and only when nobody is left behind.
@Suite struct LevelPlanTests {
    private static func node(_ number: Int, _ version: String, _ liveness: NodeRow.Liveness = .ready) -> NodeRow {
        NodeRow(
            id: NodeID("n\(number)"), name: "node\(number)", member: UInt64(number), address: "192.0.2.\(number)",
            subnet: IPv4Subnet(AddressRanges.standard.containers[number << 8], prefix: 24), liveness: liveness,
            cpuMillis: 1, memoryBytes: 1, version: version)
    }

    private static func meta(_ members: [MemberID], _ level: FeatureLevel = .previous) throws -> MetaRow {
        var meta = try StateMachine(path: nil).read { try $0.meta() }
        (meta.level, meta.configuration.membership) = (level, Membership(voters: members))
        return meta
    }

    @Test func `it rises once every node knows the next level and answers`() throws {
        let meta = try Self.meta([1, 2])
        let all = [Self.node(1, "0.6.0"), Self.node(2, "0.6.0"), Self.node(3, "0.7.0")]
        expectEqual(LevelPlan.next(meta, all), .level9)
        expectEqual(LevelPlan.next(try Self.meta([1], .newest), all), nil, "it has")
        expectEqual(LevelPlan.next(meta, Array(all.dropFirst())), nil, "a member nobody knows")
        expectEqual(LevelPlan.next(meta, all, silent: [2]), nil, "it may come back with another program")
        expectEqual(LevelPlan.next(meta, all + [Self.node(4, "0.5.0")]), nil)
        expectEqual(LevelPlan.next(meta, all + [Self.node(4, "0.6.0", .down)]), nil)
    }

    @Test func `who is in the way is named with what to do`() throws {
        let meta = try Self.meta([1])
        let nodes = [Self.node(1, "0.6.0"), Self.node(2, "0.5.0"), Self.node(3, "0.6.0", .down)]
        let both = LevelPlan.gap(to: .level9, meta, nodes).problem
        expectEqual(both.code, .conflict)
        #expect(both.detail.hasSuffix("`node2` runs 0.5.0, `node3` is not responding"))
        expectEqual(both.hint?.contains("upgrade those nodes to 0.6.0"), true)
        let away = LevelPlan.gap(to: .level9, meta, [nodes[0], nodes[2]]).problem
        expectEqual(away.hint?.contains("hivemind node rm node3"), true)
        let gap = LevelPlan.gap(to: .level9, meta, [nodes[0]])
        #expect(gap.isClosing)
        expectEqual(gap.problem.code, .busy)
    }

    /// Whatever order nodes come, go, are upgraded and set back in, no program is left with a level it does not know.
    @Test(arguments: UInt64(1)...50)
    func `no order of upgrades leaves a node behind`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let state = try StateMachine(path: nil, initialMembership: Membership(voters: [1]))
        var index: UInt64 = 0
        func apply(_ change: Change) throws {
            index += 1
            let command = Command(at: Timestamp(milliseconds: Int64(index)), change: change)
            _ = try state.apply([.init(index: index, term: 1, command: command)])
        }
        for _ in 0..<60 {
            let (meta, nodes) = try state.read { (try $0.meta(), try $0.nodes()) }
            let number = Int.random(in: 1...5, using: &random)
            // A program that does not know the level does not get as far as writing its row.
            let levels = FeatureLevel.allCases.filter { $0 >= meta.level }
            let version = try #require(levels.randomElement(using: &random)).release
            switch Int.random(in: 0..<8, using: &random) {
            case 0: try apply(.removeNode(NodeChange(node: NodeID("n\(number)"))))
            // Also when the leader has not looked, or is wrong.
            case 1: try apply(.raiseLevel(RaiseLevel(level: .newest)))
            case 2, 3:
                guard let next = LevelPlan.next(meta, nodes) else { continue }
                try apply(.raiseLevel(RaiseLevel(level: next)))
                try expectEqual(state.read { try $0.meta() }.level, next)
            default: try apply(.putNode(Self.node(number, version)))
            }
            let now = try state.read { (try $0.meta(), try $0.nodes()) }
            #expect(now.0.level >= meta.level)
            #expect(now.1.allSatisfy { now.0.level.isKnown(to: $0.version) }, "SEED=\(seed)")
        }
    }
}
