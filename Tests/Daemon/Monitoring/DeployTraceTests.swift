// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import DaemonSupport
@testable import Store

@Suite struct DeployTraceTests {
    @Test func `a deploy is a trace with a span for each of its tasks`() throws {
        func time(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }
        let app = ObjectKey(namespace: "default", name: "web")
        var rollout = RolloutRow(
            id: "deploy-7-web", app: app, release: 2, previousRelease: 1, state: .failed, rollingBack: false,
            reason: Reason(.crashLoop, "it keeps ending"), failedTask: nil, progressDeadlineMilliseconds: 1,
            progressAt: time(10), startedAt: time(10), endedAt: nil)
        func task(_ id: String, from created: Int64, started: Int64?) -> TaskRow {
            TaskRow(
                id: TaskID(id), app: app, service: "web", generation: 1, release: 2, node: "n1", goal: .run,
                address: IPv4Address(value: 1), image: "web:2",
                status: TaskStatus(state: .running, startedAt: started.map(time)), createdAt: time(created),
                endedAt: nil, sequence: 1, version: 1, replica: 1,
                sharedSpec: SharedSpec(ServiceSpec(name: "web", image: "web:2")))
        }
        let tasks = [
            task("old", from: 1, started: 2), task("a", from: 11, started: 13), task("b", from: 12, started: nil),
        ]
        #expect(DeployTrace.spans(of: rollout, tasks, nodes: [:]).isEmpty, "it goes on")
        rollout.endedAt = time(20)
        let spans = DeployTrace.spans(of: rollout, tasks, nodes: ["n1": "alpha"])
        expectEqual(spans.map(\.name), ["deploy web", "start web.1", "start web.1"])
        #expect(Set(spans.map(\.trace)).count == 1 && Set(spans.map(\.id)).count == 3 && spans[0].trace.count == 32)
        #expect(spans[0].failure == "it keeps ending" && spans[0].end - spans[0].start == 10_000_000_000)
        #expect(spans[1].parent == spans[0].id && spans[1].end - spans[1].start == 2_000_000_000)
        #expect(spans[1].failure == nil && spans[2].failure != nil && spans[1].attributes["hivemind.node"] == "alpha")
    }
}
