// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// What others are to encrypt with for a node, in place of what it said before.
public struct RecordNodeKey: Hashable, Codable, Sendable {
    public var node: NodeID
    public var end: EncryptedEnd

    public init(node: NodeID, end: EncryptedEnd) {
        self.node = node
        self.end = end
    }
}

enum NodeKeyTable {
    static let statements = """
        -- For WireGuard.
        CREATE TABLE IF NOT EXISTS node_keys (
            node TEXT PRIMARY KEY,
            public_key TEXT NOT NULL,
            port INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("node_keys", "node")]
}

extension StateView {
    /// Of nodes that have said it; none where nothing is encrypted.
    public func nodeKeys() throws -> [NodeID: EncryptedEnd] {
        var keys: [NodeID: EncryptedEnd] = [:]
        for row in try db.rows("SELECT node, public_key, port FROM node_keys ORDER BY node") {
            guard let key = TrafficKey(row.text("public_key")), let port = UInt16(exactly: row.integer("port")) else {
                throw CorruptRow("node_keys", row.text("node"))
            }
            keys[NodeID(row.text("node"))] = EncryptedEnd(key: key, port: port)
        }
        return keys
    }

    public func remoteNodes(of own: NodeID) throws -> [RemoteNode] { try NodeLocations(self).remotes(of: own) }
}
