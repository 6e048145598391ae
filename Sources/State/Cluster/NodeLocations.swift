// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Where the nodes are. It leaves out their liveness, so a node that falls silent does not change it.
public struct NodeLocations: Equatable, Sendable {
    /// Their `facts`, by name.
    public private(set) var nodes: [NodeRow] = []
    /// Without the record of a machine that is still joining.
    public private(set) var book: AddressBook = AddressBook([:])
    private var keys: [NodeID: EncryptedEnd]

    /// - Parameter old: from an earlier index. Only the rows that have changed since then are decoded.
    public init(_ view: StateView, from old: (locations: NodeLocations, index: UInt64)? = nil) throws {
        keys = try view.nodeKeys()
        var rows: [NodeID: NodeRow] = [:]
        var records: [NodeID: NodeAddresses] = old?.locations.book.records ?? [:]
        for node in old?.locations.nodes ?? [] { rows[node.id] = node }
        for row in try view.db.rows("SELECT * FROM nodes WHERE changed_index >= ?", [Int64(old?.index ?? 0)]) {
            let node: NodeRow = try NodeRow(row: row).facts
            rows[node.id] = node
            // A machine's record comes before its row.
            if old != nil { records[node.id] = try? view.get(NodeAddresses.records, node.id)?.value }
        }
        for record in try view.list(NodeAddresses.records, after: old?.index ?? 0) {
            records[record.key] = record.value
        }
        nodes = try view.db.rows("SELECT id FROM nodes ORDER BY name").compactMap { rows[NodeID($0.text("id"))] }
        for node in nodes {
            book.records[node.id] = records[node.id]
            book.clusterAddresses[node.id] = IPv4Address(node.address)
        }
    }

    /// All other nodes, as the overlay of this one leads to them.
    public func remotes(of own: NodeID) -> [RemoteNode] {
        nodes.filter { $0.id != own && !$0.peerAddress.isEmpty }.compactMap { node in
            let path: PrivatePath? = book.path(from: own, to: node.id)
            guard let address = path?.remote ?? IPv4Address(node.address) else { return nil }
            var remote = RemoteNode(
                id: node.id, address: address, subnet: node.subnet, name: node.name, encrypted: keys[node.id])
            remote.source = path?.local
            return remote
        }
    }
}
