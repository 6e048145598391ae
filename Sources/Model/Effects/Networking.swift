// SPDX-License-Identifier: Apache-2.0

/// Links, routes, namespaces and balancing rules of one node.
///
/// Every method is idempotent: it leads to the state it names from whatever it finds. Errors conform to `ReasonError`.
public protocol Networking: Sendable {
    /// Makes the node ready: sysctls, gateway and name server addresses on `lo`, the route of the VIP range, the
    /// table with its chains, its end of the overlay. Refuses ranges that overlap a route of the host.
    func prepare(_ node: NodeNetwork) async throws

    /// Makes the containers of exactly these nodes reachable, and repairs this node's end of the overlay.
    /// - Parameter nodes: every other node of the cluster, in any order.
    /// - Returns: those that cannot be reached as they are described, with why; the others are connected all the same.
    func connect(_ nodes: [RemoteNode]) async throws -> [RefusedNode]

    /// Gives a task its namespace with one interface. Same task, same address: returns what exists.
    func attach(_ request: AttachmentRequest) async throws -> NetworkAttachment

    /// Has whoever connects to a task that has just ended hear nothing instead of a refusal: clients try again a second later, and
    /// are led to another one by then. Ends by itself, or when the task is in service again.
    func silence(task: TaskID) async throws

    /// Addresses of tasks here that have refused a connection within the last two seconds, sorted.
    func refusing() async -> [IPv4Address]

    /// Removes namespace, interface, routes and open connections of a task. No error when there is nothing.
    func detach(task: TaskID) async throws

    /// Tasks that have anything left here, sorted; found in the kernel, not remembered.
    func attachedTasks() async throws -> [TaskID]

    /// The same with the address each has; a link that is half made may be missing.
    func addresses() async throws -> [TaskID: IPv4Address]

    /// Tries the way to each of `nodes` with real packets, and changes nothing.
    /// - Parameters:
    ///   - nodes: every other node, so that two with one address are found.
    ///   - limit: how long an answer may take.
    /// - Returns: one for each, in their order.
    func probe(_ nodes: [RemoteNode], within limit: Duration) async throws -> [PathDiagnosis]

    /// What of `ranges` something of this machine has already, with what to do about it; empty when both are free.
    func conflicts(_ ranges: AddressRanges) async throws -> [Reason]

    /// Replaces each range that this machine already uses with a free one of the same size, if there is one.
    func freeRanges(insteadOf ranges: AddressRanges) async throws -> AddressRanges

    /// Sends datagrams of both sizes to the overlay's port of machines that do the same at the same time.
    /// - Parameters:
    ///   - own: an address of this machine, and the port of the overlay.
    ///   - nonce: 16 bytes both ends know.
    /// - Returns: what came from each; none for those that are missing.
    func knock(
        _ others: [IPv4Address], from own: OverlayEnd, nonce: [UInt8], within limit: Duration
    ) async throws -> [IPv4Address: Knocks]

    /// Why this machine cannot encrypt what containers say to those of other nodes, found out by trying; nil when it can.
    func encryptionObstacle() async throws -> Reason?

    /// When this node and each other one last agreed on the keys their traffic is encrypted with. Without those that have had
    /// nothing to say yet, and empty where nothing is encrypted.
    func handshakes() async throws -> [NodeID: Timestamp]

    /// Makes the rules equal to `table` in one transaction, holding a reservation of each published port.
    /// Returns the ports that could not be reserved because a program of the host listens there; those are not published.
    func program(_ table: BalancingTable) async throws -> [PublishedPort]

    /// IPv6 addresses of containers and services as this node reaches them; nil where it knows IPv4 alone.
    func twins() async -> IPv6Twins?

    /// Has the node's web proxy serve exactly this, on its ports for http and https. Costs next to nothing when it does already.
    /// - Returns: what is in the way of some of it.
    /// - Throws: when nothing of it can be served.
    func serve(_ table: WebTable) async throws -> [WebObstacle]

    /// Asks the host's firewall to let clients reach port 53 of this node, or no longer.
    func openPublicDNS(_ isOpen: Bool) async

    /// What the web proxy has counted of each route it serves. Nothing of those of which nobody knows it now.
    func webTraffic() async -> [WebTraffic]

    /// Routes to services that may sleep for which a request has come within the last seconds, or waits.
    func webRoutesAsked() async -> [WebAddress]

    /// What has come to each port that this node publishes.
    func portTraffic() async -> [PortTraffic]

    /// Those of these addresses of tasks to which there are open TCP connections, as far as this node sees them.
    func connected(among addresses: [IPv4Address]) async throws -> [IPv4Address]

    /// Requests that the web proxy has answered since the last call, each once, by when they ended. For one caller.
    func webRequests(now: Timestamp) async -> [WebRequest]

    /// Those of `ports` a program of the host listens on, for a clear refusal before anything is changed.
    func portsInUse(_ ports: [PublishedPort]) async -> [PublishedPort]

    /// Puts back what somebody removed of the node's network, and finds what keeps its traffic from its way. To be called
    /// twice a second: costs next to nothing while nothing changes.
    func tend() async throws -> NetworkCare

    /// Tries with real packets what the containers here need: names, one another, the way out. Changes nothing.
    /// - Parameter limit: for each of them.
    func tryTraffic(within limit: Duration) async throws -> TrafficTrial

    /// Removes everything `prepare`, `program` and `tend` made.
    func tearDown() async throws
}

extension Networking {
    public func twins() async -> IPv6Twins? { nil }
    public func freeRanges(insteadOf ranges: AddressRanges) async throws -> AddressRanges { ranges }
    public func handshakes() async throws -> [NodeID: Timestamp] { [:] }
    public func portTraffic() async -> [PortTraffic] { [] }
    public func silence(task: TaskID) async throws {}
    public func openPublicDNS(_ isOpen: Bool) async {}
    public func refusing() async -> [IPv4Address] { [] }
}

public struct NodeNetwork: Hashable, Codable, Sendable {
    public var subnet: IPv4Subnet
    public var ranges: AddressRanges
    /// Nil: containers of other nodes are not reached, as on a node that is alone.
    public var overlay: OverlayEnd?
    /// Where the name server listens on its address; what is asked on port 53 of it is led there. Nil: on 53 itself.
    public var nameServerPort: UInt16?
    /// IPv6 addresses of containers and services; nil: they have none.
    public var twins: IPv6Twins?

    public init(
        subnet: IPv4Subnet, ranges: AddressRanges, overlay: OverlayEnd? = nil, nameServerPort: UInt16? = nil,
        twins: IPv6Twins? = nil
    ) {
        self.subnet = subnet
        self.ranges = ranges
        self.overlay = overlay
        self.nameServerPort = nameServerPort
        self.twins = twins
    }
}

/// Where this node sends and receives what its containers say to those of other nodes (VXLAN, RFC 7348).
public struct OverlayEnd: Hashable, Codable, Sendable {
    /// Assigned to VXLAN by IANA.
    public static let standardPort: UInt16 = 4789

    /// Of this node, on the link the other nodes are reached through; not on `lo`.
    public var address: IPv4Address
    /// UDP, the same on every node.
    public var port: UInt16
    /// Nil: what is sent can be read on the way.
    public var encryption: OverlayEncryption?
    /// In bytes, the smallest MTU of all nodes' interfaces. Nil if only this node's interface limits packets.
    public var mtuLimit: Int?
    /// Some nodes are reached from another address than `address`, so the kernel must choose each packet's source.
    public var usesSeveralAddresses: Bool = false

    public init(address: IPv4Address, port: UInt16 = Self.standardPort, encryption: OverlayEncryption? = nil) {
        self.address = address
        self.port = port
        self.encryption = encryption
    }

    /// The UDP port to which this node sends container traffic.
    public var underlayPort: UInt16 { encryptionStage.sendsEncrypted ? encryption?.end.port ?? port : port }
}

/// Another node as the overlay knows it.
public struct RemoteNode: Hashable, Codable, Sendable {
    public var id: NodeID
    /// Where this node reaches it: on a private network that they share, or else at its cluster address.
    public var address: IPv4Address
    /// This node's address on that private network.
    public var source: IPv4Address?
    /// Of its containers.
    public var subnet: IPv4Subnet
    /// What people call it.
    public var name: String
    /// Nil where nothing is encrypted, and of a node that has not said it yet.
    public var encrypted: EncryptedEnd?

    /// - Parameter name: nil where only the id is known.
    public init(
        id: NodeID, address: IPv4Address, subnet: IPv4Subnet, name: String? = nil, encrypted: EncryptedEnd? = nil
    ) {
        self.id = id
        self.address = address
        self.subnet = subnet
        self.name = name ?? id.raw
        self.encrypted = encrypted
    }
}

/// Datagrams that arrived from another machine.
public struct Knocks: OptionSet, Hashable, Codable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }

    public static let small = Self(rawValue: 1)
    /// As long as the sender's link lets through in one piece.
    public static let whole = Self(rawValue: 2)
    public static let all: Self = [.small, .whole]
}

/// What is wrong with the way from one node to another.
public enum PathFinding: String, Hashable, Codable, Sendable, CaseIterable {
    case healthy, unreachable
    case duplicateAddress = "duplicate_address"
    case missingRoute = "missing_route"
    case blockedUDP = "blocked_udp"
    case wrongMTU = "wrong_mtu"
    case brokenOffload = "broken_offload"
}

/// How the way to one node was found.
public struct PathDiagnosis: Hashable, Codable, Sendable {
    public var node: NodeID
    public var finding: PathFinding
    /// Nil when all is well.
    public var reason: Reason?
    /// When the two last agreed on keys; nil where nothing is encrypted, or they have not.
    public var lastHandshake: Timestamp?

    public init(node: NodeID, finding: PathFinding, reason: Reason? = nil, lastHandshake: Timestamp? = nil) {
        self.node = node
        self.finding = finding
        self.reason = reason
        self.lastHandshake = lastHandshake
    }
}

/// A node the overlay does not lead to.
public struct RefusedNode: Hashable, Codable, Sendable {
    public var node: NodeID
    public var reason: Reason

    public init(node: NodeID, reason: Reason) {
        self.node = node
        self.reason = reason
    }
}

public struct AttachmentRequest: Hashable, Codable, Sendable {
    public var task: TaskID
    public var address: IPv4Address
    /// `02:42:ac:11:00:02`. Nil keeps the address of an earlier request for the task, or derives one.
    public var macAddress: String?

    public init(task: TaskID, address: IPv4Address) {
        self.task = task
        self.address = address
    }
}

public struct NetworkAttachment: Hashable, Codable, Sendable {
    /// Nil in a simulated network.
    public var namespacePath: String?
    public var interface: String
    public var address: IPv4Address

    public init(namespacePath: String?, interface: String, address: IPv4Address) {
        self.namespacePath = namespacePath
        self.interface = interface
        self.address = address
    }
}

/// All the balancing of a node as one value, made by a pure function of the applied state.
public struct BalancingTable: Hashable, Codable, Sendable {
    /// Applied index this was made from.
    public var index: UInt64
    /// Sorted by vip.
    public var services: [BalancedService]
    /// Of tasks of this node alone, sorted by port.
    public var pinned: [PinnedPort]
    /// Nil: everybody may call everybody.
    public var guards: NetworkGuards?

    public init(
        index: UInt64, services: [BalancedService], pinned: [PinnedPort] = [], guards: NetworkGuards? = nil
    ) {
        self.index = index
        self.services = services
        self.pinned = pinned
        self.guards = guards
    }

    /// Every port this node publishes, however it is reached.
    public var ports: [PublishedPort] { services.flatMap(\.ports) + pinned.map(\.port) }

    public static let empty = BalancingTable(index: 0, services: [])
}

/// A VIP reaches its endpoints on every port and protocol; a published port reaches one port of them.
public struct BalancedService: Hashable, Codable, Sendable {
    public var vip: IPv4Address
    /// In service, sorted; beside a canary in the order of their turns, of which one may have several.
    /// Empty: connections are refused at once, not left to time out.
    public var endpoints: [IPv4Address]
    public var ports: [PublishedPort]
    /// Nil for one after the other.
    public var balance: BalanceMode?
    /// Ports of the VIP that are forwarded to other container ports; nil for none.
    public var forwarded: [ServiceDiscovery.Port]?
    /// True if connections are reset when their endpoint leaves, so that clients do not wait for a lost primary.
    public var isExclusive: Bool?
    /// True if no task is ready, and `endpoints` are starting tasks. Only containers reach them.
    public var isStarting: Bool?

    /// The endpoints for published ports and web routes.
    public var publicEndpoints: [IPv4Address] { isStarting == true ? [] : endpoints }

    public init(
        vip: IPv4Address, endpoints: [IPv4Address], ports: [PublishedPort], balance: BalanceMode? = nil,
        forwarded: [ServiceDiscovery.Port]? = nil
    ) {
        self.forwarded = forwarded
        self.vip = vip
        self.endpoints = endpoints
        self.ports = ports
        self.balance = balance
    }
}

/// A port of this node that leads to one task here.
public struct PinnedPort: Hashable, Codable, Sendable {
    public var port: PublishedPort
    public var endpoint: IPv4Address

    public init(port: PublishedPort, endpoint: IPv4Address) {
        self.port = port
        self.endpoint = endpoint
    }
}

/// What a node can give only once.
public struct HostPort: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    public var number: UInt16
    public var `protocol`: PortProtocol

    public init(_ number: UInt16, protocol: PortProtocol) {
        self.number = number
        self.protocol = `protocol`
    }

    public init(_ port: PublishedPort) { self.init(port.hostPort, protocol: port.protocol) }

    public static func < (left: Self, right: Self) -> Bool {
        (left.number, left.protocol.rawValue) < (right.number, right.protocol.rawValue)
    }
    public var description: String { "\(number)/\(`protocol`.rawValue)" }
}

public struct PublishedPort: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    public var hostPort: UInt16
    public var containerPort: UInt16
    public var `protocol`: PortProtocol
    /// Nil: every address of the node, of both families.
    public var hostAddress: IPAddress?

    public init(hostPort: UInt16, containerPort: UInt16, protocol: PortProtocol, hostAddress: IPAddress? = nil) {
        self.hostPort = hostPort
        self.containerPort = containerPort
        self.protocol = `protocol`
        self.hostAddress = hostAddress
    }

    public static func < (left: Self, right: Self) -> Bool {
        (left.hostPort, left.protocol.rawValue, left.containerPort)
            < (right.hostPort, right.protocol.rawValue, right.containerPort)
    }
    public var description: String {
        "\(hostAddress.map { "\($0.host):" } ?? "")\(hostPort):\(containerPort)/\(`protocol`.rawValue)"
    }
}

/// What a node found when it looked after its network.
public struct NetworkCare: Hashable, Sendable {
    /// What somebody had removed and is there again, a line each.
    public var restored: [String]
    /// What other programs were asked to let through, a line each.
    public var opened: [String]
    /// What keeps traffic of containers from its way now, each with what helps.
    public var obstacles: [Reason]

    public init(restored: [String] = [], opened: [String] = [], obstacles: [Reason] = []) {
        self.restored = restored
        self.opened = opened
        self.obstacles = obstacles
    }
}

/// What came of real packets on a node. Without containers nothing can be tried.
public struct TrafficTrial: Hashable, Codable, Sendable {
    public var tried: [String]
    public var failed: [Reason]

    public init(tried: [String] = [], failed: [Reason] = []) {
        self.tried = tried
        self.failed = failed
    }
}

/// A reason why a node does not serve some or all web routes.
public struct WebObstacle: Hashable, Codable, Sendable {
    /// Nil if it affects every domain.
    public var domain: String?
    public var reason: Reason

    public init(domain: String? = nil, reason: Reason) {
        self.domain = domain
        self.reason = reason
    }
}
