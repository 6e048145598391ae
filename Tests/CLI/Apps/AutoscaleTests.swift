// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

struct AutoscaleTests {
    @Test func `a command that says nothing is told when it is set`() async throws {
        var rule = AutoscaleRequest(min: 1, max: 9)
        (rule.command, rule.perReplica) = (["/bin/sh", "-c", "count"], 10)
        let view = AutoscaleView(
            app: ObjectKey(name: "web"), service: "web", rule, replicas: 1, reason: Reason(.exited, "it failed"))
        let daemon = FakeDaemon().on("GET /v1/apps/web/autoscale", .ok(ItemList<AutoscaleView>(items: [], index: 1)))
            .on("PUT /v1/apps/web/autoscale", .ok(view))
        let words = ["app", "autoscale", "web", "--max", "9", "--command", "count"]
        await expectEqual(hivemind(words, daemon: daemon).status, 2, "how much is for one replica?")
        let result = await hivemind(words + ["--per-replica", "10"], daemon: daemon)
        #expect(result.status == 0 && result.err.contains("note: it failed"), "\(result)")
        let request = try #require(daemon.requests.first { $0.method == "PUT" })
        guard case .bytes(let bytes) = request.body else { throw CLIError(.general, "no body was sent") }
        try expectEqual(JSON.decode(AutoscaleRequest.self, from: Data(bytes)), rule)
    }

    @Test func `an idle time that cannot be is refused by the name of its flag`() async {
        let daemon = FakeDaemon().on("GET /v1/apps/web/autoscale", .ok(ItemList<AutoscaleView>(items: [], index: 1)))
        let words: [String] = ["app", "autoscale", "web", "--max", "2", "--idle"]
        let short = await hivemind(words + ["10s", "--min", "0"], daemon: daemon)
        #expect(short.status == 2 && short.err.contains("--idle `10s`: must be between"), "\(short)")
        let useless = await hivemind(words + ["5m"], daemon: daemon)
        #expect(useless.status == 2 && useless.err.contains("no effect with --min 1"), "\(useless)")
    }
}
