// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// What nodes encrypt with for one another.
extension Applier {
    func recordNodeKey(_ change: RecordNodeKey) throws -> Applied.Outcome {
        let view = StateView(db: db)
        guard let node = try view.node(change.node) else { return .refused(Self.noNode(change.node)) }
        guard try view.nodeKeys()[node.id] != change.end else { return .done(.unchanged) }
        let key = change.end.key.description
        // What is for one of them would reach the other.
        let owner = try db.row(
            "SELECT node FROM node_keys WHERE public_key = ? AND node != ? ORDER BY node LIMIT 1", [key, node.id.raw])
        if let owner {
            let ownerName = try view.node(NodeID(owner.text("node")))?.name ?? owner.text("node")
            return .refused(
                Problem(
                    .conflict,
                    "nodes `\(ownerName)` and `\(node.name)` have the same encryption key",
                    hint: "one node has a copy of the other's data directory: empty that directory and join "
                        + "the node again"))
        }
        try db.run(
            "INSERT OR REPLACE INTO node_keys VALUES (?, ?, ?)", [node.id.raw, key, Int(change.end.port)])
        // The version of the node that the event names.
        try db.run("UPDATE nodes SET changed_index = ? WHERE id = ?", [version, node.id.raw])
        note(.node, "", node.name, .updated)
        touched.nodes = true
        return .done(.changed)
    }

    func forgetKey(of node: NodeID) throws {
        try db.run("DELETE FROM node_keys WHERE node = ?", [node.raw])
    }
}
