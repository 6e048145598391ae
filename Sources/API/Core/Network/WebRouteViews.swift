// SPDX-License-Identifier: Apache-2.0
public import Model

// Web routes and their certificates. Names are pinned in api-routes.md.

/// A web route and how it is: what it was given beside what came of it.
public struct WebRouteView: Hashable, Sendable {
    public enum State: String, Codable, Sendable, CaseIterable {
        case ready
        /// Nothing answers behind it yet.
        case waiting
        /// Requests do not come through, or not as they should.
        case failing
    }

    public enum TraceState: String, Codable, Sendable, CaseIterable {
        /// Apps receive `traceparent`, but the cluster has no log target for the route's spans.
        case propagating
        case exporting
    }

    public var domain: String
    public var path: String
    /// The headers that requests must have, as after the `#` of its name.
    public var match: String?
    public var namespace: String
    public var spec: WebRouteSpec
    public var url: String
    public var state: State
    public var reason: Reason?
    /// Who made its certificate: `local`, `acme`, `given`; nil without https.
    public var certificateSource: String?
    public var certificateEndsAt: Timestamp?
    /// Why the public CA is not used.
    public var certificateReason: Reason?
    /// Why browsers reject the certificate of `url`, with the missing step.
    public var certificateWarning: Reason?
    /// `propagating` without a log target for traces. Nil if the route is not traced.
    public var traceState: TraceState?
    /// True if the route is part of its app's release; nil for a route that was created manually.
    public var declared: Bool?
    /// The login and the address list that it gets from other routes.
    public var inherited: RouteAccess?
    /// Settings that are allowed but rarely intended. Only a response about one route has them.
    public var warnings: [String]?
    public var createdAt: Timestamp
    public var version: UInt64

    public init(
        address: WebAddress, namespace: String, spec: WebRouteSpec, url: String, state: State, reason: Reason?,
        certificateSource: String?, certificateEndsAt: Timestamp?, createdAt: Timestamp, version: UInt64
    ) {
        domain = address.domain
        path = address.path
        match = address.match?.description
        self.namespace = namespace
        self.spec = spec
        self.url = url
        self.state = state
        self.reason = reason
        self.certificateSource = certificateSource
        self.certificateEndsAt = certificateEndsAt
        self.createdAt = createdAt
        self.version = version
    }

    public var address: WebAddress { WebAddress(domain: domain, path: match.map { "\(path)#\($0)" } ?? path) }
}

/// One object in JSON: the names of the spec stand beside those of the route.
extension WebRouteView: Codable {
    private enum Key: String, CodingKey {
        case domain, path, match, namespace, url, state, reason, certificateSource, certificateEndsAt
        case certificateReason, certificateWarning, traceState, declared, inherited, warnings, createdAt, version
    }

    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: Key.self)
        domain = try values.decode(String.self, forKey: .domain)
        path = try values.decode(String.self, forKey: .path)
        match = try values.decodeIfPresent(String.self, forKey: .match)
        namespace = try values.decode(String.self, forKey: .namespace)
        spec = try WebRouteSpec(from: decoder)
        url = try values.decode(String.self, forKey: .url)
        state = try values.decode(State.self, forKey: .state)
        reason = try values.decodeIfPresent(Reason.self, forKey: .reason)
        certificateSource = try values.decodeIfPresent(String.self, forKey: .certificateSource)
        certificateEndsAt = try values.decodeIfPresent(Timestamp.self, forKey: .certificateEndsAt)
        certificateReason = try values.decodeIfPresent(Reason.self, forKey: .certificateReason)
        certificateWarning = try values.decodeIfPresent(Reason.self, forKey: .certificateWarning)
        traceState = try values.decodeIfPresent(TraceState.self, forKey: .traceState)
        declared = try values.decodeIfPresent(Bool.self, forKey: .declared)
        inherited = try values.decodeIfPresent(RouteAccess.self, forKey: .inherited)
        warnings = try values.decodeIfPresent([String].self, forKey: .warnings)
        createdAt = try values.decode(Timestamp.self, forKey: .createdAt)
        version = try values.decode(UInt64.self, forKey: .version)
    }

    public func encode(to encoder: any Encoder) throws {
        try spec.encode(to: encoder)
        var values = encoder.container(keyedBy: Key.self)
        try values.encode(domain, forKey: .domain)
        try values.encode(path, forKey: .path)
        try values.encodeIfPresent(match, forKey: .match)
        try values.encode(namespace, forKey: .namespace)
        try values.encode(url, forKey: .url)
        try values.encode(state, forKey: .state)
        try values.encodeIfPresent(reason, forKey: .reason)
        try values.encodeIfPresent(certificateSource, forKey: .certificateSource)
        try values.encodeIfPresent(certificateEndsAt, forKey: .certificateEndsAt)
        try values.encodeIfPresent(certificateReason, forKey: .certificateReason)
        try values.encodeIfPresent(certificateWarning, forKey: .certificateWarning)
        try values.encodeIfPresent(traceState, forKey: .traceState)
        try values.encodeIfPresent(declared, forKey: .declared)
        try values.encodeIfPresent(inherited, forKey: .inherited)
        try values.encodeIfPresent(warnings, forKey: .warnings)
        try values.encode(createdAt, forKey: .createdAt)
        try values.encode(version, forKey: .version)
    }
}

/// What `GET /v1/route-checks/{route}` found out by trying.
public struct WebRouteCheckView: Hashable, Codable, Sendable {
    public struct Step: Hashable, Codable, Sendable, Advising {
        /// What was looked at, in words.
        public var what: String
        public var passed: Bool
        /// What was found, or what is wrong.
        public var detail: String
        public var hint: String?
        /// The commands in `hint`, as data.
        public var actions: [FixAction]?

        public init(_ what: String, passed: Bool, _ detail: String, hint: String? = nil) {
            self.what = what
            self.passed = passed
            self.detail = detail
            self.hint = hint
        }

        public init(_ what: String, passed: Bool, _ detail: String, advice: Hint?) {
            self.init(what, passed: passed, detail)
            self.advice = advice
        }
    }

    public var route: WebRouteView
    public var steps: [Step]

    public init(route: WebRouteView, steps: [Step]) {
        self.route = route
        self.steps = steps
    }
}

/// `GET /v1/app-domains/{name}`
public struct AppDomainView: Hashable, Codable, Sendable {
    /// The name below the cluster domain that the app has, or that is free for it.
    public var domain: String

    public init(domain: String) { self.domain = domain }
}

/// `GET /v1/domain-checks/{name}`
public struct DomainCheckView: Hashable, Codable, Sendable {
    /// The addresses to which the domain resolves on this node.
    public var addresses: [String]
    /// Whether one of them is the address of a node.
    public var reachesNode: Bool
    /// The addresses of up to three nodes, for a DNS record. They are public ones, if any node has one.
    public var nodeAddresses: [String]
    /// True if no node knows a public address. Behind NAT, a domain is then correct although it names no node.
    public var lacksPublicAddress: Bool?

    public init(addresses: [String], reachesNode: Bool, nodeAddresses: [String]) {
        (self.addresses, self.reachesNode, self.nodeAddresses) = (addresses, reachesNode, nodeAddresses)
    }
}

/// The authority of the cluster for names that no public one knows: `GET /v1/certificate-authority`.
public struct WebAuthorityView: Hashable, Codable, Sendable {
    public var acme: ACMESettings?
    /// The cluster's CA as PEM, for browsers; nil before the first certificate.
    public var localAuthority: String?

    public init(acme: ACMESettings?, localAuthority: String?) {
        self.acme = acme
        self.localAuthority = localAuthority
    }
}
