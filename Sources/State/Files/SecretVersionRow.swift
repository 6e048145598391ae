// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// One version of a secret. What it says is ciphertext: the voters hold what opens it.
public struct SecretVersionRow: Hashable, Sendable {
    public var key: ObjectKey
    public var version: UInt64
    /// Of Base64.
    public var sealedData: String
    public var createdAt: Timestamp
}

extension SecretVersionRow {
    init(row: Row) {
        self.init(
            key: ObjectKey(namespace: row.text("namespace"), name: row.text("name")), version: row.index("version"),
            sealedData: row.text("sealed_data"), createdAt: row.time("created_at"))
    }
}

extension StateView {
    /// By name, without what is sealed.
    /// - Parameter name: nil for all.
    public func secrets(namespace: String?, name: String? = nil) throws -> [SecretView] {
        let uses = try FileUse.all(.secret, namespace: namespace, db)
        let rows = try db.rows(
            """
            SELECT namespace, name, version, created_at FROM secret_versions
            WHERE \(equalsUnlessNull("namespace")) AND name = coalesce(?, name)
            ORDER BY namespace, name, version DESC
            """, [namespace, name])
        var secrets: [SecretView] = []
        for row in rows {
            let (namespace, name, version) = (row.text("namespace"), row.text("name"), row.index("version"))
            if secrets.last?.name != name || secrets.last?.namespace != namespace {
                secrets.append(
                    SecretView(
                        name: name, namespace: namespace, version: version, updatedAt: row.time("created_at"),
                        usedBy: Self.apps(uses.filter { $0.app.namespace == namespace && $0.name == name }),
                        versions: []))
            }
            let users = uses.filter { $0.app.namespace == namespace && $0.name == name && $0.version == version }
            secrets[secrets.count - 1].versions.append(
                SecretView.Version(version: version, createdAt: row.time("created_at"), usedBy: Self.apps(users)))
        }
        return secrets
    }

    private static func apps(_ uses: [FileUse]) -> [String] { Set(uses.map(\.app.name)).sorted() }

    public func secret(_ key: ObjectKey, version: UInt64) throws -> SecretVersionRow? {
        return try db.row(
            "SELECT * FROM secret_versions WHERE namespace = ? AND name = ? AND version = ?",
            [key.namespace, key.name, Int64(bitPattern: version)]
        ).map(SecretVersionRow.init)
    }

    /// What a config said in a version that containers were given.
    public func config(_ key: ObjectKey, version: UInt64) throws -> String? {
        return try db.row(
            "SELECT data FROM config_versions WHERE namespace = ? AND name = ? AND version = ?",
            [key.namespace, key.name, Int64(bitPattern: version)])?.text("data")
    }
}
