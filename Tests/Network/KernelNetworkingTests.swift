// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Synchronization
import TestSupport
import Testing

@testable import ContainerNetwork

extension RealNetwork {
    @Suite struct `The network of a node` {
        @Test func `containers reach each other and see who it is`() async throws {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let servers = [
                    try EchoServer("b", in: b.namespace, 80), try EchoServer("b", .udp, in: b.namespace, 80),
                ]
                for kind in [Socket.Kind.tcp, .udp] {
                    let answer = try ask(kind, from: a.namespace, b.address, 80)
                    expectEqual(answer.server, "b")
                    expectEqual(answer.client, "\(a.address)")
                    try expectEqual(ask(kind, from: node.inside, b.address, 80).client, "\(node.network.subnet[1])")
                }
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `a VIP balances in exact turn on any port, from containers and from the node`() async throws {
            try await TestNode.with { node, networking in
                let client = try await node.attach(networking, "client", 9)
                var servers: [EchoServer] = []
                for host in 5...7 {
                    let container = try await node.attach(networking, TaskID("s\(host)"), host)
                    for kind in [Socket.Kind.tcp, .udp] {
                        for port in [UInt16(80), 9999] {
                            servers.append(try EchoServer("s\(host)", kind, in: container.namespace, port))
                        }
                    }
                }
                let endpoints = (5...7).map { node.network.subnet[$0] }
                _ = try await networking.program(
                    table(BalancedService(vip: node.vip(2), endpoints: endpoints, ports: []))
                )
                for namespace in [client.namespace, node.inside] {
                    for kind in [Socket.Kind.tcp, .udp] {
                        for port in [UInt16(80), 9999] {
                            let found = try answers(12, kind, from: namespace, node.vip(2), port)
                            expectEqual(found, ["s5": 4, "s6": 4, "s7": 4], "\(kind) \(port) from \(namespace)")
                        }
                    }
                }
                // With this many clients, random source ports would almost certainly repeat and break the order.
                let turns = try (0..<900).map { _ in try ask(.udp, from: client.namespace, node.vip(2), 80).server }
                expectEqual(zip(turns, turns.dropFirst(3)).count { $0 != $1 }, 0)
                try expectEqual(ask(from: client.namespace, node.vip(2), 80).client, "\(client.address)")
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `a VIP and a published port balance by chance, or lead a client always to the same`() async throws {
            try await TestNode.with { node, networking in
                let client = try await node.attach(networking, "client", 9)
                var servers: [EchoServer] = []
                for host in 5...7 {
                    let container = try await node.attach(networking, TaskID("s\(host)"), host)
                    for kind in [Socket.Kind.tcp, .udp] {
                        servers.append(try EchoServer("s\(host)", kind, in: container.namespace, 80))
                    }
                }
                var service = BalancedService(
                    vip: node.vip(2), endpoints: (5...7).map { node.network.subnet[$0] },
                    ports: [published(8080, 80), published(8080, 80, .udp)])
                for (mode, replicas) in [(BalanceMode.source, 1...1), (.random, 2...3), (.roundRobin, 3...3)] {
                    service.balance = mode
                    try await expectEqual(networking.program(table(service)), [])
                    for kind in [Socket.Kind.tcp, .udp] {
                        let inside = try answers(30, kind, from: client.namespace, node.vip(2), 80)
                        #expect(replicas.contains(inside.count), "\(mode) \(kind): \(inside)")
                        let outside = try answers(30, kind, from: node.outside, TestNode.nodeAddress, 8080)
                        #expect(replicas.contains(outside.count), "\(mode) \(kind) from outside: \(outside)")
                    }
                }
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `a VIP answers pings`() async throws {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                _ = try await networking.program(
                    table(BalancedService(vip: node.vip(2), endpoints: [b.address], ports: []))
                )
                try waitForWay(from: a.namespace, to: b.address)
                let socket = try Socket(.ping, in: a.namespace)
                try socket.connect(node.vip(2), 0)
                // Echo request; the kernel fills in identifier and checksum.
                try socket.send("\u{8}\u{0}\u{0}\u{0}\u{0}\u{0}\u{0}\u{1}")
                try expectEqual(socket.receive().utf8.first, 0)
            }
        }

        @Test func `a container reaches itself through its service`() async throws {
            try await TestNode.with { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let server = try EchoServer("a", in: a.namespace, 80)
                let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: [published(8080, 80)])
                try await expectEqual(networking.program(table(service)), [])
                try expectEqual(ask(from: a.namespace, node.vip(2), 80).client, "\(node.network.subnet[1])")
                try expectEqual(ask(from: a.namespace, TestNode.nodeAddress, 8080).server, "a")
                withExtendedLifetime(server) {}
            }
        }

        @Test(arguments: [PortProtocol.tcp, .udp])
        func `a published port is reached from outside, from the node and from containers`(
            transport: PortProtocol
        ) async throws {
            try await TestNode.with { node, networking in
                let kind = transport == .tcp ? Socket.Kind.tcp : .udp
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let other = try await node.attach(networking, "other", 7)
                let servers = [
                    try EchoServer("a", kind, in: a.namespace, 80), try EchoServer("b", kind, in: b.namespace, 80),
                ]
                let service = BalancedService(
                    vip: node.vip(2),
                    endpoints: [a.address, b.address],
                    ports: [published(8080, 80, transport)]
                )
                try await expectEqual(networking.program(table(service)), [])
                let namespaces: [(String, IPv4Address)] = [
                    (node.outside, TestNode.nodeAddress), (node.inside, TestNode.nodeAddress), (node.inside, loopback),
                    (other.namespace, TestNode.nodeAddress), (other.namespace, node.network.subnet[1]),
                    (a.namespace, TestNode.nodeAddress),
                ]
                for (namespace, address) in namespaces {
                    let found = try answers(6, kind, from: namespace, address, 8080)
                    expectEqual(found, ["a": 3, "b": 3], "\(address) from \(namespace)")
                }
                let client = try ask(kind, from: node.outside, TestNode.nodeAddress, 8080).client
                expectEqual(client, "\(TestNode.outsideAddress)")

                // All of them were counted, and those to the VIP are others.
                let came = try #require(await networking.portTraffic().first)
                expectEqual(came.port, HostPort(8080, protocol: transport))
                expectEqual(came.refused, 0)
                let least = transport == .tcp ? Int64(6 * namespaces.count + 1) : 1
                #expect(came.led >= least, "\(came)")
                _ = try ask(kind, from: other.namespace, node.vip(2), 80)
                await expectEqual(networking.portTraffic(), [came])
                withExtendedLifetime(servers) {}
            }
        }

        @Test(arguments: [PortProtocol.tcp, .udp])
        func `a port of the node alone leads to its task, then to the next one`(transport: PortProtocol) async throws {
            try await TestNode.with { node, networking in
                let kind = transport == .tcp ? Socket.Kind.tcp : .udp
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let servers = [
                    try EchoServer("a", kind, in: a.namespace, 80), try EchoServer("b", kind, in: b.namespace, 80),
                ]
                for (name, endpoint) in [("a", a.address), ("b", b.address)] {
                    let pin = PinnedPort(port: published(8080, 80, transport), endpoint: endpoint)
                    let wanted = BalancingTable(index: 1, services: [], pinned: [pin])
                    try await expectEqual(networking.program(wanted), [])
                    // Flows are cut before the next call is served, and a client may take a port again.
                    _ = try await networking.addresses()
                    for (namespace, address) in [(node.outside, TestNode.nodeAddress), (node.inside, loopback)] {
                        try expectEqual(
                            answers(4, kind, from: namespace, address, 8080), [name: 4], "from \(namespace)")
                    }
                }
                withExtendedLifetime(servers) {}
            }
        }

        @Test(arguments: [PortProtocol.tcp, .udp])
        func `a port of one address is reached there and nowhere else, and leaves the others to the host`(
            transport: PortProtocol
        ) async throws {
            try await TestNode.with { node, networking in
                let kind = transport == .tcp ? Socket.Kind.tcp : .udp
                let a = try await node.attach(networking, "a", 5)
                let server = try EchoServer("a", kind, in: a.namespace, 80)
                func program(_ address: IPv4Address?, endpoints: [IPv4Address]) async throws -> [PublishedPort] {
                    var port = published(8080, 80, transport)
                    port.hostAddress = address.map(IPAddress.v4)
                    return try await networking.program(
                        table(BalancedService(vip: node.vip(2), endpoints: endpoints, ports: [port])))
                }
                try await expectEqual(program(loopback, endpoints: [a.address]), [])
                try expectEqual(answers(2, kind, from: node.inside, loopback, 8080), ["a": 2])
                for namespace in [node.outside, node.inside, a.namespace] {
                    try expectEqual(
                        refusal(kind, from: namespace, TestNode.nodeAddress, 8080).errno, ECONNREFUSED,
                        "\(namespace)")
                }
                do {
                    let host = try EchoServer("host", kind, in: node.inside, 8080, address: TestNode.nodeAddress)
                    try expectEqual(answers(2, kind, from: node.outside, TestNode.nodeAddress, 8080), ["host": 2])
                    try expectEqual(answers(2, kind, from: node.inside, loopback, 8080), ["a": 2])
                    #expect(try await !program(TestNode.nodeAddress, endpoints: [a.address]).isEmpty)
                    withExtendedLifetime(host) {}
                }
                try await eventually { try await program(TestNode.nodeAddress, endpoints: [a.address]).isEmpty }
                try expectEqual(answers(2, kind, from: node.outside, TestNode.nodeAddress, 8080), ["a": 2])
                try expectEqual(refusal(kind, from: node.inside, loopback, 8080).errno, ECONNREFUSED)
                try await expectEqual(program(loopback, endpoints: []), [])
                try expectEqual(refusal(kind, from: node.inside, loopback, 8080).errno, ECONNREFUSED)
                try await expectEqual(program(nil, endpoints: [a.address]), [])
                try expectEqual(answers(2, kind, from: node.outside, TestNode.nodeAddress, 8080), ["a": 2])
                withExtendedLifetime(server) {}
            }
        }

        @Test func `without an endpoint everything is refused at once`() async throws {
            try await TestNode.with { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let service = BalancedService(
                    vip: node.vip(2),
                    endpoints: [],
                    ports: [published(8080, 80), published(8080, 80, .udp)]
                )
                try await expectEqual(networking.program(table(service)), [])
                var times: [Duration] = []
                for kind in [Socket.Kind.tcp, .udp] {
                    let tries: [(String, IPv4Address, UInt16)] = [
                        (a.namespace, node.vip(2), 80), (node.inside, node.vip(2), 80),
                        // A service there never was, or is no more.
                        (a.namespace, node.vip(3), 80),
                        (node.outside, TestNode.nodeAddress, 8080), (a.namespace, TestNode.nodeAddress, 8080),
                        (node.inside, loopback, 8080),
                    ]
                    for (namespace, address, port) in tries {
                        let (errno, time) = try refusal(kind, from: namespace, address, port)
                        // A datagram refused where it was sent never leaves `send`: the kernel says so in this way.
                        let isLocalDatagram = kind == .udp && namespace == node.inside && address == node.vip(2)
                        expectEqual(
                            errno, (isLocalDatagram ? EPERM : ECONNREFUSED),
                            "\(kind) \(address):\(port) from \(namespace)")
                        times.append(time)
                    }
                }
                let median = times.sorted()[times.count / 2]
                #expect(median < .milliseconds(500), "\(times)")
                let counts = await networking.portTraffic()
                #expect(counts.count == 2 && counts.allSatisfy { $0.led == 0 && $0.refused >= 3 }, "\(counts)")
            }
        }

        @Test func `who has said all gets the answer, however long it takes`() async throws {
            try await TestNode.with(prepared: false) { node, networking in
                // The kernel's minute, in short: so long it remembers a connection of which one side is closed.
                let file = "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait"
                try node.run("/bin/sh", ["-ec", "[ ! -e \(file) ] || echo 1 >\(file)"])
                try await networking.prepare(node.network)
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                _ = try await networking.program(
                    table(BalancedService(vip: node.vip(2), endpoints: [b.address], ports: [])))
                let server = try Socket(.tcp, in: b.namespace)
                try server.bind(b.address, 80)
                let (listener, client) = (server.listening(), try Socket(.tcp, in: a.namespace))
                try client.connect(node.vip(2), 80)
                let connection = try listener.accepted()
                shutdown(client.raw, Int32(SHUT_WR))
                try expectEqual(connection.receive(), "")
                try await Task.sleep(for: .milliseconds(1500))
                try connection.send("late")
                try expectEqual(client.receive(), "late")
            }
        }

        @Test func `packets outside of the window belong to their connection`() async throws {
            try await TestNode.with { node, _ in
                let setting = try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                    try Sysctl.read("netfilter/nf_conntrack_tcp_be_liberal")
                }
                expectEqual(setting, "1")
            }
        }

        @Test func `a forged source address gets nowhere`() async throws {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let server = try EchoServer("b", in: b.namespace, 80)
                try node.ip("addr add 10.210.1.77/32 dev eth0", in: a.namespace)
                let forged = try Socket(.tcp, in: a.namespace)
                try forged.bind(node.network.subnet[77], 0)
                #expect(throws: NetworkError.self) { try forged.connect(b.address, 80) }
                try expectEqual(ask(from: a.namespace, b.address, 80).client, "\(a.address)")
                withExtendedLifetime(server) {}
            }
        }

        @Test func `what leaves the node has its address`() async throws {
            try await TestNode.with { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let servers = [
                    try EchoServer("out", in: node.outside, 80), try EchoServer("out", .udp, in: node.outside, 80),
                ]
                for kind in [Socket.Kind.tcp, .udp] {
                    try expectEqual(
                        ask(kind, from: a.namespace, TestNode.outsideAddress, 80).client,
                        "\(TestNode.nodeAddress)")
                }
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `a program of the node is reached from a container, names too`() async throws {
            try await TestNode.with { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let service = BalancedService(
                    vip: node.vip(2), endpoints: [a.address], ports: [published(53, 53, .udp)])
                let names = try EchoServer("names", .udp, in: node.inside, 53, address: AddressRanges.nameServer)
                #expect(try await networking.program(table(service)).isEmpty, "nothing is published on that address")
                try expectEqual(ask(.udp, from: a.namespace, AddressRanges.nameServer, 53).server, "names")
                try expectEqual(ask(.udp, from: a.namespace, AddressRanges.nameServer, 53).client, "\(a.address)")
                let overTCP = try EchoServer("names", in: node.inside, 53, address: AddressRanges.nameServer)
                for kind in [Socket.Kind.udp, .tcp] {
                    let answer = try ask(kind, from: a.namespace, DockerNameServer.address, 53)
                    #expect(answer.server == "names" && answer.client == "\(a.address)", "where Docker has them")
                }
                withExtendedLifetime((names, overTCP)) {}
            }
        }

        @Test(arguments: [Socket.Kind.tcp, .udp])
        func `port 53 is free for others, and names are asked on it all the same`(_ kind: Socket.Kind) async throws {
            try await TestNode.with(prepared: false) { node, networking in
                var network = node.network
                network.nameServerPort = 4485
                try await networking.prepare(network)
                // A firewall that knows port 53 and no other.
                try node.run(
                    "/usr/sbin/nft",
                    [
                        "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; "
                            + "add rule inet wall in iifname hm* ct state new th dport != 53 drop"
                    ])
                let a = try await node.attach(networking, "a", 5), b = try await node.attach(networking, "b", 6)
                let names = try EchoServer("names", kind, in: node.inside, 4485, address: AddressRanges.nameServer)
                func hear(_ from: String, _ address: IPv4Address) throws -> String {
                    // Connected: an answer from another address or port would not be heard.
                    try ask(kind, from: from, address, 53).server
                }
                do {
                    let neighbour = try EchoServer("neighbour", kind, in: node.inside, 53)
                    try expectEqual(hear(a.namespace, AddressRanges.nameServer), "names")
                    try expectEqual(hear(node.inside, AddressRanges.nameServer), "names")
                    try expectEqual(hear(node.outside, TestNode.nodeAddress), "neighbour")
                    try expectEqual(hear(node.inside, loopback), "neighbour")
                    withExtendedLifetime(neighbour) {}
                }
                // As systemd-resolved, which is there while the app is.
                let stub = IPv4Address(value: 127 << 24 | 53)
                let resolver = try EchoServer("resolver", kind, in: node.inside, 53, address: stub)
                let app = try EchoServer("app", kind, in: b.namespace, 53)
                let service = BalancedService(
                    vip: node.vip(1), endpoints: [b.address], ports: [published(53, 53, kind == .tcp ? .tcp : .udp)])
                try await eventually { try await networking.program(table(service)).isEmpty }
                try expectEqual(hear(a.namespace, AddressRanges.nameServer), "names")
                try expectEqual(hear(node.inside, AddressRanges.nameServer), "names")
                try expectEqual(hear(node.outside, TestNode.nodeAddress), "app")
                try expectEqual(hear(node.inside, loopback), "app")
                try expectEqual(hear(node.inside, stub), "resolver")
                withExtendedLifetime((names, resolver, app)) {}
            }
        }

        @Test func `a port of the host stays with the host until it is free`() async throws {
            try await TestNode.with { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let server = try EchoServer("a", in: a.namespace, 80)
                let ports = [published(8080, 80), published(8081, 80)]
                let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: ports)
                do {
                    let host = try EchoServer("host", in: node.inside, 8080, address: loopback)
                    await expectEqual(networking.portsInUse(ports), [published(8080, 80)])
                    try await expectEqual(networking.program(table(service)), [published(8080, 80)])
                    try expectEqual(ask(from: node.inside, loopback, 8080).server, "host")
                    try expectEqual(ask(from: node.outside, TestNode.nodeAddress, 8081).server, "a")
                    withExtendedLifetime(host) {}
                }
                try await eventually { try await networking.program(table(service)).isEmpty }
                try expectEqual(ask(from: node.outside, TestNode.nodeAddress, 8080).server, "a")
                // Ours now: nobody else gets it, and it is free again when it is not published any more.
                #expect(throws: NetworkError.self) { try Socket(.tcp, in: node.inside).bind(loopback, 8080) }
                _ = try await networking.program(.empty)
                try Socket(.tcp, in: node.inside).bind(loopback, 8080)
                // A server that hung up first leaves its connection on the port for a minute after its end.
                do {
                    let listener = try Socket(.tcp, in: node.inside)
                    try listener.bind(loopback, 8082)
                    _ = listener.listening()
                    let client = try Socket(.tcp, in: node.inside)
                    try client.connect(loopback, 8082)
                    _ = try listener.accepted()
                    _ = try client.receive()
                }
                let left: [PublishedPort] = [published(8082, 80)]
                try await eventually("the port is free") {
                    await networking.portsInUse(left).isEmpty
                }
                withExtendedLifetime(server) {}
            }
        }

        @Test func `the next daemon takes over without one lost connection`() async throws {
            try await TestNode.with { node, networking in
                let client = try await node.attach(networking, "client", 9)
                let a = try await node.attach(networking, "a", 5)
                let server = try EchoServer("a", in: a.namespace, 80)
                let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: [published(8080, 80)])
                _ = try await networking.program(table(service))
                let open = try Socket(.tcp, in: client.namespace)
                try open.connect(node.vip(2), 80)

                let tally = Tally()
                let goal = node.vip(2)
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask {
                        while !tally.counts.withLock({ $0.stop }) {
                            do { _ = try ask(from: client.namespace, goal, 80) } catch {
                                tally.counts.withLock { $0.failures.append("\(error)") }
                            }
                            tally.counts.withLock { $0.tries += 1 }
                            await Task.yield()
                        }
                    }
                    defer { tally.counts.withLock { $0.stop = true } }
                    for index in 0..<25 {
                        let next = try node.makeNetworking()
                        try await next.prepare(node.network)
                        try await expectEqual(next.attachedTasks(), ["a", "client"])
                        let extra = try await next.attach(
                            AttachmentRequest(task: "extra", address: node.network.subnet[20]))
                        expectEqual(extra.interface, "eth0")
                        let other = BalancedService(
                            vip: node.vip(3), endpoints: index % 2 == 0 ? [a.address] : [], ports: [])
                        _ = try await next.program(table(service, other, index: UInt64(index)))
                        try await next.detach(task: "extra")
                    }
                    try await eventually { tally.counts.withLock { $0.tries } > 100 }
                }
                expectEqual(tally.counts.withLock { $0.failures }, [])
                try expectEqual(open.exchange("still").server, "a")
                _ = try await networking.program(table(service))
                withExtendedLifetime(server) {}
            }
        }

        @Test func `a node that moves to other ranges leaves nothing of those before`() async throws {
            try await TestNode.with { node, networking in
                let ranges = AddressRanges(
                    containers: IPv4Subnet(IPv4Address(value: 10 << 24 | 60 << 16), prefix: 16),
                    virtual: IPv4Subnet(IPv4Address(value: 10 << 24 | 61 << 16), prefix: 16))
                try await networking.prepare(NodeNetwork(subnet: ranges.firstSubnet, ranges: ranges))
                let own = try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                    try NetlinkSocket().addresses().filter { $0.link == NetlinkSocket.loopback }.map(\.address)
                }
                #expect(own.contains(ranges.firstSubnet[1]) && !own.contains(node.network.subnet[1]), "\(own)")
                let old = [node.network.ranges.containers, node.network.ranges.virtual]
                #expect(
                    try node.routes().allSatisfy { route in
                        !old.contains { $0.overlaps(route.destination) && route.destination.prefix > 0 }
                    })
            }
        }

        @Test func `rules somebody removed are put back with the next change`() async throws {
            try await TestNode.with { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let server = try EchoServer("a", in: a.namespace, 80)
                let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: [])
                _ = try await networking.program(table(service))
                try node.run("/usr/sbin/nft", ["delete", "table", "inet", "hivemind"])
                let more = BalancedService(vip: node.vip(3), endpoints: [a.address], ports: [])
                _ = try await networking.program(table(service, more))
                try expectEqual(ask(from: node.inside, node.vip(2), 80).server, "a")
                withExtendedLifetime(server) {}
            }
        }
    }
}
