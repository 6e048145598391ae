// SPDX-License-Identifier: Apache-2.0
public import Model

// What the API answers. Names are pinned in api-routes.md; JSON.encode writes them in snake_case.

public struct NodeView: Hashable, Codable, Sendable {
    public var id: NodeID
    public var name: String
    /// The cluster address, at which other nodes reach it.
    public var address: String
    /// The address for DNS records and URLs; null if the node knows none.
    @OrNull public var publicAddress: String?
    /// All public addresses, IPv4 first; left out when there are none.
    public var publicAddresses: [String]?
    /// The private addresses at which it also accepts other nodes; left out when there are none.
    public var privateAddresses: [String]?
    /// The nodes that it reaches through a private network instead of their cluster addresses.
    public var privatePeers: [String]?
    /// In bytes, of the interfaces through which it reaches other nodes.
    public var mtu: Int?
    /// ready, suspect, down or drained.
    public var state: String
    /// active, cordoned (no new tasks) or drained (no tasks).
    public var availability: String?
    /// voter, standby or observer.
    public var role: String
    public var leader: Bool
    public var subnet: IPv4Subnet
    public var labels: [String: String]
    /// Left out when there are none.
    public var taints: [String]?
    public var capacity: NodeResources
    public var allocated: NodeResources
    public var appliedIndex: UInt64
    public var version: String
    /// `linux/amd64` or `linux/arm64`; left out until the node has said it.
    public var platform: String?
    public var runtime: RuntimeInfo?
    /// The obstacles to its containers' traffic or GPUs.
    public var obstacles: [Reason]?
    /// Those that can be reserved, and those that tasks have and that are gone; left out when there are none.
    public var devices: [DeviceView]?
    /// Absent if container traffic is not encrypted.
    public var encryption: NodeEncryptionView?

    public init(
        id: NodeID, name: String, address: String, state: String, role: String, leader: Bool, subnet: IPv4Subnet,
        labels: [String: String], capacity: NodeResources, allocated: NodeResources, appliedIndex: UInt64,
        version: String, runtime: RuntimeInfo?, taints: [String]? = nil, obstacles: [Reason]? = nil,
        availability: String? = nil
    ) {
        self.id = id
        self.name = name
        self.address = address
        self.state = state
        self.availability = availability
        self.role = role
        self.leader = leader
        self.subnet = subnet
        self.labels = labels
        self.taints = taints
        self.capacity = capacity
        self.allocated = allocated
        self.appliedIndex = appliedIndex
        self.version = version
        self.runtime = runtime
        self.obstacles = obstacles
    }
}

/// With what others encrypt for a node.
public struct NodeEncryptionView: Hashable, Codable, Sendable {
    /// As `wg show` has it.
    public var publicKey: String
    /// UDP.
    public var port: Int
    /// The last one with the responding node. Not in lists.
    public var lastHandshake: Timestamp?

    public init(publicKey: String, port: Int, lastHandshake: Timestamp? = nil) {
        self.publicKey = publicKey
        self.port = port
        self.lastHandshake = lastHandshake
    }
}

/// A device of a node, which one task has at a time.
public struct DeviceView: Hashable, Codable, Sendable {
    /// `nvidia.com/gpu=0`
    public var name: String
    /// Further names of the same device.
    public var aliases: [String]?
    public var model: String?
    public var memoryBytes: Int64?
    /// The task that holds it.
    public var task: TaskID?
    /// True if it has disappeared while a task holds it.
    public var gone: Bool?

    public init(
        name: String, aliases: [String]? = nil, model: String? = nil, memoryBytes: Int64? = nil, task: TaskID? = nil,
        gone: Bool? = nil
    ) {
        self.name = name
        self.aliases = aliases
        self.model = model
        self.memoryBytes = memoryBytes
        self.task = task
        self.gone = gone
    }

    /// `nvidia.com/gpu`
    public var kind: String { String(name.prefix { $0 != "=" }) }
}

public struct NodeResources: Hashable, Codable, Sendable {
    public var cpuMillis: Int
    public var memoryBytes: Int64
    public var tasks: Int

    public init(cpuMillis: Int, memoryBytes: Int64, tasks: Int) {
        self.cpuMillis = cpuMillis
        self.memoryBytes = memoryBytes
        self.tasks = tasks
    }
}

public struct VersionView: Hashable, Codable, Sendable {
    public var version: String
    public var api: String
    /// The Git commit of the sources.
    public var commit: String?
    /// RFC 3339.
    public var buildTime: String?
    public var compiler: String?
    /// `linux/amd64` or `linux/arm64`.
    public var platform: String?

    public init(version: String, api: String) {
        self.version = version
        self.api = api
    }
}
