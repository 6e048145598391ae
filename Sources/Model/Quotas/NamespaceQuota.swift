// SPDX-License-Identifier: Apache-2.0

/// How much the apps and jobs of one namespace may have together. Nil means no limit, or the default of a `StoredKind`.
public struct NamespaceQuota: Hashable, Codable, Sendable {
    /// Reserved by tasks, in thousandths of a core.
    public var cpuMillis: Int?
    /// Reserved by tasks.
    public var memoryBytes: Int64?
    public var apps: Int?
    /// Desired tasks.
    public var tasks: Int?
    public var volumes: Int?
    // One for each `StoredKind`.
    public var configs: Int64?
    public var configBytes: Int64?
    public var secrets: Int64?
    public var secretBytes: Int64?
    public var schedules: Int64?
    public var routes: Int64?
    public var headerRoutes: Int64?
    public var policies: Int64?
    public var externalServices: Int64?
    public var queuedJobs: Int64?
    public var models: Int64?
    public var specBytes: Int64?
    public var resources: Int64?
    public var resourceBytes: Int64?

    public init(
        cpuMillis: Int? = nil, memoryBytes: Int64? = nil, apps: Int? = nil, tasks: Int? = nil, volumes: Int? = nil
    ) {
        self.cpuMillis = cpuMillis
        self.memoryBytes = memoryBytes
        self.apps = apps
        self.tasks = tasks
        self.volumes = volumes
    }

    private static let countMax = 1_000_000

    /// - Throws: `invalidSpec` with every fault.
    public func validate() throws(Problem) {
        var faults = SpecFaults()
        if self == NamespaceQuota() { faults.add("quota", "sets no limits") }
        if let cpuMillis, !(0...1_000_000_000).contains(cpuMillis) {
            faults.add("cpu_millis", "\(cpuMillis) is not between 0 and 1000000000")
        }
        if let memoryBytes, !(0...1 << 60).contains(memoryBytes) {
            faults.add("memory_bytes", "\(memoryBytes) is not between 0 and \(1 << 60)")
        }
        for (name, value) in [("apps", apps), ("tasks", tasks), ("volumes", volumes)] {
            if let value, !(0...Self.countMax).contains(value) {
                faults.add(name, "\(value) is not between 0 and \(Self.countMax)")
            }
        }
        for kind in StoredKind.allCases {
            let most = kind.isBytes ? 1 << 60 : Int64(Self.countMax)
            if let value = self[kind], !(0...most).contains(value) {
                faults.add(kind.rawValue, "\(value) is not between 0 and \(most)")
            }
        }
        try faults.throwIfAny(of: "the quota")
    }
}

/// What the apps and jobs of a namespace have of what a quota counts.
///
/// A service counts with its wanted replicas, also while it is stopped. It counts with its previous release or
/// its running tasks where those need more.
public struct NamespaceUse: Hashable, Sendable {
    public struct Service: Hashable, Sendable {
        public var app: String
        public var name: String
        public var tasks: Int
        /// Of each task: what it reserves, or else may use at most; nil when it says neither.
        public var cpuMillis: Int?
        public var memoryBytes: Int64?
        public var previous: PreviousRelease?
        /// Tasks that have not ended, of all releases.
        public var running: [Group] = []
        /// How many of them were told to stop.
        public var stopping = 0
        /// Some of them belong to an older release that a rolling update replaces.
        public var isReplacing = false

        public init(app: String, name: String, tasks: Int, cpuMillis: Int? = nil, memoryBytes: Int64? = nil) {
            self.app = app
            self.name = name
            self.tasks = tasks
            self.cpuMillis = cpuMillis
            self.memoryBytes = memoryBytes
        }
    }

    public var services: [Service]
    /// Jobs are none.
    public var apps: Int
    public var volumes: Set<String>

    public init(services: [Service] = [], apps: Int = 0, volumes: Set<String> = []) {
        self.services = services
        self.apps = apps
        self.volumes = volumes
    }

    /// With one more job under way.
    public func adding(_ job: JobSpec, id: String) -> NamespaceUse {
        var use = self
        let resources = job.service.totalResources
        func said<Value: BinaryInteger>(_ reserved: Value?, _ limit: Value?) -> Value? {
            reserved.flatMap { $0 > 0 ? $0 : nil } ?? limit
        }
        use.services.append(
            Service(
                app: id, name: job.service.name, tasks: min(job.parallel ?? .max, job.service.replicas),
                cpuMillis: said(resources.reservedCpuMillis, resources.cpuMillis),
                memoryBytes: said(resources.reservedMemoryBytes, resources.memoryBytes)))
        use.volumes.formUnion(job.service.volumes(of: ReplicaVolumes.numbers(of: job.service.replicas)))
        return use
    }
}
