// SPDX-License-Identifier: Apache-2.0

/// What a user asks for: a named set of services. One deploy replaces the whole of it.
public struct AppSpec: Hashable, Codable, Sendable {
    public var key: ObjectKey
    /// 1...100, names unique, sorted by name.
    public var services: [ServiceSpec]

    public init(key: ObjectKey, services: [ServiceSpec]) {
        self.key = key
        self.services = services.sorted { $0.name < $1.name }
    }
}

/// One service of an app: what every replica of it is.
///
/// A task is replaced when anything here changes but `replicas`, `endpointMode`, `aliases`, `discovery`, `dependsOn`, `networks`,
/// `confined`, `update`, `rollback`, `beforeRelease`, `balance`, `reloadSignal`, `automation`, `routes` and ports in
/// ingress mode (`taskFields`).
public struct ServiceSpec: Hashable, Codable, Sendable {
    public var name: String
    /// As the user wrote it: `nginx`, `registry:5000/team/app:1.2`, `app@sha256:…`.
    public var image: String
    /// Manifest or index digest the reference meant at deploy; stamped by the API, never by a node later on.
    public var imageDigest: String?
    /// The namespace whose images and registry logins supply the image; nil for the cluster's. Stamped by the API.
    public var imageOwner: String?
    /// The architectures that the image has, such as `amd64`; nil for all, or if they are unknown. Stamped by the API.
    public var imageArchitectures: [String]?
    /// 0...1000; 1 for a global service, whose nodes say how many there are.
    public var replicas: Int
    /// Replaces the image's entrypoint.
    public var entrypoint: [String]?
    /// Replaces the image's command.
    public var command: [String]?
    public var environment: [String: String]
    public var user: String?
    public var workingDirectory: String?
    public var hostname: String?
    public var labels: [String: String]
    public var mounts: [MountSpec]
    public var ports: [PortSpec]
    public var resources: Resources
    public var restart: RestartPolicy
    public var endpointMode: EndpointMode
    public var readOnlyRoot: Bool
    public var capabilitiesAdd: [String]
    public var capabilitiesDrop: [String]
    /// Signal name (`SIGTERM`); nil takes the image's, else SIGTERM.
    public var stopSignal: String?
    /// Signal name. Its containers stay when files have new versions, and are sent this; nil for new tasks then.
    public var reloadSignal: String?
    /// Between the stop signal and SIGKILL, at most `Validation.stopTimeoutMillisecondsMax`.
    public var stopTimeoutMilliseconds: Int
    /// Nil for any node that takes tasks.
    @Boxed public var placement: Placement?
    /// Nil for `replicated`.
    public var mode: ServiceMode?
    /// Programs with the set-user-id bit, as sudo, get nobody else's rights. Nil for no.
    public var noNewPrivileges: Bool?
    /// Nil for the image's; without one, that something listens at its ports.
    @Boxed public var health: HealthCheck?
    /// Nil for an app that has no input.
    public var attach: AttachMode?
    /// Nil for none, never empty.
    public var secrets: [FileSpec]?
    /// Nil for none, never empty.
    public var configs: [FileSpec]?
    /// Nil for a container like most.
    @Boxed public var options: ContainerOptions?
    /// Other names by which its app finds it, in lower case; nil for none.
    public var aliases: [String]?
    /// What must hold of other services before this one's first task of a release; nil for nothing.
    public var dependsOn: [ServiceDependency]?
    /// Only containers that share one of these networks of the namespace call it. Nil for its project or
    /// namespace; never empty.
    public var networks: [String]?
    /// It reaches only containers of the cluster, and publishes no ports. Nil for no.
    public var confined: Bool?
    /// How a release comes in; nil for the standard way.
    @Boxed public var update: UpdateRules?
    /// How the app goes back to this release; nil for the standard way.
    @Boxed public var rollback: UpdateRules?
    /// What its containers may do with the API, in their namespace. Nil for nothing.
    public var identity: APIRole?
    /// Runs once before a release that replaces its tasks; nil for nothing.
    @Boxed public var beforeRelease: ReleaseCommand?
    /// Declared schedules, backups, standbys and autoscaling; nil for none.
    @Boxed public var automation: ServiceAutomation?
    /// Nil for one replica after the other.
    public var balance: BalanceMode?
    /// Headless names and forwarded ports; nil for none.
    @Boxed public var discovery: ServiceDiscovery?
    /// Nil for tasks with one container and no file group.
    @Boxed public var pod: PodSpec?
    /// Nil for a service whose tasks the scheduler places and replaces.
    @Boxed public var standalone: StandaloneSpec?
    /// The web routes to this service. In a deploy, nil keeps the present ones and an empty list removes them.
    public var routes: [DeclaredRoute]?

    public init(
        name: String,
        image: String,
        imageDigest: String? = nil,
        replicas: Int = 1,
        entrypoint: [String]? = nil,
        command: [String]? = nil,
        environment: [String: String] = [:],
        user: String? = nil,
        workingDirectory: String? = nil,
        hostname: String? = nil,
        labels: [String: String] = [:],
        mounts: [MountSpec] = [],
        ports: [PortSpec] = [],
        resources: Resources = Resources(),
        restart: RestartPolicy = .always,
        endpointMode: EndpointMode = .vip,
        readOnlyRoot: Bool = false,
        capabilitiesAdd: [String] = [],
        capabilitiesDrop: [String] = [],
        stopSignal: String? = nil,
        stopTimeoutMilliseconds: Int = 10_000,
        placement: Placement? = nil,
        mode: ServiceMode? = nil,
        noNewPrivileges: Bool? = nil,
        health: HealthCheck? = nil,
        attach: AttachMode? = nil,
        secrets: [FileSpec]? = nil,
        configs: [FileSpec]? = nil,
        options: ContainerOptions? = nil,
        aliases: [String]? = nil,
        dependsOn: [ServiceDependency]? = nil,
        networks: [String]? = nil,
        confined: Bool? = nil,
        update: UpdateRules? = nil,
        rollback: UpdateRules? = nil,
        identity: APIRole? = nil,
        beforeRelease: ReleaseCommand? = nil,
        balance: BalanceMode? = nil
    ) {
        self.name = name
        self.image = image
        self.imageDigest = imageDigest
        self.replicas = replicas
        self.entrypoint = entrypoint
        self.command = command
        self.environment = environment
        self.user = user
        self.workingDirectory = workingDirectory
        self.hostname = hostname
        self.labels = labels
        self.mounts = mounts
        self.ports = ports
        self.resources = resources
        self.restart = restart
        self.endpointMode = endpointMode
        self.readOnlyRoot = readOnlyRoot
        self.capabilitiesAdd = capabilitiesAdd
        self.capabilitiesDrop = capabilitiesDrop
        self.stopSignal = stopSignal
        self.stopTimeoutMilliseconds = stopTimeoutMilliseconds
        self.placement = placement
        self.mode = mode
        self.noNewPrivileges = noNewPrivileges
        self.health = health
        self.attach = attach
        self.secrets = secrets
        self.configs = configs
        self.options = options
        self.aliases = aliases
        self.dependsOn = dependsOn
        self.networks = networks
        self.confined = confined
        self.update = update
        self.rollback = rollback
        self.identity = identity
        self.beforeRelease = beforeRelease
        self.balance = balance
    }

    /// The part of the spec a running container was made from: two specs with equal `taskFields` need no new task.
    public var taskFields: ServiceSpec {
        var copy = self
        copy.replicas = 0
        copy.imageOwner = nil
        copy.setArchitectures { _ in nil }
        copy.ports = ports.filter { $0.mode == .host }
        copy.reloadSignal = nil
        copy.endpointMode = .vip
        copy.aliases = nil
        copy.discovery = nil
        copy.dependsOn = nil
        copy.networks = nil
        copy.confined = nil
        copy.update = nil
        copy.rollback = nil
        copy.beforeRelease = nil
        copy.automation = nil
        copy.balance = nil
        copy.routes = nil
        copy.forgetMountOrigins()
        return copy
    }

    public var isGlobal: Bool { mode == .global }

    /// The host name of a task's containers if `hostname` is nil.
    public func generatedHostname(of task: TaskID) -> String { "\(name)-\(task.raw.prefix(6))" }

    /// What one task of it takes of its node, and of that node alone.
    public var hostPorts: [PublishedPort] {
        ports.compactMap { port in
            guard port.mode == .host, let hostPort = port.hostPort else { return nil }
            return PublishedPort(
                hostPort: hostPort, containerPort: port.containerPort, protocol: port.protocol,
                hostAddress: port.hostAddress)
        }
    }

    /// Start-first updates are safe only where two replicas may run side by side on the same data.
    public var hasWritableVolume: Bool {
        mounts.contains { $0.writesToNode && ($0.hostPath == nil || !sharesHostPaths) }
    }

    // Every field but name and image may be left out of JSON.
    public init(from decoder: any Decoder) throws {
        let c = try decoder.container(keyedBy: CodingKeys.self)
        name = try c.decode(String.self, forKey: .name)
        image = try c.decode(String.self, forKey: .image)
        imageDigest = try c.decodeIfPresent(String.self, forKey: .imageDigest)
        imageOwner = try c.decodeIfPresent(String.self, forKey: .imageOwner)
        imageArchitectures = try c.decodeIfPresent([String].self, forKey: .imageArchitectures)
        replicas = try c.decodeIfPresent(Int.self, forKey: .replicas) ?? 1
        entrypoint = try c.decodeIfPresent([String].self, forKey: .entrypoint)
        command = try c.decodeIfPresent([String].self, forKey: .command)
        environment = try c.decodeIfPresent([String: String].self, forKey: .environment) ?? [:]
        user = try c.decodeIfPresent(String.self, forKey: .user)
        workingDirectory = try c.decodeIfPresent(String.self, forKey: .workingDirectory)
        hostname = try c.decodeIfPresent(String.self, forKey: .hostname)
        labels = try c.decodeIfPresent([String: String].self, forKey: .labels) ?? [:]
        mounts = try c.decodeIfPresent([MountSpec].self, forKey: .mounts) ?? []
        ports = try c.decodeIfPresent([PortSpec].self, forKey: .ports) ?? []
        resources = try c.decodeIfPresent(Resources.self, forKey: .resources) ?? Resources()
        restart = try c.decodeIfPresent(RestartPolicy.self, forKey: .restart) ?? .always
        endpointMode = try c.decodeIfPresent(EndpointMode.self, forKey: .endpointMode) ?? .vip
        readOnlyRoot = try c.decodeIfPresent(Bool.self, forKey: .readOnlyRoot) ?? false
        capabilitiesAdd = try c.decodeIfPresent([String].self, forKey: .capabilitiesAdd) ?? []
        capabilitiesDrop = try c.decodeIfPresent([String].self, forKey: .capabilitiesDrop) ?? []
        stopSignal = try c.decodeIfPresent(String.self, forKey: .stopSignal)
        reloadSignal = try c.decodeIfPresent(String.self, forKey: .reloadSignal)
        stopTimeoutMilliseconds = try c.decodeIfPresent(Int.self, forKey: .stopTimeoutMilliseconds) ?? 10_000
        placement = try c.decodeIfPresent(Placement.self, forKey: .placement)
        mode = try c.decodeIfPresent(ServiceMode.self, forKey: .mode)
        noNewPrivileges = try c.decodeIfPresent(Bool.self, forKey: .noNewPrivileges)
        health = try c.decodeIfPresent(HealthCheck.self, forKey: .health)
        attach = try c.decodeIfPresent(AttachMode.self, forKey: .attach)
        secrets = try c.decodeIfPresent([FileSpec].self, forKey: .secrets)
        configs = try c.decodeIfPresent([FileSpec].self, forKey: .configs)
        options = try c.decodeIfPresent(ContainerOptions.self, forKey: .options)
        aliases = try c.decodeIfPresent([String].self, forKey: .aliases)
        discovery = try c.decodeIfPresent(ServiceDiscovery.self, forKey: .discovery)
        dependsOn = try c.decodeIfPresent([ServiceDependency].self, forKey: .dependsOn)
        networks = try c.decodeIfPresent([String].self, forKey: .networks)
        confined = try c.decodeIfPresent(Bool.self, forKey: .confined)
        update = try c.decodeIfPresent(UpdateRules.self, forKey: .update)
        rollback = try c.decodeIfPresent(UpdateRules.self, forKey: .rollback)
        identity = try c.decodeIfPresent(APIRole.self, forKey: .identity)
        beforeRelease = try c.decodeIfPresent(ReleaseCommand.self, forKey: .beforeRelease)
        automation = try c.decodeIfPresent(ServiceAutomation.self, forKey: .automation)
        balance = try c.decodeIfPresent(BalanceMode.self, forKey: .balance)
        pod = try c.decodeIfPresent(PodSpec.self, forKey: .pod)
        standalone = try c.decodeIfPresent(StandaloneSpec.self, forKey: .standalone)
        routes = try c.decodeIfPresent([DeclaredRoute].self, forKey: .routes)
    }
}

/// One mount of a service; in JSON `{"type": "volume", "source": "data", "target": "/data", "read_only": false}`.
public struct MountSpec: Hashable, Codable, Sendable {
    public enum Source: Hashable, Sendable {
        /// A volume by name, made at first use when it does not exist.
        case volume(String)
        /// A path of the node, which must exist.
        case bind(String)
        /// Memory, gone with the container. Size in bytes, nil for the kernel's default (half the memory).
        case tmpfs(sizeBytes: Int64?)
        /// A directory of a server, the same on every node.
        case nfs(NFSExport)
        /// A directory that belongs to the task.
        case emptyDirectory(EmptyDirectory)
    }

    public var source: Source
    /// Absolute path in the container.
    public var target: String
    public var readOnly: Bool
    /// Of memory: its permission bits in octal; nil for `1777`, which lets every user write.
    public var mode: String?
    /// The path below the source that is mounted in its place; it is created when it is missing.
    public var subPath: String?
    /// Like `subPath`, with `$(NAME)` for an environment variable of the container.
    public var subPathExpression: String?
    /// The container of the pod that has this mount; nil for the main one.
    public var container: String?
    /// For a host path; nil for `rprivate`.
    public var propagation: MountPropagation?
    /// True if a new volume is not filled with the image's files.
    public var noCopy: Bool?
    /// Whether the image's `VOLUME` requested it, or the user. Stamped by the API; nil where the
    /// volume's name tells (`ImageVolumes.made`).
    public var fromImage: Bool?
    /// Further options of mount(8): see `MountFlags`. Nil for none, never empty.
    public var flags: [String]?

    public init(source: Source, target: String, readOnly: Bool = false, mode: String? = nil) {
        self.source = source
        self.target = target
        self.readOnly = readOnly
        self.mode = mode
    }

    private enum Kind: String, Codable {
        case volume, bind, tmpfs, nfs
        case emptyDirectory = "empty_dir"
    }
    private enum CodingKeys: String, CodingKey {
        case type, source, target, readOnly, sizeBytes, mode, options
        case inMemory, subPath, subPathExpression, container, propagation, noCopy, fromImage, flags
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        switch try container.decode(Kind.self, forKey: .type) {
        case .volume: source = .volume(try container.decode(String.self, forKey: .source))
        case .bind: source = .bind(try container.decode(String.self, forKey: .source))
        case .tmpfs: source = .tmpfs(sizeBytes: try container.decodeIfPresent(Int64.self, forKey: .sizeBytes))
        case .nfs:
            let options = try container.decodeIfPresent([String].self, forKey: .options) ?? []
            source = .nfs(NFSExport(source: try container.decode(String.self, forKey: .source), options: options))
        case .emptyDirectory:
            source = .emptyDirectory(
                EmptyDirectory(
                    name: try container.decode(String.self, forKey: .source),
                    isInMemory: try container.decodeIfPresent(Bool.self, forKey: .inMemory) ?? false,
                    sizeBytes: try container.decodeIfPresent(Int64.self, forKey: .sizeBytes)))
        }
        subPath = try container.decodeIfPresent(String.self, forKey: .subPath)
        subPathExpression = try container.decodeIfPresent(String.self, forKey: .subPathExpression)
        self.container = try container.decodeIfPresent(String.self, forKey: .container)
        target = try container.decode(String.self, forKey: .target)
        readOnly = try container.decodeIfPresent(Bool.self, forKey: .readOnly) ?? false
        mode = try container.decodeIfPresent(String.self, forKey: .mode)
        propagation = try container.decodeIfPresent(MountPropagation.self, forKey: .propagation)
        noCopy = try container.decodeIfPresent(Bool.self, forKey: .noCopy)
        fromImage = try container.decodeIfPresent(Bool.self, forKey: .fromImage)
        flags = try container.decodeIfPresent([String].self, forKey: .flags)
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        switch source {
        case .volume(let name):
            try container.encode(Kind.volume, forKey: .type)
            try container.encode(name, forKey: .source)
        case .bind(let path):
            try container.encode(Kind.bind, forKey: .type)
            try container.encode(path, forKey: .source)
        case .tmpfs(let size):
            try container.encode(Kind.tmpfs, forKey: .type)
            try container.encodeIfPresent(size, forKey: .sizeBytes)
        case .nfs(let export):
            try container.encode(Kind.nfs, forKey: .type)
            try container.encode(export.source, forKey: .source)
            if !export.options.isEmpty { try container.encode(export.options, forKey: .options) }
        case .emptyDirectory(let directory):
            try container.encode(Kind.emptyDirectory, forKey: .type)
            try container.encode(directory.name, forKey: .source)
            if directory.isInMemory { try container.encode(true, forKey: .inMemory) }
            try container.encodeIfPresent(directory.sizeBytes, forKey: .sizeBytes)
        }
        try container.encode(target, forKey: .target)
        try container.encode(readOnly, forKey: .readOnly)
        try container.encodeIfPresent(mode, forKey: .mode)
        try container.encodeIfPresent(subPath, forKey: .subPath)
        try container.encodeIfPresent(subPathExpression, forKey: .subPathExpression)
        try container.encodeIfPresent(self.container, forKey: .container)
        try container.encodeIfPresent(propagation, forKey: .propagation)
        try container.encodeIfPresent(noCopy, forKey: .noCopy)
        try container.encodeIfPresent(fromImage, forKey: .fromImage)
        try container.encodeIfPresent(flags, forKey: .flags)
    }
}

/// Whether later mounts below a host path are shared between the node and the container, as in mount(8).
public enum MountPropagation: String, Hashable, Codable, Sendable, CaseIterable {
    case `private`, rprivate, shared, rshared, slave, rslave

    /// Mounts that the container makes appear on the node.
    public var isShared: Bool { self == .shared || self == .rshared }
    /// Mounts that the node makes appear in the container, but not the other way round.
    public var isSlave: Bool { self == .slave || self == .rslave }
}

public enum PortProtocol: String, Hashable, Codable, Sendable, CaseIterable {
    case tcp, udp
}

/// Where a published port is reached; words of Compose.
public enum PortMode: String, Hashable, Codable, Sendable, CaseIterable {
    /// On every node, balanced over all endpoints.
    case ingress
    /// On the node of each task, leading to that task: one to a node, and a node whose port is taken takes no task.
    case host
}

/// A port of the service that is published; in JSON `protocol` and `mode` may be left out: `tcp` and `ingress` then.
public struct PortSpec: Hashable, Codable, Sendable, CustomStringConvertible {
    /// 1...65535; nil lets the leader choose one of 30000...32767, in mode `ingress` only.
    public var hostPort: UInt16?
    public var containerPort: UInt16
    public var `protocol`: PortProtocol
    public var mode: PortMode
    /// Publishes it only on this address, on the nodes that have it; nil for all.
    public var hostAddress: IPAddress?

    public init(
        hostPort: UInt16?, containerPort: UInt16, protocol: PortProtocol = .tcp, mode: PortMode = .ingress,
        hostAddress: IPAddress? = nil
    ) {
        self.hostPort = hostPort
        self.containerPort = containerPort
        self.protocol = `protocol`
        self.mode = mode
        self.hostAddress = hostAddress
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        hostPort = try container.decodeIfPresent(UInt16.self, forKey: .hostPort)
        containerPort = try container.decode(UInt16.self, forKey: .containerPort)
        `protocol` = try container.decodeIfPresent(PortProtocol.self, forKey: .protocol) ?? .tcp
        mode = try container.decodeIfPresent(PortMode.self, forKey: .mode) ?? .ingress
        hostAddress = try container.decodeIfPresent(IPAddress.self, forKey: .hostAddress)
    }

    /// Whether two entries with the same host port and protocol conflict. They do not on two different addresses, of which at
    /// most one is IPv6: the relay has one listener for each port.
    public func overlaps(_ other: PortSpec) -> Bool {
        guard hostPort != nil, mode == .ingress, other.mode == .ingress, let own = hostAddress,
            let theirs = other.hostAddress
        else { return true }
        return own == theirs || own.v4 == nil && theirs.v4 == nil
    }

    public var description: String {
        let host = (hostAddress.map { "\($0.host):" } ?? "") + (hostPort.map { "\($0):" } ?? "")
        return "\(host)\(containerPort)/\(`protocol`.rawValue)"
    }
}

/// Limits of one container, and what is set aside for it. Zero or nil means no limit, except pids.
public struct Resources: Hashable, Codable, Sendable {
    /// Thousandths of a core.
    public var cpuMillis: Int?
    public var memoryBytes: Int64?
    /// Processes and threads; a fork bomb stops here.
    public var pidsMax: Int64
    /// Thousandths of a core that its node must have left for it; at most the limit.
    public var reservedCpuMillis: Int?
    /// Memory that its node must have left for it; at most the limit.
    public var reservedMemoryBytes: Int64?
    /// Devices of its node that no other task has meanwhile; nil for none, never empty.
    public var reservedDevices: [DeviceReservation]?
    public var isReserving: Bool {
        (reservedCpuMillis ?? 0) > 0 || (reservedMemoryBytes ?? 0) > 0 || reservedDevices != nil
    }

    public init(
        cpuMillis: Int? = nil, memoryBytes: Int64? = nil, pidsMax: Int64 = 4096, reservedCpuMillis: Int? = nil,
        reservedMemoryBytes: Int64? = nil, reservedDevices: [DeviceReservation]? = nil
    ) {
        self.cpuMillis = cpuMillis
        self.memoryBytes = memoryBytes
        self.pidsMax = pidsMax
        self.reservedCpuMillis = reservedCpuMillis
        self.reservedMemoryBytes = reservedMemoryBytes
        self.reservedDevices = reservedDevices
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            cpuMillis: try container.decodeIfPresent(Int.self, forKey: .cpuMillis),
            memoryBytes: try container.decodeIfPresent(Int64.self, forKey: .memoryBytes),
            reservedCpuMillis: try container.decodeIfPresent(Int.self, forKey: .reservedCpuMillis),
            reservedMemoryBytes: try container.decodeIfPresent(Int64.self, forKey: .reservedMemoryBytes),
            reservedDevices: try container.decodeIfPresent([DeviceReservation].self, forKey: .reservedDevices))
        pidsMax = try container.decodeIfPresent(Int64.self, forKey: .pidsMax) ?? pidsMax
    }
}

/// What follows when a container of a task ends by itself.
public enum RestartPolicy: String, Hashable, Codable, Sendable, CaseIterable {
    case always
    case onFailure = "on-failure"
    case no

    public func restarts(afterExitCode code: Int) -> Bool {
        switch self {
        case .always: true
        case .onFailure: code != 0
        case .no: false
        }
    }
}

/// How whoever attaches talks to the first process of a container.
public enum AttachMode: String, Hashable, Codable, Sendable, CaseIterable {
    /// One person, once: output waits for them, and is logged as they get it; the process ends when they go.
    case pipes, terminal
    /// A terminal that people come to and leave again; its output is logged.
    case console

    public var hasTerminal: Bool { self != .pipes }
}

/// How many tasks a service has: so many as it says, or one on every node that may run it.
public enum ServiceMode: String, Hashable, Codable, Sendable, CaseIterable {
    case replicated, global
}

/// What a service's name answers with.
public enum EndpointMode: String, Hashable, Codable, Sendable, CaseIterable {
    case vip, dnsrr
}

/// Which replica a new connection to a service comes to.
public enum BalanceMode: String, Hashable, Codable, Sendable, CaseIterable {
    /// One after the other.
    case roundRobin = "round-robin"
    case random
    /// The same one for each address of a client, until the number of replicas changes.
    case source
}
