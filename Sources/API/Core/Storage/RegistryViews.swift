// SPDX-License-Identifier: Apache-2.0
public import Model

// Logins of registries. Names are pinned in api-routes.md.

/// `PUT /v1/registries/{registry}`
public struct RegistryLoginRequest: Hashable, Codable, Sendable {
    /// `<token>` where the password is an identity token.
    public var username: String
    public var password: Secret
    /// Keeps a stored login that the registry still accepts, and fails with `conflict` then.
    public var keepsValid: Bool?

    public init(username: String, password: Secret) {
        self.username = username
        self.password = password
    }
}

/// A login without its secret.
public struct RegistryLoginView: Hashable, Codable, Sendable {
    public var registry: String
    public var username: String
    public var version: UInt64
    /// The namespace that owns the login; nil for one that the cluster shares.
    public var namespace: String?

    public init(registry: String, username: String, version: UInt64) {
        self.registry = registry
        self.username = username
        self.version = version
    }
}
