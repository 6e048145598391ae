// SPDX-License-Identifier: Apache-2.0

/// Which containers may not be called by everybody, and which may not call everybody: the same on every node, since a call is
/// judged both where it begins and where it arrives.
public struct NetworkGuards: Hashable, Codable, Sendable {
    /// Sorted by number, each number once.
    public var guards: [NetworkGuard]
    /// Containers that reach containers alone, sorted.
    public var confined: [IPv4Address]
    /// Sorted by number, each number once.
    public var limits: [NetworkLimit]
    /// For the containers without a guard; nil if they accept everybody.
    public var zones: NetworkZones?

    public init(
        guards: [NetworkGuard], confined: [IPv4Address] = [], limits: [NetworkLimit] = [], zones: NetworkZones? = nil
    ) {
        self.zones = zones
        self.guards = guards
        self.confined = confined
        self.limits = limits
    }
}

/// The callers of one service's containers. Who is not here is refused; programs on nodes are asked nothing.
public struct NetworkGuard: Hashable, Codable, Sendable {
    /// Stays while the service does, whatever else is guarded.
    public var number: UInt32
    /// Guarded containers, sorted.
    public var addresses: [IPv4Address]
    /// Containers that reach every port, sorted.
    public var callers: [IPv4Address]
    /// Containers that reach these ports alone, sorted by port.
    public var portCallers: [PortPeers]
    /// Clients outside of the cluster; no range holds another one of the same port.
    public var clients: [OutsideRange]

    public init(
        number: UInt32, addresses: [IPv4Address], callers: [IPv4Address], portCallers: [PortPeers] = [],
        clients: [OutsideRange] = []
    ) {
        self.number = number
        self.addresses = addresses
        self.callers = callers
        self.portCallers = portCallers
        self.clients = clients
    }
}

/// Whom one service's containers may call. All else is refused, but for their node: names and whatever else it serves.
public struct NetworkLimit: Hashable, Codable, Sendable {
    /// Stays while the service does, whatever else is limited.
    public var number: UInt32
    /// Containers that call, sorted.
    public var addresses: [IPv4Address]
    /// Containers that they reach at every port, sorted.
    public var goals: [IPv4Address]
    /// Containers that they reach at these ports alone, sorted by port.
    public var portGoals: [PortPeers]
    /// Outside of the cluster; no range holds another one of the same port.
    public var ranges: [OutsideRange]

    public init(
        number: UInt32, addresses: [IPv4Address], goals: [IPv4Address], portGoals: [PortPeers] = [],
        ranges: [OutsideRange] = []
    ) {
        self.number = number
        self.addresses = addresses
        self.goals = goals
        self.portGoals = portGoals
        self.ranges = ranges
    }
}

/// Containers at the other end of calls to one port.
public struct PortPeers: Hashable, Codable, Sendable {
    /// Of the container that is called.
    public var port: HostPort
    public var addresses: [IPv4Address]

    public init(port: HostPort, addresses: [IPv4Address]) {
        self.port = port
        self.addresses = addresses
    }
}

/// Addresses outside of the cluster, at the other end of calls.
public struct OutsideRange: Hashable, Codable, Sendable {
    public static let everywhere = IPSubnet.everywhere.map { OutsideRange(range: $0) }

    public var range: IPSubnet
    /// Of whoever is called; nil for every one.
    public var port: HostPort?

    public init(range: IPSubnet, port: HostPort? = nil) {
        self.range = range
        self.port = port
    }
}
