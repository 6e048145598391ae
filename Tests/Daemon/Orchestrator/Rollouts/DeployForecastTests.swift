// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// What a plan foretells is what the rollout and the scheduler then do.
@Suite struct DeployForecastTests {
    private static let key = ObjectKey(name: "web")

    private static func forecast(_ ground: Ground, _ services: [ServiceSpec]) throws -> [DeployForecast.Service] {
        let put = Change.putApp(PutApp(spec: AppSpec(key: key, services: services)))
        let picture = try ground.state.preview([put], now: ground.now) { _ in
        } after: {
            try AppPicture($0, key)
        }.after
        let scheduler = try ground.state.read { Scheduler(try ClusterPicture($0), now: ground.now) }
        return try DeployForecast(try #require(picture), scheduler) { node in
            try ground.state.read { try $0.addresses(in: node.subnet) }
        }.services
    }

    private static func places(_ service: DeployForecast.Service) -> [String: Int] {
        Dictionary(
            (service.starts.map { $0 } + service.stays.map { $0 }).map { ($0.key.raw, $0.value) }, uniquingKeysWith: +)
    }

    @Test(arguments: UInt64(1)...20)
    func `new tasks start where it was foretold, and more of them stay with those that are there`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var ground = try Ground(nodes: Int.random(in: 1...6, using: &random))
        let others = ServiceSpec(name: "o", image: "o:1", replicas: Int.random(in: 0...5, using: &random))
        let other = ObjectKey(name: "other")
        try ground.deploy(other, [others])
        _ = try ground.settle(other)
        var count = 0
        for _ in 0..<2 {
            count += Int.random(in: 1...5, using: &random)
            let spec = ServiceSpec(name: "web", image: "web:1", replicas: count)
            let foretold = try #require(try Self.forecast(ground, [spec]).first)
            try ground.deploy(Self.key, [spec])
            _ = try ground.settle(Self.key)
            try expectEqual(ground.perNode(Self.key), Self.places(foretold), "seed \(seed)")
            expectEqual(foretold.interruption, .none)
            #expect(!foretold.isReplaced)
            expectEqual(foretold.unplaced, 0)
        }
    }

    @Test(arguments: [true, false])
    func `tasks that only get other files are foretold to stay`(hasSignal: Bool) throws {
        var ground = try Ground(nodes: 2)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let config = ObjectKey(name: "site")
        try ground.apply(.putConfig(PutConfig(config: config, data: "a", condition: .none)))
        var spec = ServiceSpec(name: "web", image: "web:1", replicas: 2)
        spec.configs = [FileSpec(name: "site", target: "/site")]
        spec.reloadSignal = hasSignal ? "SIGHUP" : nil
        try ground.deploy(Self.key, [spec])
        _ = try ground.settle(Self.key)
        try ground.apply(.putConfig(PutConfig(config: config, data: "b", condition: .none)))
        let foretold = try #require(try Self.forecast(ground, [spec]).first)
        #expect(foretold.isReplaced == !hasSignal && foretold.starts.isEmpty == hasSignal, "\(foretold)")
        expectEqual(foretold.stays.values.reduce(0, +), (hasSignal ? 2 : 0))
    }

    private static let kinds: [String: @Sendable (inout ServiceSpec) -> Void] = [
        "plain": { _ in },
        "volume": { $0.mounts = [MountSpec(source: .volume("data"), target: "/data")] },
        "read only": { $0.mounts = [MountSpec(source: .volume("data"), target: "/data", readOnly: true)] },
        "host port": { $0.ports = [PortSpec(hostPort: 80, containerPort: 80, mode: .host)] },
        "stop first": { $0.update = UpdateRules(order: .stopFirst) },
        "all at once": { $0.update = UpdateRules(parallelism: 0, order: .stopFirst) },
    ]

    @Test(arguments: ["plain", "volume", "read only", "host port", "stop first", "all at once"], [1, 2])
    func `clients notice a release as it was foretold`(kind: String, replicas: Int) throws {
        var ground = try Ground(nodes: 3)
        var spec = ServiceSpec(name: "web", image: "web:1", replicas: replicas)
        Self.kinds[kind]?(&spec)
        try ground.deploy(Self.key, [spec])
        _ = try ground.settle(Self.key)
        try expectEqual(Self.forecast(ground, [spec]).first?.isReplaced, false)
        spec.image = "web:2"
        let foretold = try #require(try Self.forecast(ground, [spec]).first)
        try ground.deploy(Self.key, [spec])
        let seen = try ground.settle(Self.key)
        let expected: ServicePlanView.Interruption =
            seen.fewest >= replicas ? .none : seen.fewest > 0 ? .oneByOne : .stoppedFirst
        #expect(foretold.isReplaced && foretold.interruption == expected, "\(foretold), \(seen)")
        expectEqual((foretold.interruptionReason == nil), (expected == .none))
        expectEqual(foretold.starts.values.reduce(0, +), replicas)
    }

    /// Foretells a release, brings it in, and compares where its tasks are then.
    private static func expectForetold(
        _ ground: inout Ground, _ services: [ServiceSpec], _ why: Comment
    ) throws -> [DeployForecast.Service] {
        let foretold = try forecast(ground, services)
        try ground.deploy(key, services)
        _ = try ground.settle(key)
        let tasks = try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
        for service in foretold {
            var seen: [String: Int] = [:]
            for task in tasks where task.service == service.name { seen[task.node.raw, default: 0] += 1 }
            expectEqual(seen, places(service), why)
            expectEqual(service.unplaced, 0, why)
        }
        return foretold
    }

    /// Without `needs` a new host brings no new guests.
    @Test(arguments: [(1, true), (1, false), (3, true)])
    func `a service that lends its network and its guests go where it was foretold`(replicas: Int, needs: Bool) throws {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let need = ServiceDependency(service: "vpn", condition: .healthy, restart: true)
        let guests: [ServiceSpec] = ["client", "search"].map { name in
            ServiceSpec(
                name: name, image: "guest:1", replicas: replicas, options: ContainerOptions(networkOf: "vpn"),
                dependsOn: needs ? [need] : nil)
        }
        for image in ["vpn:1", "vpn:2", "vpn:3"] {
            let host = ServiceSpec(name: "vpn", image: image, replicas: replicas)
            let foretold = try Self.expectForetold(&ground, [host] + guests, "\(image)")
            let expected: ServicePlanView.Interruption =
                image == "vpn:1" ? .none : replicas == 1 ? .stoppedFirst : .oneByOne
            expectEqual(foretold.map(\.name), ["client", "search", "vpn"])
            #expect(foretold.allSatisfy { $0.interruption == expected }, "\(foretold)")
            let reason = foretold.first?.interruptionReason
            expectEqual((reason?.contains("`vpn`") ?? false), (expected != .none), "\(foretold)")
        }
    }

    @Test(arguments: [1, 2], [true, false])
    func `fewer guests than there are hosts go where it was foretold`(guests: Int, needs: Bool) throws {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let need = ServiceDependency(service: "vpn", condition: .healthy, restart: true)
        let guest = ServiceSpec(
            name: "client", image: "guest:1", replicas: guests, options: ContainerOptions(networkOf: "vpn"),
            dependsOn: needs ? [need] : nil)
        for image in ["vpn:1", "vpn:2", "vpn:3"] {
            let host = ServiceSpec(name: "vpn", image: image, replicas: 3)
            _ = try Self.expectForetold(&ground, [host, guest], "\(image)")
        }
    }

    @Test func `replicas of a release go where it was foretold, also on more nodes than they need`() throws {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for image in ["web:1", "web:2", "web:3"] {
            let spec = ServiceSpec(name: "web", image: image, replicas: 2)
            _ = try Self.expectForetold(&ground, [spec], "\(image)")
        }
    }

    @Test func `a service that is to lend its network goes to the data of its guest, as it was foretold`() throws {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let host = ServiceSpec(name: "vpn", image: "vpn:1")
        var guest = ServiceSpec(
            name: "client", image: "guest:1", mounts: [MountSpec(source: .volume("data"), target: "/data")])
        _ = try Self.expectForetold(&ground, [guest], "alone")
        let apart = try Self.expectForetold(&ground, [host, guest], "each by itself")
        #expect(Self.places(apart[0]) != Self.places(apart[1]))
        guest.options = ContainerOptions(networkOf: "vpn")
        let together = try Self.expectForetold(&ground, [host, guest], "together")
        expectEqual(Self.places(together[0]), Self.places(apart[0]))
        expectEqual(Self.places(together[1]), Self.places(apart[0]))
    }

    @Test func `what has no room beside its predecessor is said to find no node`() throws {
        var ground = try Ground(nodes: 1)
        var spec = ServiceSpec(
            name: "web", image: "web:1", resources: Resources(reservedMemoryBytes: 600 << 20))
        try ground.deploy(Self.key, [spec])
        _ = try ground.settle(Self.key)
        spec.image = "web:2"
        let foretold = try #require(try Self.forecast(ground, [spec]).first)
        #expect(foretold.unplaced == 1 && foretold.refusal != nil, "\(foretold)")
    }
}
