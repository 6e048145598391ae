// SPDX-License-Identifier: Apache-2.0

/// The rights with which stored work runs later: those of the caller who stored it.
///
/// Only the daemon creates one. It is no part of a spec or a rule, so a request cannot bring one.
public struct StoredGrant: Hashable, Codable, Sendable {
    /// The kind and name of the caller, as the audit log shows them.
    public var kind: String
    public var name: String
    public var role: APIRole
    /// Nil for all namespaces.
    public var namespace: String?
    /// The permissions of the role that the caller lacks; nil for none.
    public var without: [APIRight]?
    /// The ID of the API token that must remain valid; nil if the grant does not end with a token.
    public var token: String?
    /// The identity provider or trust rule that must remain; nil unless the caller used single sign-on.
    public var login: String?
    /// The settings of that provider or rule that admitted the caller. Only single sign-on interprets them.
    public var terms: [String]?

    public init(kind: String, name: String, role: APIRole, namespace: String? = nil) {
        self.kind = kind
        self.name = name
        self.role = role
        self.namespace = namespace
    }

    /// Whether this grant reaches a namespace or has a permission that the other does not.
    public func exceeds(_ other: StoredGrant) -> Bool {
        if let limit = other.namespace, namespace != limit { return true }
        return !Set(other.without ?? []).isSubset(of: without ?? [])
    }
}
