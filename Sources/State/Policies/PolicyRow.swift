// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// A stored network or egress policy. Their tables have the same columns.
public struct PolicyRow<Spec: Decodable & Hashable & Sendable>: Hashable, Sendable {
    public var key: ObjectKey
    public var spec: Spec
    public var version: UInt64
    public var createdAt: Timestamp

    public init(key: ObjectKey, spec: Spec, version: UInt64 = 0, createdAt: Timestamp) {
        self.key = key
        self.spec = spec
        self.version = version
        self.createdAt = createdAt
    }

    init(row: Row) throws {
        self.init(
            key: ObjectKey(namespace: row.text("namespace"), name: row.text("name")),
            spec: try JSON.decodeExact(Spec.self, from: Data(row.text("spec").utf8)),
            version: row.index("version"), createdAt: row.time("created_at"))
    }
}
