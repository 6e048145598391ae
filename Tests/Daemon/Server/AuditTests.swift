// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import HTTPAPI

@Suite struct AuditTests {
    private static func words(_ item: TimelineView) -> String {
        "\(item.actor ?? "-") \(item.what) \(item.kind) \(item.namespace ?? "")/\(item.name)"
    }

    @Test func `a change is in the audit log when its reply arrives, in the same entry of the log`() async throws {
        try await withServer { server async throws in
            try await server.node.deploy("web", namespace: "shop")
            _ = try await server.request("GET", "/v1/apps")
            _ = try await server.request("POST", "/v1/query", body: #"{"sql":"select 1"}"#)
            _ = try await server.request("PUT", "/v1/apps/web", body: "{}")
            _ = try await server.request("PUT", "/v1/configs/dry?dry_run=true", body: #"{"data":""}"#)
            #expect(try await server.node.audit().isEmpty)
            _ = try await server.request("POST", "/v1/apps/web/scale?namespace=shop", body: #"{"replicas":3}"#)
            _ = try await server.request("POST", "/v1/images/pull", body: #"{"image":"redis:7"}"#)
            let config = try await server.request("PUT", "/v1/configs/a%2Fb", body: #"{"data":""}"#).json(
                ConfigView.self)
            let records = try await server.node.audit()
            expectEqual(
                records.map(Self.words),
                [
                    "root scale app shop/web", "root pull image /redis:7", "root put config default/a/b",
                ])
            expectEqual(records.last?.index, config.version)
        }
    }

    @Test func `a name in the body does not become the name of a record, and long names are cut`() async throws {
        try await withTokenServer { server in
            let client = try await server.client("ci", namespace: "team")
            let name = String(repeating: "n", count: 4_000_000)
            try await expectEqual(
                client.send("PUT", "/v1/network-default", #"{"default":"deny","name":"\#(name)"}"#).status,
                200)
            try await expectEqual(server.node.audit().map(Self.words), ["ci put policy team/"])
            try await client.send(
                "POST", "/v1/jobs", #"{"name":"\#(name)","spec":{"service":{"name":"a","image":"a"}}}"#)
            let refusal = try await eventually("the refusal is recorded") {
                try await server.node.audit().first { $0.what == "refused" }
            }
            expectEqual(refusal.name.utf8.count, Act.textBytesMax)
        }
    }

    @Test func `refused requests and tokens are recorded`() async throws {
        try await withTokenServer { server in
            let client = try await server.client("ci", .viewer, namespace: "team")
            try await client.send("GET", "/v1/tokens")
            try await client.send("DELETE", "/v1/apps/web?namespace=other")
            try await TokenClient(server: server, token: "hm_wrong").send("GET", "/v1/apps")
            let records = try await eventually("three refusals") { () -> [TimelineView]? in
                let records = try await server.node.audit()
                return records.count == 3 ? records : nil
            }
            expectEqual(
                Set(records.map(Self.words)),
                [
                    "ci refused token /", "ci refused app other/web", "unknown refused token /",
                ])
            #expect(records.contains { $0.detail?.hasPrefix("delete: ") == true })
        }
    }

    @Test func `a flood of refusals is counted in a few records`() {
        var acts: [Act] = []
        for number in 0..<5_000 {
            var act = Act(
                at: Timestamp(milliseconds: 0), actor: "ci", what: "put", kind: "app", namespace: "a",
                name: "n\(number)")
            act.refusal = "no"
            ActRecorder.add(act, to: &acts)
        }
        expectEqual(acts.count, ActRecorder.refusalsMax + 1)
        expectEqual(acts.map(\.times).reduce(0, +), 5_000)
    }

    @Test(arguments: [APIRole.viewer, .operator])
    func `only an admin reads audit records, by any route`(role: APIRole) async throws {
        try await withTokenServer { server in
            let (admin, other) = (try await server.client("anna", .admin), try await server.client("other", role))
            try await admin.send("PUT", "/v1/configs/a", #"{"data":""}"#)
            server.node.backend.record(
                Act(
                    at: Timestamp(milliseconds: 1), actor: "autoscale", what: "scale to 2", kind: "app",
                    namespace: "default", name: "web"))
            try await eventually("the cluster's own action is shown") {
                try await other.send("GET", "/v1/timeline").text.contains("autoscale")
            }
            #expect(try await admin.send("GET", "/v1/timeline").text.contains("anna"))
            #expect(try await !other.send("GET", "/v1/timeline").text.contains("anna"))
            for table in ["audit_records", "timeline", "notify_targets", "log_targets", "api_token_limits"] {
                let query = #"{"sql":"select * from \#(table)"}"#
                try await expectEqual(other.send("POST", "/v1/query", query).status, 403, "\(table)")
                try await expectEqual(admin.send("POST", "/v1/query", query).status, 200, "\(table)")
            }
        }
    }

    @Test func `records that the cluster has not taken survive a restart`() async throws {
        let directory = try TemporaryDirectory("audit")
        defer { directory.remove() }
        let path = directory.file("pending")
        let act = Act(
            at: Timestamp(milliseconds: 5), actor: "root", what: "exec", kind: "task", namespace: "a", name: "web.1")
        func restart(taking most: Int) async -> [String] {
            var taken: [String] = []
            await PendingActs(path: path, log: SimulatedNode.quiet).drain { entry in
                guard taken.count < most, entry.act == act else { return false }
                taken.append(entry.id)
                return true
            }
            return taken
        }
        let pending = PendingActs(path: path, log: SimulatedNode.quiet)
        for id in ["a", "b", "c"] { await pending.append(PendingActs.Entry(id: id, act: act)) }
        await expectEqual(restart(taking: 1), ["a"])
        await expectEqual(restart(taking: 9), ["b", "c"])
        #expect(await restart(taking: 9).isEmpty)
    }
}
