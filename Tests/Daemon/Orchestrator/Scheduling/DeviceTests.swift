// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Devices that tasks have for themselves, through releases, the loss of nodes and of devices.
@Suite struct DeviceTests {
    private let key = ObjectKey(name: "train")
    private static let gpu = DeviceReservation.gpuKind

    private static func cards(_ count: Int, kind: String = gpu) -> [NodeDevice] {
        (0..<count).map { NodeDevice(name: "\(kind)=\($0)", aliases: ["\(kind)=GPU-\($0)a"]) }
    }

    private static func reserving(
        _ wanted: [DeviceReservation], image: String = "train:1", replicas: Int = 1, name: String = "train"
    ) -> ServiceSpec {
        ServiceSpec(name: name, image: image, replicas: replicas, resources: Resources(reservedDevices: wanted))
    }

    private static func record(_ count: Int, on node: NodeID) -> Change {
        .recordDevices(RecordDevices(node: node, devices: cards(count)))
    }

    /// - Parameter cards: so many on each node.
    private func ground(_ cards: [Int]) throws -> Ground {
        var ground = try Ground(nodes: cards.count)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for (index, count) in cards.enumerated() { try ground.apply(Self.record(count, on: NodeID("n\(index + 1)"))) }
        return ground
    }

    private func wanted(_ ground: Ground) throws -> [TaskRow] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
    }

    /// Devices that two tasks have which have not ended.
    private static func shared(_ tasks: [TaskRow]) -> [String] {
        let held = tasks.filter { !$0.status.state.isTerminal }.flatMap { task in
            task.devices.map { "\(task.node) \($0)" }
        }
        return Dictionary(grouping: held, by: \.self).filter { $0.value.count > 1 }.keys.sorted()
    }

    // MARK: - Which ones

    /// What is asked of a node with GPUs 0 to 2, of which 1 is taken; what comes of it.
    private static let wishes: [(wish: DeviceReservation, devices: [String], refusal: String?)] = [
        (DeviceReservation(kind: gpu, count: 1), ["\(gpu)=0"], nil),
        (DeviceReservation(kind: gpu, count: 2), ["\(gpu)=0", "\(gpu)=2"], nil),
        (
            DeviceReservation(kind: gpu, count: 3), [],
            "not enough nvidia.com/gpu devices: 3 requested, 2 of 3 free"
        ),
        (DeviceReservation(kind: gpu), [], "not enough nvidia.com/gpu devices: all requested, 2 of 3 free"),
        (DeviceReservation(kind: gpu, names: ["2"]), ["\(gpu)=2"], nil),
        (DeviceReservation(kind: gpu, names: ["GPU-2a", "0"]), ["\(gpu)=0", "\(gpu)=2"], nil),
        (DeviceReservation(kind: gpu, names: ["2", "GPU-2a"]), ["\(gpu)=2"], nil),
        (
            DeviceReservation(kind: gpu, names: ["GPU-1a"]), [],
            "device nvidia.com/gpu=GPU-1a is in use by service `other` of app `other`"
        ),
        (DeviceReservation(kind: gpu, names: ["7"]), [], "has no device nvidia.com/gpu=7"),
        (DeviceReservation(kind: "intel.com/npu", count: 1), [], "has no intel.com/npu device"),
    ]

    @Test(arguments: wishes.indices)
    func `a task gets devices that are free, by any of their names, or is told what is missing`(index: Int) throws {
        let (wish, devices, refusal) = Self.wishes[index]
        let node = Ground.node(1)
        var scheduler = Scheduler(
            nodes: [node], devices: [node.id: Self.cards(3)], now: Timestamp(milliseconds: 1_000_000))
        var random = SplitMix64(seed: 1)
        func assign(_ name: String, _ wish: DeviceReservation) -> Scheduler.Assigned {
            let service = ServiceRow(
                app: ObjectKey(name: name), name: name, replicas: 1, generation: 1,
                spec: Self.reserving([wish], name: name))
            return scheduler.assign(service, count: 1, using: &random) { _ in ([], [:]) }
        }
        expectEqual(
            assign("other", DeviceReservation(kind: Self.gpu, names: ["1"])).tasks.first?.devices, ["\(Self.gpu)=1"])
        let assigned = assign("train", wish)
        expectEqual((assigned.tasks.first?.devices ?? []).sorted(), devices)
        expectEqual(assigned.refusals.first?.reason.message, refusal)
        expectEqual((assigned.refusal?.code == .deviceShort), (refusal != nil))
    }

    @Test func `a container is given the devices of its task, and no others`() throws {
        var ground = try ground([2])
        var spec = Self.reserving([DeviceReservation(kind: Self.gpu, names: ["1"])])
        spec.options = ContainerOptions(devices: [DeviceSpec(source: "/dev/null")])
        try ground.deploy(key, [spec])
        _ = try ground.settle(key)
        let task = try #require(try wanted(ground).first)
        expectEqual(task.devices, ["nvidia.com/gpu=1"])
        expectEqual(task.ownSpec.options?.devices?.map(\.source), ["/dev/null", "nvidia.com/gpu=1"])
    }

    // MARK: - Releases

    @Test func `a release ends a task before the next one gets its device`() throws {
        var ground = try ground([1])
        try ground.deploy(key, [Self.reserving([DeviceReservation(kind: Self.gpu, count: 1)])])
        _ = try ground.settle(key)
        try ground.deploy(key, [Self.reserving([DeviceReservation(kind: Self.gpu, count: 1)], image: "train:2")])
        let seen = try ground.settle(key) { expectEqual(Self.shared($0), []) }
        expectEqual(seen.most, 1)
        expectEqual(seen.refusal, nil)
        try expectEqual(wanted(ground).map(\.image), ["train:2"])
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
    }

    @Test func `a command before a release waits for no device that the old task has`() throws {
        var ground = try ground([1])
        var spec = Self.reserving([DeviceReservation(kind: Self.gpu, count: 1)])
        try ground.deploy(key, [spec])
        _ = try ground.settle(key)
        (spec.image, spec.beforeRelease) = ("train:2", ReleaseCommand(command: ["check"]))
        try ground.deploy(key, [spec])
        _ = try ground.settle(key, steps: 2)
        try expectEqual(wanted(ground).map(\.devices), [["nvidia.com/gpu=0"], []])
    }

    @Test func `a global service is where its devices are, and each node goes to the next release`() throws {
        var ground = try ground([1, 0, 1])
        func agent(_ image: String) -> ServiceSpec {
            var spec = Self.reserving([DeviceReservation(kind: Self.gpu, count: 1)], image: image)
            spec.mode = .global
            return spec
        }
        for image in ["train:1", "train:2"] {
            try ground.deploy(key, [agent(image)])
            let seen = try ground.settle(key) { expectEqual(Self.shared($0), []) }
            expectEqual(seen.refusal, nil)
            try expectEqual(ground.places(key), ["n1", "n3"])
            #expect(try wanted(ground).allSatisfy { $0.image == image })
        }
        try ground.apply(Self.record(1, on: "n2"))
        _ = try ground.settle(key)
        try expectEqual(ground.places(key), ["n1", "n2", "n3"])
    }

    // MARK: - Loss

    @Test func `a task whose device is gone runs on, and nobody else gets that device`() throws {
        var ground = try ground([1])
        try ground.deploy(key, [Self.reserving([DeviceReservation(kind: Self.gpu, count: 1)])])
        _ = try ground.settle(key)
        let task = try #require(try wanted(ground).first)
        try ground.apply(Self.record(0, on: "n1"))
        try expectEqual(ground.state.read { try $0.goneDevices() }.map(\.task), [task.id])
        _ = try ground.settle(key)
        try expectEqual(wanted(ground).map(\.id), [task.id])
        try ground.apply(.scaleService(ScaleService(app: key, service: "train", replicas: 2)))
        try expectEqual(ground.settle(key).refusal?.message, "node `node-1`: has no nvidia.com/gpu device")
        // Back again, it is still the first one's.
        try ground.apply(Self.record(1, on: "n1"))
        try expectEqual(ground.state.read { try $0.goneDevices() }, [])
        try expectEqual(ground.settle(key).refusal?.code, .deviceShort)
        try expectEqual(wanted(ground).map(\.id), [task.id])
    }

    /// Deploys, scaling, crashes, moves and cards that come and go, in any order; leaders decide from the state alone.
    @Test(arguments: UInt64(1)...12)
    func `no device has two tasks, whatever happens`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var ground = try ground([2, 1, 3, 0])
        let apps = (1...5).map { ObjectKey(name: "app-\($0)") }
        var placed: Set<TaskID> = []
        func check(_ tasks: [TaskRow]) {
            expectEqual(Self.shared(tasks), [], "seed \(seed)")
            for task in tasks {
                let wish = task.spec.resources.reservedDevices?.first
                expectEqual(task.devices.isEmpty, (wish == nil), "seed \(seed)")
                if let count = wish?.count { expectEqual(task.devices.count, count, "seed \(seed)") }
                if wish != nil { placed.insert(task.id) }
            }
        }
        for step in 1...60 {
            let app = apps[Int.random(in: 0..<apps.count, using: &random)]
            let node = NodeID("n\(Int.random(in: 1...4, using: &random))")
            let isThere = try ground.state.read { try $0.app(app) } != nil
            switch Int.random(in: 0..<10, using: &random) {
            case 0..<4:
                let wishes: [DeviceReservation?] = [
                    DeviceReservation(kind: Self.gpu, count: Int.random(in: 1...2, using: &random)),
                    DeviceReservation(kind: Self.gpu, names: [["0", "GPU-1a"][Int.random(in: 0...1, using: &random)]]),
                    DeviceReservation(kind: Self.gpu), nil,
                ]
                var spec = Self.reserving(
                    [], image: "train:\(step)", replicas: Int.random(in: 1...3, using: &random))
                spec.resources.reservedDevices = wishes[Int.random(in: 0..<4, using: &random)].map { [$0] }
                if Bool.random(using: &random) { spec.update = UpdateRules(order: .startFirst) }
                try ground.deploy(app, [spec])
            case 4 where isThere:
                try ground.apply(
                    .scaleService(
                        ScaleService(app: app, service: "train", replicas: Int.random(in: 0...4, using: &random))))
            case 5, 6:
                let liveness: NodeRow.Liveness = Bool.random(using: &random) ? .down : .ready
                try ground.apply(.setLiveness(SetLiveness(items: [.init(node: node, liveness: liveness)])))
            case 7:
                try ground.apply(
                    .setNode(SetNode(node: node, availability: Bool.random(using: &random) ? .drained : .active)))
            default: try ground.apply(Self.record(Int.random(in: 0...3, using: &random), on: node))
            }
            for app in apps where try ground.state.read({ try $0.app(app) }) != nil {
                _ = try ground.settle(app, steps: Int.random(in: 1...6, using: &random), check: check)
            }
        }
        #expect(placed.count > 3, "seed \(seed): too little happened")
    }
}
