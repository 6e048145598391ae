// SPDX-License-Identifier: Apache-2.0
public import Model

/// The addresses that a node has besides its cluster address, and its MTU. The record's name is the node's ID.
public struct NodeAddresses: Hashable, Codable, Sendable {
    public static let records: RecordType<NodeID, NodeAddresses> = RecordType(
        "node_addresses", coding: .snakeCase, owner: { .node($0) })
    /// For each list of addresses.
    public static let addressesMax: Int = 4

    /// The machine's own addresses at which it accepts other nodes. The first is its cluster address, or the one to
    /// which NAT maps that.
    public var local: [IPv4Address] = []
    /// The public addresses that the node has found itself.
    public var detectedPublic: [IPAddress] = []
    /// The public addresses that a user has set. They replace the detected ones.
    public var chosenPublic: [IPAddress] = []
    /// In bytes, the smallest of the interfaces through which it reaches other nodes.
    public var mtu: Int?
    /// The paths that this node has tested, and that `networks` does not imply. One node of a pair records it.
    public var paths: [PrivatePath] = []
    /// The private networks that `local` of each entry is on. Another node and its address name a network.
    public var networks: [PrivatePath]?
    /// The paths that `networks` implies, but that have failed a test.
    public var failed: [PrivatePath]?

    public init() {}
}

/// Two addresses at which a pair of nodes reach each other, instead of their cluster addresses.
public struct PrivatePath: Hashable, Codable, Sendable {
    /// The other node.
    public var node: NodeID
    public var local: IPv4Address
    public var remote: IPv4Address

    public init(node: NodeID, local: IPv4Address, remote: IPv4Address) {
        self.node = node
        self.local = local
        self.remote = remote
    }
}

/// The address records of all nodes. Pure.
public struct AddressBook: Hashable, Sendable {
    /// Leaves 576 bytes after encryption. A node with less has no overlay, and must not take it from the others.
    private static let mtuMin: Int = 686

    public var records: [NodeID: NodeAddresses]
    public var clusterAddresses: [NodeID: IPv4Address] = [:]

    public init(_ records: [NodeID: NodeAddresses]) { self.records = records }

    /// The smallest MTU of all nodes; nil if none has reported one.
    public var mtu: Int? { records.values.compactMap(\.mtu).filter { $0 >= Self.mtuMin }.min() }

    /// Both nodes get the same path, so each sends from the address that the other accepts.
    /// - Returns: nil if they use their cluster addresses.
    public func path(from own: NodeID, to other: NodeID) -> PrivatePath? {
        guard let here = records[own], let there = records[other] else { return nil }
        let ours: [PrivatePath] = here.paths.filter { $0.node == other }
        let theirs: [PrivatePath] = there.paths.filter { $0.node == own }.map {
            PrivatePath(node: other, local: $0.remote, remote: $0.local)
        }
        let ordered: [PrivatePath] = own < other ? ours + theirs : theirs + ours
        return ordered.first { here.local.contains($0.local) && there.local.contains($0.remote) }
            ?? impliedPath(from: own, to: other)
    }

    public func paths(from own: NodeID) -> [PrivatePath] {
        records.keys.sorted().compactMap { path(from: own, to: $0) }
    }

    /// The node's row, with the addresses at which the node `own` reaches it. NAT may not lead back to the sender.
    public func row(_ node: NodeRow, seenFrom own: NodeID) -> NodeRow {
        let address: IPv4Address? = node.id == own ? records[own]?.local.first : path(from: own, to: node.id)?.remote
        guard let host = address?.description else { return node }
        var row: NodeRow = node
        row.address = host
        for field in [\NodeRow.peerAddress, \.apiAddress] {
            guard let colon = node[keyPath: field].lastIndex(of: ":") else { continue }
            row[keyPath: field] = host + node[keyPath: field][colon...]
        }
        return row
    }

    /// Adds what the other nodes require of this node's end of the overlay.
    public func adjust(_ end: OverlayEnd, of own: NodeID) -> OverlayEnd {
        var adjusted: OverlayEnd = end
        adjusted.mtuLimit = mtu
        adjusted.usesSeveralAddresses = paths(from: own).contains { $0.local != end.address }
        return adjusted
    }

    /// IPv4 first; empty if none is known.
    public func publicAddresses(of node: NodeRow) -> [IPAddress] {
        let record: NodeAddresses = records[node.id] ?? NodeAddresses()
        guard record.chosenPublic.isEmpty else { return record.chosenPublic.sorted() }
        guard let address = IPAddress(node.address), address.isPublic else { return record.detectedPublic.sorted() }
        return [address] + record.detectedPublic.filter { $0.v4 == nil }
    }

    /// The host for a URL that leads to the node.
    public func publicHost(of node: NodeRow) -> String { publicAddresses(of: node).first?.host ?? node.address }
}

extension StateView {
    public func addressBook() throws -> AddressBook { try NodeLocations(self).book }

    /// All nodes, with the addresses at which the node `own` reaches them.
    public func nodes(seenFrom own: NodeID) throws -> [NodeRow] {
        let book: AddressBook = try addressBook()
        return try nodes().map { book.row($0, seenFrom: own) }
    }

    /// For one node. Use `addressBook` for several.
    public func publicAddresses(of node: NodeRow) throws -> [IPAddress] {
        try addressBook(of: node.id).publicAddresses(of: node)
    }

    public func publicHost(of node: NodeRow) throws -> String { try addressBook(of: node.id).publicHost(of: node) }

    private func addressBook(of node: NodeID) throws -> AddressBook {
        AddressBook(try get(NodeAddresses.records, node).map { [node: $0.value] } ?? [:])
    }
}
