// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

@Suite struct ReachabilityTests {
    private typealias Member = Reachability.Member

    /// `namespace/app/service`, or `app/service`.
    private static func member(_ text: String, _ networks: [String]? = nil, host: Int = 0, isProject: Bool = false)
        -> Member
    {
        let parts = text.split(separator: "/").map(String.init)
        let key = ObjectKey(namespace: parts.count == 3 ? parts[0] : "default", name: parts[parts.count - 2])
        var spec = ServiceSpec(name: parts.last ?? "", image: "x")
        spec.networks = networks
        if isProject { spec.labels[ServiceSpec.projectLabel] = key.name }
        let row = ServiceRow(app: key, name: spec.name, replicas: 1, generation: 1, spec: spec)
        return Member(row, addresses: host == 0 ? [] : [AddressRanges.standard.containers[host]])
    }

    private static func rules(
        _ policies: [(String, [String])], closed: Set<String> = [], in namespace: String = "default"
    ) throws -> Reachability.Rules {
        var rules = Reachability.Rules()
        rules.closedNamespaces = closed
        rules.policies = try policies.enumerated().map { number, policy in
            NetworkPolicyRow(
                key: ObjectKey(namespace: namespace, name: "p\(number)"),
                spec: try NetworkPolicySpec(to: policy.0, from: policy.1), createdAt: Timestamp(milliseconds: 0))
        }
        return rules
    }

    /// Whom apps may call, besides.
    private static func limits(
        _ policies: [(String, [String])], closed: Set<String> = [], in namespace: String = "default",
        _ rules: Reachability.Rules = Reachability.Rules()
    ) throws -> Reachability.Rules {
        var rules = rules
        rules.egressClosedNamespaces = closed
        rules.egressPolicies = try policies.enumerated().map { number, policy in
            EgressPolicyRow(
                key: ObjectKey(namespace: namespace, name: "out\(number)"),
                spec: try EgressPolicySpec(from: policy.0, to: policy.1), createdAt: Timestamp(milliseconds: 0))
        }
        return rules
    }

    private static let all = [
        member("shop/web"), member("shop/db"), member("front/front"), member("tool/tool"), member("ops/agent/agent"),
    ]

    private static func callers(of text: String, _ rules: Reachability.Rules) -> [String]? {
        Reachability(all, rules).callers(of: member(text))?.map { "\($0.caller.app)/\($0.caller.service)" }.sorted()
    }

    @Test func `below level 9 everybody calls everybody without policies and networks, and nodes need no rules`() {
        let reachability = Reachability(Self.all, Reachability.Rules())
        for callee in Self.all {
            #expect(reachability.callers(of: callee) == nil && reachability.clients(of: callee) == nil)
        }
        expectEqual(reachability.guards(), nil)
    }

    @Test func `a policy for an app lets in whom it names and the app itself`() throws {
        let rules = try Self.rules([("shop", ["front"])])
        expectEqual(Self.callers(of: "shop/db", rules), ["front/front", "shop/db", "shop/web"])
        expectEqual(Self.callers(of: "front/front", rules), nil)
    }

    @Test func `a policy for all namespaces admits every app`() throws {
        let rules = try Self.limits(
            [("tool", ["namespace:*:443"])], Self.rules([("shop", ["namespace:*"])], closed: ["default"]))
        expectEqual(Self.callers(of: "shop/db", rules)?.count, Self.all.count)
        let reachability = Reachability(Self.all, rules)
        let passage = reachability.passage(from: Self.member("tool/tool"), to: Self.member("ops/agent/agent"))
        expectEqual(passage, .ports([HostPort(443, protocol: .tcp)]))
    }

    @Test func `a policy for a service keeps out the others of its app`() throws {
        expectEqual(Self.callers(of: "shop/db", try Self.rules([("shop/db", ["front"])])), ["front/front", "shop/db"])
        expectEqual(Self.callers(of: "shop/web", try Self.rules([("shop/db", ["front"])])), nil)
    }

    @Test func `several policies add up, and namespaces are callers`() throws {
        let rules = try Self.rules([("shop/db", ["tool"]), ("shop/db", ["shop/web"]), ("shop", ["namespace:ops"])])
        expectEqual(Self.callers(of: "shop/db", rules), ["ops/agent/agent", "shop/db", "shop/web", "tool/tool"])
    }

    @Test func `a job is named without the number of its run`() throws {
        var rules = try Self.rules([("shop/db", ["night"])])
        let run = Self.member("night-7/job")
        rules.jobs = [run.app: "night"]
        let reachability = Reachability(Self.all + [run, Self.member("night-8/job")], rules)
        let callers = reachability.callers(of: Self.member("shop/db"))?.map(\.caller.app.name)
        expectEqual(callers, ["night-7", "shop"])
    }

    @Test func `a policy means apps of its own namespace`() throws {
        let rules = try Self.rules([("shop", ["front"])], in: "ops")
        expectEqual(Self.callers(of: "shop/db", rules), nil)
    }

    @Test func `a port is the only one its callers reach, unless another policy lets them in`() throws {
        let (caller, callee) = (Self.member("front/front"), Self.member("shop/db"))
        func passage(_ policies: [(String, [String])]) throws -> Reachability.Passage {
            Reachability(Self.all, try Self.rules(policies)).passage(from: caller, to: callee)
        }
        let (data, names) = (HostPort(5432, protocol: .tcp), HostPort(53, protocol: .udp))
        try expectEqual(passage([("shop/db:5432", ["front"])]), .ports([data]))
        try expectEqual(passage([("shop:53/udp", ["front"]), ("shop/db:5432", ["front"])]), .ports([names, data]))
        try expectEqual(passage([("shop", ["front"]), ("shop/db:5432", ["front"])]), .open)
        try expectEqual(passage([("shop/db:5432", ["tool"])]), .refused)
    }

    @Test func `where a namespace denies, an app without a policy hears itself alone`() throws {
        let rules = try Self.rules([("front", ["tool"])], closed: ["default"])
        expectEqual(Self.callers(of: "shop/db", rules), ["shop/db", "shop/web"])
        expectEqual(Self.callers(of: "front/front", rules), ["front/front", "tool/tool"])
        expectEqual(Self.callers(of: "ops/agent/agent", rules), nil)
        let reachability = Reachability(Self.all, rules)
        expectEqual(reachability.clients(of: Self.member("shop/db")), [])
        expectEqual(reachability.refusals(of: Self.member("shop/db")), ["the default policy of namespace `default`"])
    }

    @Test func `services hear each other on a network they share, of one namespace`() {
        let (web, db) = (Self.member("shop/web", ["front", "back"]), Self.member("shop/db", ["back"]))
        let (proxy, open) = (Self.member("proxy/proxy", ["front"]), Self.member("tool/tool"))
        let other = Self.member("ops/proxy/proxy", ["front", "back"])
        let all = [web, db, proxy, open, other]
        let reachability = Reachability(all, Reachability.Rules())
        func hears(_ callee: Member) -> [Member] {
            all.filter { reachability.passage(from: $0, to: callee) == .open }
        }
        expectEqual(hears(web), [web, db, proxy])
        expectEqual(hears(db), [web, db])
        expectEqual(hears(proxy), [web, proxy])
        expectEqual(hears(open), all)
        expectEqual(reachability.clients(of: db), nil, "published ports stay open")
    }

    @Test func `a caller needs the network and the policy`() throws {
        let (web, db) = (Self.member("shop/web", ["back"]), Self.member("data/db", ["back"]))
        let front = Self.member("front/front", ["front"])
        let rules = try Self.rules([("data", ["front"])])
        let reachability = Reachability([web, db, front], rules)
        expectEqual(reachability.passage(from: web, to: db), .refused)
        expectEqual(reachability.passage(from: front, to: db), .refused)
        expectEqual(reachability.refusals(of: db), ["policy `p0`", "network `back`"])
    }

    @Test func `ranges of clients that lie in others are left out, port by port`() throws {
        let rules = try Self.rules([
            ("shop/db", ["10.1.0.0/16", "10.0.0.0/8", "192.0.2.1", "web"]), ("shop:80", ["10.1.0.0/16"]),
        ])
        let clients = Reachability(Self.all, rules).clients(of: Self.member("shop/db"))
        expectEqual(
            clients?.map { "\($0.range) \($0.port?.description ?? "")" },
            ["10.0.0.0/8 ", "10.1.0.0/16 80/tcp", "192.0.2.1/32 "])
    }

    // MARK: - Private by default

    /// - Parameter exceptions: of the namespace `default`.
    private static func isolation(
        _ exceptions: [(String, [String])] = [], by author: NetworkPolicySpec.Exception = .user,
        _ base: Reachability.Rules = Reachability.Rules()
    ) throws -> Reachability.Rules {
        var rules: Reachability.Rules = base
        rules.isPrivate = true
        rules.exceptions = NetworkExceptions(
            try exceptions.enumerated().map { number, exception in
                var spec = try NetworkPolicySpec(to: exception.0, from: exception.1, isException: true)
                spec.exception = author
                return NetworkPolicyRow(
                    key: ObjectKey(name: "e\(number)"), spec: spec, createdAt: Timestamp(milliseconds: 0))
            })
        return rules
    }

    private static let mixed: [Member] = [
        member("shop/web", isProject: true), member("shop/db", isProject: true), member("blog/site", isProject: true),
        member("mail/mail", ["shop_default"], isProject: true), member("tool/tool"),
        member("ops/shop/web", isProject: true),
    ]

    /// The others that reach port 80 of a service.
    private static func accepted(by index: Int, _ rules: Reachability.Rules) -> [String] {
        let (reachability, callee) = (Reachability(mixed, rules), mixed[index])
        return mixed.filter {
            $0 != callee && reachability.passage(from: $0, to: callee).allows(HostPort(80, protocol: .tcp))
        }.map { "\($0.app)" }
    }

    @Test func `a project accepts itself and its network, and another app its namespace`() throws {
        try expectEqual(Self.accepted(by: 1, Self.isolation()), ["shop", "mail"])
        try expectEqual(Self.accepted(by: 2, Self.isolation()), [])
        try expectEqual(Self.accepted(by: 4, Self.isolation()), ["shop", "shop", "blog", "mail"])
    }

    @Test func `an exception adds callers and denies none`() throws {
        let rules = try Self.isolation([("shop/db:80", ["blog"]), ("shop:81", ["tool"]), ("mail", ["tool"])])
        expectEqual(Self.accepted(by: 1, rules), ["shop", "blog", "mail"])
        expectEqual(Self.accepted(by: 0, rules), ["shop", "mail"])
        expectEqual(Self.accepted(by: 3, rules), ["shop", "shop", "tool"])
        expectEqual(Reachability(Self.mixed, rules).clients(of: Self.mixed[1]), nil)
    }

    @Test func `an exception for a namespace opens no project, and that of an upgrade no named network`() throws {
        let rules = try Self.isolation([("*", ["namespace:ops"]), ("mail", ["tool"])], by: .upgrade)
        expectEqual(Self.accepted(by: 4, rules).last, "ops/shop")
        expectEqual(Self.accepted(by: 2, rules), [])
        expectEqual(Self.accepted(by: 3, rules), ["shop", "shop"])
    }

    @Test func `a policy replaces the default of a project, and no exception widens it`() throws {
        let rules = try Self.isolation([("shop", ["tool"])], Self.rules([("shop", ["blog"])]))
        expectEqual(Self.accepted(by: 1, rules), ["shop", "blog"])
    }

    @Test func `projects on one shared network need rules in proportion to their number`() throws {
        let members: [Member] = (1...2_000).map { Self.member("p\($0)/web", ["p\($0)_default", "proxy"], host: $0) }
        let made = try #require(Reachability(members, try Self.isolation()).guards())
        expectEqual([made.guards.count, made.zones?.doors.count, made.zones?.members.count], [0, 4_000, 8_000])
    }

    // MARK: - Whom apps may call

    private static func goals(of text: String, _ rules: Reachability.Rules) -> [String]? {
        Reachability(all, rules).goals(of: member(text))?.map { "\($0.callee.app)/\($0.callee.service)" }.sorted()
    }

    @Test func `a policy for the calls of an app leaves it itself and whom it names`() throws {
        let rules = try Self.limits([("shop", ["front:80"]), ("shop/web", ["namespace:ops"])])
        expectEqual(Self.goals(of: "shop/db", rules), ["front/front", "shop/db", "shop/web"])
        // It is named itself.
        expectEqual(Self.goals(of: "shop/web", rules), ["front/front", "ops/agent/agent", "shop/web"])
        expectEqual(Self.goals(of: "front/front", rules), nil)
        let reachability = Reachability(Self.all, rules)
        let (web, front) = (Self.member("shop/web"), Self.member("front/front"))
        expectEqual(reachability.passage(from: web, to: front), .ports([HostPort(80, protocol: .tcp)]))
        expectEqual(reachability.passage(from: web, to: Self.member("tool/tool")), .refused)
        expectEqual(reachability.passage(from: front, to: web), .open)
        expectEqual(reachability.egressRefusals(of: web), ["policy `out0`", "policy `out1`"])
    }

    @Test func `both ends must agree, port by port`() throws {
        let (web, db) = (Self.member("shop/web"), Self.member("tool/tool"))
        for (own, other, passage) in [
            ("tool", "tool", .open), ("tool:80", "tool", .ports([HostPort(80, protocol: .tcp)])),
            ("tool:80", "tool:80", .ports([HostPort(80, protocol: .tcp)])), ("tool:80", "tool:81", .refused),
            ("front", "tool", .refused),
        ] as [(String, String, Reachability.Passage)] {
            let rules = try Self.limits([("shop", [own])], try Self.rules([(other, ["shop"])]))
            expectEqual(Reachability(Self.all, rules).passage(from: web, to: db), passage, "\(own) \(other)")
        }
    }

    @Test func `where a namespace denies calls, an app without a policy calls itself alone`() throws {
        let rules = try Self.limits([("front", ["tool"])], closed: ["default"])
        expectEqual(Self.goals(of: "shop/db", rules), ["shop/db", "shop/web"])
        expectEqual(Self.goals(of: "front/front", rules), ["front/front", "tool/tool"])
        expectEqual(Self.goals(of: "ops/agent/agent", rules), nil)
        let reachability = Reachability(Self.all, rules)
        expectEqual(reachability.ranges(of: Self.member("shop/db")), [])
        expectEqual(
            reachability.egressRefusals(of: Self.member("shop/db")),
            [
                "the default egress policy of namespace `default`"
            ])
    }

    @Test func `outside are ranges and external services with an address, the widest first`() throws {
        let places = ["192.0.2.0/24:443", "192.0.2.7:443", "pay:80", "host", "2001:db8::/32"]
        var rules = try Self.limits([("shop", places)])
        rules.externals[ObjectKey(name: "pay")] = IPAddress("198.51.100.7")
        let ranges = Reachability(Self.all, rules).ranges(of: Self.member("shop/db"))
        expectEqual(
            ranges?.map { "\($0.range) \($0.port?.description ?? "")" },
            ["192.0.2.0/24 443/tcp", "198.51.100.7/32 80/tcp", "2001:db8::/32 "])
        expectEqual(Reachability(Self.all, rules).ranges(of: Self.member("front/front")), nil)
    }

    @Test func `the run of a job calls whom the policy for its job names`() throws {
        var rules = try Self.limits([("night", ["tool"])])
        let run = Self.member("night-7/job")
        rules.jobs = [run.app: "night"]
        let reachability = Reachability(Self.all + [run], rules)
        expectEqual(reachability.goals(of: run)?.map(\.callee.app.name), ["night-7", "tool"])
    }

    @Test(arguments: UInt64(1)...120)
    func `rules of the node say of every two services what is decided of them`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let names = (0..<8).map { "\(["default", "ops"][$0 % 2])/a\($0 / 4)/s\($0)" }
        let members = names.enumerated().map { index, name in
            let count: Int = [0, 0, 1, 2, 6].randomElement(using: &random) ?? 0
            let networks = ["a0_default", "s", "t", "u", "v", "w", "x", "y"].shuffled(using: &random).prefix(count)
            return Self.member(
                name, networks.isEmpty ? nil : Array(networks), host: 300 + index, isProject: .random(using: &random))
        }
        var policies: [(String, [String])] = []
        for _ in 0..<Int.random(in: 0...3, using: &random) {
            let from = ["a0", "a1", "namespace:ops", "a0/s0"].filter { _ in Bool.random(using: &random) }
            policies.append((["a0", "a1/s4", "a1:80"].randomElement(using: &random) ?? "a0", from + ["a1/s5"]))
        }
        var limits: [(String, [String])] = []
        for _ in 0..<Int.random(in: 0...2, using: &random) {
            let to = ["a0", "a1:80", "namespace:ops", "a0/s0:81"].filter { _ in Bool.random(using: &random) }
            limits.append((["a0", "a1/s4"].randomElement(using: &random) ?? "a0", to + ["a1/s5"]))
        }
        var rules = try Self.rules(policies, closed: Bool.random(using: &random) ? ["ops"] : [])
        let exceptions: [(String, [String])] = [
            ("*", ["namespace:ops"]), ("a0:80", ["a1/s4"]), ("a1/s6", ["namespace:*"]), ("a1:81", ["namespace:*"]),
            ("a0/s2", ["a1", "namespace:ops"]), ("a1:80", ["a0"]),
        ].filter { _ in Bool.random(using: &random) }
        if seed % 4 > 0 { rules = try Self.isolation(exceptions, by: seed % 4 == 1 ? .upgrade : .user, rules) }
        let reachability = Reachability(
            members.shuffled(using: &random),
            try Self.limits(limits, closed: Bool.random(using: &random) ? ["default"] : [], rules))
        let made = reachability.guards()
        let guards = made?.guards ?? []
        expectEqual(Set(guards.map(\.number)).count, guards.count)
        /// What one side lets through, by the containers that it names.
        func opening(_ address: IPv4Address, _ whole: [IPv4Address]?, _ ports: [PortPeers]) -> Set<HostPort>? {
            guard let whole, !whole.contains(address) else { return nil }
            return Set(ports.filter { $0.addresses.contains(address) }.map(\.port))
        }
        for callee in members {
            let found = guards.first { $0.addresses == callee.addresses }
            for caller in members {
                let limit = made?.limits.first { $0.addresses == caller.addresses }
                var zoned: Set<HostPort>?
                if found == nil, let zones = made?.zones {
                    let open: [HostPort] = [80, 81, 82].map { HostPort($0, protocol: .tcp) }.filter {
                        zones.admits(caller.addresses[0], to: callee.addresses[0], port: $0)
                    }
                    zoned = open.count == 3 ? nil : Set(open)
                    #expect(zones.doors.allSatisfy { $0.slot < NetworkZones.slots })
                }
                let ends = [
                    zoned,
                    opening(caller.addresses[0], found?.callers, found?.portCallers ?? []),
                    opening(callee.addresses[0], limit?.goals, limit?.portGoals ?? []),
                ].compactMap { $0 }
                let ports = ends.dropFirst().reduce(ends.first ?? []) { $0.intersection($1) }.sorted()
                let passage: Reachability.Passage =
                    ends.isEmpty ? .open : ports.isEmpty ? .refused : .ports(ports)
                expectEqual(
                    passage, reachability.passage(from: caller, to: callee), "seed \(seed): \(caller) \(callee)")
            }
        }
    }

    @Test func `tables have the guards of what runs, also of what is not ready yet`() throws {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(1)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for name in ["web", "db"] {
            try ground.deploy(ObjectKey(name: name), [ServiceSpec(name: name, image: "x:1")])
            _ = try ground.settle(ObjectKey(name: name))
        }
        func guards() throws -> NetworkGuards? {
            try ground.state.read { try Tables.make($0, index: 1, node: "n1") }.balancing.guards
        }
        try expectEqual(guards()?.guards, [])
        let policy = ObjectKey(name: "db")
        try ground.apply(
            .putNetworkPolicy(PutNetworkPolicy(policy: policy, spec: try NetworkPolicySpec(to: "db", from: ["web"]))))
        let addresses = try ground.state.read { try $0.tasks() }.map(\.address).sorted()
        let found = try #require(try guards()?.guards.first)
        expectEqual(found.addresses.count, 1)
        expectEqual(found.callers, addresses)
        #expect(found.clients.isEmpty)
        try ground.apply(.removeNetworkPolicy(NetworkPolicyChange(policy: policy)))
        try expectEqual(guards()?.guards, [])
        try expectEqual(guards()?.zones?.doors.map(\.address), addresses)

        let calls = try EgressPolicySpec(from: "web", to: ["pay:443"])
        try ground.apply(.changeEgress(.put(policy: ObjectKey(name: "out"), spec: calls)))
        try expectEqual(guards()?.limits.first?.ranges, [])
        let place = try ExternalPlace("192.0.2.7:443")
        try ground.apply(.putExternalService(PutExternalService(service: ObjectKey(name: "pay"), place: place)))
        try expectEqual(guards()?.limits.first?.ranges.map(\.range.description), ["192.0.2.7/32"])
        let names = try ground.state.read { try Tables.make($0, index: 1) }.names
        expectEqual(names.externals, [ExternalName(key: ObjectKey(name: "pay"), place: place)])
    }
}
