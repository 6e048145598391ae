// SPDX-License-Identifier: Apache-2.0
public import Model

// What the API answers. Names are pinned in api-routes.md; JSON.encode writes them in snake_case.

public struct AppView: Hashable, Codable, Sendable {
    public enum Status: String, Codable, Sendable, CaseIterable {
        /// A rollout is under way.
        case deploying
        /// Every replica runs.
        case running
        /// Fewer replicas run than wanted; `reason` says why.
        case degraded
        /// The last rollout failed.
        case failed
        /// Every task finished and none is to be restarted.
        case completed
        /// Being deleted.
        case deleting
        /// Stopped by people, until they start it again; `reason` says what still ends. In JSON it is `completed`,
        /// beside `stopped: true`.
        case stopped
        /// Without replicas, as nobody asks for it: the next request wakes it. In JSON it is `running`, beside `asleep: true`.
        case asleep
    }

    public var name: String
    public var namespace: String
    /// Commit index of the last change, also its ETag.
    public var version: UInt64
    /// 1, 2, 3… per app.
    public var release: Int
    /// Of the app's first service.
    public var image: String
    /// A stopped app is `completed` with `stopped`. One that is scaled to zero is `running` with `asleep`.
    public var status: Status
    public var reason: Reason?
    public var replicas: ReplicaCounts
    public var vip: IPv4Address?
    public var ports: [PortView]
    public var services: [ServiceView]
    public var rollout: RolloutView?
    public var createdAt: Timestamp
    public var updatedAt: Timestamp
    /// Why clients cannot reach its published ports on the responding node.
    public var warnings: [Reason]?
    /// Not in lists.
    public var formerNames: [String]?
    /// The public IPv4 address of the node that answers, for the URLs of published ports. Lists leave it out.
    public var publicAddress: String?
    /// In the answer to a deploy or a rollback of an existing app: everything that it removes or ends.
    public var losses: [DeployLoss]?
    /// The domains of its routes, and the git commit that it runs. Only in lists.
    public var domains: [String]?
    public var commit: String?

    public init(
        name: String, namespace: String, version: UInt64, release: Int, image: String, status: Status, reason: Reason?,
        replicas: ReplicaCounts, vip: IPv4Address?, ports: [PortView], services: [ServiceView], rollout: RolloutView?,
        createdAt: Timestamp, updatedAt: Timestamp
    ) {
        self.name = name
        self.namespace = namespace
        self.version = version
        self.release = release
        self.image = image
        self.status = status
        self.reason = reason
        self.replicas = replicas
        self.vip = vip
        self.ports = ports
        self.services = services
        self.rollout = rollout
        self.createdAt = createdAt
        self.updatedAt = updatedAt
    }

    private enum CodingKeys: String, CodingKey {
        case name, namespace, version, release, image, status, reason, replicas, vip, ports, services, rollout,
            createdAt, updatedAt, warnings, stopped, asleep, formerNames, losses, publicAddress, domains, commit
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        namespace = try container.decode(String.self, forKey: .namespace)
        version = try container.decode(UInt64.self, forKey: .version)
        release = try container.decode(Int.self, forKey: .release)
        image = try container.decode(String.self, forKey: .image)
        let isStopped = try container.decodeIfPresent(Bool.self, forKey: .stopped) ?? false
        let isAsleep = try container.decodeIfPresent(Bool.self, forKey: .asleep) ?? false
        status = try isStopped ? .stopped : isAsleep ? .asleep : container.decode(Status.self, forKey: .status)
        reason = try container.decodeIfPresent(Reason.self, forKey: .reason)
        replicas = try container.decode(ReplicaCounts.self, forKey: .replicas)
        vip = try container.decodeIfPresent(IPv4Address.self, forKey: .vip)
        ports = try container.decode([PortView].self, forKey: .ports)
        services = try container.decode([ServiceView].self, forKey: .services)
        rollout = try container.decodeIfPresent(RolloutView.self, forKey: .rollout)
        createdAt = try container.decode(Timestamp.self, forKey: .createdAt)
        updatedAt = try container.decode(Timestamp.self, forKey: .updatedAt)
        warnings = try container.decodeIfPresent([Reason].self, forKey: .warnings)
        formerNames = try container.decodeIfPresent([String].self, forKey: .formerNames)
        publicAddress = try container.decodeIfPresent(String.self, forKey: .publicAddress)
        losses = try container.decodeIfPresent([DeployLoss].self, forKey: .losses)
        domains = try container.decodeIfPresent([String].self, forKey: .domains)
        commit = try container.decodeIfPresent(String.self, forKey: .commit)
    }

    /// Absent values are written as null: every name is always there.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(name, forKey: .name)
        try container.encode(namespace, forKey: .namespace)
        try container.encode(version, forKey: .version)
        try container.encode(release, forKey: .release)
        try container.encode(image, forKey: .image)
        try container.encode(
            status == .stopped ? .completed : status == .asleep ? .running : status, forKey: .status)
        if status == .asleep { try container.encode(true, forKey: .asleep) }
        if status == .stopped { try container.encode(true, forKey: .stopped) }
        try container.encode(reason, forKey: .reason)
        try container.encode(replicas, forKey: .replicas)
        try container.encode(vip, forKey: .vip)
        try container.encode(ports, forKey: .ports)
        try container.encode(services, forKey: .services)
        try container.encode(rollout, forKey: .rollout)
        try container.encode(createdAt, forKey: .createdAt)
        try container.encode(updatedAt, forKey: .updatedAt)
        try container.encodeIfPresent(warnings, forKey: .warnings)
        try container.encodeIfPresent(formerNames, forKey: .formerNames)
        try container.encodeIfPresent(publicAddress, forKey: .publicAddress)
        try container.encodeIfPresent(losses, forKey: .losses)
        try container.encodeIfPresent(domains, forKey: .domains)
        try container.encodeIfPresent(commit, forKey: .commit)
    }
}

public struct ReplicaCounts: Hashable, Codable, Sendable {
    public var desired: Int
    public var running: Int
    public var ready: Int
    /// Desired replicas that ran to completion, such as a migration. They are not missing. Nil if there are none.
    public var completed: Int?

    public init(desired: Int, running: Int, ready: Int, completed: Int = 0) {
        self.desired = desired
        self.running = running
        self.ready = ready
        self.completed = completed > 0 ? completed : nil
    }

    /// The replicas that should be running now.
    public var expected: Int { desired - (completed ?? 0) }

    /// `2 of 3 ready`, `6 of 6 ready, 1 completed`, `1 completed`.
    public var summary: String {
        guard let completed else { return "\(ready) of \(desired) ready" }
        return expected > 0 ? "\(ready) of \(expected) ready, \(completed) completed" : "\(completed) completed"
    }

    public static func + (left: Self, right: Self) -> Self {
        Self(
            desired: left.desired + right.desired, running: left.running + right.running,
            ready: left.ready + right.ready, completed: (left.completed ?? 0) + (right.completed ?? 0))
    }
}

public struct PortView: Hashable, Codable, Sendable {
    @OrNull public var hostPort: UInt16?
    public var containerPort: UInt16
    public var `protocol`: PortProtocol
    public var mode: PortMode
    public var service: String
    /// The only address it is published on; left out when it is every one.
    public var hostAddress: IPAddress?

    public init(
        hostPort: UInt16?, containerPort: UInt16, protocol: PortProtocol, mode: PortMode = .ingress, service: String,
        hostAddress: IPAddress? = nil
    ) {
        self.hostPort = hostPort
        self.containerPort = containerPort
        self.protocol = `protocol`
        self.mode = mode
        self.service = service
        self.hostAddress = hostAddress
    }
}

public struct ServiceView: Hashable, Codable, Sendable {
    public var name: String
    public var app: String
    public var namespace: String
    public var version: UInt64
    public var image: String
    public var imageDigest: String
    public var replicas: ReplicaCounts
    public var vip: IPv4Address?
    public var endpointMode: EndpointMode
    /// The addresses that get traffic.
    public var endpoints: [IPv4Address]
    public var ports: [PortView]
    public var reason: Reason?
    public var spec: ServiceSpec
    /// True if it is stopped while the rest of its app runs.
    public var stopped: Bool?

    public init(
        name: String, app: String, namespace: String, version: UInt64, image: String, imageDigest: String,
        replicas: ReplicaCounts, vip: IPv4Address?, endpointMode: EndpointMode, endpoints: [IPv4Address],
        ports: [PortView], reason: Reason?, spec: ServiceSpec
    ) {
        self.name = name
        self.app = app
        self.namespace = namespace
        self.version = version
        self.image = image
        self.imageDigest = imageDigest
        self.replicas = replicas
        self.vip = vip
        self.endpointMode = endpointMode
        self.endpoints = endpoints
        self.ports = ports
        self.reason = reason
        self.spec = spec
    }

    private enum CodingKeys: String, CodingKey {
        case name, app, namespace, version, image, imageDigest, replicas, vip, endpointMode, endpoints, ports, reason,
            spec, stopped, mountsFromImage
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        name = try container.decode(String.self, forKey: .name)
        app = try container.decode(String.self, forKey: .app)
        namespace = try container.decode(String.self, forKey: .namespace)
        version = try container.decode(UInt64.self, forKey: .version)
        image = try container.decode(String.self, forKey: .image)
        imageDigest = try container.decode(String.self, forKey: .imageDigest)
        replicas = try container.decode(ReplicaCounts.self, forKey: .replicas)
        vip = try container.decodeIfPresent(IPv4Address.self, forKey: .vip)
        endpointMode = try container.decode(EndpointMode.self, forKey: .endpointMode)
        endpoints = try container.decode([IPv4Address].self, forKey: .endpoints)
        ports = try container.decode([PortView].self, forKey: .ports)
        reason = try container.decodeIfPresent(Reason.self, forKey: .reason)
        spec = try container.decode(ServiceSpec.self, forKey: .spec)
        stopped = try container.decodeIfPresent(Bool.self, forKey: .stopped)
        guard let origins = try container.decodeIfPresent([String: Bool].self, forKey: .mountsFromImage) else { return }
        for index in spec.mounts.indices where spec.mounts[index].container == nil {
            spec.mounts[index].fromImage = origins[spec.mounts[index].target]
        }
    }

    /// Absent values are written as null: every name is always there.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(name, forKey: .name)
        try container.encode(app, forKey: .app)
        try container.encode(namespace, forKey: .namespace)
        try container.encode(version, forKey: .version)
        try container.encode(image, forKey: .image)
        try container.encode(imageDigest, forKey: .imageDigest)
        try container.encode(replicas, forKey: .replicas)
        try container.encode(vip, forKey: .vip)
        try container.encode(endpointMode, forKey: .endpointMode)
        try container.encode(endpoints, forKey: .endpoints)
        try container.encode(ports, forKey: .ports)
        try container.encode(reason, forKey: .reason)
        // The CLI does not update a spec with unknown fields. The origins of mounts are therefore outside of it, and
        // the daemon adds the architectures again.
        var plain: ServiceSpec = spec
        plain.forgetMountOrigins()
        plain.setArchitectures { _ in nil }
        try container.encode(plain, forKey: .spec)
        var origins: [String: Bool] = [:]
        for mount in spec.mounts where mount.container == nil { origins[mount.target] = mount.fromImage }
        if !origins.isEmpty { try container.encode(origins, forKey: .mountsFromImage) }
        try container.encodeIfPresent(stopped, forKey: .stopped)
    }
}

public struct OperationView: Hashable, Codable, Sendable {
    public var id: String
    /// `deploy`
    public var kind: String
    public var app: String
    public var namespace: String
    public var rollout: RolloutView
    /// Set once every replica serves the new release: how much longer they must stay healthy for the rollout to succeed.
    public var watchRemainingMs: Int64?
    /// The parts of the release that are not in effect although its rollout succeeded. The deploy has then failed.
    public var failures: [Reason]?
    /// Problems that do not fail the deploy, such as a node that did not respond.
    public var warnings: [Reason]?
    /// One line for each route and declaration of the release.
    public var notes: [String]?
    /// The URLs of the release's routes that exist already.
    public var urls: [String]?

    public init(id: String, kind: String, app: String, namespace: String, rollout: RolloutView) {
        self.id = id
        self.kind = kind
        self.app = app
        self.namespace = namespace
        self.rollout = rollout
    }
}

/// `GET /v1/tasks`: what there is, and what there is not.
public struct TaskListView: Hashable, Codable, Sendable {
    /// Replicas of a service that no node takes, so that there are no tasks of them.
    public struct Unplaced: Hashable, Codable, Sendable {
        public var app: String
        public var namespace: String
        public var service: String
        /// At least 1.
        public var count: Int
        public var reason: Reason

        public init(app: String, namespace: String, service: String, count: Int, reason: Reason) {
            self.app = app
            self.namespace = namespace
            self.service = service
            self.count = count
            self.reason = reason
        }
    }

    public var items: [TaskView]
    /// The replicas that fit on no node.
    public var unplaced: [Unplaced]?
    public var index: UInt64

    public init(items: [TaskView], unplaced: [Unplaced]? = nil, index: UInt64) {
        self.items = items
        self.unplaced = unplaced
        self.index = index
    }
}

public struct TaskView: Hashable, Codable, Sendable {
    public var id: TaskID
    public var app: String
    public var namespace: String
    public var service: String
    public var node: String
    /// A `TaskState`, `pausing` or `paused`; `restarting` while a running task has no container, `unknown` while its
    /// node does not answer.
    public var state: String
    public var ready: Bool
    @OrNull public var address: IPv4Address?
    @OrNull public var containerId: ContainerID?
    @OrNull public var pid: Int32?
    public var restarts: Int
    @OrNull public var exitCode: Int?
    @OrNull public var reason: Reason?
    public var image: String
    public var release: Int
    @OrNull public var startedAt: Timestamp?
    public var createdAt: Timestamp
    /// Its number in the service, from 1. Nil in old records.
    public var replica: Int?
    public var health: TaskHealth?
    /// Its last five failures, newest first.
    public var incidents: [TaskIncident]?
    /// The devices that it holds, such as `nvidia.com/gpu=0`.
    public var devices: [String]?
    /// The names of the containers of a pod, the main one first; left out when there is only one.
    public var containers: [String]?

    public init(
        id: TaskID, app: String, namespace: String, service: String, node: String, state: String, ready: Bool,
        address: IPv4Address?, containerId: ContainerID?, pid: Int32?, restarts: Int, exitCode: Int?, reason: Reason?,
        image: String, release: Int, startedAt: Timestamp?, createdAt: Timestamp
    ) {
        self.id = id
        self.app = app
        self.namespace = namespace
        self.service = service
        self.node = node
        self.state = state
        self.ready = ready
        self.address = address
        self.containerId = containerId
        self.pid = pid
        self.restarts = restarts
        self.exitCode = exitCode
        self.reason = reason
        self.image = image
        self.release = release
        self.startedAt = startedAt
        self.createdAt = createdAt
    }
}
