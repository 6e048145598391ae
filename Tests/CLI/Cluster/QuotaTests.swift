// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import NetworkCommands

@Suite struct QuotaTests {
    private static func view(_ limits: NamespaceQuota?, memory: Int64? = 1 << 30) -> QuotaView {
        QuotaView(
            namespace: "team", limits: limits,
            use: NamespaceUse(
                services: [.init(app: "shop", name: "web", tasks: 3, cpuMillis: 500, memoryBytes: memory)], apps: 1),
            showsServices: true)
    }

    @Test func `lists show what is taken beside the limit, and details what has it`() async {
        let limits = NamespaceQuota(cpuMillis: 8_000, memoryBytes: 16 << 30, tasks: 5)
        let daemon = FakeDaemon().on("GET /v1/quotas/team?", .ok(Self.view(limits, memory: nil)))
            .on("GET /v1/quotas", .ok(ItemList(items: [Self.view(limits)], index: 1)))
        let list = await hivemind("quota", "ls", daemon: daemon)
        #expect(list.out.contains("1.5/8  3 GiB/16 GiB  1/-   3/5    0/-"), "\(list)")
        let info = await hivemind("quota", "info", "team", daemon: daemon)
        #expect(info.out.contains("shop  web      3      1.5   -"), "\(info)")
        #expect(info.err.contains("1 service has no CPU or memory reservation"), "\(info)")
    }

    @Test func `limits on stored objects are set and listed`() async throws {
        var limits = NamespaceQuota()
        (limits.configs, limits.secretBytes, limits.headerRoutes) = (5, 1 << 20, 0)
        var view = Self.view(limits)
        view.setStored([.configs: 2, .routes: 1, .headerRoutes: 0], limits: limits)
        let daemon = FakeDaemon().on("PUT /v1/quotas/team?", .ok(view))
            .on("GET /v1/quotas", .ok(ItemList(items: [view], index: 1)))
        let set = await hivemind(
            "quota", "set", "team", "--reset", "--configs", "5", "--secret-size", "1Mi", "--header-routes", "0",
            daemon: daemon)
        guard case .bytes(let bytes)? = daemon.requests.last?.body else { throw CLIError(.general, "\(set)") }
        try expectEqual(JSON.decode(NamespaceQuota.self, from: Data(bytes)), limits)
        let list = await hivemind("quota", "ls", daemon: daemon)
        for text in ["CONFIGS", "HEADER-ROUTES", "2/5", "1/200"] { #expect(list.out.contains(text), "\(list)") }
    }

    @Test func `what is not named stays, unless it is to begin anew`() async throws {
        let daemon = FakeDaemon().on("GET /v1/quotas/team?", .ok(Self.view(NamespaceQuota(tasks: 5))))
            .on("PUT /v1/quotas/team?", .ok(Self.view(NamespaceQuota(tasks: 5))))
        func sent() throws -> NamespaceQuota {
            guard case .bytes(let bytes)? = daemon.requests.last?.body else {
                throw CLIError(.general, "no body was sent")
            }
            return try JSON.decode(NamespaceQuota.self, from: Data(bytes))
        }
        await expectEqual(hivemind("quota", "set", "team", "--memory", "16Gi", daemon: daemon).status, 0)
        try expectEqual(sent(), NamespaceQuota(memoryBytes: 16 << 30, tasks: 5))
        let anew = await hivemind("quota", "set", "team", "--cpus", "500m", "--reset", daemon: daemon)
        #expect(try anew.status == 0 && sent() == NamespaceQuota(cpuMillis: 500), "\(anew)")
        await expectEqual(hivemind("quota", "set", "team", daemon: daemon).status, 2)
    }

    @Test func `a wide list of routes has what came to all nodes`() async {
        func series(_ name: String, _ node: String, _ value: Double) -> MetricsRangeView.Series {
            MetricsRangeView.Series(
                labels: ["__name__": "hivemind_route_\(name)", "node": node, "route": "a.example"],
                points: [[10, value], [20, value]])
        }
        let view = MetricsRangeView(
            series: [
                series("requests_per_second", "a", 30), series("requests_per_second", "b", 10),
                series("errors_per_second", "b", 2), series("response_milliseconds", "a", 20),
                series("response_milliseconds", "b", 60),
            ], step: 10)
        let traffic = RouteTraffic.all(view)["a.example"]
        expectEqual(traffic?.requestsPerSecond, 40)
        expectEqual(traffic?.errorsPerSecond, 2)
        expectEqual(traffic?.responseMilliseconds, 30, "whoever answers more counts more")
    }
}
