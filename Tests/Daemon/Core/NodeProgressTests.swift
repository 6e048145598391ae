// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import AppManagement
@testable import Backend
@testable import Daemon

/// When the operation of a deploy may end.
@Suite struct NodeProgressTests {
    private func status(
        _ reply: NodeProgress.Reply, _ liveness: NodeRow.Liveness = .ready, hasOldTasks: Bool = false, after: Int64 = 0
    ) -> ReleaseStatus {
        let leader = NodeProgress(name: "a", liveness: .ready, reply: .current, hasOldTasks: false)
        let other = NodeProgress(name: "b", liveness: liveness, reply: reply, hasOldTasks: hasOldTasks)
        return NodeProgress.status(of: [other, leader], elapsed: after)
    }

    @Test func `a node that answers with old rules holds the deploy, and then fails it`() {
        expectEqual(status(.current), ReleaseStatus())
        expectEqual(status(.behind, .suspect, after: 60_000).waitsFor?.contains("`b`"), true)
        let late = status(.behind, after: NodeProgress.waitMilliseconds)
        expectEqual(late.waitsFor, nil)
        expectEqual(late.failures.count, 1)
    }

    @Test func `an old task holds the deploy, because kept-alive connections still reach it`() {
        #expect(status(.current, hasOldTasks: true).waitsFor != nil)
        let late = status(.current, hasOldTasks: true, after: NodeProgress.waitMilliseconds)
        expectEqual(late.waitsFor, nil)
        #expect(late.failures.isEmpty)
        expectEqual(late.warnings.count, 1)
    }

    @Test func `a silent node is waited for until it is down, and is named if it may still serve`() {
        #expect(status(.silent, .suspect).waitsFor != nil)
        expectEqual(status(.silent, .suspect, after: NodeProgress.suspectWaitMilliseconds).warnings.count, 1)
        expectEqual(status(.silent, .down), ReleaseStatus())
        let down = status(.silent, .down, hasOldTasks: true)
        expectEqual(down.waitsFor, nil)
        expectEqual(down.warnings.count, 1)
    }

    @Test func aNodeConfirmsEachChangeOnlyOnce() async throws {
        try await withSimulatedNode { node in
            let operations = node.features.operations, (a, b) = (NodeID("a"), NodeID("b"))
            operations.confirm(7, by: [a])
            expectEqual(operations.confirm(7, by: [b]), [a, b])
            #expect(operations.confirm(8).isEmpty)
            for index in UInt64(9)...300 { operations.confirm(index, by: [a]) }
            #expect(operations.confirm(7).isEmpty)
        }
    }
}
