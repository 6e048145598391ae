// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

// Apps and their tasks as values: what decisions are made from.

public struct AppRow: Hashable, Sendable {
    public var key: ObjectKey
    public var release: Int
    public var deleting: Bool
    public var version: UInt64
    public var createdAt: Timestamp
    public var updatedAt: Timestamp
}

public struct ServiceRow: Hashable, Sendable {
    public var app: ObjectKey
    public var name: String
    public var replicas: Int
    public var generation: Int
    public var vip: IPv4Address?
    /// No longer in the app's spec; the row goes with its last task.
    public var removed: Bool
    public var version: UInt64
    @usableFromInline var sharedSpec: SharedSpec

    /// Of the current generation.
    @inlinable public var spec: ServiceSpec {
        _read { yield sharedSpec.value }
        set { sharedSpec = SharedSpec(newValue) }
    }

    public init(
        app: ObjectKey, name: String, replicas: Int, generation: Int, vip: IPv4Address? = nil, removed: Bool = false,
        version: UInt64 = 0, spec: ServiceSpec
    ) {
        self.app = app
        self.name = name
        self.replicas = replicas
        self.generation = generation
        self.vip = vip
        self.removed = removed
        self.version = version
        self.sharedSpec = SharedSpec(spec)
    }
}

public struct RolloutRow: Hashable, Sendable {
    public var id: String
    public var app: ObjectKey
    public var release: Int
    public var previousRelease: Int?
    public var state: RolloutView.State
    public var rollingBack: Bool
    public var reason: Reason?
    public var failedTask: TaskID?
    public var progressDeadlineMilliseconds: Int64
    /// Last time a task of the app got further.
    public var progressAt: Timestamp
    public var startedAt: Timestamp
    public var endedAt: Timestamp?
}

public struct TaskRow: Hashable, Sendable {
    public var id: TaskID
    public var app: ObjectKey
    public var service: String
    public var generation: Int
    public var release: Int
    public var node: NodeID
    public var goal: TaskGoal
    public var address: IPv4Address
    public var image: String
    public var status: TaskStatus
    public var createdAt: Timestamp
    public var endedAt: Timestamp?
    /// Creation order over the whole cluster.
    public var sequence: UInt64
    public var version: UInt64
    /// It goes to another node as soon as another task has taken its place.
    public var isMoving = false
    /// Which one of its service it is, from 1.
    public var replica: Int?
    /// Its processes are to be frozen, as people want it.
    public var isPaused = false
    /// Those of its node that it has for itself, as `nvidia.com/gpu=0`; sorted.
    public var devices: [String] = []
    /// It runs beside another release and gets no traffic.
    public var isQuiet = false
    /// Nil for one that has the generation it began with.
    public var reload: TaskReload?
    /// Nil for a task whose files end with it.
    public var files: KeptFiles?
    @usableFromInline var sharedSpec: SharedSpec

    /// Of its service.
    @inlinable public var spec: ServiceSpec {
        // Unlike `get`, this does not copy the spec to read one field.
        _read { yield sharedSpec.value }
        set { sharedSpec = SharedSpec(newValue) }
    }

    /// What its containers are made from.
    public var ownSpec: ServiceSpec {
        var own = replica.map(spec.replica) ?? spec
        guard !devices.isEmpty else { return own }
        var options = own.options ?? ContainerOptions()
        let named = options.devices ?? []
        options.devices =
            named + devices.filter { name in !named.contains { $0.source == name } }.map { DeviceSpec(source: $0) }
        own.options = options
        return own
    }
}

public struct VolumeRow: Hashable, Sendable {
    public var key: ObjectKey
    public var driver: String
    public var node: NodeID?
    public var deleting: Bool
    public var version: UInt64
    public var createdAt: Timestamp
    /// Apps, sorted.
    public var users: [String]
    public var data: VolumeDataRow?
}

public struct PortRow: Hashable, Sendable {
    public var port: PublishedPort
    public var app: ObjectKey
    public var service: String
}

/// Tasks of one generation of a service on one node that have not ended.
public struct TaskCountRow: Hashable, Sendable {
    public var node: NodeID
    public var app: ObjectKey
    public var service: String
    public var generation: Int
    public var living: Int
    /// Of these, how many are to run on.
    public var wanted: Int

    static func select(where condition: String) -> String {
        """
        SELECT node, namespace, app, service, generation, count(*) AS living, sum(goal = 'run') AS wanted
        FROM tasks WHERE state NOT IN ('stopped', 'failed') \(condition)
        GROUP BY node, namespace, app, service, generation ORDER BY node, namespace, app, service, generation
        """
    }

    init(row: Row) {
        node = NodeID(row.text("node"))
        app = ObjectKey(namespace: row.text("namespace"), name: row.text("app"))
        service = row.text("service")
        generation = row.integer("generation")
        living = row.integer("living")
        wanted = row.integer("wanted")
    }
}

/// What one task of a generation has set aside for it.
public struct ReservationRow: Hashable, Sendable {
    public var app: ObjectKey
    public var service: String
    public var generation: Int
    public var cpuMillis: Int
    public var memoryBytes: Int64
    /// What each task of it has of its node alone.
    public var ports: [HostPort]

    static func select(where condition: String) -> String {
        """
        SELECT namespace, app, service, generation,
            coalesce(json_extract(spec, '$.resources.reserved_cpu_millis'), 0) AS cpu_millis,
            coalesce(json_extract(spec, '$.resources.reserved_memory_bytes'), 0) AS memory_bytes,
            CASE WHEN EXISTS (SELECT 1 FROM json_each(spec, '$.ports') WHERE json_extract(value, '$.mode') = 'host')
                THEN json_extract(spec, '$.ports') END AS ports,
            CASE WHEN json_type(spec, '$.pod.containers') IS NOT NULL THEN spec END AS pod
        FROM specs WHERE (cpu_millis > 0 OR memory_bytes > 0 OR ports IS NOT NULL OR pod IS NOT NULL) \(condition)
        ORDER BY namespace, app, service, generation
        """
    }

    init(row: Row) throws {
        app = ObjectKey(namespace: row.text("namespace"), name: row.text("app"))
        service = row.text("service")
        generation = row.integer("generation")
        let pod = try row.optionalText("pod").map { try decodeSpec($0).totalResources }
        cpuMillis = pod?.reservedCpuMillis ?? row.integer("cpu_millis")
        let ownBytes: Int64 = row["memory_bytes"]
        memoryBytes = pod?.reservedMemoryBytes ?? ownBytes
        ports =
            try row.optionalText("ports").map { text in
                try JSON.decode([PortSpec].self, from: Data(text.utf8)).compactMap { port in
                    port.mode == .host ? port.hostPort.map { HostPort($0, protocol: port.protocol) } : nil
                }
            } ?? []
    }
}

// MARK: - From SQL

extension AppRow {
    init(row: Row) {
        self.init(
            key: ObjectKey(namespace: row.text("namespace"), name: row.text("name")), release: row.integer("release"),
            deleting: row.flag("deleting"), version: row.index("version"), createdAt: row.time("created_at"),
            updatedAt: row.time("updated_at"))
    }
}

extension ServiceRow {
    static let select = """
        SELECT s.*, g.spec FROM services s JOIN specs g
            ON g.namespace = s.namespace AND g.app = s.app AND g.service = s.name AND g.generation = s.generation
        """

    init(row: Row) throws {
        var spec = try decodeSpec(row.text("spec"))
        spec.replicas = row.integer("replicas")
        self.init(
            app: ObjectKey(namespace: row.text("namespace"), name: row.text("app")), name: row.text("name"),
            replicas: row.integer("replicas"), generation: row.integer("generation"),
            vip: row.optionalText("vip").flatMap { IPv4Address($0) }, removed: row.flag("removed"),
            version: row.index("version"), spec: spec)
    }
}

extension RolloutRow {
    init(row: Row) throws {
        guard let state = RolloutView.State(rawValue: row.text("state")) else {
            throw CorruptRow("rollouts", row.text("state"))
        }
        self.init(
            id: row.text("id"), app: ObjectKey(namespace: row.text("namespace"), name: row.text("app")),
            release: row.integer("release"), previousRelease: row.optionalInteger("previous_release"), state: state,
            rollingBack: row.flag("rolling_back"), reason: row.reason,
            failedTask: row.optionalText("failed_task").map { TaskID($0) },
            progressDeadlineMilliseconds: row["progress_deadline_ms"], progressAt: row.time("progress_at"),
            startedAt: row.time("started_at"), endedAt: row.optionalTime("ended_at"))
    }
}

extension TaskRow {
    /// Read by index: there are ten thousands of them, and finding a column by its name takes longer than reading it.
    /// - Parameters:
    ///   - devices: whether any task has some: else looking for them, task by task, is for nothing.
    ///   - quiet: whether any runs beside another release.
    static func select(at level: FeatureLevel, devices: Bool = true, quiet: Bool = true) -> String {
        """
        \(columns), r.replica, p.task IS NOT NULL AND t.goal = 'run', \(devices ? ownDevices : "NULL"),
            \(quiet ? "q.service IS NOT NULL" : "0"),
            l.asked_index, l.asked_at, l.restarts, l.was_ready, l.done_at, t.reason_cause, t.reason_subject
            \(level >= .level9 ? ", f.origin, f.generation, t.reason_actions" : "") FROM tasks t
            \(level >= .level9 ? "LEFT JOIN task_files f ON f.task = t.id" : "")
            LEFT JOIN task_reloads l ON l.task = t.id
            LEFT JOIN task_replicas r ON r.task = t.id LEFT JOIN paused_tasks p ON p.task = t.id
            \(quiet ? quietOnes : "")
        """
    }

    /// The columns that the table has at every feature level.
    static let insertedColumns = """
        id, namespace, app, service, generation, release, node, goal, state, ready, address, container_id, pid, restarts,
        exit_code, reason_code, reason_message, reason_hint, image, created_at, started_at, ended_at, sequence, version,
        moving
        """

    private static let ownDevices = "(SELECT group_concat(d.device, ' ') FROM task_devices d WHERE d.task = t.id)"
    private static let quietOnes = """
        LEFT JOIN quiet_generations q ON q.namespace = t.namespace AND q.app = t.app AND q.service = t.service
            AND q.generation = t.generation
        """

    private static let columns = """
        SELECT t.id, t.namespace, t.app, t.service, t.generation, t.goal, t.state, t.ready, t.container_id, t.pid,
            t.restarts, t.exit_code, t.reason_code, t.reason_message, t.reason_hint, t.started_at, t.release, t.node,
            t.address, t.image, t.created_at, t.ended_at, t.sequence, t.version, t.moving
        """

    init(row: Row, spec: SharedSpec) throws {
        let head = try TaskHead(row: row)
        guard let address = IPv4Address(row[18] as String) else { throw CorruptRow("tasks", head.id.raw) }
        self.init(
            id: head.id, app: head.app, service: head.service, generation: head.generation, release: row[16],
            node: NodeID(row[17] as String), goal: head.goal, address: address, image: row[19], status: head.status,
            createdAt: Timestamp(milliseconds: row[20]),
            endedAt: (row[21] as Int64?).map(Timestamp.init(milliseconds:)),
            sequence: UInt64(bitPattern: row[22] as Int64), version: UInt64(bitPattern: row[23] as Int64),
            isMoving: (row[24] as Int) != 0, replica: row[25],
            isPaused: (row[26] as Int) != 0,
            devices: (row[27] as String?)?.split(separator: " ").map(String.init).sorted() ?? [],
            isQuiet: (row[28] as Int) != 0, reload: TaskReload(row: row), sharedSpec: spec)
        if status.reason != nil {
            status.reason?.cause = (row[34] as String?).map(Problem.Cause.init(rawValue:))
            status.reason?.subject = row[35]
            status.reason?.actions = row.actions("reason_actions")
        }
        if row.count > 37, let origin: String = row[36] {
            files = KeptFiles(origin: TaskID(origin), generation: row[37])
        }
    }
}

/// What of a task changes, without what its containers are made from.
struct TaskHead {
    var id: TaskID
    var app: ObjectKey
    var service: String
    var generation: Int
    var goal: TaskGoal
    /// Its reason has no cause and no actions: only `TaskRow` reads them.
    var status: TaskStatus

    static let select = """
        SELECT id, namespace, app, service, generation, goal, state, ready, container_id, pid, restarts, exit_code,
            reason_code, reason_message, reason_hint, started_at FROM tasks
        """

    /// The first columns of `TaskRow.select` are the same.
    init(row: Row) throws {
        guard let goal = TaskGoal(rawValue: row[5]), let state = TaskState(rawValue: row[6]) else {
            throw CorruptRow("tasks", row[0])
        }
        id = TaskID(row[0] as String)
        app = ObjectKey(namespace: row[1], name: row[2])
        service = row[3]
        generation = row[4]
        self.goal = goal
        let reason = (row[12] as String?).map { code in
            Reason(Reason.Code(rawValue: code) ?? .internal, row[13] ?? "", hint: row[14])
        }
        status = TaskStatus(
            state: state, ready: (row[7] as Int) != 0, container: (row[8] as String?).map { ContainerID($0) },
            pid: (row[9] as Int?).map { Int32($0) }, restarts: row[10], exitCode: row[11], reason: reason,
            startedAt: (row[15] as Int64?).map(Timestamp.init(milliseconds:)))
    }
}

extension PortRow {
    init(row: Row) throws {
        guard let transport = PortProtocol(rawValue: row.text("protocol")) else {
            throw CorruptRow("published_ports", row.text("protocol"))
        }
        self.init(
            port: PublishedPort(
                hostPort: UInt16(row.integer("host_port")), containerPort: UInt16(row.integer("container_port")),
                protocol: transport),
            app: ObjectKey(namespace: row.text("namespace"), name: row.text("app")), service: row.text("service"))
    }
}
