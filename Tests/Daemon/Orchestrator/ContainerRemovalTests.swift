// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

/// Tasks whose containers cannot be removed at first.
@Suite struct ContainerRemovalTests {
    private let now = Timestamp(milliseconds: 1_700_000_100_000)

    @Test func `why a task ends is still told while its container cannot be removed, and after that`() throws {
        let status = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7, startedAt: now)
        var row = try TaskRow.sample(status: status)
        var reconciler = NodeReconciler()
        _ = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        let container = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .running(pid: 7), startedAt: now)
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [container], attached: [], logged: [])), now: now)

        let reason = DeviceLoan.reason(ObjectKey(name: "train-5"))
        row.goal = .stop
        row.status.ready = false
        row.status.reason = reason
        _ = reconciler.update([row.id: row], now: now)
        reconciler.programmed(.max)
        reconciler.released(.max)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(.idle("t.0"), now: now)
        _ = reconciler.observe(.stopped("t", "t.0"), now: now)
        var later = now
        for trouble in ["`/run/x` is busy", "still busy"] {
            #expect(reconciler.next(now: later).actions.contains(.clean("t", ["t.0"])))
            _ = reconciler.observe(.cleanFailed("t", Reason(.internal, trouble)), now: later)
            let told = try #require(reconciler.next(now: later).reports.last?.status.reason)
            expectEqual(told.subject, "train-5")
            expectEqual(told.message, "\(reason.message); its container cannot be removed yet: \(trouble)")
            expectEqual(told.cause, .removalFailed)
            #expect(!reason.has(.removalFailed))
            later = later + 60_000
        }
        #expect(reconciler.next(now: later).actions.contains(.clean("t", ["t.0"])))
        _ = reconciler.observe(.cleaned("t"), now: later)
        let ended = try #require(reconciler.next(now: later).reports.last?.status)
        expectEqual(ended.state, .stopped)
        expectEqual(ended.reason, reason)
    }
}
