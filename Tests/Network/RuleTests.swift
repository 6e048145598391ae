// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerNetwork

private func address(_ text: String) -> IPv4Address { IPv4Address(text) ?? IPv4Address(value: 0) }

private func service(_ vip: Int, _ endpoints: [Int], _ ports: [PublishedPort] = []) -> BalancedService {
    BalancedService(
        vip: AddressRanges.standard.virtual[vip],
        endpoints: endpoints.map { AddressRanges.standard.containers[256 + $0] },
        ports: ports
    )
}

private func state(_ services: [BalancedService], _ attachments: [LinkName: IPv4Address] = [:]) -> RuleState {
    RuleState.make(BalancingTable(index: 1, services: services), attachments: attachments).state
}

private let web = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
private let dns = PublishedPort(hostPort: 5300, containerPort: 53, protocol: .udp)

@Suite struct `Rules` {
    private let node = NodeNetwork(subnet: IPv4Subnet(address("10.210.1.0"), prefix: 24), ranges: .standard)

    @Test func `the fixed part names the addresses of its node`() {
        let text = Ruleset(node: node).replacement(RuleElements())
        #expect(text.hasPrefix("add table inet hivemind\ndelete table inet hivemind\ntable inet hivemind {\n"))
        #expect(text.contains("snat ip to 10.210.1.1 fully-random"))
        #expect(text.contains("ip daddr 10.211.0.0/16 goto refuse"))
        #expect(text.contains("ip saddr 10.210.0.0/16 ip daddr != 10.210.0.0/16 oifname != \"hm*\" masquerade"))
    }

    @Test func `the marker differs as soon as anything of the fixed part does`() {
        var other = node
        other.subnet = IPv4Subnet(address("10.210.2.0"), prefix: 24)
        expectEqual(Ruleset(node: node).marker, Ruleset(node: node).marker)
        #expect(Ruleset(node: node).marker != Ruleset(node: other).marker)
    }

    @Test func `starting tasks are behind the VIP, but not behind a published port`() {
        var starting = service(2, [5], [web])
        starting.isStarting = true
        let elements = state([starting]).elements.elements
        #expect(elements[.ep] == ["10.211.0.2 . 0": "10.210.1.5"] && elements[.starting] == ["10.211.0.2": ""])
        #expect(elements[.hostport] == nil && elements[.hp_none] == ["tcp . 8080": ""])
    }

    @Test func `one port has a different target on each address`() {
        func port(_ host: String, _ target: UInt16) -> PublishedPort {
            PublishedPort(hostPort: 8080, containerPort: target, protocol: .tcp, hostAddress: IPAddress(host))
        }
        let made = state([service(2, [5], [port("127.0.0.1", 80)]), service(3, [6], [port("127.0.0.2", 81)])])
        let elements = made.elements.elements
        expectEqual(elements[.bound]?.keys.sorted(), ["127.0.0.1 . tcp . 8080", "127.0.0.2 . tcp . 8080"])
        expectEqual(elements[.hp_tcp], ["8080 . 0": "10.210.1.5 . 80"])
        expectEqual(elements[.ep_tcp], ["127.0.0.2 . 8080 . 0": "10.210.1.6 . 81"])
    }

    @Test func `a service is one element and one per endpoint`() {
        let elements = state([service(2, [5, 6], [web])]).elements.elements
        expectEqual(elements[.ep], ["10.211.0.2 . 0": "10.210.1.5", "10.211.0.2 . 1": "10.210.1.6"])
        expectEqual(elements[.svc]?.keys.sorted(), ["10.211.0.2"])
        expectEqual(elements[.svc]?["10.211.0.2"]?.hasPrefix("goto rr2_"), true)
        expectEqual(elements[.hp_tcp], ["8080 . 0": "10.210.1.5 . 80", "8080 . 1": "10.210.1.6 . 80"])
        expectEqual(elements[.hostport]?["tcp . 8080"]?.hasPrefix("goto hp2_"), true)
        expectEqual(elements[.hp_none], nil)
    }

    @Test func `a published port without an endpoint is refused, not translated`() {
        let elements = state([service(2, [], [web, dns])]).elements.elements
        expectEqual(elements[.hp_none]?.keys.sorted(), ["tcp . 8080", "udp . 5300"])
        expectEqual(elements[.svc], nil)
        expectEqual(elements[.hostport], nil)
    }

    @Test func `a port of one address has elements of its own, with and without an endpoint`() {
        var own = web
        own.hostAddress = IPAddress("127.0.0.1")
        var elements = state([service(2, [5], [own])]).elements.elements
        expectEqual(elements[.bound]?["127.0.0.1 . tcp . 8080"]?.hasPrefix("goto hp1_"), true)
        expectEqual(elements[.hp_tcp], ["8080 . 0": "10.210.1.5 . 80"])
        expectEqual(elements[.hostport], nil)
        elements = state([service(2, [], [own])]).elements.elements
        expectEqual(elements[.bound_none]?.keys.sorted(), ["127.0.0.1 . tcp . 8080"])
        #expect(elements[.hp_none] == nil && elements[.bound] == nil)
    }

    @Test func `one endpoint less is four elements and a chain, whatever else is there`() {
        let many = (10..<500).map { service($0, [$0 % 200, 201, 202]) }
        let (gone, come) = state([service(2, [5, 6])] + many).difference(to: state([service(2, [5])] + many))
        let (transactions, chains) = gone.changes(to: come, chains: gone.chains)
        let chain = chains.subtracting(gone.chains).map(\.description).joined()
        expectEqual(
            transactions,
            [
                """
                add chain inet hivemind \(chain)
                add rule inet hivemind \(chain) dnat ip to ip daddr . numgen inc mod 1 map @ep

                """,
                """
                delete element inet hivemind svc { 10.211.0.2 }
                add element inet hivemind svc { 10.211.0.2 : goto \(chain) }

                """,
                "delete element inet hivemind ep { 10.211.0.2 . 1 }\n",
            ]
        )
    }

    @Test(arguments: [3, 4, 9]) func `an endpoint that leaves waits for no new chain`(count: Int) throws {
        let before = state([service(2, Array(0..<count), [web])])
        let after = state([service(2, Array(1..<count), [web])])
        let (gone, come) = before.difference(to: after)
        let (transactions, chains) = gone.changes(to: come, chains: before.chains)
        let first = try #require(transactions.first)
        #expect(first.contains("add element inet hivemind svc") && !first.contains("add chain"), "\(first)")
        #expect(chains.isSuperset(of: after.chains))
        for chain in chains.subtracting(before.chains) {
            expectEqual(transactions.last?.contains("add chain inet hivemind \(chain)\n"), true)
        }
    }

    @Test func `a table of an earlier run is filled anew, its chains stay`() {
        let elements = state([service(2, [5], [web]), service(3, [6, 7])]).elements
        let there = Set(elements.chains.filter { $0.kind == .virtual })
        let (transactions, chains) = elements.refill(chains: there)
        expectEqual(chains, elements.chains)
        expectEqual(transactions.count, 2)
        expectEqual(transactions.first?.split(separator: "\n").allSatisfy { $0.contains(" hp1_") }, true)
        expectEqual(transactions.last?.contains("add chain"), false)
        for collection in RuleElements.Collection.allCases {
            let kind = collection.isSet ? "set" : "map"
            expectEqual(transactions.last?.contains("flush \(kind) inet hivemind \(collection.rawValue)\n"), true)
        }
    }

    @Test func `only the name of a shared chain is one`() {
        let chain = BalanceChain(.published, endpoints: 12, spreadBy: 8080)
        expectEqual(BalanceChain(name: Substring(chain.description)), chain)
        for name in ["", "rr", "rr1", "rr1_", "rr_1", "rr01_1", "nat_output", "balance", "rr1_0_0", "schema_12"] {
            expectEqual(BalanceChain(name: Substring(name)), nil)
        }
    }

    @Test func `nothing new is not a transaction`() {
        let (gone, come) = state([service(2, [5])]).difference(to: state([service(2, [5])]))
        #expect(gone.changes(to: come, chains: []).transactions.isEmpty)
    }

    @Test func `a port that moves to another service is deleted before it is added`() throws {
        let (gone, come) = state([service(2, [5], [web]), service(3, [6])])
            .difference(to: state([service(2, [5]), service(3, [6], [web])]))
        let text = gone.changes(to: come, chains: gone.chains.union(come.chains)).transactions
        expectEqual(
            text,
            [
                """
                delete element inet hivemind hp_tcp { 8080 . 0 }
                add element inet hivemind hp_tcp { 8080 . 0 : 10.210.1.6 . 80 }

                """
            ]
        )
    }

    @Test func `services that come, go and change are told from those that stay, wherever they stand`() {
        let before = state([service(2, [1]), service(4, [2]), service(6, [3]), service(7, [4]), service(9, [5])])
        let after = state([service(10, [9]), service(1, [6]), service(4, [2]), service(5, [7]), service(7, [8])])
        let (gone, come) = before.difference(to: after)
        expectEqual(gone, state([service(2, [1]), service(6, [3]), service(7, [4]), service(9, [5])]).elements)
        expectEqual(come, state([service(1, [6]), service(5, [7]), service(7, [8]), service(10, [9])]).elements)
    }

    @Test func `the first service by VIP has a port two publish`() {
        let table = BalancingTable(index: 1, services: [service(2, [5], [web]), service(3, [6], [web])])
        let (state, doubled) = RuleState.make(table, attachments: [:])
        expectEqual(doubled, [web])
        expectEqual(state.published[HostPort(web)]?.endpoints, service(2, [5]).endpoints)
    }

    @Test func `a port of this node alone leads to one task, and gives way to a service's`() {
        let (one, two) = (service(2, [5]).endpoints[0], service(2, [6]).endpoints[0])
        func make(_ services: [BalancedService], _ pinned: [PinnedPort]) -> (state: RuleState, doubled: [PublishedPort])
        {
            RuleState.make(BalancingTable(index: 1, services: services, pinned: pinned), attachments: [:])
        }
        let before = make([], [PinnedPort(port: web, endpoint: one), PinnedPort(port: dns, endpoint: one)]).state
        expectEqual(before.elements.elements[.hp_tcp], ["8080 . 0": "\(one) . 80"])
        expectEqual(before.elements.elements[.svc], nil)
        let after = make([], [PinnedPort(port: web, endpoint: two)]).state
        let (gone, come) = before.difference(to: after)
        let text = gone.changes(to: come, chains: gone.chains.union(come.chains)).transactions.joined()
        #expect(text.contains("add element inet hivemind hp_tcp { 8080 . 0 : \(two) . 80 }"))
        #expect(text.contains("delete element inet hivemind hp_udp { 5300 . 0 }"))
        #expect(before.leavesFlows(after) && !after.leavesFlows(after))
        let (state, doubled) = make([service(3, [7], [web])], [PinnedPort(port: web, endpoint: one)])
        expectEqual(doubled, [web])
        expectEqual(state.published[HostPort(web)]?.endpoints, service(3, [7]).endpoints)
    }

    @Test func `a guard that changes leaves the others alone, and forgets callers after its chain`() {
        func item(_ number: UInt32, _ callers: [Int], _ clients: [OutsideRange] = []) -> NetworkGuard {
            NetworkGuard(
                number: number, addresses: [AddressRanges.standard.containers[Int(number)]],
                callers: callers.map { AddressRanges.standard.containers[$0] }, clients: clients)
        }
        func make(_ guards: [NetworkGuard]) -> RuleState {
            let table = BalancingTable(index: 1, services: [], guards: NetworkGuards(guards: guards))
            return RuleState.make(table, attachments: [:]).state
        }
        let all = OutsideRange(range: IPSubnet.everywhere[0], port: HostPort(53, protocol: .udp))
        let before = make([item(300, [5, 6]), item(301, [5])])
        expectEqual(before.elements.elements[.guards]?["10.210.1.44"], "goto gd300_0")
        let (gone, come) = before.difference(to: make([item(300, [5], [all]), item(301, [5])]))
        expectEqual(
            gone.changes(to: come, chains: before.chains).transactions,
            [
                "add element inet hivemind port_clients { 300 . 0.0.0.0/0 . udp . 53 }\n",
                "delete element inet hivemind callers { 300 . 10.210.0.6 }\n",
            ])
        expectEqual(BalanceChain(name: "gd300_0"), BalanceChain(guarding: 300))
    }

    @Test func `what a container may call is looked up before who may call the other one`() {
        let (caller, goal) = (AddressRanges.standard.containers[261], AddressRanges.standard.containers[262])
        let (web, names) = (HostPort(443, protocol: .tcp), HostPort(53, protocol: .udp))
        func make(_ goals: [IPv4Address], _ ranges: [OutsideRange]) -> RuleState {
            let limit = NetworkLimit(
                number: 300, addresses: [caller], goals: goals, portGoals: [PortPeers(port: names, addresses: [goal])],
                ranges: ranges)
            let table = BalancingTable(index: 1, services: [], guards: NetworkGuards(guards: [], limits: [limit]))
            return RuleState.make(table, attachments: [:]).state
        }
        let before = make([caller, goal], IPSubnet.everywhere.map { OutsideRange(range: $0, port: web) })
        expectEqual(
            before.elements.elements,
            [
                .limits: ["10.210.1.5": "jump lm300_0"], .goals: ["300 . 10.210.1.5": "", "300 . 10.210.1.6": ""],
                .port_goals: ["300 . 10.210.1.6 . udp . 53": ""], .port_ranges: ["300 . 0.0.0.0/0 . tcp . 443": ""],
            ])
        let (gone, come) = before.difference(to: make([caller], []))
        expectEqual(
            gone.changes(to: come, chains: before.chains).transactions,
            [
                "delete element inet hivemind port_ranges { 300 . 0.0.0.0/0 . tcp . 443 }\n",
                "delete element inet hivemind goals { 300 . 10.210.1.6 }\n",
            ])
        let hook = Ruleset(node: node).replacement(RuleElements()).split(separator: "\n").map {
            $0.drop(while: \.isWhitespace)
        }
        let places = ["ip saddr vmap @limits", "ip daddr vmap @guards"].map { line in hook.firstIndex { $0 == line } }
        #expect(places[0].map { $0 + 1 } == places[1] && places[1] != nil)
    }

    @Test func `packets of other nodes are judged unless they have the address of one`() {
        let text = Ruleset(node: node).replacement(RuleElements())
        #expect(text.contains("iifname \"hm.vx\" ip saddr & 0.0.0.255 == 0.0.0.1 accept"))
        for chain in [BalanceChain(guarding: 7), BalanceChain(limiting: 7)] {
            // Refused there, or about to be allowed here.
            expectEqual(chain.rules(.v4).suffix(2), ["iifname \"hm.vx\" drop", "goto refuse"])
        }
    }

    @Test func `what counts connections stays while endpoints come and go`() {
        let states = [[], [5], [5, 6]].map { state([service(2, $0, [web])]) }
        for elements in states.map(\.elements.elements) {
            #expect(elements[.port_led] == ["tcp . 8080": ""] && elements[.port_refused] == ["tcp . 8080": ""])
        }
        let (gone, come) = states[0].difference(to: states[2])
        let text = gone.changes(to: come, chains: come.chains).transactions.joined()
        #expect(text.contains("hp_none") && !text.contains("port_"), "\(text)")
        let over = states[2].difference(to: state([]))
        let last = over.old.changes(to: over.new, chains: come.chains).transactions.joined()
        #expect(last.contains("delete element inet hivemind port_led { tcp . 8080 }\n"), "\(last)")
    }

    @Test func `counts are read as nftables lists them`() {
        let text = """
            table inet hivemind {
            	set port_led {
            		type inet_proto . inet_service
            		counter
            		elements = { udp . 53 counter packets 0 bytes 0,
            			     tcp . 8080 counter packets 7 bytes 420 }
            	}
            }
            """
        expectEqual(
            PortCounts.packets(text),
            [
                HostPort(53, protocol: .udp): 0, HostPort(8080, protocol: .tcp): 7,
            ])
        #expect(PortCounts.packets("table inet hivemind {\n\tset port_led {\n\t}\n}\n").isEmpty)
        #expect(PortCounts.packets("").isEmpty)
    }

    @Test func `refused calls are read with their count and age`() {
        let text = """
            elements = { 10.210.1.2 . 10.210.1.3 . tcp . 81 counter packets 4 bytes 160 expires 4m58s750ms,
                10.210.1.2 . 192.0.2.7 . udp . 53 expires 12ms counter packets 1 bytes 29 }
            """
        let calls = RefusedCalls.calls(text).map { "\($0.destination) \($0.port) \($0.count) \($0.ageMilliseconds)" }
        expectEqual(calls, ["10.210.1.3 81/tcp 4 1250", "192.0.2.7 53/udp 1 299988"])
    }

    @Test func `a refused port has no element`() {
        let table = BalancingTable(index: 1, services: [service(2, [5], [web, dns])])
        let (state, _) = RuleState.make(table, attachments: [:], refused: [web])
        expectEqual(state.elements.elements[.hostport]?.keys.sorted(), ["udp . 5300"])
    }

    @Test func `an attachment is one pair in each of two sets`() throws {
        let link = try LinkName("abc")
        let elements = state([], [link: address("10.210.1.5")]).elements.elements
        expectEqual(elements[.antispoof], ["\"hmabc\" . 10.210.1.5": ""])
        expectEqual(elements[.hairpin], ["10.210.1.5 . 10.210.1.5": ""])
    }

    @Test func `endpoints past the thousandth get nothing`() {
        let elements = state([service(2, Array(0..<1200))]).elements.elements
        expectEqual(elements[.ep]?.count, 1000)
        expectEqual(elements[.svc]?["10.211.0.2"]?.hasPrefix("goto rr1000_"), true)
    }

    @Test func `neighbouring services never share a counter, and few others do`() {
        func count(_ keys: [UInt32], endpoints: Int) -> Int {
            let chains: [BalanceChain] = keys.map { BalanceChain(.virtual, endpoints: endpoints, spreadBy: $0) }
            return Set(chains).count
        }
        let vips: [UInt32] = (2..<102).map { (number: Int) -> UInt32 in service(number, []).vip.value }
        expectEqual(count(vips, endpoints: 2), 100)
        let ports: [UInt32] = [80, 443, 3000, 4000, 5000, 8000, 8080, 8081, 8082, 8443, 8888, 9000, 9090]
        expectEqual(count(ports, endpoints: 2), ports.count)
        expectEqual(count([8080, 8083], endpoints: 2), 2)
        // Every chain makes every change slower.
        let many: [UInt32] = Array(UInt32(0)..<UInt32(10_000))
        expectEqual(count(many, endpoints: 1), 1)
        expectEqual(count(many, endpoints: 3), 131)
        expectEqual(count(many, endpoints: 9), 13)
        // Addresses of services, also of other ranges, and ports.
        for start in [address("10.211.0.0"), address("172.30.255.0"), address("192.168.0.0"), address("0.0.0.0")] {
            var last: UInt32?
            var shared = 0
            for step in UInt32(0)..<65_536 {
                let group: UInt32 = BalanceChain(.virtual, endpoints: 3, spreadBy: start.value &+ step).group
                if group == last { shared += 1 }
                last = group
            }
            expectEqual(shared, 0, "from \(start)")
        }
    }

    @Test(arguments: [
        (BalanceMode.random, "rv2_0", "rp2_0", "numgen random mod 2"),
        (BalanceMode.source, "sv2_0", "sp2_0", "jhash ip saddr mod 2 seed 0x5eed"),
    ])
    func `another way to balance is another chain, and one endpoint less stays as small`(
        mode: BalanceMode, virtual: String, published: String, slot: String
    ) {
        var balanced = service(2, [5, 6], [web])
        let before = state([balanced])
        balanced.balance = mode
        let after = state([balanced])
        expectEqual(after.elements.elements[.svc], ["10.211.0.2": "goto \(virtual)"])
        expectEqual(after.elements.elements[.hostport], ["tcp . 8080": "goto \(published)"])
        expectEqual(after.elements.elements[.ep], before.elements.elements[.ep])
        for name in [virtual, published] {
            let chain = BalanceChain(name: Substring(name))
            let rules: [String] = (chain?.rules(.v4) ?? []).filter { $0.contains("dnat") }
            #expect(!rules.isEmpty && rules.allSatisfy { $0.contains(" . \(slot) map @") }, "\(rules)")
        }
        let (gone, come) = before.difference(to: after)
        let transactions = gone.changes(to: come, chains: before.chains.union(after.chains)).transactions
        expectEqual(transactions.count, 1, "\(transactions)")
        expectEqual(transactions.first?.contains(" ep "), false, "\(transactions)")
        // With one there is nothing to choose.
        balanced.endpoints.removeLast()
        expectEqual(state([balanced]).elements.elements[.svc]?["10.211.0.2"]?.hasPrefix("goto rr1_"), true)
    }
}

@Suite struct `Flows that are cut` {
    private let before = state([service(2, [5, 6], [dns])])

    private func flow(
        _ number: UInt8, from: String = "10.210.1.9", to: String, _ port: UInt16, by: String, _ answeringPort: UInt16
    ) -> Flow {
        Flow(
            protocolNumber: number,
            source: address(from),
            destination: address(to),
            destinationPort: port,
            answering: address(by),
            answeringPort: answeringPort
        )
    }

    private func isStale(_ flow: Flow, _ state: RuleState) -> Bool {
        state.isStale(
            flow, published: state.published, ranges: .standard, own: [address("192.0.2.1"), address("192.0.2.2")])
    }

    @Test func `those a program of the host answered before, not what others ask elsewhere on that port`() {
        #expect(isStale(flow(17, from: "198.51.100.9", to: "192.0.2.1", 5300, by: "192.0.2.1", 5300), before))
        // A question of the host to its name server, and one that it passes on for Docker or a virtual machine.
        for source in ["192.0.2.1", "172.17.0.2"] {
            #expect(!isStale(flow(17, from: source, to: "198.51.100.1", 5300, by: "198.51.100.1", 5300), before))
        }
    }

    @Test func `TCP to an endpoint that left without an answer`() {
        let after = state([service(2, [5], [web])])
        for (to, port) in [("10.211.0.2", UInt16(80)), ("192.0.2.1", 8080)] {
            var asked = flow(6, to: to, port, by: "10.210.1.6", 80)
            #expect(!isStale(asked, after), "it has an answer")
            asked.isAnswered = false
            #expect(isStale(asked, after))
            asked.answering = address("10.210.1.5")
            #expect(!isStale(asked, after), "it stays")
        }
        var own = flow(6, to: "192.0.2.1", 8080, by: "192.0.2.1", 8080)
        own.isAnswered = false
        #expect(!isStale(own, after))
    }

    @Test func `UDP to an endpoint that left, not TCP`() {
        let after = state([service(2, [5], [dns])])
        #expect(before.leavesFlows(after))
        #expect(isStale(flow(17, to: "10.211.0.2", 53, by: "10.210.1.6", 53), after))
        #expect(isStale(flow(17, to: "192.0.2.1", 5300, by: "10.210.1.6", 53), after))
        #expect(!isStale(flow(6, to: "10.211.0.2", 53, by: "10.210.1.6", 53), after))
    }

    @Test func `not those of endpoints that stay, nor what never was ours`() {
        let after = state([service(2, [5], [dns])])
        #expect(!isStale(flow(17, to: "10.211.0.2", 53, by: "10.210.1.5", 53), after))
        #expect(!isStale(flow(17, to: "192.0.2.1", 5300, by: "10.210.1.5", 53), after))
        #expect(!isStale(flow(17, to: "198.51.100.1", 53, by: "198.51.100.1", 53), after))
        #expect(!isStale(flow(17, to: "192.0.2.1", 9000, by: "172.17.0.2", 90), after))
        #expect(!isStale(flow(17, to: "10.210.1.6", 53, by: "10.210.1.6", 53), after))
    }

    @Test func `those of a port that is published no more, or elsewhere`() {
        var moved = dns
        moved.containerPort = 54
        for after in [state([service(2, [5, 6])]), state([service(2, [5, 6], [moved])])] {
            #expect(before.leavesFlows(after))
            #expect(isStale(flow(17, to: "192.0.2.1", 5300, by: "10.210.1.5", 53), after))
        }
    }

    @Test func `those to another address than the one of a port were never ours`() {
        var own = dns
        own.hostAddress = IPAddress("192.0.2.1")
        let after = state([service(2, [5], [own])])
        #expect(!isStale(flow(17, to: "192.0.2.1", 5300, by: "10.210.1.5", 53), after))
        #expect(isStale(flow(17, to: "192.0.2.2", 5300, by: "10.210.1.5", 53), after))
        #expect(!isStale(flow(17, to: "192.0.2.2", 5300, by: "192.0.2.2", 5300), after))
    }

    @Test func `nothing is looked for when endpoints only come`() {
        #expect(!before.leavesFlows(state([service(2, [5, 6, 7], [dns]), service(3, [8])])))
    }
}

@Suite struct `Uplink of a node alone` {
    private func link(_ index: Int32, _ mtu: Int) -> Link {
        Link(index: index, name: "eth\(index)", peer: 0, hardware: nil, mtu: mtu, isUp: true, tunnel: nil)
    }
    private func way(_ link: Int32, metric: UInt32 = 0, table: UInt32 = 254) -> Route {
        Route(
            destination: IPv4Subnet(address("0.0.0.0"), prefix: 0), target: .gateway(address("192.0.2.1"), link: link),
            table: table, protocolNumber: 2, metric: metric)
    }

    @Test func `the MTU is that of the link the best default route leads to`() {
        let links = [link(2, 1460), link(3, 1400)]
        expectEqual(Uplink.mtu(routes: [way(2), way(3, metric: 600)], links: links), 1460)
        expectEqual(Uplink.mtu(routes: [way(2), way(3)], links: links), 1400)
        expectEqual(Uplink.mtu(routes: [way(3, table: 52)], links: links), nil)
        expectEqual(Uplink.mtu(routes: [], links: links), nil)
    }
}

@Suite struct `Overlap with the host` {
    private func overlap(_ text: String, link: Int32 = 2, prefix: Int, ours: Bool = false) -> NetworkError? {
        let route = Route(
            destination: IPv4Subnet(address(text), prefix: prefix),
            target: .link(link),
            protocolNumber: ours ? Route.protocolNumber : 2
        )
        return NodeSetup.overlap(.standard, routes: [route], linkNames: [2: "eth7"])
    }

    @Test func `a route into a range is named, with a range that is free`() throws {
        let error = try #require(overlap("10.211.3.0", prefix: 24))
        expectEqual(error.code, .overlap)
        expectEqual(error.message, "range 10.211.0.0/16 overlaps the route 10.211.3.0/24 dev eth7 of this host")
        expectEqual(error.hint, "use the free range 10.192.0.0/16: hivemind daemon --virtual-subnet 10.192.0.0/16")
        expectEqual(overlap("10.210.0.0", prefix: 16)?.hint?.contains("--container-subnet"), true)
        expectEqual(overlap("10.210.0.7", prefix: 32)?.message.contains("10.210.0.7/32 dev eth7"), true)
    }

    @Test func `a wider route, as of a VPN, is no conflict, and a gateway in a range is`() throws {
        expectEqual(overlap("10.0.0.0", prefix: 8), nil)
        expectEqual(overlap("10.210.0.0", prefix: 15), nil)
        let route = Route(
            destination: IPv4Subnet(address("10.0.0.0"), prefix: 8), target: .gateway(address("10.211.0.1"), link: 2),
            protocolNumber: 2)
        let error = try #require(
            NodeSetup.overlap(.standard, routes: [route], linkNames: [2: "tun0"], isFixed: true))
        expectEqual(
            error.message,
            "range 10.211.0.0/16 contains this host's gateway 10.211.0.1 (route 10.0.0.0/8 dev tun0)")
        expectEqual(error.hint?.contains("ip route delete 10.0.0.0/8 dev tun0"), true)
    }

    @Test func `a free range is one nothing leads to, while there is any`() throws {
        func route(_ text: String) throws -> Route {
            Route(destination: try #require(IPv4Subnet(text)), target: .link(2), protocolNumber: 2)
        }
        func free(_ routes: [String]) throws -> String? {
            try RangeConflict.free(prefix: 16, routes.map(route), beside: [AddressRanges.standard.virtual])?.description
        }
        try expectEqual(free(["10.192.0.0/16", "10.193.4.0/24"]), "10.194.0.0/16")
        try expectEqual(free(["10.0.0.0/8", "172.16.0.0/15"]), "172.18.0.0/16")
        try expectEqual(free(["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"]), "10.192.0.0/16")
    }

    @Test func `the default route, other networks and our own do not count`() {
        expectEqual(overlap("0.0.0.0", prefix: 0), nil)
        expectEqual(overlap("192.168.0.0", prefix: 16), nil)
        expectEqual(overlap("10.210.1.0", prefix: 24, ours: true), nil)
        expectEqual(overlap("10.210.1.1", link: 1, prefix: 32), nil)
    }
}
