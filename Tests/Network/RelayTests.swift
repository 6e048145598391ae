// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

private func port(_ number: UInt16, _ transport: PortProtocol = .tcp, at address: String? = nil) -> PublishedPort {
    PublishedPort(
        hostPort: number, containerPort: 80, protocol: transport, hostAddress: address.flatMap { IPAddress($0) })
}

private func range(_ text: String, port: HostPort? = nil) throws -> OutsideRange {
    OutsideRange(range: try #require(IPSubnet(text)), port: port)
}

@Suite struct `Ports asked by IPv6` {
    private let vip = AddressRanges.standard.virtual[2]
    private let endpoint = AddressRanges.standard.containers[261]

    private func state(_ ports: [PublishedPort], _ guards: [NetworkGuard] = []) -> RuleState {
        let service = BalancedService(vip: vip, endpoints: [endpoint], ports: ports)
        let table = BalancingTable(index: 1, services: [service], guards: NetworkGuards(guards: guards))
        return RuleState.make(table, attachments: [:]).state
    }

    @Test func `lead to the service, but for those of an IPv4 address`() {
        let state = state([port(1), port(2, at: "127.0.0.1"), port(3, at: "::1"), port(4, .udp)])
        expectEqual(
            state.relayed,
            [
                HostPort(1, protocol: .tcp): RelayedPort(goal: vip, port: 80, endpoints: [endpoint]),
                HostPort(3, protocol: .tcp): RelayedPort(
                    address: IPv6Address(low: 1), goal: vip, port: 80, endpoints: [endpoint]),
                HostPort(4, protocol: .udp): RelayedPort(goal: vip, port: 80, endpoints: [endpoint]),
            ])
        expectEqual(state.elements.elements[.hostport]?.keys.sorted(), ["tcp . 1", "udp . 4"])
        expectEqual(state.elements.elements[.bound]?.keys.sorted(), ["127.0.0.1 . tcp . 2"])
        expectEqual(state.published[HostPort(3, protocol: .tcp)], nil)
    }

    @Test func `take turns among containers while one of them is here and can answer the client`() throws {
        let containers = AddressRanges.standard.containers
        let (here, there) = (containers[261], containers[517])
        let home = RelayHome(twins: IPv6Twins(clusterID: "c1"), subnet: IPv4Subnet(containers[256], prefix: 24))
        func turns(_ endpoints: [IPv4Address], _ client: String) throws -> [IPv4Address?] {
            let (port, client) = (
                RelayedPort(goal: vip, port: 80, endpoints: endpoints), try #require(IPv6Address(client))
            )
            return (0..<3).map { port.endpoint($0, for: client, home) }
        }
        try expectEqual(turns([here, there], "2001:db8::1"), [here, there, here])
        try expectEqual(turns([there], "2001:db8::1"), [nil, nil, nil])
        try expectEqual(turns([], "2001:db8::1"), [nil, nil, nil])
        try expectEqual(turns([here], "fe80::1"), [nil, nil, nil])
        try expectEqual(turns([here], "::1"), [nil, nil, nil])
    }

    @Test func `let in the clients that a policy names by IPv6, and the node`() throws {
        let other = HostPort(81, protocol: .tcp), asked = HostPort(80, protocol: .tcp)
        func goal(_ clients: [OutsideRange]) throws -> RelayedPort {
            let item = NetworkGuard(number: 1, addresses: [endpoint], callers: [], clients: clients)
            return try #require(state([port(1)], [item]).relayed[HostPort(1, protocol: .tcp)])
        }
        func admits(_ clients: [OutsideRange], _ address: String) throws -> Bool {
            try goal(clients).admits(try #require(IPv6Address(address)))
        }
        #expect(try !admits([], "2001:db8::1"))
        #expect(try admits([], "::1"))
        #expect(try !admits([range("0.0.0.0/0")], "2001:db8::1"))
        #expect(try admits(OutsideRange.everywhere, "2001:db8::1"))
        #expect(try admits([range("2001:db8::/32", port: asked)], "2001:db8::1"))
        #expect(try !admits([range("2001:db8::/32", port: other)], "2001:db8::1"))
        #expect(try !admits([range("2001:db8::/32")], "2001:db9::1"))
    }
}

extension RealNetwork {
    @Suite(.enabled(if: access("/proc/sys/net/ipv6", F_OK) == 0, "needs IPv6"))
    struct `Published ports by IPv6` {
        private static let loopback = IPv6Address(low: 1)

        /// Publishes one port of the container, which is guarded or not; gives back what could not be had.
        private typealias Program = (PublishedPort, NetworkGuard?) async throws -> [PublishedPort]

        /// A node that is reached at the address given to `body`, and a container with servers on port 80.
        private func with(_ body: (TestNode, IPv6Address, Program) async throws -> Void) async throws {
            try await TestNode.with { node, networking in
                try node.joinByIPv6()
                let a = try await node.attach(networking, "a", 5)
                let servers = [
                    try EchoServer("a", in: a.namespace, 80), try EchoServer("a", .udp, in: a.namespace, 80),
                ]
                try await body(node, TestNode.nodeIPv6) { port, item in
                    let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: [port])
                    return try await networking.program(
                        BalancingTable(
                            index: 1, services: [service],
                            guards: item.map { item in
                                var item = item
                                item.addresses = [a.address]
                                return NetworkGuards(guards: [item])
                            }))
                }
                withExtendedLifetime(servers) {}
            }
        }

        private func ask(
            _ kind: Socket.Kind = .tcp, from namespace: String, _ address: IPv6Address
        ) throws -> String {
            let socket = try Socket(kind, in: namespace, isIPv6: true)
            try socket.connect(address, 8080)
            return try socket.exchange("hello").server
        }

        private func failure(from namespace: String, _ address: IPv6Address) -> Int32? {
            let error = #expect(throws: NetworkError.self) { try ask(from: namespace, address) }
            return error?.errno
        }

        @Test(arguments: [PortProtocol.tcp, .udp])
        func `are reached at every address of the node`(transport: PortProtocol) async throws {
            try await with { node, address, program in
                try await expectEqual(program(port(8080, transport), nil), [])
                let kind = transport == .tcp ? Socket.Kind.tcp : .udp
                // Neighbours are only looked for with the first packet.
                try await eventually { (try? ask(kind, from: node.outside, address)) == "a" }
                try expectEqual(ask(kind, from: node.inside, address), "a")
                try expectEqual(ask(kind, from: node.inside, Self.loopback), "a")
            }
        }

        @Test func `of one address are reached there alone`() async throws {
            try await with { node, address, program in
                let refused = try await program(port(8080, at: "::1"), nil)
                expectEqual(refused, [])
                try expectEqual(ask(from: node.inside, Self.loopback), "a")
                expectEqual(failure(from: node.inside, address), ECONNREFUSED)
                let loopback = IPv4Address(value: 127 << 24 | 1)
                try expectEqual(refusal(from: node.inside, loopback, 8080).errno, ECONNREFUSED)
                try await expectEqual(program(port(8080), nil), [])
                try expectEqual(ask(from: node.inside, address), "a")
            }
        }

        @Test func `are closed to clients that no policy names`() async throws {
            try await with { node, address, program in
                var item = NetworkGuard(number: 7, addresses: [], callers: [], clients: [try range("0.0.0.0/0")])
                try await expectEqual(program(port(8080), item), [])
                expectEqual(failure(from: node.outside, address), ECONNRESET)
                try expectEqual(ask(from: node.inside, Self.loopback), "a")
                try expectEqual(ask(from: node.inside, address), "a")
                item.clients = [try range("2001:db8::/64")]
                try await expectEqual(program(port(8080), item), [])
                try expectEqual(ask(from: node.outside, address), "a")
            }
        }

        @Test func `stay with a program of the node that has them, and by IPv4 they are published`() async throws {
            try await with { node, _, program in
                do {
                    let host = try Socket(.tcp, in: node.inside, isIPv6: true)
                    var one: Int32 = 1
                    setsockopt(host.raw, Int32(IPPROTO_IPV6), IPV6_V6ONLY, &one, 4)
                    try host.bind(Self.loopback, 8080)
                    _ = host.listening()
                    try await expectEqual(program(port(8080), nil), [])
                    let care = try await node.networking.tend()
                    #expect(care.obstacles.contains { $0.message.contains("cannot publish port 8080/tcp over IPv6") })
                    try await expectEqual(program(port(8080, at: "::1"), nil), [])
                    #expect(try await node.networking.tend().obstacles.contains { $0.message.contains("over IPv6") })
                    withExtendedLifetime(host) {}
                }
                try await expectEqual(program(port(8080), nil), [])
                try expectEqual(ask(from: node.inside, Self.loopback), "a")
                #expect(try await !node.networking.tend().obstacles.contains { $0.message.contains("over IPv6") })
            }
        }
    }
}
