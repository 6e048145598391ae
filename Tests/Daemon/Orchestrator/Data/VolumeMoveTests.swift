// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import TestSupport
import Testing

@Suite struct VolumeMoveTests {
    private static let app = ObjectKey(name: "db")
    private static let volume = ObjectKey(name: "data")

    /// Two nodes with disks, a volume that an app writes, and the work of the node it moves to.
    private struct World {
        var ground: Ground
        /// What was written last, where there is a whole copy.
        var disks: [NodeID: Int] = ["n1": 0]
        var written = 0
        /// What the new node remembers of its work; a crash takes it.
        var hasFirstCopy = false

        init() throws {
            ground = try VolumeMoveTests.ground()
            try ground.apply(
                .beginVolumeMove(BeginVolumeMove(namespace: "default", volumes: ["data"], to: "n2", totalBytes: nil)))
        }

        func move() throws -> VolumeMoveRow {
            try #require(try ground.state.read { try $0.volumeMove(of: VolumeMoveTests.volume) })
        }

        /// Tasks that are to end do.
        mutating func end() throws {
            let tasks = try ground.state.read { try $0.tasks(mounting: ["data"], in: "default") }
            let reports = tasks.filter { $0.goal == .stop }.map {
                TaskReport(task: $0.id, status: TaskStatus(state: .stopped, ready: false))
            }
            if !reports.isEmpty { try ground.apply(.recordTasks(RecordTasks(reports: reports))) }
        }

        /// The app's turn: tasks end and begin as they may, and write.
        mutating func live() throws {
            try end()
            _ = try ground.settle(VolumeMoveTests.app)
            let home = try #require(try ground.state.read { try $0.volume(VolumeMoveTests.volume)?.node })
            let tasks = try ground.state.read { try $0.tasks(mounting: ["data"], in: "default") }
            #expect(tasks.allSatisfy { $0.node == home }, "a task runs where its data is not")
            expectEqual(disks[home], written, "the data is not whole on `\(home)`")
            #expect(tasks.count <= 1)
            if tasks.contains(where: \.status.ready) {
                written += 1
                disks[home] = written
            }
        }

        /// The nodes' turn.
        /// - Parameter isLost: the daemon ends after the work and before it has said so.
        mutating func work(isLost: Bool) throws {
            let move = try move()
            let isUnused = try ground.state.read { try $0.tasks(mounting: move.volumes, in: "default").isEmpty }
            if move.phase == .finishing, !hasFirstCopy {
                return try ground.apply(.stepVolumeMove(move.step(.cleaning, Reason(.nodeLost, "started again"))))
            }
            for node in [move.from, move.to] {
                var step: StepVolumeMove?
                switch VolumeMovePlan.work(move, on: node, isUnused: isUnused) {
                case .copy:
                    hasFirstCopy = true
                    step = move.step(.finishing)
                case .finish:
                    disks[node] = disks[move.from]
                    step = move.step(.starting)
                case .delete:
                    disks[node] = nil
                    step = move.step(move.reason == nil ? .done : .failed)
                case nil: break
                }
                if isLost { hasFirstCopy = false } else if let step { try ground.apply(.stepVolumeMove(step)) }
            }
        }

        mutating func lead() throws {
            ground.now = ground.now + VolumeMovePlan.proofMilliseconds
            let (now, move) = (ground.now, try move())
            if let step = try ground.state.read({ try VolumeMovePlan.step(move, in: $0, now: now) }) {
                try ground.apply(.stepVolumeMove(step))
            }
        }
    }

    private static func ground() throws -> Ground {
        var ground = try Ground(nodes: 2)
        for number in 1...2 {
            var node = Ground.node(number)
            node.version = BuildInfo.version
            try ground.apply(.putNode(node))
        }
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(.putVolume(PutVolume(volume: volume, node: "n1")))
        var service = ServiceSpec(name: "db", image: "db:1")
        service.mounts = [MountSpec(source: .volume("data"), target: "/data")]
        try ground.deploy(app, [service])
        _ = try ground.settle(app)
        try expectEqual(ground.places(app), ["n1"])
        return ground
    }

    @Test func `a volume that moves is on the new node with all that was written, and the old copy is gone`() throws {
        var world = try World()
        for _ in 0..<12 {
            try world.live()
            try world.work(isLost: false)
            try world.live()
            try world.lead()
        }
        try expectEqual(world.move().phase, .done)
        expectEqual(world.disks, ["n2": world.written])
        try expectEqual(world.ground.places(Self.app), ["n2"])
    }

    /// Whoever crashes whenever: daemons after their work, leaders before theirs.
    @Test(arguments: UInt64(1)...40)
    func `a crash at any step leaves the volume whole on one node, where its app runs`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed), world = try World()
        for _ in 0..<30 {
            switch Int.random(in: 0..<4, using: &random) {
            case 0: try world.live()
            case 1: try world.lead()
            case 2: try world.work(isLost: Int.random(in: 0..<3, using: &random) == 0)
            default: world.hasFirstCopy = false
            }
        }
        for _ in 0..<12 {
            try world.work(isLost: false)
            try world.lead()
            try world.live()
        }
        let move = try world.move(), home = move.phase == .done ? NodeID("n2") : "n1"
        #expect(move.phase.isOver, "seed \(seed): \(move)")
        expectEqual(world.disks, [home: world.written], "seed \(seed)")
        try expectEqual(world.ground.places(Self.app), [home.raw], "seed \(seed)")
    }

    /// Up to the phase in which the app starts on the new node.
    private static func started() throws -> World {
        var world = try World()
        try world.work(isLost: false)
        try world.end()
        try world.work(isLost: false)
        try expectEqual(world.move().phase, .starting)
        return world
    }

    private static func start(_ id: String, on node: Int, _ status: TaskStatus, _ ground: inout Ground) throws {
        let generation = try #require(try ground.state.read { try $0.services(of: app) }.first?.generation)
        let task = NewTask(
            id: TaskID(id), app: app, service: "db", generation: generation, node: NodeID("n\(node)"),
            address: Ground.node(node).subnet[9])
        try ground.apply(.assignTasks(AssignTasks(tasks: [task])))
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: TaskID(id), status: status)])))
    }

    @Test func `an app that does not get well on the new node goes back, also where its old one takes no others`()
        throws
    {
        var world = try Self.started()
        try world.ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        try Self.start(
            "t", on: 2, TaskStatus(state: .failed, ready: false, reason: Reason(.commandNotFound, "no such program")),
            &world.ground)
        try world.lead()
        try expectEqual(world.move().phase, .returning)
        try expectEqual(world.move().reason?.message, "no such program")
        try world.lead()
        try world.work(isLost: false)
        try expectEqual(world.move().phase, .failed)
        expectEqual(world.disks.keys.sorted(), ["n1"])
        _ = try world.ground.settle(Self.app)
        try expectEqual(world.ground.places(Self.app), ["n1"])
    }

    @Test func `what was written on the new node by a task that was well is never given up`() throws {
        var world = try Self.started()
        let started = world.ground.now
        try Self.start("t", on: 2, TaskStatus(state: .running, ready: true, startedAt: started), &world.ground)
        var service = ServiceSpec(name: "db", image: "db:1")
        service.mounts = [MountSpec(source: .volume("data"), target: "/data")]
        service.replicas = 2
        try world.ground.deploy(Self.app, [service])
        try world.lead()
        try expectEqual(world.move().phase, .cleaning, "one of two is missing, and the other has served")
        // It is gone again before all are well.
        let failed = TaskStatus(state: .failed, ready: false, reason: Reason(.startFailed, "crashed"))
        try world.ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t", status: failed)])))
        try world.lead()
        try expectEqual(world.move().leftover, "n1")
        try expectEqual(world.ground.state.read { try $0.volume(Self.volume)?.node }, "n2")
    }

    @Test func `a service that is stopped is not waited for on the new node`() throws {
        var world = try Self.started()
        var service = ServiceSpec(name: "db", image: "db:1")
        service.mounts = [MountSpec(source: .volume("data"), target: "/data")]
        try world.ground.deploy(Self.app, [service, ServiceSpec(name: "web", image: "web:1")])
        try world.ground.apply(.changeService(ChangeService(app: Self.app, service: "db", action: .stop)))
        try world.lead()
        try expectEqual(world.move().phase, .cleaning)
        try expectEqual(world.move().leftover, "n1")
    }

    @Test func `no task begins with a volume that is on its way, or where it is no more`() throws {
        var world = try World()
        try world.work(isLost: false)
        let status = TaskStatus(state: .running, ready: true)
        for node in 1...2 {
            try Self.start("held", on: node, status, &world.ground)
            try expectEqual(world.ground.state.read { try $0.task("held") }, nil)
        }
        try world.end()
        #expect(try world.ground.settle(Self.app).refusal != nil)
        try world.work(isLost: false)
        try Self.start("stale", on: 1, status, &world.ground)
        try expectEqual(world.ground.state.read { try $0.task("stale") }, nil)
        try Self.start("fresh", on: 2, status, &world.ground)
        #expect(try world.ground.state.read { try $0.task("fresh") } != nil)
    }

    @Test(arguments: ["n1", "n2"])
    func `a node that goes down while all is copied ends the move`(node: String) throws {
        var world = try World()
        try world.work(isLost: false)
        try world.ground.apply(.setLiveness(SetLiveness(items: [.init(node: NodeID(node), liveness: .down)])))
        try world.lead()
        try expectEqual(world.move().phase, .cleaning)
        try expectEqual(world.move().leftover, "n2")
        try expectEqual(world.ground.state.read { try $0.volume(Self.volume)?.node }, "n1")
    }

    @Test func `volumes that tasks mount beside one another move together`() throws {
        func service(_ name: String, _ volumes: [String], replicas: Int = 1) -> ServiceSpec {
            var spec = ServiceSpec(name: name, image: "x", replicas: replicas)
            spec.mounts = volumes.map { MountSpec(source: .volume($0), target: "/\($0)") }
            return spec
        }
        var ground = try Self.ground()
        try ground.deploy(
            ObjectKey(name: "shop"),
            [
                service("web", ["html", "conf"]), service("cron", ["conf", "logs"]), service("other", ["mail"]),
                service("own", ["a-{replica}", "b-{replica}"], replicas: 2),
            ])
        let services = try ground.state.read { try $0.services() }
        func group(_ name: String) -> [String] { VolumeMovePlan.group(of: name, among: services).sorted() }
        expectEqual(group("html"), ["conf", "html", "logs"])
        expectEqual(group("mail"), ["mail"])
        expectEqual(group("b-2"), ["a-2", "b-2"])
        expectEqual(group("nobody"), ["nobody"])
    }
}
