// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

private let twins = IPv6Twins(clusterID: "c1")

private func program(
    _ node: TestNode, _ endpoints: [IPv4Address], _ guards: NetworkGuards? = nil
) async throws {
    let service = BalancedService(vip: node.vip(2), endpoints: endpoints, ports: [])
    try await expectEqual(node.networking.program(BalancingTable(index: 1, services: [service], guards: guards)), [])
}

/// Nil when the connection was refused.
private func server(_ kind: Socket.Kind = .tcp, from: String, _ address: IPv4Address, _ port: UInt16 = 80) -> String? {
    switch Result(catching: { try ask(kind, from: from, twins[address], port) }) {
    case .success(let answer): return answer.server
    case .failure(let error):
        expectEqual((error as? NetworkError)?.errno, ECONNREFUSED, "\(twins[address]) from \(from): \(error)")
        return nil
    }
}

@Suite struct `Rules for IPv6` {
    private let node = NodeNetwork(
        subnet: IPv4Subnet(AddressRanges.standard.containers[256], prefix: 24), ranges: .standard)

    @Test func `without it the table for IPv4 drops its packets, and with it that line alone is missing`() {
        func lines(_ twins: IPv6Twins?) -> [Substring] {
            var node = node
            node.twins = twins
            // But for the chain that tells the two apart.
            return Ruleset(node: node).replacement(RuleElements()).split(separator: "\n").filter {
                !$0.contains("schema_")
            }
        }
        let line = "iifname \"hm*\" meta nfproto ipv6 drop"
        expectEqual(lines(nil).count { $0.hasSuffix(line) }, 1)
        expectEqual(lines(nil).filter { !$0.hasSuffix(line) }, lines(twins))
    }

    @Test func `what is balanced and guarded has a twin, and ports are published by IPv4 alone`() {
        let (vip, endpoint) = (AddressRanges.standard.virtual[2], node.subnet[5])
        let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: .tcp)
        let item = NetworkGuard(
            number: 7, addresses: [endpoint], callers: [node.subnet[6]],
            clients: [OutsideRange(range: IPSubnet.everywhere[0])])
        let limit = NetworkLimit(
            number: 7, addresses: [endpoint], goals: [], ranges: IPSubnet.everywhere.map { OutsideRange(range: $0) })
        let state = RuleState.make(
            BalancingTable(
                index: 1, services: [BalancedService(vip: vip, endpoints: [endpoint], ports: [port])],
                guards: NetworkGuards(guards: [item], confined: [endpoint], limits: [limit])), attachments: [:]
        ).state
        let elements = state.of(.v6(twins)).elements
        expectEqual(
            elements.elements.mapValues { $0.keys.sorted() },
            [
                .svc: ["\(twins[vip])"], .ep: ["\(twins[vip]) . 0"], .guards: ["\(twins[endpoint])"],
                .callers: ["7 . \(twins[node.subnet[6]])"], .confined: ["\(twins[endpoint])"],
                .limits: ["\(twins[endpoint])"], .ranges: ["7 . ::/0"],
            ])
        expectEqual(elements.elements[.ep]?.values.first, "\(twins[endpoint])")
        let text = Ruleset(node: node, family: .v6(twins)).replacement(elements)
        #expect(text.hasPrefix("add table ip6 hivemind\n") && !text.contains("inet hivemind"))
        #expect(!text.contains("@clients"))
    }

    @Test(arguments: ["ip", "ip6"])
    func `a firewall that stops containers is named until it has a rule for them`(family: String) {
        var node = node
        node.twins = twins
        let situation = NeededTraffic.Situation(node: node, uplink: "eth0", twinsUplink: "eth0")
        func found(_ rules: String) -> [Blockade] {
            Blockade.all(
                IptablesText.parse("*filter\n\(rules)\nCOMMIT\n", family: family), NeededTraffic.all(situation))
        }
        let (closed, range) = (":FORWARD DROP [0:0]", family == "ip" ? "\(node.ranges.containers)" : "\(twins.space)")
        let (stopped, program): ([NeededTraffic.Kind], String) =
            family == "ip" ? ([.containers, .wayOut], "iptables") : ([.twins, .twinsWayOut], "ip6tables")
        expectEqual(found(closed).map(\.stopped), [stopped])
        let hint = found(closed).first?.reason(situation, keeper: nil).hint
        expectEqual(hint?.hasPrefix("\(program) -I FORWARD -i hm+ -j ACCEPT"), true)
        expectEqual(found("\(closed)\n-A FORWARD -s \(range) -i hm+ -j ACCEPT"), [])
        expectEqual(found(":FORWARD ACCEPT [0:0]"), [])
        let rule = "route allow in on hm+ from \(twins.space) comment 'hivemind'"
        #expect(UfwRules.wanted(situation, hasIPv6: true).contains(rule))
        #expect(!UfwRules.wanted(situation).contains(rule))
    }
}

/// Has the world outside tell the node that it is a router (RFC 4861).
private func advertise(_ node: TestNode) throws {
    let raw = try NetworkNamespace.run(in: node.outside) { () throws(NetworkError) -> Int32 in
        let raw = socket(AF_INET6, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), Int32(IPPROTO_ICMPV6))
        guard raw >= 0 else { throw .system("socket", errno: errno) }
        return raw
    }
    let router = Socket(raw: raw)
    var hops: Int32 = 255
    setsockopt(raw, Int32(IPPROTO_IPV6), IPV6_MULTICAST_HOPS, &hops, 4)
    setsockopt(raw, SOL_SOCKET, SO_BINDTODEVICE, "up0", 4)
    try router.connect(IPv6Address(high: 0xff02 << 48, low: 1), 0)
    // For half an hour.
    let message: [UInt8] = [134, 0, 0, 0, 64, 0, 7, 8, 0, 0, 0, 0, 0, 0, 0, 0]
    expectEqual(send(raw, message, message.count, 0), message.count)
}

extension RealNetwork {
    @Suite(.enabled(if: access("/proc/sys/net/ipv6", F_OK) == 0, "needs IPv6"))
    struct `Containers with IPv6` {
        @Test func `reach each other, their services and themselves, and see who it is`() async throws {
            try await TestNode.with(twins: twins) { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let servers = try [Socket.Kind.tcp, .udp].map {
                    try EchoServer("b", $0, in: b.namespace, 80, isIPv6: true)
                }
                try await program(node, [b.address])
                await expectEqual(networking.twins(), twins)
                for kind in [Socket.Kind.tcp, .udp] {
                    for address in [b.address, node.vip(2)] {
                        let answer = try ask(kind, from: a.namespace, twins[address], 80)
                        #expect(answer.server == "b" && answer.client == "\(twins[a.address])")
                        let own = try ask(kind, from: node.inside, twins[address], 80)
                        expectEqual(own.client, "\(twins[node.network.subnet[1]])")
                    }
                }
                expectEqual(server(from: b.namespace, node.vip(2)), "b")
                // By IPv4 nobody listens there.
                try expectEqual(refusal(from: a.namespace, b.address, 80).errno, ECONNREFUSED)
                let care = try await networking.tend()
                expectEqual(care.restored, [])
                expectEqual(care.obstacles, [])
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `are refused by a service without an endpoint and by the node, and nobody outside reaches them`()
            async throws
        {
            try await TestNode.with(twins: twins) { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let servers = [
                    try EchoServer("a", in: a.namespace, 80, isIPv6: true),
                    try EchoServer("node", in: node.inside, 80, isIPv6: true),
                ]
                try await program(node, [])
                for address in [node.vip(2), node.vip(3), node.network.subnet[1]] {
                    expectEqual(server(from: a.namespace, address), nil)
                }
                expectEqual(server(from: node.inside, node.vip(2)), nil)

                try node.joinByIPv6()
                try node.ip("route add \(twins.space) via \(TestNode.nodeIPv6)", in: node.outside)
                try await eventually { (try? ask(from: node.outside, TestNode.nodeIPv6, 80))?.server == "node" }
                let socket = try Socket(.udp, in: node.outside, isIPv6: true)
                var wait = timeval(tv_sec: 0, tv_usec: 200_000)
                setsockopt(socket.raw, SOL_SOCKET, SO_RCVTIMEO, &wait, socklen_t(MemoryLayout<timeval>.size))
                let inside = try EchoServer("a", .udp, in: a.namespace, 81, isIPv6: true)
                expectEqual(server(.udp, from: node.inside, a.address, 81), "a")
                try socket.connect(twins[a.address], 81)
                #expect(throws: NetworkError.self) { try socket.exchange("hello") }
                withExtendedLifetime((servers, inside)) {}
            }
        }

        @Test func `reach what is outside with the node's address where it has a way, unless they are confined`()
            async throws
        {
            try await TestNode.with(twins: twins) { node, networking in
                try node.joinByIPv6()
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let far = IPv6Address(high: 0x2001_0db8 << 32 | 1, low: 1)
                try node.ip("addr add \(far)/128 dev lo nodad", in: node.outside)
                let server = try EchoServer("out", in: node.outside, 443, isIPv6: true)
                try await program(node, [], NetworkGuards(guards: [], confined: [b.address]))
                func client(from container: Container) -> String? {
                    (try? ask(from: container.namespace, far, 443))?.client
                }
                func failure(from container: Container) -> Int32? {
                    let error = #expect(throws: NetworkError.self) { try ask(from: container.namespace, far, 443) }
                    return error?.errno
                }
                // At once, so that who tries IPv6 first goes on with IPv4.
                expectEqual(failure(from: a), ECONNREFUSED)
                try node.ip("route add default via \(TestNode.outsideIPv6)")
                try await eventually { client(from: a) == "\(TestNode.nodeIPv6)" }
                expectEqual(failure(from: b), ECONNREFUSED)

                try node.run("/usr/sbin/nft", ["flush", "ruleset"])
                try await expectEqual(networking.tend().restored.count, 2)
                expectEqual(client(from: a), "\(TestNode.nodeIPv6)")
                expectEqual(failure(from: b), ECONNREFUSED)
                withExtendedLifetime(server) {}
            }
        }

        @Test(arguments: [Socket.Kind.tcp, .udp])
        func `see who comes to a published port, and are reached there also when they listen on IPv4 alone`(
            kind: Socket.Kind
        ) async throws {
            try await TestNode.with(twins: twins) { node, networking in
                try node.joinByIPv6()
                let a = try await node.attach(networking, "a", 5)
                let old = try EchoServer("old", kind, in: a.namespace, 80)
                let port = PublishedPort(hostPort: 8080, containerPort: 80, protocol: kind == .tcp ? .tcp : .udp)
                let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: [port])
                try await expectEqual(networking.program(BalancingTable(index: 1, services: [service])), [])
                func answer(from place: String, _ address: IPv6Address = TestNode.nodeIPv6) throws -> [String] {
                    let answer = try ask(kind, from: place, address, 8080)
                    return [answer.server, answer.client]
                }
                let gateway = "\(node.network.subnet[1])"
                // Neighbours are only looked for with the first packet.
                try await eventually { (try? answer(from: node.outside)) == ["old", gateway] }
                let new = try EchoServer("new", kind, in: a.namespace, 80, isIPv6: true)
                try expectEqual(answer(from: node.outside), ["new", "\(TestNode.outsideIPv6)"])
                try expectEqual(answer(from: node.inside, IPv6Address(low: 1)), ["old", gateway])
                withExtendedLifetime((old, new)) {}
            }
        }

        @Test func `leave the node the way out that a router told it`() async throws {
            try await TestNode.with(prepared: false, twins: twins) { node, networking in
                func hasWayOut() throws -> Bool {
                    try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                        let routes = try NetlinkSocket(twins: twins).routes()
                        return routes.contains { $0.leadsOut && !$0.isOurs && $0.link != nil }
                    }
                }
                try node.ip("addr add fe80::2/64 dev up0 nodad", in: node.outside)
                try await eventually {
                    try advertise(node)
                    return try hasWayOut()
                }
                try await networking.prepare(node.network)
                #expect(try hasWayOut())
                // And listens to what it says later.
                try node.ip("-6 route flush proto ra")
                try await eventually {
                    try advertise(node)
                    return try hasWayOut()
                }
            }
        }

        @Test func `obey policies as by IPv4`() async throws {
            try await TestNode.with(twins: twins) { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let guarded = try await node.attach(networking, "g", 7)
                let servers = try [UInt16(80), 81].map { try EchoServer("g", in: guarded.namespace, $0, isIPv6: true) }
                var item = NetworkGuard(
                    number: 77, addresses: [guarded.address], callers: [a.address], clients: OutsideRange.everywhere)
                try await program(node, [guarded.address], NetworkGuards(guards: [item]))
                for address in [guarded.address, node.vip(2)] {
                    expectEqual(server(from: a.namespace, address), "g")
                    expectEqual(server(from: b.namespace, address), nil)
                    expectEqual(server(from: node.inside, address), "g")
                }
                item.portCallers = [PortPeers(port: HostPort(81, protocol: .tcp), addresses: [b.address])]
                try await program(node, [guarded.address], NetworkGuards(guards: [item]))
                expectEqual(server(from: b.namespace, node.vip(2), 81), "g")
                expectEqual(server(from: b.namespace, node.vip(2)), nil)
                try await program(node, [guarded.address])
                expectEqual(server(from: b.namespace, guarded.address), "g")
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `have it while the daemon is started with it, and nothing of it is left without`() async throws {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let echo = try EchoServer("b", in: b.namespace, 80, isIPv6: true)
                try await program(node, [b.address])
                func state() throws -> [String] {
                    try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                        let socket = try NetlinkSocket(twins: twins)
                        var found = try socket.routes().map { "\($0)" }
                        found += try socket.addresses().map { "\($0)" }
                        if try RuleContext(.v6(twins)).hasTable() { found.append("the table") }
                        return found
                    }
                }
                try expectEqual(state(), [])

                // Each is a daemon of its own.
                var network = node.network
                network.twins = twins
                let next = try node.makeNetworking()
                try await next.prepare(network)
                let service = BalancedService(vip: node.vip(2), endpoints: [b.address], ports: [])
                _ = try await next.program(BalancingTable(index: 1, services: [service]))
                try await expectEqual(next.tend().restored.count, 2)
                expectEqual(server(from: a.namespace, node.vip(2)), "b")
                try await expectEqual(next.tend().restored, [])

                let last = try node.makeNetworking()
                try await last.prepare(node.network)
                _ = try await last.program(BalancingTable(index: 1, services: [service]))
                _ = try await last.tend()
                try expectEqual(state(), [])
                #expect(throws: NetworkError.self) { try ask(from: a.namespace, twins[b.address], 80) }
                withExtendedLifetime(echo) {}
            }
        }

        @Test func `reach those of other nodes and services there`() async throws {
            try await JoinedNodes.with(2, twins: twins) { cluster in
                let (a, b) = (try await cluster.attach(0, "a", 5), try await cluster.attach(1, "b", 6))
                let servers = try [Socket.Kind.tcp, .udp].map {
                    try EchoServer("b", $0, in: b.namespace, 80, isIPv6: true)
                }
                for node in cluster.nodes { try await program(node, [b.address]) }
                for kind in [Socket.Kind.tcp, .udp] {
                    for address in [b.address, cluster.nodes[0].vip(2)] {
                        try expectEqual(ask(kind, from: a.namespace, twins[address], 80).client, "\(twins[a.address])")
                        expectEqual(server(kind, from: cluster.nodes[0].inside, address), "b")
                    }
                }
                // The other node itself is closed, and a guard holds on the node where a call begins.
                expectEqual(server(from: a.namespace, cluster.nodes[1].network.subnet[1]), nil)
                let item = NetworkGuard(number: 7, addresses: [b.address], callers: [])
                try await program(cluster.nodes[0], [b.address], NetworkGuards(guards: [item]))
                expectEqual(server(from: a.namespace, b.address), nil)
                for node in cluster.nodes { try await expectEqual(node.networking.tend().restored, []) }
                withExtendedLifetime(servers) {}
            }
        }
    }
}
