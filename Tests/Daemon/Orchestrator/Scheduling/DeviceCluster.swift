// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

private let gpu = DeviceReservation.gpuKind

/// A leader, and nodes that do as they are told. Copies of jobs run until a test ends them.
struct DeviceCluster {
    let state: StateMachine
    var now = Timestamp(milliseconds: 1_000_000)
    private var core: NodeCore
    private var pending: [Entry] = []
    private var index: UInt64 = 0
    /// Models begin and do not answer.
    var areLoading = false
    /// What is told to end goes on.
    var areStubborn = false
    private(set) var refusals: [ObjectKey: Reason] = [:]

    /// - Parameter cards: so many on each node.
    init(cards: [Int]) throws {
        state = try StateMachine(path: nil)
        core = NodeCore(node: "leader", state: state, seed: 1, meta: try state.read { try $0.meta() })
        try lead()
        try apply(.raiseLevel(RaiseLevel(level: .newest)))
        for (offset, count) in cards.enumerated() {
            let node = Ground.node(offset + 1)
            let devices = (0..<count).map { NodeDevice(name: "\(gpu)=\($0)") }
            try apply(.putNode(node))
            try apply(.recordDevices(RecordDevices(node: node.id, devices: devices)))
        }
    }

    /// Another leader begins with what the state says.
    mutating func changeLeader() throws {
        core = NodeCore(node: "leader", state: state, seed: index, meta: try state.read { try $0.meta() })
        refusals = [:]
        try lead()
        try commit()
    }

    private mutating func lead() throws {
        core.minHealthyMilliseconds = 0
        try feed(.current(at: index))
        try feed(.leadership(NodeCore.Leadership(isReady: true, hasLeader: true)))
    }

    private mutating func feed(_ event: NodeCore.Event) throws {
        for effect in try core.step(event, now: now) {
            switch effect {
            case .propose(let proposals):
                for proposal in proposals {
                    let position = append(proposal.payload)
                    try feed(.accepted(Accepted(token: proposal.token, position: position)))
                }
            case .placement(let app, let reason): refusals[app] = reason
            default: break
            }
        }
    }

    private mutating func append(_ payload: [UInt8]) -> LogPosition {
        let entry = Entry(
            index: index + UInt64(pending.count) + 1, term: 1, kind: .command, payload: payload)
        pending.append(entry)
        return entry.position
    }

    private mutating func commit() throws {
        while !pending.isEmpty {
            let entries = pending
            pending = []
            index += UInt64(entries.count)
            try feed(.committed(entries))
        }
    }

    mutating func apply(_ change: Change) throws {
        _ = append(try Command(at: now, change: change).encoded())
        try commit()
    }

    func tasks(_ app: ObjectKey? = nil) throws -> [TaskRow] {
        try state.read { state in try app.map { try state.tasks(app: $0) } ?? state.tasks() }
    }

    /// Lets time go by, and the nodes follow.
    mutating func run(seconds: Int = 15) throws {
        for _ in 0..<seconds {
            now = now + 1000
            try feed(.tick)
            try commit()
            let jobs = try state.read { try $0.jobKeys() }
            let down = Set(try state.read { try $0.nodes() }.filter { $0.liveness == .down }.map(\.id))
            let reports = try tasks().compactMap { task -> TaskReport? in
                guard !task.status.state.isTerminal, !down.contains(task.node) else { return nil }
                var status = task.status
                if task.goal == .stop {
                    if areStubborn { return nil }
                    (status.state, status.ready) = (.stopped, false)
                } else {
                    status.state = .running
                    status.ready = status.ready || !areLoading || jobs.contains(task.app)
                    status.startedAt = status.startedAt ?? now
                }
                return status == task.status ? nil : TaskReport(task: task.id, status: status)
            }
            if !reports.isEmpty { try apply(.recordTasks(RecordTasks(reports: reports))) }
            let twice = try shared()
            expectEqual(twice, [])
        }
    }

    /// Devices that two tasks have which have not ended.
    private func shared() throws -> [String] {
        let held = try tasks().filter { !$0.status.state.isTerminal }.flatMap { task in
            task.devices.map { "\(task.node) \($0)" }
        }
        return Dictionary(grouping: held, by: \.self).filter { $0.value.count > 1 }.keys.sorted()
    }

    // MARK: - Apps and jobs

    mutating func deploy(
        _ key: ObjectKey, gpus: Int = 1, replicas: Int = 1, image: String = "chat:1", isModel: Bool = true
    ) throws {
        let service = ServiceSpec(
            name: key.name, image: image, replicas: replicas,
            labels: isModel ? [ServedModelLabel.key: #"{"runtime":"custom","port":8080}"#] : [:],
            resources: Resources(reservedDevices: [DeviceReservation(kind: gpu, count: gpus)]))
        try apply(.putApp(PutApp(spec: AppSpec(key: key, services: [service]))))
    }

    mutating func begin(
        _ name: String, gpus: Int = 1, copies: Int = 1, retries: Int = 0, borrow: Bool? = true,
        after other: ObjectKey? = nil, memory: Int64? = nil, priority: Int = 0, deadline: Int64? = nil
    ) throws -> ObjectKey {
        let devices = gpus > 0 ? [DeviceReservation(kind: gpu, count: gpus)] : nil
        let service = ServiceSpec(
            name: name, image: "train:1", replicas: copies,
            resources: Resources(reservedMemoryBytes: memory, reservedDevices: devices), restart: .no)
        var spec = JobSpec(service: service, retries: retries, retryPauseMilliseconds: 3000, borrow: borrow)
        spec.after = other.map { [$0.name] }
        spec.priority = priority
        spec.deadlineMilliseconds = deadline
        try apply(.putJob(PutJob(namespace: "default", name: name, spec: spec)))
        return try #require(try state.read { try $0.jobs(namespace: "default", name: name, limit: 1) }.first).key
    }

    /// All copies that run end with this code.
    mutating func end(_ job: ObjectKey, code: Int = 0, isRemoved: Bool = true) throws {
        let reports = try tasks(job).filter { $0.goal == .run && !$0.status.state.isTerminal }.map { task in
            TaskReport(
                task: task.id,
                status: TaskStatus(
                    state: !isRemoved ? .stopping : code == 0 ? .stopped : .failed, ready: false, exitCode: code,
                    startedAt: now))
        }
        try apply(.recordTasks(RecordTasks(reports: reports)))
    }

    /// Where tasks run that are wanted: `n1 0`.
    func places(_ app: ObjectKey) throws -> [String] {
        try tasks(app).filter { $0.goal == .run && $0.status.state == .running }.map { task in
            "\(task.node.raw) \(task.devices.map { $0.replacing("\(gpu)=", with: "") }.joined(separator: ","))"
        }.sorted()
    }
}
