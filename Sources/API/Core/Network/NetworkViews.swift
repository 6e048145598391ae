// SPDX-License-Identifier: Apache-2.0
public import Model

// What the API says of networks. Names are pinned in api-routes.md; JSON.encode writes them in snake_case.

/// A range of addresses and what it is for.
public struct NetworkView: Hashable, Codable, Sendable {
    public struct Node: Hashable, Codable, Sendable {
        public var name: String
        /// Other nodes send to it.
        public var address: String
        public var subnet: IPv4Subnet
        /// Addresses of tasks that have not ended.
        public var used: Int

        public init(name: String, address: String, subnet: IPv4Subnet, used: Int) {
            self.name = name
            self.address = address
            self.subnet = subnet
            self.used = used
        }
    }

    /// `containers` or `services`.
    public var name: String
    /// `overlay`: an address for each task, reached from every node. `virtual`: one for each service.
    public var kind: String
    public var subnet: IPv4Subnet
    public var used: Int
    /// `wireguard` or `none`.
    public var encryption: String
    /// The subnets of the nodes.
    public var nodes: [Node]

    public init(
        name: String, kind: String, subnet: IPv4Subnet, used: Int, encryption: String, nodes: [Node] = []
    ) {
        self.name = name
        self.kind = kind
        self.subnet = subnet
        self.used = used
        self.encryption = encryption
        self.nodes = nodes
    }
}

/// What was found on the way from each node to each other one.
public struct NetworkDoctorView: Hashable, Codable, Sendable {
    public struct Path: Hashable, Codable, Sendable {
        public var from: String
        public var to: String
        public var finding: PathFinding
        /// Nil if the path is healthy.
        public var reason: Reason?
        /// When the two last agreed on keys; nil where nothing is encrypted, or they have not.
        public var lastHandshake: Timestamp?

        public init(
            from: String, to: String, finding: PathFinding, reason: Reason?, lastHandshake: Timestamp? = nil
        ) {
            self.from = from
            self.to = to
            self.finding = finding
            self.reason = reason
            self.lastHandshake = lastHandshake
        }
    }

    /// What a node found out about its own containers' traffic.
    public struct Node: Hashable, Codable, Sendable {
        public var node: String
        /// What was tried with real packets; empty on a node without containers.
        public var tried: [String]
        /// Obstacles to traffic, with their fixes.
        public var findings: [Reason]

        public init(node: String, tried: [String], findings: [Reason]) {
            self.node = node
            self.tried = tried
            self.findings = findings
        }
    }

    /// True if all nodes responded, and all nodes and paths are healthy.
    public var healthy: Bool
    public var nodes: [Node]?
    public var paths: [Path]
    /// Nodes that could not be asked.
    public var silent: [SilentNode]

    public init(paths: [Path], silent: [SilentNode], nodes: [Node]? = nil) {
        healthy =
            silent.isEmpty && paths.allSatisfy { $0.finding == .healthy }
            && nodes?.allSatisfy { $0.findings.isEmpty } ?? true
        self.nodes = nodes
        self.paths = paths
        self.silent = silent
    }
}

/// A node that could not be asked, and why.
public struct SilentNode: Hashable, Codable, Sendable {
    public var node: String
    public var why: String

    public init(node: String, why: String) {
        self.node = node
        self.why = why
    }
}

/// Addresses in the state compared with those in the kernels.
public struct AddressCheckView: Hashable, Codable, Sendable {
    public var healthy: Bool
    /// Addresses that were compared.
    public var compared: Int
    public var findings: [AddressFinding]
    public var silent: [SilentNode]

    public init(compared: Int, findings: [AddressFinding], silent: [SilentNode]) {
        healthy = silent.isEmpty && findings.isEmpty
        self.compared = compared
        self.findings = findings
        self.silent = silent
    }
}
