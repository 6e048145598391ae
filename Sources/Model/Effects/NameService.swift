// SPDX-License-Identifier: Apache-2.0

/// Answers names from the table it was handed last.
public protocol NameService: Sendable {
    /// Replaces the whole table; the next query sees it.
    func publish(_ table: NameTable) async

    /// Where this machine looks for short names: containers do so, too, after their own names.
    func searchDomains() async -> [String]

    func lookups() -> NameLookups
}

extension NameService {
    public func lookups() -> NameLookups { NameLookups() }
}

/// All names of the cluster as one value, made by a pure function of the applied state.
public struct NameTable: Hashable, Codable, Sendable {
    /// What every name of the cluster ends with.
    public static let zone = "hive.internal"

    public var index: UInt64
    /// Sorted by namespace, app, service; behind each, the same by former names of its app.
    public var services: [NamedService]
    /// Who asks: container address to the app it belongs to, sorted by address.
    public var clients: [NameClient]
    /// IPv6 addresses beside those of IPv4; nil: names stand for none.
    public var twins: IPv6Twins?
    /// Names that lead out of the cluster, sorted by namespace and name.
    public var externals: [ExternalName] = []
    /// Addresses of which no other name server knows anything.
    public var ranges: AddressRanges?
    /// Namespaces in which a bound token chooses the names, sorted; nil for none.
    public var tenants: [String]?

    public init(index: UInt64, services: [NamedService], clients: [NameClient]) {
        self.index = index
        self.services = services
        self.clients = clients
    }

    public static let empty = NameTable(index: 0, services: [], clients: [])
}

public struct NamedService: Hashable, Codable, Sendable {
    public var app: ObjectKey
    public var service: String
    /// The app's own name means this service (same name, or the only one).
    public var isAppDefault: Bool
    /// Nil for `dnsrr`.
    public var vip: IPv4Address?
    /// The ready tasks, or the starting ones while none is ready; sorted.
    public var endpoints: [IPv4Address]
    /// Other names, in lower case; they may have points.
    public var aliases: [String]
    /// Where its containers listen, as far as its spec says; sorted.
    public var ports: [HostPort]
    /// By their numbers, also while they are not ready: those of a database get ready by finding one another.
    public var replicas: [Int: IPv4Address] = [:]
    /// Replicas by their host names, ready or not, in a service with ordinals or a domain name.
    public var hosts: [String: IPv4Address] = [:]
    /// Follows those host names in answers to reverse queries.
    public var domainName: String?
    public var discovery: ServiceDiscovery?
    /// The networks that the service has joined; nil if it names none.
    public var networks: [String]?
    /// The names of a standalone container on each of its networks; nil for other services.
    public var standalone: [StandaloneSpec.Endpoint]?

    public init(
        app: ObjectKey, service: String, isAppDefault: Bool, vip: IPv4Address?, endpoints: [IPv4Address],
        aliases: [String] = [], ports: [HostPort] = []
    ) {
        self.app = app
        self.service = service
        self.isAppDefault = isAppDefault
        self.vip = vip
        self.endpoints = endpoints
        self.aliases = aliases
        self.ports = ports
    }
}

/// `payments.default.hive.internal` for `pay.example.org`.
public struct ExternalName: Hashable, Codable, Sendable {
    public var key: ObjectKey
    public var place: ExternalPlace

    public init(key: ObjectKey, place: ExternalPlace) {
        self.key = key
        self.place = place
    }
}

public struct NameClient: Hashable, Codable, Sendable {
    public var address: IPv4Address
    public var app: ObjectKey
    /// Nil for those of the host.
    public var servers: OwnNameServers?
    /// The networks that the container has joined; nil if it names none.
    public var networks: [String]?
    /// The private names of a standalone container, each for a name on those networks; nil for other containers.
    public var links: [String: String]?
    /// Nil if the names of its own service resolve as they do for other containers.
    public var own: OwnNames?

    public init(address: IPv4Address, app: ObjectKey, servers: OwnNameServers? = nil) {
        self.address = address
        self.app = app
        self.servers = servers
    }
}

/// The answers that a container gets for the names of its own service. Its own address always comes first.
public struct OwnNames: Hashable, Codable, Sendable {
    public var service: String
    public var aliases: [String]
    /// The generated host name, by which the other containers of its app find it; nil if the service sets one.
    public var hostname: String?
    /// The addresses of the service's tasks, ready or not. They may include the container's own.
    public var peers: [IPv4Address]
    /// True if the names resolve to the container alone, so that no peer can pass its health check for it.
    public var hidesPeers: Bool

    public init(
        service: String, aliases: [String] = [], hostname: String? = nil, peers: [IPv4Address] = [],
        hidesPeers: Bool = false
    ) {
        self.service = service
        self.aliases = aliases
        self.hostname = hostname
        self.peers = peers
        self.hidesPeers = hidesPeers
    }
}

/// Whom the node asks for one container, in place of the servers of the host. With none its questions fail.
public struct OwnNameServers: Hashable, Codable, Sendable {
    public var overUDP: [IPAddress]
    public var overTCP: [IPAddress]

    public init(overUDP: [IPAddress], overTCP: [IPAddress]) {
        self.overUDP = overUDP
        self.overTCP = overTCP
    }
}
