// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// The login of a registry. Its secret is ciphertext: the voters hold what opens it.
public struct RegistryLoginRow: Hashable, Codable, Sendable {
    /// Canonical name, or a `ScopedName` of it for the login of a namespace.
    public var registry: String
    /// Of `RegistryLogin`.
    public var username: String
    /// Base64.
    public var sealedSecret: String
    /// Index of the last change, given by the state.
    public var version: UInt64

    public init(registry: String, username: String, sealedSecret: String, version: UInt64 = 0) {
        self.registry = registry
        self.username = username
        self.sealedSecret = sealedSecret
        self.version = version
    }
}

extension RegistryLoginRow {
    init(row: Row) {
        self.init(
            registry: row.text("registry"), username: row.text("username"), sealedSecret: row.text("sealed_secret"),
            version: row.index("version"))
    }
}

extension StateView {
    /// By name.
    public func registryLogins() throws -> [RegistryLoginRow] {
        try db.rows("SELECT * FROM registry_logins ORDER BY registry").map(RegistryLoginRow.init)
    }

    public func registryLogin(_ registry: String) throws -> RegistryLoginRow? {
        try db.row("SELECT * FROM registry_logins WHERE registry = ?", [registry]).map(RegistryLoginRow.init)
    }
}
