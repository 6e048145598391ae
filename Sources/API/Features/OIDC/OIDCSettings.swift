// SPDX-License-Identifier: Apache-2.0
package import Model

/// The identity provider through which people log in. Replies have the defaults filled in.
package struct OIDCProvider: Hashable, Codable, Sendable {
    package var issuer: String
    package var clientId: String
    /// Only in requests. Nil keeps the stored secret of the same issuer and client; empty removes it.
    package var clientSecret: Secret?
    /// Only in replies.
    package var hasSecret: Bool?
    /// The client of the CLI's device flow, if the provider needs another one for it.
    package var deviceClientId: String?
    /// Like `clientSecret`. The device client never uses the secret of the other client.
    package var deviceClientSecret: Secret?
    /// Only in replies.
    package var hasDeviceSecret: Bool?
    /// PEM of the certificate authorities to trust instead of the system's.
    package var ca: String?
    /// Accepts http:// for other hosts than loopback.
    package var allowHttp: Bool?
    /// A list without `openid` also gets `openid`, `profile` and `email`.
    package var scopes: [String]?
    /// Nil uses `preferred_username`, `email`, `name` or `sub`, whichever the token has first.
    package var usernameClaim: String?
    package var groupsClaim: String?
    package var mappings: [GroupMapping]
    /// The lifetime of a session.
    package var ttl: String?

    package init(issuer: String, clientId: String, mappings: [GroupMapping]) {
        self.issuer = issuer
        self.clientId = clientId
        self.mappings = mappings
    }
}

/// Gives the members of a group a role.
package struct GroupMapping: Hashable, Codable, Sendable {
    package var group: String
    package var role: APIRole
    /// Nil: all.
    package var namespace: String?

    package init(group: String, role: APIRole, namespace: String? = nil) {
        self.group = group
        self.role = role
        self.namespace = namespace
    }
}

/// Lets the jobs of a CI system exchange their OIDC tokens for API tokens.
package struct TrustRule: Hashable, Codable, Sendable {
    /// Only in replies.
    package var name: String?
    package var issuer: String
    package var audience: String
    /// A pattern for `sub`, in which `*` matches any text.
    package var subject: String?
    /// Patterns for other claims. All must match.
    package var claims: [String: String]?
    /// Nil is viewer.
    package var role: APIRole?
    /// Nil: all.
    package var namespace: String?
    /// Permissions of the role that the token does not get.
    package var without: [APIRight]?
    /// The lifetime of the API token.
    package var ttl: String?
    package var ca: String?
    package var allowHttp: Bool?

    package init(issuer: String, audience: String) {
        self.issuer = issuer
        self.audience = audience
    }

    /// The claims and their patterns, `sub` first.
    package var conditions: [(claim: String, pattern: String)] {
        let others: [(claim: String, pattern: String)] = (claims ?? [:]).sorted { $0.key < $1.key }
            .map { (claim: $0.key, pattern: $0.value) }
        guard let subject else { return others }
        return [(claim: "sub", pattern: subject)] + others
    }
}
