// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
public import Model

/// How one daemon is to run. The CLI fills it from flags, environment and defaults, in that order.
public struct DaemonConfiguration: Hashable, Sendable {
    public enum RuntimeKind: String, Sendable, CaseIterable { case containerd, simulated }
    public enum LogFormat: String, Sendable, CaseIterable { case text, json }

    /// The metrics history, in the data directory.
    package static let metricsDirectoryName: String = "metrics"

    /// State, logs, volumes and the private containerd live below it.
    public var dataDirectory: String
    public var socketPath: String
    /// Where Docker's API is served; nil for no such socket.
    public var dockerSocketPath: String?
    /// Where the API is served over TLS, beside the address that a node of a cluster has told the others.
    public var listen: ListenAddress?
    /// The address at which other nodes reach this one. Nil keeps the address that the node has.
    public var advertise: IPv4Address?
    /// Nil starts a private containerd.
    public var containerdAddress: String?
    public var runtime: RuntimeKind
    /// File that lists the members of a cluster and this node's certificate; nil for a node alone.
    public var peersFile: String?
    /// Nil takes the host's name. A node keeps the name it was first started with.
    public var nodeName: String?
    /// trace, debug, info, notice, warning, error or critical.
    public var logLevel: String
    public var logFormat: LogFormat = .text
    /// Between two comparisons of the members' whole states; at least a second.
    public var compareInterval: Duration
    /// Between two snapshots of the state that are kept for people; at least a second. Nil: none are taken.
    public var snapshotInterval: Duration?
    /// So long the tasks of a new release must have been well before it counts.
    public var minHealthy: Duration
    /// What people want of the addresses of containers and of services; nil leaves them as they are. Taken while the node is
    /// alone and has no apps.
    public var containerSubnet: IPv4Subnet?
    public var virtualSubnet: IPv4Subnet?
    /// Containers and services have IPv6 addresses, too.
    public var givesIPv6: Bool
    /// Programs with the set-user-id bit give no more rights in any container of this node.
    public var forbidsNewPrivileges: Bool
    /// Where web routes are served.
    public var webPorts: WebPorts
    /// How registries are reached.
    public var registries: RegistrySettings

    public static let standardDataDirectory = "/var/lib/hivemind"
    public static let standardSocketPath = "/run/hivemind/hivemind.sock"

    public init(
        dataDirectory: String = DaemonConfiguration.standardDataDirectory,
        socketPath: String = DaemonConfiguration.standardSocketPath,
        containerdAddress: String? = nil,
        runtime: RuntimeKind = .containerd,
        peersFile: String? = nil,
        nodeName: String? = nil,
        logLevel: String = "info",
        compareInterval: Duration = .seconds(600),
        snapshotInterval: Duration? = .seconds(86_400),
        minHealthy: Duration = .seconds(10),
        containerSubnet: IPv4Subnet? = nil,
        virtualSubnet: IPv4Subnet? = nil,
        givesIPv6: Bool = false,
        forbidsNewPrivileges: Bool = false,
        webPorts: WebPorts = WebPorts(),
        registries: RegistrySettings = RegistrySettings()
    ) {
        self.dataDirectory = dataDirectory
        self.socketPath = socketPath
        self.containerdAddress = containerdAddress
        self.runtime = runtime
        self.peersFile = peersFile
        self.nodeName = nodeName
        self.logLevel = logLevel
        self.compareInterval = compareInterval
        self.snapshotInterval = snapshotInterval
        self.minHealthy = minHealthy
        self.containerSubnet = containerSubnet
        self.virtualSubnet = virtualSubnet
        self.givesIPv6 = givesIPv6
        self.forbidsNewPrivileges = forbidsNewPrivileges
        self.webPorts = webPorts
        self.registries = registries
    }

    /// - Parameter present: where nothing else is wanted.
    package func ranges(insteadOf present: AddressRanges) -> AddressRanges {
        AddressRanges(
            containers: containerSubnet ?? present.containers, virtual: virtualSubnet ?? present.virtual)
    }
}

/// The daemon cannot start, or cannot go on: what, why, what to do.
public struct DaemonError: Error, Sendable, CustomStringConvertible {
    public var message: String
    public var hint: String?

    public init(_ message: String, hint: String? = nil) {
        self.message = message
        self.hint = hint
    }

    public var description: String { hint.map { "\(message)\nhint: \($0)" } ?? message }
}

extension DaemonConfiguration {
    /// Refuses what cannot work before anything is touched.
    package func validate() throws(DaemonError) {
        guard dataDirectory.hasPrefix("/"), socketPath.hasPrefix("/") else {
            throw DaemonError("the data directory and the socket must be absolute paths")
        }
        guard socketPath.utf8.count <= 100 else {
            throw DaemonError(
                "socket path `\(socketPath)` is too long: \(socketPath.utf8.count) bytes, and the limit for a Unix "
                    + "socket is 107",
                hint: "use a shorter path for --socket")
        }
        if let path = dockerSocketPath, path == socketPath || path.utf8.count > 107 {
            throw DaemonError(
                "cannot use `\(path)` for --docker-socket: "
                    + (path == socketPath ? "it is also the --socket" : "the limit for a Unix socket is 107 bytes"),
                hint: "use a path such as /run/hivemind/docker.sock")
        }
        guard listen == nil || peersFile == nil else {
            throw DaemonError(
                "cannot use --listen: a cluster with a static peer list has no API tokens",
                hint: "omit --listen, or create the cluster with `hivemind cluster init`")
        }
        guard advertise == nil || peersFile == nil else {
            throw DaemonError(
                "cannot use --advertise: the static peer list sets the address of this node",
                hint: "omit --advertise, and change the address in the peer list of every node")
        }
        if let fault = ranges(insteadOf: .standard).fault {
            throw DaemonError(fault, hint: "use a range such as --container-subnet 10.210.0.0/16")
        }
        guard compareInterval >= .seconds(1) else {
            throw DaemonError(
                "the interval between state comparisons must be at least 1 second", hint: "use a duration such as 10m")
        }
        guard snapshotInterval.map({ $0 >= .seconds(1) && $0 <= .seconds(366 * 86_400) }) ?? true else {
            throw DaemonError(
                "the snapshot interval must be between 1 second and 1 year", hint: "use a duration such as 24h, or off")
        }
        guard minHealthy <= .seconds(3600) else {
            throw DaemonError(
                "the time for which a new release is monitored must not exceed 1 hour",
                hint: "use a duration such as 10s")
        }
        for (registry, file) in registries.authorities.sorted(on: \.key) {
            let text = fileContents(file).map { String(utf8: $0) }
            guard let text, text.contains("-----BEGIN CERTIFICATE-----") else {
                throw DaemonError(
                    "the CA file `\(file)` for registry \(registry) "
                        + (text == nil ? "cannot be read" : "contains no PEM certificate"),
                    hint: "specify the CA certificate: --registry-ca \(registry)=FILE")
            }
        }
        if runtime == .containerd, geteuid() != 0 {
            throw DaemonError(
                "the daemon must run as root to create namespaces, mounts and firewall rules",
                hint: "run it as root, or try it without containers: hivemind daemon --runtime simulated")
        }
    }
}
