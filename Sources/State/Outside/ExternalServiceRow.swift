// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A name of the cluster that leads to something outside of it.
public struct ExternalServiceRow: Hashable, Sendable {
    public var key: ObjectKey
    public var place: ExternalPlace
    public var version: UInt64
    public var createdAt: Timestamp

    public init(key: ObjectKey, place: ExternalPlace, version: UInt64 = 0, createdAt: Timestamp) {
        self.key = key
        self.place = place
        self.version = version
        self.createdAt = createdAt
    }

    init(row: Row) throws {
        self.init(
            key: ObjectKey(namespace: row.text("namespace"), name: row.text("name")),
            place: try ExternalPlace(row.text("place")), version: row.index("version"),
            createdAt: row.time("created_at"))
    }
}

public struct PutExternalService: Hashable, Codable, Sendable {
    public var service: ObjectKey
    public var place: ExternalPlace

    public init(service: ObjectKey, place: ExternalPlace) {
        self.service = service
        self.place = place
    }
}

public struct ExternalServiceChange: Hashable, Codable, Sendable {
    public var service: ObjectKey
    public init(service: ObjectKey) { self.service = service }
}

enum ExternalServiceTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS external_services (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            place TEXT NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("external_services", "namespace, name")]
}

extension StateView {
    /// By namespace and name.
    /// - Parameter namespace: nil for all.
    public func externalServices(namespace: String? = nil) throws -> [ExternalServiceRow] {
        try db.rows(
            "SELECT * FROM external_services WHERE \(equalsUnlessNull("namespace")) ORDER BY namespace, name",
            [namespace]
        ).map(ExternalServiceRow.init)
    }

    public func externalService(_ key: ObjectKey) throws -> ExternalServiceRow? {
        try db.row(
            "SELECT * FROM external_services WHERE namespace = ? AND name = ?", [key.namespace, key.name]
        ).map(ExternalServiceRow.init)
    }
}
