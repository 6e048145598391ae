// SPDX-License-Identifier: Apache-2.0
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

@Suite struct ProxyDrawTests {
    @Test func `weights come before connections as long as several services share a route`() throws {
        var spec = WebRouteSpec(app: "a")
        spec.balance = .leastConnections
        var target = WebTarget(address: try WebAddress("a.example"), spec: spec, servers: [], port: 80)
        func text() -> String {
            ProxyConfiguration(
                table: WebTable(targets: [target]), directory: "/d", httpPort: 80, httpsPort: nil, hasIPv6: false
            ).text
        }
        let addresses = (1...3).map { IPv4Address(value: 10 << 24 | $0) }
        target.shares = [
            WebTarget.Share(servers: [addresses[0], addresses[1]], port: 80, weight: 90),
            WebTarget.Share(servers: [], port: 80, weight: 50),
            WebTarget.Share(servers: [addresses[2]], port: 80, weight: 10),
        ]
        for part in ["drawn0 var(txn.draw) -m int 0:89\n", "drawn2 var(txn.draw) -m int 90:99\n", " rand(100)\n"] {
            #expect(text().contains(part), "\(part)")
        }
        #expect(text().contains("srv_conn(goal0_2),mul(1024),add(txn.lot) if drawn0\n"))
        #expect(ProxyConfiguration.needsServerCounts(text()))

        target.spec.sticky = true
        #expect(!text().contains("use-server") && !text().contains("leastconn"))
        target.shares[2].weight = 0
        #expect(text().contains("leastconn"))

        (target.shares, target.servers) = ([], addresses)
        #expect(ProxyConfiguration.needsServerCounts(text()))
        target.spec.sticky = nil
        #expect(!ProxyConfiguration.needsServerCounts(text()))
    }
}

extension RealNetwork.`The web proxy of a node` {
    /// - Parameter shared: a route whose two services say `a` and `b`.
    func keepsWeights(_ node: TestNode, _ networking: KernelNetworking, _ shared: WebTarget) async throws {
        var target = shared
        target.address = try WebAddress("drawn.example")
        target.spec.balance = .leastConnections
        target.shares[0].weight = 95
        target.shares[1].weight = 5
        #expect(try await networking.serve(WebTable(targets: [target])).isEmpty)
        try await eventually("it answers") { try await ask(node, "drawn.example", "/").contains("200 OK") }
        let answers = try await ask(node, "drawn.example", "/?[1-400]").split(whereSeparator: \.isNewline)
        let own = answers.count { $0.hasPrefix("a /") }, others = answers.count { $0.hasPrefix("b /") }
        // 20 are expected, and taking turns makes 200. Chance leaves these bounds once in 800 million times.
        #expect((1...60).contains(others) && own + others == 400, "\(own) and \(others)")
        try await eventually("they are counted") {
            let counts = await networking.webTraffic().filter { $0.address.domain == "drawn.example" }
            return counts.count == 2 && counts[0].forwarded >= Int64(own) && counts[1].forwarded >= Int64(others)
        }
    }
}
