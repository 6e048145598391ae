// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

private func address(_ text: String) -> IPv4Address { IPv4Address(text) ?? IPv4Address(value: 0) }

private func subnet(_ text: String) -> IPv4Subnet {
    IPv4Subnet(text) ?? IPv4Subnet(IPv4Address(value: 0), prefix: 0)
}

@Suite struct `The plan of an encrypted overlay` {
    private func node() throws -> NodeNetwork {
        NodeNetwork(
            subnet: subnet("10.210.1.0/24"), ranges: .standard,
            overlay: OverlayEnd(address: address("192.0.2.1"), encryption: try TestKeys.encryption(0)))
    }

    private func remote(_ number: Int, at last: Int? = nil, key byte: UInt8? = nil) throws -> RemoteNode {
        let bytes = [UInt8](repeating: byte ?? UInt8(number), count: 32)
        let key = try #require(TrafficKey(bytes: bytes))
        return RemoteNode(
            id: NodeID("n\(number)"), address: address("192.0.2.\(last ?? number)"),
            subnet: subnet("10.210.\(number).0/24"), encrypted: EncryptedEnd(key: key))
    }

    @Test func `a node is a peer at its address, with the first address of its subnet`() throws {
        let b = try remote(2)
        let plan = OverlayPlan(try node(), device: 9, encrypted: 8, [b])
        let key = try #require(b.encrypted?.key)
        let peer = WireGuardDevice.Peer(
            endpoint: WireGuardDevice.Endpoint(address: address("192.0.2.2"), port: StandardPorts.encrypted),
            allowed: [subnet("10.210.2.0/32")])
        expectEqual(plan.peers, [key: peer])
        // Encapsulated packets are for that address, which only the link that encrypts leads to.
        expectEqual(plan.entries.forwardings, [HardwareAddress.overlay(b.subnet): .to(address("10.210.2.0"))])
        let way = Route(destination: subnet("10.210.2.0/32"), target: .link(8), source: address("10.210.1.0"))
        expectEqual(plan.encryptedRoutes, [way])
        expectEqual(plan.entriesOfIPv4.routes, plan.entries.routes.union([way]))
    }

    @Test func `peers follow who joins, leaves, moves and has another key`() throws {
        let node = try node()
        func peers(_ nodes: [RemoteNode]) -> [TrafficKey: WireGuardDevice.Peer] {
            OverlayPlan(node, device: 9, encrypted: 8, nodes).peers
        }
        var device = WireGuardDevice()
        let memberships: [[RemoteNode]] = [
            [], [try remote(2)], [try remote(2), try remote(3)], [try remote(2, at: 20), try remote(3)],
            [try remote(2, at: 20), try remote(3, key: 30)], [try remote(3, key: 30)], [],
        ]
        for (nodes, count) in zip(memberships, [0, 1, 1, 1, 2, 1, 1]) {
            let changes = device.changes(to: peers(nodes))
            expectEqual(changes.count, count, "\(nodes.map(\.name))")
            // As the kernel carries them out.
            for change in changes { device.peers[change.key] = change.peer }
            expectEqual(device.peers, peers(nodes))
        }
    }

    @Test func `nothing is ever sent to a node in the clear`() throws {
        var silent = try remote(2)
        silent.encrypted = nil
        let plan = OverlayPlan(try node(), device: 9, encrypted: 8, [silent])
        expectEqual(plan.entries, OverlayEntries())
        #expect(plan.peers.isEmpty)
        expectEqual(plan.refused.first?.reason.message.contains("n2"), true)
        // The link that encrypts is gone: what is left leads to no address of a machine.
        let broken = OverlayPlan(try node(), device: 9, [try remote(2)])
        #expect(broken.entries.forwardings.values.allSatisfy { $0 == .to(address("10.210.2.0")) })
    }

    @Test func `the stages of encryption replace neither the table nor the device`() throws {
        let up0 = Link(index: 2, name: "up0", peer: 0, hardware: nil, mtu: 1500, isUp: true, tunnel: nil)
        let tunnel = Link(index: 8, name: "hm.wg", peer: 0, hardware: nil, mtu: 1440, isUp: true, tunnel: nil)
        let other = try remote(2)
        var (link, steps, markers): (Link?, [OverlayDevice.Step], Set<String>) = (nil, [], [])
        for stage in EncryptionStage.allCases {
            var node = try node()
            node.overlay?.encryption?.stage = stage
            if stage == .off { node.overlay?.encryption = nil }
            let device = try OverlayDevice(
                try #require(node.overlay), subnet: node.subnet, underlay: up0, encrypted: stage == .off ? nil : tunnel)
            steps.append(device.step(from: link))
            link = Link(
                index: 9, name: "hm.vx", peer: 0, hardware: device.hardware, mtu: device.mtu, isUp: true,
                tunnel: device.tunnel)
            markers.insert(Ruleset(node: node).marker)
            let plan = OverlayPlan(node, device: 9, encrypted: 8, [other])
            let target = stage.sendsEncrypted ? other.subnet.network : other.address
            expectEqual(Array(plan.entries.forwardings.values), [.to(target)], "\(stage)")
            expectEqual(plan.peers.isEmpty, stage == .off)
        }
        expectEqual(steps, [.add, .keep, .move, .move])
        expectEqual(markers.count, 1)
        #expect(EncryptedLink.obstacle(toContainerMTU: 1339, hasIPv6: true) != nil)
        expectEqual(EncryptedLink.obstacle(toContainerMTU: 1339, hasIPv6: false), nil)
    }

    @Test func `encryption takes 60 bytes more`() throws {
        let node = try node()
        let up0 = Link(index: 2, name: "up0", peer: 0, hardware: nil, mtu: 1500, isUp: true, tunnel: nil)
        let end = try #require(node.overlay)
        let encrypted = Link(
            index: 8, name: EncryptedLink.name, peer: 0, hardware: nil, mtu: 1440, isUp: true, tunnel: nil)
        let device = try OverlayDevice(end, subnet: node.subnet, underlay: up0, encrypted: encrypted)
        expectEqual(device.mtu, 1390)
        expectEqual(device.tunnel.underlay, 8)
        expectEqual(device.tunnel.local, address("10.210.1.0"))
    }
}

@Suite struct `Firewalls beside an encrypted overlay` {
    private static let other = address("192.0.2.2")

    private func situation() throws -> NeededTraffic.Situation {
        let end = OverlayEnd(address: address("192.0.2.1"), encryption: try TestKeys.encryption(0))
        return NeededTraffic.Situation(
            node: NodeNetwork(subnet: subnet("10.210.1.0/24"), ranges: .standard, overlay: end), uplink: "up0",
            others: [Self.other])
    }

    @Test func `what is encrypted is let in from the others, and what was in it by the link alone`() throws {
        let situation = try situation()
        let ufw = UfwRules.wanted(situation)
        #expect(ufw.contains("allow from 192.0.2.2 to any port 4486 proto udp comment 'hivemind'"))
        #expect(
            ufw.contains("allow in on hm+ from 10.210.0.0/16 to 10.210.1.0 port 4789 proto udp comment 'hivemind'"))
        #expect(!ufw.contains { $0.contains("192.0.2.2 to any port 4789") })
        let rules = try #require(FirewalldRules.wanted(situation).first).rules
        #expect(rules.contains { $0.source == "192.0.2.2" && $0.port == HostPort(4486, protocol: .udp) })
        #expect(rules.contains { $0.destination == address("10.210.1.0") })
        let needed = NeededTraffic.all(situation)
        #expect(needed.contains { $0.kind == .decrypted && $0.packet.input == "hm.wg" && $0.packet.port == 4789 })
        #expect(needed.contains { $0.kind == .node(Self.other) && $0.packet.port == 4486 })
    }
}

/// Of this machine; false also where nobody may make a link.
private let hasWireGuard: Bool = {
    let obstacles = try? NetworkThread.run { () throws(NetworkError) -> [Reason] in
        try NetworkNamespace.enterNew()
        return try EncryptionProbe.obstacle().map { [$0] } ?? []
    }
    return obstacles?.isEmpty == true
}()

extension RealNetwork {
    @Suite struct `The encrypted overlay` {
        @Test(.enabled(if: !hasWireGuard, "this kernel has WireGuard"))
        func `without WireGuard a node says so, and sends nothing in the clear`() async throws {
            try await JoinedNodes.with(2) { cluster in
                let node = cluster.nodes[0]
                let obstacle = try #require(try await node.networking.encryptionObstacle())
                #expect(obstacle.message.contains("WireGuard") && obstacle.hint != nil)
                var network = node.network
                network.overlay?.encryption = try TestKeys.encryption(0)
                let error = await #expect(throws: NetworkError.self) { try await node.networking.prepare(network) }
                expectEqual(error?.code, .unsupported)
                // The device it had before sent what could be read.
                #expect(try !node.links().contains(OverlayDevice.name))
                await #expect(throws: NetworkError.self) { try await node.networking.connect(cluster.others(0)) }
                #expect(try !node.links().contains(OverlayDevice.name))
                try await expectEqual(node.networking.handshakes(), [:])
                // Its own containers are served all the same.
                let a = try await cluster.attach(0, "a", 5)
                let server = try EchoServer("a", in: a.namespace, 80)
                try expectEqual(ask(from: node.inside, a.address, 80).server, "a")
                withExtendedLifetime(server) {}
            }
        }

        @Test(.enabled(if: hasWireGuard, "needs a kernel with WireGuard"))
        func `containers reach one another, also after somebody removed the link`() async throws {
            let keys = [try TestKeys.encryption(0), try TestKeys.encryption(1)]
            try await JoinedNodes.with(2, encryption: keys) { cluster in
                let (a, b) = (try await cluster.attach(0, "a", 5), try await cluster.attach(1, "b", 6))
                let server = try EchoServer("b", in: b.namespace, 80)
                try expectEqual(ask(from: a.namespace, b.address, 80).client, "\(a.address)")
                let node = cluster.nodes[0]
                try await expectEqual(node.networking.handshakes().keys.sorted(), ["n2"])
                for damage in ["link del hm.wg", "link set hm.wg down", "link del hm.vx", "route del 10.210.2.0/32"] {
                    try node.ip(damage)
                    try await expectEqual(node.networking.connect(cluster.others(0)), [], "\(damage)")
                    try expectEqual(ask(from: a.namespace, b.address, 80).server, "b", "\(damage)")
                }
                withExtendedLifetime(server) {}
            }
        }
    }
}
