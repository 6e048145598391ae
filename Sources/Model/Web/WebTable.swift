// SPDX-License-Identifier: Apache-2.0

/// All that a node's web proxy serves, as one value.
public struct WebTable: Hashable, Sendable {
    /// Sorted by address.
    public var targets: [WebTarget]
    /// By the domain each is for.
    public var certificates: [String: SecretBytes]
    /// Answers those who ask, for an authority, whether a domain leads here. Nil: nobody does.
    public var accountThumbprint: String?
    /// Who is believed when it says for whom it asks.
    public var fronts: WebFronts
    /// A name that no wildcard route may answer for.
    public var reservedHost: String?
    /// The proxy answers this path itself on every domain, which shows that a request has reached this cluster.
    public var checkPath: String?

    /// Only that answer has this header.
    public static let checkHeader: String = "Hivemind-Check"

    public init(
        targets: [WebTarget] = [], certificates: [String: SecretBytes] = [:], accountThumbprint: String? = nil,
        fronts: WebFronts = WebFronts()
    ) {
        self.targets = targets
        self.certificates = certificates
        self.accountThumbprint = accountThumbprint
        self.fronts = fronts
    }

    /// Below the data directory. Only the proxy can reach it: its parent is closed to other users, and the proxy has
    /// the socket's folder as its root directory.
    public static let daemonSocket: (folder: String, name: String) = ("web/ui", "api.sock")

    public static let empty = WebTable()
    public var isEmpty: Bool { targets.isEmpty }
}

public struct WebTarget: Hashable, Sendable {
    /// Where one of several services answers that share the requests.
    public struct Share: Hashable, Sendable {
        /// None: nobody could answer there now, and the others get its part.
        public var servers: [IPv4Address]
        public var port: UInt16
        public var weight: Int

        public init(servers: [IPv4Address], port: UInt16, weight: Int) {
            self.servers = servers
            self.port = port
            self.weight = weight
        }
    }

    public var address: WebAddress
    public var spec: WebRouteSpec
    /// The service's VIP, or its endpoints where the proxy chooses among them or there is no VIP. None: nobody could answer.
    public var servers: [IPv4Address]
    /// Of the container.
    public var port: UInt16
    /// In the order of the spec's `goals`; empty where the route's own service gets all requests.
    public var shares: [Share] = []
    /// http leads to https.
    public var isSecured: Bool
    /// The service may have no replica until it is asked for: requests wait for one.
    public var maySleep = false
    /// It has the network of its nodes, and the route for itself: there is no address of it while it sleeps.
    public var isOnNodes = false
    /// A service of it keeps each client with one replica. The proxy has to see to that: the kernel knows only the proxy's address.
    public var isBySource = false
    /// A request that one replica fails to answer can be sent to another.
    public var hasSeveralReplicas: Bool = false
    /// The fraction of new traces that are sampled. Nil: the proxy leaves trace headers unchanged.
    public var traceSampleRate: Double?
    /// The routes of a namespace share a limit on password checks.
    public var namespace: String = ObjectKey.defaultNamespace
    /// Lines `name:hash`; nil: nobody is asked who he is.
    public var users: SecretBytes?
    /// The route's own or inherited login service.
    public var forwardAuth: ForwardAuth?
    /// Nil if that is no service of the cluster, or if it has no address.
    public var forwardAuthServer: IPv4Address?
    /// The headers that the app trusts, because one of its routes has a login service. No visitor may send them.
    public var trustedHeaders: [String] = []
    /// The requests go to this node's daemon, at `WebTable.daemonSocket`, instead of to `servers`.
    public var isDaemon: Bool = false

    public init(
        address: WebAddress, spec: WebRouteSpec, servers: [IPv4Address], port: UInt16, isSecured: Bool = false,
        users: SecretBytes? = nil
    ) {
        self.address = address
        self.spec = spec
        self.servers = servers
        self.port = port
        self.isSecured = isSecured
        self.users = users
    }
}

/// Where a node's web proxy listens.
public struct WebPorts: Hashable, Sendable {
    public var http: UInt16
    public var https: UInt16

    public init(http: UInt16 = 80, https: UInt16 = 443) {
        self.http = http
        self.https = https
    }
}
