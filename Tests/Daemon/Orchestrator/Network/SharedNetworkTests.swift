// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// Services that have the network of another one.
@Suite struct SharedNetworkTests {
    private let key = ObjectKey(name: "box")

    /// - Parameter needs: as Compose has it; else new hosts bring no new guests.
    private func services(
        _ replicas: Int = 1, volume: Bool = false, image: String = "a:1", needs: Bool = true
    ) -> [ServiceSpec] {
        let guest = ServiceSpec(
            name: "client", image: "b:1", replicas: replicas,
            mounts: volume ? [MountSpec(source: .volume("data"), target: "/data")] : [],
            options: ContainerOptions(networkOf: "vpn"),
            dependsOn: needs ? [ServiceDependency(service: "vpn", condition: .healthy, restart: true)] : nil)
        return [ServiceSpec(name: "vpn", image: image, replicas: replicas), guest]
    }

    private func ground(_ services: [ServiceSpec], nodes: Int = 4) throws -> Ground {
        var ground = try Ground(nodes: nodes)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, services)
        _ = try ground.settle(key)
        return ground
    }

    private func places(_ ground: Ground, _ service: String) throws -> [String] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.service == service && $0.goal == .run }
            .map(\.node.raw).sorted()
    }

    /// Each guest has a host of its own.
    private func expectTogether(_ ground: Ground, _ replicas: Int, _ why: Comment) throws {
        let (guests, hosts) = (try places(ground, "client"), try places(ground, "vpn"))
        #expect(guests == hosts && hosts.count == replicas, why)
    }

    @Test(arguments: [1, 3, 6], [true, false])
    func `guests are beside their hosts, also when those have moved`(replicas: Int, needs: Bool) throws {
        var ground = try ground(services(replicas, needs: needs))
        try expectTogether(ground, replicas, "at first")
        for node in ["n1", "n2", "n3"] as [NodeID] {
            try ground.apply(.setNode(SetNode(node: node, availability: .drained)))
            _ = try ground.settle(key)
            try expectTogether(ground, replicas, "without \(node)")
            #expect(try !places(ground, "client").contains(node.raw))
            try ground.apply(.setNode(SetNode(node: node, availability: .active)))
        }
        for image in ["a:2", "a:3"] {
            try ground.deploy(key, services(replicas, image: image, needs: needs))
            _ = try ground.settle(key)
            try expectTogether(ground, replicas, "with \(image)")
        }
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
    }

    @Test func `a guest waits for the host that is to come, but not for one that finds no node`() throws {
        var ground = try ground(services(2, needs: false), nodes: 2)
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n2", liveness: .down)])))
        var picture = try #require(try ground.state.read { try AppPicture($0, key) })
        expectEqual(Rollout.next(picture, now: ground.now).create.map(\.service.name), ["vpn"])
        picture.refusal = Reason(.memoryShort, "no node has room")
        let creations = Rollout.next(picture, now: ground.now).create
        expectEqual(creations.first { $0.service.name == "client" }?.nodes, ["n1"])
    }

    /// Whether a host that ends by itself has guests that do not decides for both.
    @Test(arguments: [true, false], [true, false])
    func `what runs once stays on a drained node if all that have its network do`(isHost: Bool, isGuest: Bool) throws {
        var specs = services(needs: false)
        if isHost { specs[0].restart = .no }
        if isGuest { specs[1].restart = .no }
        var ground = try ground(specs)
        let before = try places(ground, "client")
        let node = NodeID(try #require(before.first))
        try ground.apply(.setNode(SetNode(node: node, availability: .drained)))
        _ = try ground.settle(key)
        try expectTogether(ground, 1, "\(isHost) \(isGuest)")
        let after = try places(ground, "client")
        expectEqual((after == before), (isHost && isGuest))
    }

    @Test func `guests end and begin with the service whose network they have`() throws {
        var ground = try ground(services())
        for action in [ServiceAction.stop, .start] {
            try ground.apply(.changeService(ChangeService(app: key, service: "vpn", action: action)))
            _ = try ground.settle(key)
            try expectEqual(places(ground, "client").count, (action == .stop ? 0 : 1))
        }
    }

    @Test func `a host goes where its guest has its data`() throws {
        var ground = try ground(services(volume: true))
        let home = try places(ground, "client")
        try expectEqual(places(ground, "vpn"), home)
        for image in ["a:2", "a:3", "a:4"] {
            try ground.deploy(key, services(volume: true, image: image))
            _ = try ground.settle(key)
            #expect(try places(ground, "vpn") == home && places(ground, "client") == home)
        }
    }

    @Test func `a new host interrupts its guests, and that is said before`() throws {
        var ground = try ground(services(needs: false), nodes: 1)
        try ground.deploy(key, services(image: "a:2", needs: false))
        let forecast = try ground.state.read { state in
            DeployForecast(
                try #require(try AppPicture(state, key)), Scheduler(try ClusterPicture(state), now: ground.now)
            ) { _ in ([], [:]) }
        }
        expectEqual(forecast.services.map(\.interruption), [.stoppedFirst, .stoppedFirst])
        var fewest = Int.max
        _ = try ground.settle(key) { tasks in
            fewest = min(fewest, tasks.count { $0.service == "vpn" && $0.goal == .run })
        }
        #expect(try fewest == 0 && places(ground, "vpn").count == 1, "the old host ends first")
    }

    @Test(arguments: ["a:1", "a:2"])
    func `a guest ends before the next one begins, which would listen at its ports`(host: String) throws {
        var ground = try ground(services(), nodes: 1)
        var next = services(image: host)
        next[1].image = "b:2"
        try ground.deploy(key, next)
        var most = 0
        _ = try ground.settle(key) { tasks in
            most = max(most, tasks.count { $0.service == "client" && !$0.status.state.isTerminal })
        }
        expectEqual(most, 1)
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
    }

    @Test func `a container begins once its network is there, and again when that is another one`() throws {
        let ground = try ground(services())
        let rows = try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }.map { row in
            var row = row
            row.status = TaskStatus(state: .pending)
            return row
        }
        var host = try #require(rows.first { $0.service == "vpn" })
        let guest = try #require(rows.first { $0.service == "client" })
        var reconciler = NodeReconciler()
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [], attached: [], logged: [])), now: ground.now)
        _ = reconciler.update([host.id: host, guest.id: guest], now: ground.now)

        func starts(_ actions: [Action]) -> [StartRequest] {
            actions.compactMap { if case .start(let request) = $0 { request } else { nil } }
        }
        func started(_ task: TaskID, _ attempt: Int = 0) -> Observation {
            .started(task, attempt: attempt, StartedContainer(pid: 7, startedAt: ground.now))
        }
        let first = reconciler.next(now: ground.now)
        expectEqual(starts(first.actions).map(\.task), [host.id])
        #expect(first.reports.contains { $0.task == guest.id && $0.status.reason?.message.contains("vpn") == true })
        _ = reconciler.observe(started(host.id), now: ground.now)
        let begun = try #require(starts(reconciler.next(now: ground.now).actions).first)
        expectEqual(begun.task, guest.id)
        expectEqual(begun.networkOf, host.id)
        expectEqual(begun.address, host.address)
        _ = reconciler.observe(started(guest.id), now: ground.now)
        #expect(reconciler.next(now: ground.now).actions.isEmpty)

        // Another task takes the place of the host.
        var next = host
        (next.id, next.address, next.sequence) = ("next", IPv4Address(value: 99), host.sequence + 9)
        _ = reconciler.update([next.id: next], now: ground.now)
        expectEqual(starts(reconciler.next(now: ground.now).actions).map(\.task), ["next"])
        _ = reconciler.observe(started("next"), now: ground.now)
        #expect(reconciler.next(now: ground.now).actions.isEmpty, "the one it has is still there")
        host.goal = .stop
        _ = reconciler.update([host.id: host], now: ground.now)
        let container = ContainerID(task: guest.id, attempt: 0)
        let isEnded = reconciler.next(now: ground.now).actions.contains { action in
            if case .stop(guest.id, container, _, _) = action { true } else { false }
        }
        #expect(isEnded)
        _ = reconciler.observe(
            .exited(container, ExitStatus(code: 0, outOfMemory: false, at: ground.now)), now: ground.now)
        let again = try #require(starts(reconciler.next(now: ground.now + 5_000).actions).first { $0.task == guest.id })
        expectEqual(again.networkOf, "next")
        expectEqual(again.address, next.address)
        expectEqual(again.attempt, 1)
    }

    @Test(arguments: [false, true])
    func `a guest follows its network also without restarts, but for a command before a release`(
        isCommand: Bool
    ) throws {
        var specs = services()
        specs[1].restart = .no
        let ground = try ground(specs)
        let rows = try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }.map { row in
            var row = row
            row.status = TaskStatus(state: .pending)
            return row
        }
        var host = try #require(rows.first { $0.service == "vpn" })
        var guest = try #require(rows.first { $0.service == "client" })
        if isCommand { guest.service = ReleaseCommand.taskName(of: "client") }
        var reconciler = NodeReconciler()
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [], attached: [], logged: [])), now: ground.now)
        _ = reconciler.update([host.id: host, guest.id: guest], now: ground.now)
        var next = host
        (next.id, next.address, next.sequence) = ("next", IPv4Address(value: 99), host.sequence + 9)
        for task in [host.id, guest.id, next.id] {
            if task == next.id { _ = reconciler.update([next.id: next], now: ground.now) }
            _ = reconciler.next(now: ground.now)
            let started = StartedContainer(pid: 7, startedAt: ground.now)
            _ = reconciler.observe(.started(task, attempt: 0, started), now: ground.now)
        }
        host.goal = .stop
        _ = reconciler.update([host.id: host], now: ground.now)
        let isEnded = reconciler.next(now: ground.now).actions.contains { action in
            if case .stop(guest.id, _, _, _) = action { true } else { false }
        }
        expectEqual(isEnded, !isCommand)
    }

    @Test func `what has no network to share is refused`() throws {
        let cases: [(word: String, change: (inout [ServiceSpec]) -> Void)] = [
            ("no other service", { $0[1].options?.networkOf = "other" }),
            ("no other service", { $0[1].options?.networkOf = "client" }),
            ("no network of its own", { $0[0].options = ContainerOptions(network: .host) }),
            ("cannot publish ports", { $0[1].ports = [PortSpec(hostPort: 80, containerPort: 80)] }),
            ("every node", { $0[1].mode = .global }),
            ("no IP address of its own", { $0[1].networks = ["a"] }),
        ]
        _ = try Validation.app(AppSpec(key: key, services: services()))
        for (word, change) in cases {
            var services = services()
            change(&services)
            let spec = AppSpec(key: key, services: services)
            let problem = #expect(throws: Problem.self) { _ = try Validation.app(spec) }
            expectEqual(problem?.detail.contains(word), true, "\(word): \(String(describing: problem))")
        }
    }
}
