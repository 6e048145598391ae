// SPDX-License-Identifier: Apache-2.0

/// What few containers need, by the words of Compose; every field may be left out of JSON.
public struct ContainerOptions: Hashable, Codable, Sendable {
    /// Settings of the kernel that are a container's own: `net.core.somaxconn`.
    public var sysctls: [String: String]?
    /// By name, without `RLIMIT_`: `nofile`.
    public var ulimits: [String: ResourceLimit]?
    /// Bytes of `/dev/shm`; nil for 64 MiB.
    public var shmSize: Int64?
    /// Lines of `/etc/hosts`.
    public var extraHosts: [ExtraHost]?
    /// Further groups of the user, by name or number.
    public var groupAdd: [String]?
    /// Devices of the node.
    public var devices: [DeviceSpec]?
    /// Every right of the node's root, and all of its devices.
    public var privileged: Bool?
    /// A small program is the first process: it hands on signals, and clears away the processes that others leave behind.
    public var initProcess: Bool?
    /// Nil for an address and names in the cluster, as almost every container has.
    public var network: ContainerNetworkMode?
    /// Another service of the app whose network the container has in place of one of its own: each reaches the other at `localhost`.
    /// It runs where a task of that one runs, and begins again with it.
    public var networkOf: String?
    /// Variables that say what is known only once it has its place.
    public var facts: [String: ContainerFact]?
    /// It sees the processes of its node in place of its own alone, as what measures them needs it.
    public var hostProcesses: Bool?
    /// Bytes of output that are kept of each container; nil for `LogSize.standard`. 0 stores no logs, and needs level 9.
    public var logSize: Int64?
    /// Addresses of the servers that are asked for names outside of the cluster, in place of those of its node.
    public var dns: [String]?
    /// Where short names are looked for, in place of the domains of its node; `.` alone for nowhere.
    public var dnsSearch: [String]?
    /// Of its resolver: `ndots:2`.
    public var dnsOptions: [String]?
    /// What it runs without; one that is privileged is without all of them.
    public var unconfined: [Confinement]?
    /// Nil for a container without access to Docker's API.
    public var dockerSocket: DockerSocket?
    /// Numbered host names, in place of `hostname`.
    public var ordinals: Ordinals?
    /// Follows the host name in `/etc/hosts`. The host name then also resolves below each name of the service.
    public var domainName: String?
    /// Variables whose `$(NAME)` the node replaces in the command, the environment and probe commands.
    public var expand: [String]?
    /// Runs in the container right after each start. The start fails if it does.
    public var postStart: [String]?
    /// Runs in the container before the stop signal, within the stop timeout.
    public var preStop: [String]?
    /// Compose's `post_start`. They run in order after `postStart`.
    public var postStartHooks: [LifecycleHook]?
    /// Compose's `pre_stop`. Together they may take as long as the stop timeout, which starts after them.
    public var preStopHooks: [LifecycleHook]?

    /// Compose's `cpu_shares`: the relative CPU weight; nil for 1024.
    public var cpuShares: Int?
    /// The CPU cores that it may use, such as `0-3,6`.
    public var cpuset: String?
    /// Compose's `memswap_limit`: bytes of memory and swap together, or -1 for unlimited swap.
    public var memorySwapBytes: Int64?
    /// Compose's `oom_score_adj`, from -1000 to 1000.
    public var oomScoreAdjustment: Int?
    /// Compose's `blkio_config.weight`, from 10 to 1000.
    public var ioWeight: Int?
    /// Rules such as `c 189:* rmw`.
    public var deviceCgroupRules: [String]?
    /// The node's namespaces that it uses in place of its own.
    public var hostNamespaces: [HostNamespace]?
    /// Other services may join its IPC namespace, which includes `/dev/shm`.
    public var ipcShareable: Bool?
    /// Another service of the app whose IPC namespace it joins.
    public var ipcOf: String?
    /// Another service of the app whose PID namespace it joins.
    public var processesOf: String?
    /// In lower case, with colons; nil for one that is derived from the IP address.
    public var macAddress: String?
    /// Compose's `mem_swappiness`, from 0 to 100. Only cgroup v1 has it.
    public var swappiness: Int?
    /// At its memory limit the container waits and is not killed. Only cgroup v1 has it.
    public var oomKillDisabled: Bool?
    /// Limits and weights for single block devices.
    public var ioLimits: [IOLimit]?
    /// Environment variables of the image that the container does not get.
    public var unsetVariables: [String]?
    /// The most restarts of a task by the policy `on-failure`; nil for no limit.
    public var restartsMax: Int?
    /// Overrides the timing of the image's health check.
    public var healthTiming: HealthTiming?
    /// The container does not start if its user is root. Needs level 9.
    public var nonRoot: Bool?

    public init(
        sysctls: [String: String]? = nil, ulimits: [String: ResourceLimit]? = nil, shmSize: Int64? = nil,
        extraHosts: [ExtraHost]? = nil, groupAdd: [String]? = nil, devices: [DeviceSpec]? = nil,
        privileged: Bool? = nil, initProcess: Bool? = nil, network: ContainerNetworkMode? = nil,
        networkOf: String? = nil, facts: [String: ContainerFact]? = nil, hostProcesses: Bool? = nil,
        logSize: Int64? = nil, dns: [String]? = nil, dnsSearch: [String]? = nil, dnsOptions: [String]? = nil,
        unconfined: [Confinement]? = nil
    ) {
        self.sysctls = sysctls
        self.ulimits = ulimits
        self.shmSize = shmSize
        self.extraHosts = extraHosts
        self.groupAdd = groupAdd
        self.devices = devices
        self.privileged = privileged
        self.initProcess = initProcess
        self.network = network
        self.networkOf = networkOf
        self.facts = facts
        self.hostProcesses = hostProcesses
        self.logSize = logSize
        self.dns = dns
        self.dnsSearch = dnsSearch
        self.dnsOptions = dnsOptions
        self.unconfined = unconfined
    }

    public var isEmpty: Bool { self == ContainerOptions() }
}

/// What keeps a container from its node, by the words of `security_opt`.
public enum Confinement: String, Hashable, Codable, Sendable, CaseIterable {
    /// The filter of system calls.
    case seccomp
    case apparmor
    /// Parts of `/proc` and `/sys` are hidden, or read-only.
    case systempaths

    /// What switches it off: `seccomp=unconfined`.
    public var option: String { "\(rawValue)=unconfined" }

    /// Those that `options` switch off, in their one order; nil for none. `:` separates as `=` does.
    public static func lifted(by options: [String]) -> [Confinement]? {
        let words = options.map { $0.split(separator: ":").joined(separator: "=") }
        let found = allCases.filter { words.contains($0.option) }
        return found.isEmpty ? nil : found
    }
}

/// Compose's `ipc: host`, `uts: host` and `cgroup: host`.
public enum HostNamespace: String, Hashable, Codable, Sendable, CaseIterable {
    case ipc, uts, cgroup
}

/// Compose's `blkio_config` for one block device. Rates are per second.
public struct IOLimit: Hashable, Codable, Sendable {
    /// The device file on the node.
    public var device: String
    public var weight: Int?
    public var readBytes: Int64?
    public var writeBytes: Int64?
    public var readOperations: Int64?
    public var writeOperations: Int64?

    public init(device: String) { self.device = device }
}

/// A rule of the device cgroup that allows access, such as `c 189:* rmw`.
public struct DeviceRule: Hashable, Sendable {
    /// `a` for all devices, `b` or `c`.
    public var type: String
    /// Nil for any number.
    public var major: Int64?
    public var minor: Int64?
    public var access: String

    public init?(_ text: String) {
        let words: [Substring] = text.split(separator: " ")
        guard words.count == 3, ["a", "b", "c"].contains(words[0]), words[2].count <= 3,
            words[2].allSatisfy({ "rwm".contains($0) })
        else { return nil }
        let numbers: [Substring] = words[1].split(separator: ":", omittingEmptySubsequences: false)
        guard numbers.count == 2, numbers.allSatisfy({ $0 == "*" || UInt32($0) != nil }) else { return nil }
        (type, access) = (String(words[0]), String(words[2]))
        (major, minor) = (Int64(numbers[0]), Int64(numbers[1]))
    }
}

/// The times of a health check whose test comes from the image. A nil field keeps the image's value.
public struct HealthTiming: Hashable, Codable, Sendable {
    public var intervalMilliseconds: Int64?
    public var timeoutMilliseconds: Int64?
    public var retries: Int?
    public var startPeriodMilliseconds: Int64?

    public init() {}

    public func applied(to check: HealthCheck) -> HealthCheck {
        var check: HealthCheck = check
        check.intervalMilliseconds = intervalMilliseconds ?? check.intervalMilliseconds
        check.timeoutMilliseconds = timeoutMilliseconds ?? check.timeoutMilliseconds
        check.retries = retries ?? check.retries
        check.startPeriodMilliseconds = startPeriodMilliseconds ?? check.startPeriodMilliseconds
        return check
    }
}

/// What a container can be told of itself.
public enum ContainerFact: String, Hashable, Codable, Sendable, CaseIterable {
    /// What it calls itself.
    case hostname
    /// In the cluster's network.
    case address
    /// The name of its node.
    case node
    /// An address at which the container reaches its node.
    case nodeAddress = "node-address"
    /// Its replica's number, counted from 0 or from the start of `ordinals`.
    case ordinal
    /// The id of its task.
    case task
}

extension ContainerOptions {
    /// The service whose network, IPC or PID namespace the container joins. It runs next to a task of that service.
    public var hostService: String? { networkOf ?? ipcOf ?? processesOf }

    /// The namespace that it shares with `hostService`, for messages.
    var sharedPart: String { networkOf != nil ? "network" : ipcOf != nil ? "IPC namespace" : "PID namespace" }

    public func usesHost(_ namespace: HostNamespace) -> Bool { hostNamespaces?.contains(namespace) == true }

    /// The kernel would kill other processes of the node first when memory runs out.
    public var evadesOOMKiller: Bool { oomScoreAdjustment ?? 0 < 0 || oomKillDisabled == true }
}

public enum ContainerNetworkMode: String, Hashable, Codable, Sendable, CaseIterable {
    /// The node's own: its addresses and ports. Nothing balances it, and no name leads to it.
    case host
    /// None but loopback.
    case none
}

extension ServiceSpec {
    public var storesLogs: Bool { options?.logSize != 0 }

    /// It has an address of its own in the cluster.
    public var isInCluster: Bool { options?.network == nil && options?.networkOf == nil }

    /// The namespace that it shares with `ContainerOptions.hostService`, for messages.
    public var sharedPart: String { options?.sharedPart ?? "network" }
}

/// As `setrlimit` takes it; -1 for no limit.
public struct ResourceLimit: Hashable, Codable, Sendable {
    public var soft: Int64
    public var hard: Int64

    public init(soft: Int64, hard: Int64) {
        self.soft = soft
        self.hard = hard
    }
}

/// A name that a container finds without asking for it.
public struct ExtraHost: Hashable, Codable, Sendable {
    /// Instead of an address: the node the container runs on.
    public static let gateway = "host-gateway"

    public var name: String
    /// IPv4 or IPv6, or `host-gateway`.
    public var address: String

    public init(name: String, address: String) {
        self.name = name
        self.address = address
    }
}

/// A device file of the node, given to a container; or a device by the name that a CDI specification of the node gives it,
/// `nvidia.com/gpu=all`.
public struct DeviceSpec: Hashable, Codable, Sendable {
    public var source: String
    public var target: String
    /// Of `r`, `w` and `m` (make).
    public var permissions: String

    public init(source: String, target: String? = nil, permissions: String = "rwm") {
        self.source = source
        self.target = target ?? source
        self.permissions = permissions
    }

    /// `vendor/class=name`: what it is made of stands on the node.
    public var isNamed: Bool { !source.hasPrefix("/") && source.contains("=") && source.contains("/") }
}

/// What of another service of its app must hold before the first task of a release is made.
public struct ServiceDependency: Hashable, Codable, Sendable {
    public enum Condition: String, Hashable, Codable, Sendable, CaseIterable {
        /// Its containers run.
        case started
        /// They answer.
        case healthy
        /// They have ended with 0.
        case completed
    }

    public var service: String
    public var condition: Condition
    /// New tasks of that one bring new ones of this. Nil for no.
    public var restart: Bool?
    /// False if this service starts even when that one fails; nil for true.
    public var required: Bool?

    public init(service: String, condition: Condition = .started, restart: Bool? = nil, required: Bool? = nil) {
        self.required = required
        self.service = service
        self.condition = condition
        self.restart = restart
    }
}
