// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// A service stays on the node where it wrote to a host path.
@Suite struct HostPathHomeTests {
    private let key: ObjectKey = ObjectKey(name: "shop")

    private func service(
        _ release: Int = 1, name: String = "web", replicas: Int = 1, path: String = "/srv/shop", readOnly: Bool = false
    ) -> ServiceSpec {
        ServiceSpec(
            name: name, image: "x:\(release)", imageDigest: "sha256:\(release)", replicas: replicas,
            mounts: [MountSpec(source: .bind(path), target: "/data", readOnly: readOnly)], restart: .always)
    }

    /// The service has started on `n2`, while `n1` was cordoned. Without a home, it would now go to `n1`.
    private func ground(_ spec: ServiceSpec? = nil, level: FeatureLevel = .newest) throws -> Ground {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: level)))
        try ground.apply(.setNode(SetNode(node: "n1", availability: .cordoned)))
        try deploy([spec ?? service()], &ground)
        try ground.apply(.setNode(SetNode(node: "n1", availability: .active)))
        return ground
    }

    @discardableResult
    private func deploy(_ services: [ServiceSpec], _ ground: inout Ground) throws -> Reason? {
        try ground.deploy(key, services)
        return try ground.settle(key).refusal
    }

    private func delete(_ ground: inout Ground) throws {
        try ground.apply(.deleteApp(AppChange(app: key)))
        _ = try ground.settle(key, steps: 2)
        try expectEqual(ground.state.read { try $0.app(key) }, nil)
    }

    @Test func `updates, more replicas and a reader of the path stay on its node`() throws {
        var ground = try ground()
        try deploy([service(2)], &ground)
        try expectEqual(ground.places(key), ["n2"])
        try deploy([service(3, replicas: 3), service(name: "proxy", path: "/srv/shop/img", readOnly: true)], &ground)
        try expectEqual(ground.perNode(key), ["n2": 4])
    }

    @Test func `the replicas of a new service share one node, unless they need more`() throws {
        try expectEqual(ground(service(replicas: 2)).places(key), ["n2", "n2"])
        var spread = service(replicas: 2)
        spread.placement = Placement()
        spread.placement?.maxReplicasPerNode = 1
        var ground = try ground(spread)
        spread.imageDigest = "sha256:2"
        try deploy([spread], &ground)
        try expectEqual(ground.places(key), ["n2", "n3"])
    }

    @Test func `it waits for a cordoned node, and the reason names the path and the way out`() throws {
        var ground = try ground()
        try ground.apply(.setNode(SetNode(node: "n2", availability: .cordoned)))
        let reason = try #require(try deploy([service(2)], &ground))
        #expect(reason.message.contains("the data of host path `/srv/shop` is on node `node-2`"))
        #expect(reason.hint?.contains("hivemind.shared-host-paths=true") == true)
        try expectEqual(ground.places(key), [])
    }

    @Test func `a deleted app returns to its node, unless its constraints now rule that out`() throws {
        var ground = try ground()
        try delete(&ground)
        try deploy([service()], &ground)
        try expectEqual(ground.places(key), ["n2"])
        try delete(&ground)
        var moved = service()
        moved.placement = Placement()
        moved.placement?.constraints = ["node.hostname == node-3"]
        try deploy([moved], &ground)
        try deploy([service(2, replicas: 2)], &ground)
        try expectEqual(ground.places(key), ["n3", "n3"])
    }

    @Test func `a shared path and a system path tie it to no node`() throws {
        var shared = service()
        shared.labels[ServiceSpec.sharedHostPathsLabel] = "true"
        var ground = try ground(shared)
        try ground.apply(.setNode(SetNode(node: "n2", availability: .drained)))
        _ = try ground.settle(key)
        try expectEqual(ground.places(key), ["n1"])
        ground = try self.ground(service(path: "/run/dbus"))
        try deploy([service(2, path: "/run/dbus")], &ground)
        try expectEqual(ground.places(key), ["n1"])
    }

    @Test func `the upgrade records the present node`() throws {
        var ground = try ground(level: .previous)
        try ground.apply(.raiseLevel(RaiseLevel(level: .level9)))
        try expectEqual(ground.state.read { try $0.hostPathHomes() }.map(\.node), ["n2"])
        try deploy([service(2)], &ground)
        try expectEqual(ground.places(key), ["n2"])
    }
}
