// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Synchronization
import TestSupport
import Testing

@testable import ContainerNetwork

extension RealNetwork {
    @Suite struct `Who may call whom` {
        @Test func `a guarded container is called by those who may, by nodes, and by clients of a range`() async throws
        {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let guarded = try await node.attach(networking, "guarded", 7)
                let servers = [
                    try EchoServer("g", in: guarded.namespace, 80), try EchoServer("g", in: guarded.namespace, 81),
                ]
                let port = published(8080, 80)
                func program(_ guards: NetworkGuards?) async throws {
                    var table = table(BalancedService(vip: node.vip(2), endpoints: [guarded.address], ports: [port]))
                    table.guards = guards
                    try await expectEqual(networking.program(table), [])
                }
                func isOpen(_ from: String, _ address: IPv4Address, _ port: UInt16) -> Bool {
                    switch Result(catching: { try ask(from: from, address, port) }) {
                    case .success(let answer): return answer.server == "g"
                    case .failure(let error):
                        expectEqual((error as? NetworkError)?.errno, ECONNREFUSED)
                        return false
                    }
                }
                var item = NetworkGuard(number: 77, addresses: [guarded.address], callers: [a.address])
                try await program(NetworkGuards(guards: [item]))
                #expect(isOpen(a.namespace, node.vip(2), 80) && isOpen(a.namespace, guarded.address, 81))
                #expect(!isOpen(b.namespace, node.vip(2), 80) && !isOpen(b.namespace, guarded.address, 80))
                #expect(isOpen(node.inside, node.vip(2), 80) && isOpen(node.inside, loopback, 8080))
                #expect(!isOpen(node.outside, TestNode.nodeAddress, 8080))
                #expect(!isOpen(b.namespace, TestNode.nodeAddress, 8080))

                item.portCallers = [PortPeers(port: HostPort(81, protocol: .tcp), addresses: [b.address])]
                item.clients = [OutsideRange(range: .v4(IPv4Subnet(TestNode.outsideAddress, prefix: 24)))]
                try await program(NetworkGuards(guards: [item], confined: [b.address]))
                #expect(isOpen(b.namespace, guarded.address, 81) && !isOpen(b.namespace, guarded.address, 80))
                #expect(isOpen(node.outside, TestNode.nodeAddress, 8080))
                // Ranges that overlap take each other's place.
                item.clients = OutsideRange.everywhere
                try await program(NetworkGuards(guards: [item], confined: [b.address]))
                #expect(isOpen(node.outside, TestNode.nodeAddress, 8080))

                let world = try EchoServer("g", in: node.outside, 80)
                #expect(isOpen(a.namespace, TestNode.outsideAddress, 80))
                #expect(!isOpen(b.namespace, TestNode.outsideAddress, 80))
                try await program(nil)
                #expect(isOpen(b.namespace, node.vip(2), 80) && isOpen(b.namespace, TestNode.outsideAddress, 80))
                withExtendedLifetime((servers, world)) {}
            }
        }

        @Test func `a container whose calls are limited reaches what it may, its node, and is answered`() async throws {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let servers = try [UInt16(80), 81].flatMap { port in
                    try [a.namespace, b.namespace, node.inside, node.outside].map {
                        try EchoServer("s", in: $0, port)
                    }
                }
                func program(_ limits: [NetworkLimit]) async throws {
                    var table = table(BalancedService(vip: node.vip(2), endpoints: [b.address], ports: []))
                    table.guards = NetworkGuards(guards: [], limits: limits)
                    try await expectEqual(networking.program(table), [])
                }
                func isOpen(_ from: Container, _ address: IPv4Address, _ port: UInt16 = 80) -> Bool {
                    switch Result(catching: { try ask(from: from.namespace, address, port) }) {
                    case .success: return true
                    case .failure(let error):
                        expectEqual((error as? NetworkError)?.errno, ECONNREFUSED, "\(address):\(port)")
                        return false
                    }
                }
                var limit = NetworkLimit(number: 7, addresses: [a.address], goals: [])
                try await program([limit])
                for address in [b.address, node.vip(2), TestNode.outsideAddress] {
                    #expect(!isOpen(a, address), "\(address)")
                }
                // Its node, and whoever calls it.
                #expect(isOpen(a, node.network.subnet[1]) && isOpen(b, a.address))
                #expect(isOpen(b, TestNode.outsideAddress))

                limit.portGoals = [PortPeers(port: HostPort(81, protocol: .tcp), addresses: [b.address])]
                let outside = IPSubnet(IPAddress.v4(TestNode.outsideAddress))
                limit.ranges = [OutsideRange(range: outside, port: HostPort(80, protocol: .tcp))]
                try await program([limit])
                #expect(isOpen(a, node.vip(2), 81) && !isOpen(a, node.vip(2)))
                #expect(isOpen(a, TestNode.outsideAddress) && !isOpen(a, TestNode.outsideAddress, 81))
                // All addresses outside are no containers.
                limit.ranges = OutsideRange.everywhere
                try await program([limit])
                #expect(isOpen(a, TestNode.outsideAddress, 81) && !isOpen(a, b.address))
                try await program([])
                #expect(isOpen(a, b.address))
                withExtendedLifetime(servers) {}
            }
        }
    }
}
