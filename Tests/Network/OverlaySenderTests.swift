// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

/// A container on the first of two nodes, and a machine on their switch that is no node.
private struct Scene {
    static let stranger: IPv4Address = IPv4Address(value: 192 << 24 | 2 << 8 | 254)

    let cluster: JoinedNodes
    let node: TestNode
    private let target: Container
    private let listener: Socket

    init(_ cluster: JoinedNodes) async throws {
        self.cluster = cluster
        node = cluster.nodes[0]
        target = try await cluster.attach(0, "a", 5)
        listener = try Socket(.udp, in: target.namespace)
        try listener.bind(target.address, 80)
        try node.ip("addr add \(Self.stranger)/24 dev br0", in: cluster.underlay)
        try waitForWay(from: cluster.underlay, to: JoinedNodes.address(0))
        try waitForWay(from: cluster.nodes[1].inside, to: target.address)
    }

    /// Sends the container a datagram through a VXLAN device with the overlay's ID, and then one from the other node.
    /// - Parameter remote: the device's destination, as `ip link` takes it.
    /// - Returns: whether the first arrived. The second must.
    func delivers(_ remote: String = "remote 192.0.2.1", port: UInt16 = 4789, from namespace: String? = nil) throws
        -> Bool
    {
        let namespace = namespace ?? cluster.underlay
        for command in [
            "link add v0 up type vxlan id 4096 \(remote) dstport \(port)", "addr add 10.210.2.77/32 dev v0",
            "route add \(target.address) dev v0",
            "neigh add \(target.address) lladdr \(HardwareAddress.overlay(node.network.subnet)) dev v0",
        ] { try node.ip(command, in: namespace) }
        try send("first", from: namespace)
        try node.ip("link del v0", in: namespace)
        try send("node", from: cluster.nodes[1].inside)
        guard try listener.receive() == "first" else { return false }
        try expectEqual(listener.receive(), "node")
        return true
    }

    /// Whether the stranger reaches another program's VXLAN device on the first node.
    func reachesOtherDevice(id: Int) throws -> Bool {
        for (namespace, remote, host) in [
            (node.inside, Self.stranger, 1), (cluster.underlay, JoinedNodes.address(0), 2),
        ] {
            try node.ip("link add theirs up type vxlan id \(id) remote \(remote) dstport 4789", in: namespace)
            try node.ip("addr add 10.99.0.\(host)/24 dev theirs", in: namespace)
        }
        let server = try EchoServer("theirs", in: node.inside, 80)
        defer { withExtendedLifetime(server) {} }
        return try ask(from: cluster.underlay, IPv4Address(value: 10 << 24 | 99 << 16 | 1), 80).server == "theirs"
    }

    private func send(_ text: String, from namespace: String) throws {
        let socket = try Socket(.udp, in: namespace)
        try socket.connect(target.address, 80)
        try socket.send(text)
    }
}

extension RealNetwork {
    @Suite struct `The overlay's senders` {
        @Test func `only nodes reach the device, at any address and after any repair`() async throws {
            try await JoinedNodes.with(2) { cluster in
                let scene = try await Scene(cluster)
                let node = scene.node
                try node.ip("addr add 192.0.2.101/24 dev up0")
                try waitForWay(from: cluster.underlay, to: IPv4Address(value: 192 << 24 | 2 << 8 | 101))
                for remote in ["remote 192.0.2.1", "remote 192.0.2.101", "group 224.0.0.1 dev br0"] {
                    #expect(try !scene.delivers(remote), "\(remote)")
                }
                let container = try await cluster.attach(0, "b", 6)
                for remote in ["remote 192.0.2.1", "remote \(node.network.subnet[1])"] {
                    #expect(try !scene.delivers(remote, from: container.namespace), "\(remote)")
                }

                let subnet = IPv4Subnet(node.network.ranges.containers[9 << 8], prefix: 24)
                let joined = RemoteNode(id: "n9", address: Scene.stranger, subnet: subnet)
                try await expectEqual(node.networking.connect(cluster.others(0) + [joined]), [])
                #expect(try scene.delivers())
                try await expectEqual(node.networking.connect(cluster.others(0)), [])
                #expect(try !scene.delivers())

                for damage in ["flush ruleset", "flush set inet hivemind overlay_port"] {
                    try node.run("/usr/sbin/nft", [damage])
                    #expect(try await !node.networking.tend().restored.isEmpty, "\(damage)")
                    #expect(try !scene.delivers(), "\(damage)")
                }
                #expect(try scene.reachesOtherDevice(id: 7))
            }
        }

        @Test func `a restarted daemon accepts the nodes before it has their list`() async throws {
            try await JoinedNodes.with(2) { cluster in
                let scene = try await Scene(cluster)
                // The second table stands for that of an earlier version.
                for table in ["list tables", "flush ruleset; add table inet hivemind"] {
                    try scene.node.run("/usr/sbin/nft", [table])
                    let next = try scene.node.makeNetworking()
                    try await next.prepare(scene.node.network)
                    try await expectEqual(next.program(.empty), [])
                    #expect(try !scene.delivers(), "\(table)")
                }
            }
        }

        @Test func `the check follows the port, and a node with a second address stays connected`() async throws {
            try await JoinedNodes.with(2) { cluster in
                let scene = try await Scene(cluster)
                try cluster.nodes[1].ip("addr add 192.0.2.102/24 dev up0")
                try cluster.nodes[1].ip("route add 192.0.2.1 dev up0 src 192.0.2.102")
                for node in cluster.nodes {
                    var network = node.network
                    network.overlay?.port = 4790
                    try await node.networking.prepare(network)
                }
                try await cluster.connect()
                #expect(try !scene.delivers(port: 4790))
            }
        }

        @Test func `another program's device with the same ID works while the node has none`() async throws {
            try await JoinedNodes.with(2) { cluster in
                let scene = try await Scene(cluster)
                try scene.node.ip("link del hm.vx")
                try scene.node.ip("link add theirs type vxlan id 4096 dstport 4789")
                await #expect(throws: NetworkError.self) { try await scene.node.networking.connect(cluster.others(0)) }
                try scene.node.ip("link del theirs")
                #expect(try scene.reachesOtherDevice(id: 4096))
            }
        }
    }
}
