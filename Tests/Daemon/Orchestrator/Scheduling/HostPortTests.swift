// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// Ports in mode `host`: a node gives each to one task, and says so to the next.
@Suite struct HostPortTests {
    private let edge = ObjectKey(name: "edge")

    private func service(
        _ name: String = "edge", image: String = "edge:1", replicas: Int = 1, port: UInt16 = 443,
        mode: ServiceMode? = nil, mounts: [MountSpec] = []
    ) -> ServiceSpec {
        ServiceSpec(
            name: name, image: image, replicas: replicas, mounts: mounts,
            ports: [PortSpec(hostPort: port, containerPort: 80, mode: .host)], mode: mode)
    }

    /// Two living tasks of a node never have the same port of it.
    private func onePerNode(_ tasks: [TaskRow]) {
        let taken = tasks.filter { !$0.status.state.isTerminal }.flatMap { task in
            task.spec.hostPorts.map { "\(task.node) \(HostPort($0))" }
        }
        expectEqual(Set(taken).count, taken.count, "\(taken)")
    }

    @Test func `a node takes one task, and the refusal names port and owner`() throws {
        var ground = try Ground(nodes: 2)
        try ground.deploy(edge, [service(replicas: 3)])
        let seen = try ground.settle(edge, check: onePerNode)
        try expectEqual(ground.places(edge), ["n1", "n2"])
        expectEqual(seen.refusal?.code, .portInUse)
        expectEqual(seen.refusal?.message.contains("port 443/tcp is in use by another task of this service"), true)
        let other = ObjectKey(name: "other")
        try ground.deploy(other, [service("other")])
        let refused = try ground.settle(other, check: onePerNode)
        expectEqual(refused.refusal?.message.contains("port 443/tcp is in use by service `edge` of app `edge`"), true)
        expectEqual(refused.refusal?.hint, "choose another port, or inspect that app: hivemind app info edge")
        let foreign = ObjectKey(namespace: "team", name: "other")
        try ground.deploy(foreign, [service("other")])
        let hidden = try #require(try ground.settle(foreign, check: onePerNode).refusal)
        #expect(hidden.message.contains("an app of another namespace") && !"\(hidden)".contains("edge"))
        // Another port, and the same one of the other protocol, are free.
        var udp = service("udp")
        udp.ports[0].protocol = .udp
        for spec in [service("next", port: 444), udp] {
            let key = ObjectKey(name: spec.name)
            try ground.deploy(key, [spec])
            try expectEqual(ground.settle(key, check: onePerNode).refusal, nil)
        }
    }

    @Test(arguments: [(UInt16(4484), PortProtocol.tcp), (4483, .tcp), (4789, .udp)])
    func `what the daemon itself listens on is nobody else's`(port: UInt16, transport: PortProtocol) throws {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(2)
        (node.peerAddress, node.apiAddress) = ("10.0.0.2:4484", "10.0.0.2:4483")
        try ground.apply(.putNode(node))
        var spec = service(replicas: 2, port: port)
        spec.ports[0].protocol = transport
        try ground.deploy(edge, [spec])
        let seen = try ground.settle(edge, check: onePerNode)
        try expectEqual(ground.places(edge), ["n1"])
        expectEqual(seen.refusal?.message.contains("port \(port)/\(transport) is in use by the hivemind daemon"), true)
    }

    @Test func `the port the overlay moved to is taken, the one it left is free`() throws {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(2)
        node.peerAddress = "10.0.0.2:4484"
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(.setNetwork(SetNetwork(overlayPort: 4_790)))
        for (port, places) in [(UInt16(4_789), ["n1", "n2"]), (4_790, ["n1"])] {
            let key = ObjectKey(name: "p\(port)")
            var spec = service(key.name, replicas: 2, port: port)
            spec.ports[0].protocol = .udp
            try ground.deploy(key, [spec])
            _ = try ground.settle(key, check: onePerNode)
            try expectEqual(ground.places(key), places)
        }
    }

    @Test func `where nodes encrypt they have one port more`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(.setNetwork(SetNetwork(isEncrypted: true)))
        var node = Ground.node(2)
        node.peerAddress = "10.0.0.2:4484"
        try ground.apply(.putNode(node))
        var spec = service(replicas: 2, port: StandardPorts.encrypted)
        spec.ports[0].protocol = .udp
        try ground.deploy(edge, [spec])
        _ = try ground.settle(edge, check: onePerNode)
        try expectEqual(ground.places(edge), ["n1"])
    }

    @Test func `a release follows the one before on the same nodes, one at a time`() throws {
        var ground = try Ground(nodes: 3)
        try ground.deploy(edge, [service(replicas: 3)])
        _ = try ground.settle(edge)
        try ground.deploy(edge, [service(image: "edge:2", replicas: 3)])
        let seen = try ground.settle(edge, check: onePerNode)
        #expect((seen.fewest, seen.most) == (2, 3))
        try expectEqual(ground.places(edge), ["n1", "n2", "n3"])
        try expectEqual(ground.state.read { try $0.rollout(app: edge) }?.state, .succeeded)
    }

    @Test func `the port of a task is part of what it is`() throws {
        var ground = try Ground(nodes: 1)
        try ground.deploy(edge, [service()])
        _ = try ground.settle(edge)
        try ground.deploy(edge, [service(port: 8443)])
        let seen = try ground.settle(edge, check: onePerNode)
        expectEqual(seen.refusal, nil)
        let tasks = try ground.state.read { try $0.tasks(app: edge) }.filter { $0.goal == .run }
        expectEqual(tasks.map { $0.spec.hostPorts.map(\.hostPort) }, [[8443]])
    }

    @Test func `a drained node's task serves until another node has its port`() throws {
        var ground = try Ground(nodes: 3)
        try ground.deploy(edge, [service(replicas: 2)])
        _ = try ground.settle(edge)
        let first = try ground.places(edge)[0]
        try ground.apply(.setNode(SetNode(node: NodeID(first), availability: .drained)))
        let seen = try ground.settle(edge, check: onePerNode)
        #expect((seen.fewest, seen.most) == (2, 3))
        #expect(try !ground.places(edge).contains(first))
        // No third node is left: it stays where it is, with the reason.
        let second = try ground.places(edge)[0]
        try ground.apply(.setNode(SetNode(node: NodeID(second), availability: .drained)))
        let stuck = try ground.settle(edge, check: onePerNode)
        #expect(stuck.refusal != nil && stuck.fewest == 2)
        #expect(try ground.places(edge).contains(second))
    }

    @Test func `a global service with a port is replaced node by node`() throws {
        var ground = try Ground(nodes: 3)
        try ground.deploy(edge, [service(mode: .global)])
        _ = try ground.settle(edge, check: onePerNode)
        try ground.deploy(edge, [service(image: "edge:2", mode: .global)])
        let seen = try ground.settle(edge, check: onePerNode)
        expectEqual(seen.fewest, 2)
        try expectEqual(ground.places(edge), ["n1", "n2", "n3"])
    }

    @Test func `of the tables only that of its node has the port, and only while the task is ready`() throws {
        var ground = try Ground(nodes: 2)
        try ground.deploy(edge, [service()])
        _ = try ground.settle(edge)
        let task = try #require(try ground.state.read { try $0.tasks(app: edge) }.first)
        func pinned(_ node: NodeID) throws -> [PinnedPort] {
            try ground.state.read { try Tables.make($0, index: 1, node: node).balancing.pinned }
        }
        let port = PublishedPort(hostPort: 443, containerPort: 80, protocol: .tcp)
        try expectEqual(pinned(task.node), [PinnedPort(port: port, endpoint: task.address)])
        let other: NodeID = task.node == "n1" ? "n2" : "n1"
        #expect(try pinned(other).isEmpty)
        try ground.apply(.stopTasks(StopTasks(tasks: [task.id], reason: Reason(.stopped, "test"))))
        #expect(try pinned(task.node).isEmpty)
    }
}
