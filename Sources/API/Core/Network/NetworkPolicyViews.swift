// SPDX-License-Identifier: Apache-2.0
public import Model

// Network policies, and who may call whom. Names are pinned in api-routes.md.

public struct NetworkPolicyRequest: Hashable, Codable, Sendable {
    /// `shop`, `shop/db`, `shop/db:5432`.
    public var to: String
    /// `web`, `web/api`, `namespace:ops`, `10.0.0.0/8`.
    public var from: [String]
    /// Only lifts the default isolation of projects and namespaces, and denies no caller. `to` may then be `*`.
    public var exception: Bool?

    public init(to: String, from: [String], exception: Bool? = nil) {
        self.exception = exception
        self.to = to
        self.from = from
    }
}

public struct NetworkPolicyView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    public var to: String
    public var from: [String]
    /// Who made the exception; left out for a policy.
    public var exception: NetworkPolicySpec.Exception?
    /// The deployed services that it guards.
    public var services: Int
    /// The entries of `from` that do not exist.
    public var absent: [String]?
    /// Callers in `from` that still cannot connect, because they share no network with the target.
    public var blocked: [String]?
    /// In the reply to a write: services that could connect before the policy and no longer can.
    public var shutOut: [String]?
    public var createdAt: Timestamp
    public var version: UInt64

    public init(
        name: String, namespace: String, to: String, from: [String], services: Int, absent: [String]? = nil,
        createdAt: Timestamp, version: UInt64
    ) {
        self.name = name
        self.namespace = namespace
        self.to = to
        self.from = from
        self.services = services
        self.absent = absent
        self.createdAt = createdAt
        self.version = version
    }
}

public struct EgressPolicyRequest: Hashable, Codable, Sendable {
    /// `shop`, `shop/api`.
    public var from: String
    /// `db:5432`, `shop/db`, `namespace:ops`, `192.0.2.0/24:443`.
    public var to: [String]

    public init(from: String, to: [String]) {
        self.from = from
        self.to = to
    }
}

/// Whom an app may call.
public struct EgressPolicyView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    public var from: String
    public var to: [String]
    /// The deployed services that it limits.
    public var services: Int
    /// The entries of `to` that do not exist.
    public var absent: [String]?
    public var createdAt: Timestamp
    public var version: UInt64

    public init(
        name: String, namespace: String, from: String, to: [String], services: Int, absent: [String]? = nil,
        createdAt: Timestamp, version: UInt64
    ) {
        self.name = name
        self.namespace = namespace
        self.from = from
        self.to = to
        self.services = services
        self.absent = absent
        self.createdAt = createdAt
        self.version = version
    }
}

/// What holds for apps of a namespace that no policy names.
public struct NetworkDefaultRequest: Hashable, Codable, Sendable {
    public enum Default: String, Codable, Sendable, CaseIterable { case allow, deny, `private` }

    public var `default`: Default
    /// True for outgoing connections.
    public var egress: Bool?

    public init(default: Default, egress: Bool? = nil) {
        self.default = `default`
        self.egress = egress
    }
}

/// Who may call whom.
public struct NetworkMatrixView: Hashable, Codable, Sendable {
    /// Namespaces whose default is `deny`.
    public var closedNamespaces: [String]
    /// Namespaces whose default is `allow`. The others are `private`.
    public var openNamespaces: [String]?
    /// Namespaces that deny outgoing connections by default.
    public var egressClosedNamespaces: [String]?
    /// Every service, by namespace, app and name.
    public var items: [Item]

    public init(closedNamespaces: [String], egressClosedNamespaces: [String]? = nil, items: [Item]) {
        self.closedNamespaces = closedNamespaces
        self.egressClosedNamespaces = egressClosedNamespaces
        self.items = items
    }

    public struct Item: Hashable, Codable, Sendable {
        public var namespace: String
        public var app: String
        public var service: String
        /// Services that may call it, besides itself; nil: all. The app `*` stands for a whole namespace.
        public var callers: [Caller]?
        /// Clients outside that published ports let in, as `10.0.0.0/8` or `10.0.0.0/8 to 80/tcp`; nil: all.
        public var clients: [String]?
        /// Policies, networks and defaults that refuse all others, in words.
        public var refusedBy: [String]
        /// Services that it may call, besides itself; nil: all that let it in.
        public var calls: [Caller]?
        /// Addresses outside that it reaches, as `192.0.2.0/24` or `192.0.2.0/24 to 443/tcp`; nil: all.
        public var reaches: [String]?
        /// Policies and defaults that keep it from all others, in words; nil where nothing does.
        public var limitedBy: [String]?

        public init(
            namespace: String, app: String, service: String, callers: [Caller]?, clients: [String]?,
            refusedBy: [String], calls: [Caller]? = nil, reaches: [String]? = nil, limitedBy: [String]? = nil
        ) {
            self.namespace = namespace
            self.app = app
            self.service = service
            self.callers = callers
            self.clients = clients
            self.refusedBy = refusedBy
            self.calls = calls
            self.reaches = reaches
            self.limitedBy = limitedBy
        }
    }

    /// The other end of a call.
    public struct Caller: Hashable, Codable, Sendable {
        public var namespace: String
        public var app: String
        public var service: String
        /// The only ones that are reached, as `5432/tcp`; nil: all.
        public var ports: [String]?

        public init(namespace: String, app: String, service: String, ports: [String]? = nil) {
            self.namespace = namespace
            self.app = app
            self.service = service
            self.ports = ports
        }
    }
}
