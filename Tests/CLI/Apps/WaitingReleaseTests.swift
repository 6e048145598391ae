// SPDX-License-Identifier: Apache-2.0
import Model
import Testing

@Suite struct WaitingReleaseTests {
    @Test func `a list of apps says which canary waits for a decision`() async {
        let rollout = RolloutView(
            id: "r", state: .running, release: 2, updated: 1, total: 3, reason: nil, failedTask: nil,
            startedAt: FakeTerminal.now, endedAt: nil, canary: "1", rest: .canary)
        let daemon = FakeDaemon().on(
            "GET /v1/apps", .ok(Sample.list(Sample.app("web", rollout: rollout), Sample.app("db"))))
        let result = await hivemind("app", "ls", daemon: daemon)
        #expect(result.err.contains("hivemind rollout promote web"), "\(result)")
        #expect(!result.err.contains("`db`"), "\(result)")
    }

    @Test func `the commands for a waiting release name its namespace`() async {
        let rollout = RolloutView(
            id: "r", state: .running, release: 2, updated: 1, total: 3, reason: nil, failedTask: nil,
            startedAt: FakeTerminal.now, endedAt: nil, canary: "1", rest: .canary)
        let app = Sample.app("web", namespace: "blue", rollout: rollout)
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app)))
        let result = await hivemind("app", "ls", daemon: daemon)
        #expect(result.err.contains("`hivemind rollout abort web --namespace blue`"), "\(result)")
    }
}
