// SPDX-License-Identifier: Apache-2.0

/// The rights with which stored work runs later: those of the caller who stored it.
///
/// Only the daemon may set one. Validation rejects a grant in a request.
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

    public init(kind: String, name: String, role: APIRole, namespace: String? = nil) {
        self.kind = kind
        self.name = name
        self.role = role
        self.namespace = namespace
    }
}
