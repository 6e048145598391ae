// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct NetworkPolicyTests {
    @Test(arguments: ["shop", "shop/db", "shop/db:5432", "shop:80", "shop/dns:53/udp"])
    func `what a policy guards is read and written alike`(text: String) throws {
        let target = try PolicyTarget(text)
        expectEqual(target.description, text)
        let spec = NetworkPolicySpec(to: target, from: [.namespace("ops"), .app("web", service: nil)])
        try expectEqual(JSON.decodeExact(NetworkPolicySpec.self, from: Data(try JSON.encodeExact(spec))), spec)
    }

    @Test func `the protocol of a port is tcp when nothing is said`() throws {
        try expectEqual(PolicyTarget("shop:80/tcp"), PolicyTarget("shop:80"))
        try expectEqual(PolicyTarget("shop:80").port, HostPort(80, protocol: .tcp))
    }

    @Test(arguments: [
        "", "Shop", "shop/", "/db", "a/b/c", "shop:", "shop:0", "shop:70000", "shop:80/icmp", "shop:80/tcp/x",
        "shop:http",
        "shop/db:5432:1", "shop db", "shop\n",
    ])
    func `what is no app, service or port is refused`(text: String) {
        #expect(throws: Problem.self) { try PolicyTarget(text) }
    }

    @Test func `callers are apps, services, namespaces and ranges of addresses`() throws {
        try expectEqual(PolicyCaller("web"), .app("web", service: nil))
        try expectEqual(PolicyCaller("web/api"), .app("web", service: "api"))
        try expectEqual(PolicyCaller("namespace:ops"), .namespace("ops"))
        try expectEqual(PolicyCaller("10.1.2.3/8").description, "10.0.0.0/8")
        try expectEqual(PolicyCaller("192.0.2.7").description, "192.0.2.7")
        try expectEqual(PolicyCaller("2001:DB8:1::7/32").description, "2001:db8::/32")
        try expectEqual(PolicyCaller("2001:db8::7").description, "2001:db8::7")
        for text in ["", "namespace:", "namespace:a/b", "10.0.0.0/33", "10.0.0/8", "a/b/c", "web:80", "*", "::1/129"] {
            #expect(throws: Problem.self, "\(text)") { try PolicyCaller(text) }
        }
    }

    @Test(arguments: [
        ("10.0.0.0/33", "between 0 and 32"), ("10.0.0.0/", "between 0 and 32"), ("10.0.0/8", "four numbers"),
        ("10.0.0.256", "four numbers"), ("fd00::/129", "between 0 and 128"), ("fd00::1::", "eight groups"),
    ])
    func `what was meant to be a range of addresses is refused as one`(text: String, words: String) {
        let problem = #expect(throws: Problem.self) { try PolicyCaller(text) }
        expectEqual(problem?.detail.contains(words), true, "\(problem?.detail ?? "")")
    }

    @Test func `each caller is named once, and not too many are`() throws {
        let spec = try NetworkPolicySpec(to: "db", from: ["web", "api", "web"])
        expectEqual(spec.from.map(\.description), ["api", "web"])
        #expect(throws: Problem.self) { try NetworkPolicySpec(to: "db", from: []) }
        #expect(throws: Problem.self) { try NetworkPolicySpec(to: "db", from: (0...100).map { "a\($0)" }) }
    }

    @Test(arguments: [
        "db", "shop/db", "db:5432", "shop/dns:53/udp", "namespace:ops", "namespace:ops:443", "192.0.2.0/24",
        "192.0.2.7:443", "192.0.2.0/24:53/udp", "2001:db8::/32", "[2001:db8::/32]:443", "[2001:db8::7]:443",
    ])
    func `what an app may call is read and written alike`(text: String) throws {
        let goal = try PolicyGoal(text)
        expectEqual(goal.description, text)
        let whole = ["db", "shop/db", "namespace:ops", "192.0.2.0/24", "2001:db8::/32"]
        expectEqual((goal.port == nil), whole.contains(text))
        let spec = EgressPolicySpec(from: PolicyTarget(app: "shop", service: "api"), to: [goal])
        try expectEqual(JSON.decodeExact(EgressPolicySpec.self, from: Data(try JSON.encodeExact(spec))), spec)
    }

    @Test(arguments: [
        "", "db:", "db:x", "db:0", "db:80/icmp", "a/b/c:80", "namespace:", "namespace:ops:x", "10.0.0.0/33:80",
        "[2001:db8::/32]443", "[db]:80:80", "Shop:80", ":80",
    ])
    func `what nobody could call is refused`(text: String) {
        #expect(throws: Problem.self) { try PolicyGoal(text) }
    }

    @Test func `whoever calls has no port, and calls somebody`() throws {
        let spec = try EgressPolicySpec(from: "shop/api", to: ["db:5432", "cache", "db:5432"])
        expectEqual(spec.to.map(\.description), ["cache", "db:5432"])
        for (from, to) in [("shop:80", ["db"]), ("shop", []), ("a/b/c", ["db"])] as [(String, [String])] {
            #expect(throws: Problem.self, "\(from)") { try EgressPolicySpec(from: from, to: to) }
        }
    }

    @Test func `networks of a service have names as in Docker, each once, and need an address`() throws {
        func checked(_ networks: [String], _ mode: ContainerNetworkMode? = nil) throws -> [String]? {
            var spec = ServiceSpec(name: "web", image: "web")
            spec.networks = networks
            if let mode { spec.options = ContainerOptions(network: mode) }
            return try Validation.app(AppSpec(key: ObjectKey(name: "web"), services: [spec])).services[0].networks
        }
        try expectEqual(checked(["shop_b", "a.1-x", "shop_b"]), ["a.1-x", "shop_b"])
        try expectEqual(checked([]), nil)
        for bad in ["", "_a", "a b", "ä", String(repeating: "a", count: 201)] {
            #expect(throws: (any Error).self, "\(bad)") { try checked([bad]) }
        }
        #expect(throws: (any Error).self) { try checked(["a"], .host) }
    }
}
