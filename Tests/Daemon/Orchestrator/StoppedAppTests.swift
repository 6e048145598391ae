// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// Stopping and starting, run to rest by the product's own state, rollout and scheduler.
@Suite struct StoppedAppTests {
    private let key = ObjectKey(name: "web")

    private func ground(_ service: ServiceSpec) throws -> Ground {
        var ground = try Ground(nodes: 3)
        for number in 1...3 {
            var node = Ground.node(number)
            node.version = BuildInfo.version
            try ground.apply(.putNode(node))
        }
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, [service])
        return ground
    }

    private func wanted(_ ground: Ground) throws -> Int {
        try ground.state.read { try $0.tasks(app: key) }.count { $0.goal == .run }
    }

    @Test(
        arguments: [
            ServiceSpec(name: "web", image: "web:1", replicas: 3),
            ServiceSpec(name: "web", image: "web:1", mode: .global),
            ServiceSpec(
                name: "web", image: "web:1", replicas: 3,
                mounts: [MountSpec(source: .volume("data-{replica}"), target: "/d")]),
            ServiceSpec(
                name: "web", image: "web:1", replicas: 3,
                ports: [PortSpec(hostPort: 80, containerPort: 80, mode: .host)]),
        ] as [ServiceSpec])
    func `every kind of service ends when it is stopped and comes back when it is started`(service: ServiceSpec) throws
    {
        var ground = try ground(service)
        for step in 0..<4 {
            // From the midst of a rollout, and from rest.
            if step > 0 { _ = try ground.settle(key) }
            try ground.apply(.stopApp(AppChange(app: key)))
            _ = try ground.settle(key)
            try expectEqual(wanted(ground), 0)
            let picture = try #require(try ground.state.read { try AppPicture($0, key) })
            #expect(Rollout.next(picture, now: ground.now + 3_600_000).isEmpty, "nothing happens later either")
            try ground.apply(.startApp(AppChange(app: key)))
            _ = try ground.settle(key)
            try expectEqual(wanted(ground), 3)
        }
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
    }

    @Test func `a node that comes and one that goes leave a stopped app alone`() throws {
        var ground = try ground(ServiceSpec(name: "web", image: "web:1", mode: .global))
        _ = try ground.settle(key)
        try ground.apply(.stopApp(AppChange(app: key)))
        _ = try ground.settle(key)
        var node = Ground.node(4)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        _ = try ground.settle(key)
        try expectEqual(wanted(ground), 0)
    }
}
