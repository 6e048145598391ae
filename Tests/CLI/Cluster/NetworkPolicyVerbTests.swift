// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct NetworkPolicyVerbTests {
    @Test func `a policy whose callers there are not says so`() async {
        let view = NetworkPolicyView(
            name: "db", namespace: "default", to: "shop/db", from: ["shop/apii"], services: 1, absent: ["shop/apii"],
            createdAt: FakeTerminal.now, version: 1)
        let daemon = FakeDaemon().on("PUT /v1/network-policies/db", .ok(view, status: 201))
        let result = await hivemind(
            "network", "policy", "create", "db", "--to", "shop/db", "--from", "shop/apii", daemon: daemon)
        #expect(
            result.err.contains("`shop/apii` does not exist yet: this policy currently allows no callers"), "\(result)")
    }

    @Test func `a policy for calls has one caller and all that it may call`() async throws {
        let view = EgressPolicyView(
            name: "out", namespace: "default", from: "shop/api", to: ["db:5432", "dbb"], services: 1, absent: ["dbb"],
            createdAt: FakeTerminal.now, version: 1)
        let daemon = FakeDaemon().on("PUT /v1/egress-policies/out", .ok(view, status: 201))
        let create = ["network", "policy", "create", "out"]
        let result = await hivemind(
            create + ["--egress", "--from", "shop/api", "--to", "db:5432", "--to", "dbb"], daemon: daemon)
        expectEqual(
            result.out, "`shop/api` can connect only to db:5432, dbb, unless other policies allow more\n", "\(result)"
        )
        #expect(result.err.contains("`dbb` does not exist yet\n"), "\(result)")
        guard case .bytes(let body)? = daemon.requests.first?.body else { throw CLIError(.general, "no body was sent") }
        let sent = try JSON.decode(EgressPolicyRequest.self, from: Data(body))
        expectEqual(sent, EgressPolicyRequest(from: "shop/api", to: ["db:5432", "dbb"]))
        for words in [["--egress", "--from", "a", "b", "--to", "c"], ["--from", "a", "--to", "b", "--to", "c"]] {
            let refused = await hivemind(create + words, daemon: daemon)
            #expect(refused.status == 2 && refused.err.contains("exactly one app"), "\(refused)")
        }
    }

    @Test func `the matrix has the calls of apps once something limits them`() async {
        func shown(_ item: NetworkMatrixView.Item) async -> String {
            let matrix = NetworkMatrixView(closedNamespaces: [], items: [item])
            let daemon = FakeDaemon().on("GET /v1/network-matrix", .ok(matrix))
            return await hivemind("network", "policy", "matrix", daemon: daemon).out
        }
        var item = NetworkMatrixView.Item(
            namespace: "default", app: "web", service: "web", callers: nil, clients: nil, refusedBy: [])
        #expect(await !shown(item).contains("LIMITED BY"))
        item.calls = [NetworkMatrixView.Caller(namespace: "ops", app: "db", service: "db", ports: ["80/tcp"])]
        item.reaches = ["192.0.2.0/24 to 443/tcp"]
        item.limitedBy = ["policy `out`"]
        let text = await shown(item)
        #expect(text.contains("ops/db/db:80/tcp, 192.0.2.0/24 to 443/tcp") && text.contains("policy `out`"), "\(text)")
    }

    @Test func `names of what is outside are made, listed beside services, and taken away`() async {
        let view = ExternalServiceView(
            name: "pay", namespace: "default", external: "pay.example.org:443", hostname: "pay.default.hive.internal",
            createdAt: FakeTerminal.now, version: 1)
        let daemon = FakeDaemon().on("PUT /v1/external-services/pay", .ok(view, status: 201))
            .on("GET /v1/external-services", .ok(Sample.list(view)))
            .on("GET /v1/services", .ok(Sample.list(Sample.app().services[0])))
            .on("DELETE /v1/external-services/pay", .empty)
        let made = await hivemind("service", "create", "pay", "--external", "pay.example.org:443", daemon: daemon)
        #expect(made.out.hasPrefix("`pay` points to pay.example.org:443"), "\(made)")
        let all = await hivemind("service", "ls", daemon: daemon).out
        #expect(all.contains("nginx:1.27") && all.contains("pay.default.hive.internal"), "\(all)")
        await expectEqual(hivemind("service", "ls", "-o", "name", daemon: daemon).out, "web\n")
        await expectEqual(hivemind("service", "ls", "--external", "-o", "name", daemon: daemon).out, "pay\n")
        for verb in ["rm", "remove"] {
            let gone = await hivemind("service", verb, "pay", "--yes", daemon: daemon)
            expectEqual(gone.out, "external service `pay` deleted\n", "\(gone)")
        }
    }
}
