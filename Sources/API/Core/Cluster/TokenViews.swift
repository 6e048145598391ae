// SPDX-License-Identifier: Apache-2.0
public import Model

// Who may use the API. Names are pinned in api-routes.md.

/// `POST /v1/tokens`.
public struct APITokenRequest: Hashable, Codable, Sendable {
    /// A label, such as its holder.
    public var name: String?
    /// viewer, operator or admin; nil is viewer.
    public var role: String?
    /// Nil: good for all namespaces.
    public var namespace: String?
    /// For example `30d`; nil is 90 days.
    public var ttl: String?
    /// Permissions to remove: exec, secret, forward.
    public var without: [String]?
    /// How often the holder must renew the token's secret, for example `30d`. Nil: never.
    public var rotate: String?

    public init(
        name: String? = nil, role: String? = nil, namespace: String? = nil, ttl: String? = nil,
        without: [String]? = nil
    ) {
        self.name = name
        self.role = role
        self.namespace = namespace
        self.ttl = ttl
        self.without = without
    }
}

public struct APITokenView: Hashable, Codable, Sendable {
    public var id: String
    public var name: String
    /// viewer, operator or admin.
    public var role: String
    /// Nil: all.
    public var namespace: String?
    /// The permissions of its role that it lacks.
    public var without: [APIRight]?
    public var createdAt: Timestamp
    public var expiresAt: Timestamp
    /// Only in the reply to its creation or rotation: it cannot be shown again.
    public var token: String?
    /// `host:port` of the API. Only at its creation, like the CA's digest.
    public var addresses: [String]?
    public var authorityDigest: String?
    /// How often the holder must renew the secret, and when that is next due.
    public var rotate: String?
    public var renewAt: Timestamp?
    /// When the secret was last replaced, and when the previous secret stops working.
    public var rotatedAt: Timestamp?
    public var previousExpiresAt: Timestamp?
    /// For a session of single sign-on: `provider`, or `trust:NAME` for a trust rule.
    public var session: String?

    public init(
        id: String, name: String, role: String, namespace: String?, createdAt: Timestamp, expiresAt: Timestamp,
        token: String? = nil, addresses: [String]? = nil, authorityDigest: String? = nil
    ) {
        self.id = id
        self.name = name
        self.role = role
        self.namespace = namespace
        self.createdAt = createdAt
        self.expiresAt = expiresAt
        self.token = token
        self.addresses = addresses
        self.authorityDigest = authorityDigest
    }
}

/// `POST /v1/tokens/{id}/rotate`.
public struct TokenRotateRequest: Hashable, Codable, Sendable {
    /// How long the previous secret keeps working, up to `30d`. Nil is one hour.
    public var grace: String?

    public init(grace: String? = nil) { self.grace = grace }
}

/// `POST /v1/whoami/renew`.
public struct TokenRenewRequest: Hashable, Codable, Sendable {
    /// The part of the new token after `hm_ID_`: 32 random characters. The caller chooses it, so a lost reply loses
    /// nothing and the request is safe to repeat.
    public var secret: Secret
    /// How long the previous secret keeps working. Nil is the token's period but at most a day, else one hour.
    public var grace: String?

    public init(secret: Secret, grace: String? = nil) {
        self.secret = secret
        self.grace = grace
    }
}

/// `GET /v1/whoami`.
public struct IdentityView: Hashable, Codable, Sendable {
    /// Of a container that shows its own token.
    public static let containerKind = "task"

    /// socket, certificate, token or task.
    public var kind: String
    /// Of the token, the node or the container's app; `root` on the socket.
    public var name: String
    public var token: String?
    public var role: String
    /// Nil: all.
    public var namespace: String?
    /// The permissions of its role that the token lacks.
    public var without: [APIRight]?
    public var expiresAt: Timestamp?
    /// The node that answers.
    public var node: String?
    /// For a session of single sign-on: `provider`, or `trust:NAME` for a trust rule.
    public var session: String?
    /// With `?endpoints=true`: the endpoints that the caller may use, such as `PUT /v1/apps/{name}`.
    public var endpoints: [String]?

    public init(
        kind: String, name: String, token: String? = nil, role: String, namespace: String? = nil,
        expiresAt: Timestamp? = nil, node: String? = nil
    ) {
        self.kind = kind
        self.name = name
        self.token = token
        self.role = role
        self.namespace = namespace
        self.expiresAt = expiresAt
        self.node = node
    }
}

/// `GET /v1/can-i`.
public struct PermissionView: Hashable, Codable, Sendable {
    public var allowed: Bool
    /// Why the caller is denied.
    public var reason: String?
    public var hint: String?

    public init(allowed: Bool, reason: String? = nil, hint: String? = nil) {
        self.allowed = allowed
        self.reason = reason
        self.hint = hint
    }
}
