// SPDX-License-Identifier: Apache-2.0

/// Where requests of a web route go, and what happens to them on the way. What is nil is as it always was.
public struct WebRouteSpec: Hashable, Codable, Sendable {
    public enum HTTPS: String, Codable, Sendable, CaseIterable {
        /// Both are served; http leads to https once the certificate is one that browsers believe.
        case auto
        /// http leads to https.
        case only
        case off
    }

    /// Which replica a request comes to.
    public enum Balance: String, Codable, Sendable, CaseIterable {
        /// As with every connection to the service.
        case service
        /// The one that has the fewest requests open, of those that came by the same node.
        case leastConnections = "least-connections"
    }

    /// In the route's namespace.
    public var app: String
    public var service: String?
    /// Of the container. Nil: the one that the service publishes.
    public var port: UInt16?
    /// Its share of the requests, relative to `shares`; nil for all.
    public var weight: Int?
    /// Other services that get part of the requests.
    public var shares: [WebShare]?
    public var https: HTTPS?
    /// Name of a secret with a certificate and its key, PEM. Nil: one is made.
    public var certificate: String?
    /// The app sees `/users` where the client asked for `/api/users`.
    public var stripPath: Bool?
    /// Requests are sent there instead, with their path: `https://www.example.com`.
    public var redirect: String?
    /// All clients get a maintenance page.
    public var maintenance: Bool?
    /// How long to wait for the app's response. Default 5 min.
    public var timeoutMilliseconds: Int?
    public var bodyBytesMax: Int64?
    /// Of one client; more are refused with 429.
    public var requestsPerSecond: Int?
    /// Name of a secret with lines `name:hash`, as in a password file of crypt(3).
    public var users: String?
    /// Only clients from there; nil for all.
    public var allow: [IPSubnet]?
    /// True: it inherits neither a login nor `allow`. False: it does, even if an upgrade left it open.
    public var `public`: Bool?
    /// A browser stays with the replica that answered it first.
    public var sticky: Bool?
    /// Nil: `service`.
    public var balance: Balance?
    /// Set on requests to the app.
    public var headers: [String: String]?
    /// The URL of a service that decides whether a request may pass.
    public var forwardAuth: String?
    /// Headers of that service's answer that the app gets, in addition to the usual ones.
    public var forwardAuthHeaders: [String]?
    /// Set on responses to the client.
    public var responseHeaders: [String: String]?
    /// The proxy compresses text responses.
    public var compress: Bool?
    /// The app speaks HTTP/2 without TLS, as gRPC does.
    public var http2: Bool?
    /// The app gets the client's address by the PROXY protocol.
    public var proxyProtocol: Bool?
    /// The request log keeps query strings, which may hold secrets.
    public var logQueries: Bool?
    /// Whether the proxy creates and continues W3C traces. Nil: it does if the route has a sample rate or the cluster
    /// has a log target for traces.
    public var tracing: Bool?
    /// The fraction of new traces that are sampled, from 0 to 1. Nil is 1. A caller's decision takes precedence.
    public var traceSampleRate: Double?
    /// A replica gets no requests for a while after this many consecutive 5xx responses or timeouts.
    public var circuitBreaker: Int?

    public init(app: String, service: String? = nil, port: UInt16? = nil) {
        self.app = app
        self.service = service
        self.port = port
    }
}

extension WebRouteSpec {
    private static let headersMax = 50
    private static let allowMax = 200

    /// The lowest feature level that stores all of its fields.
    public var level: FeatureLevel {
        self.public == nil && forwardAuth == nil && responseHeaders == nil && compress == nil ? .previous : .level9
    }

    public var hasLogin: Bool { users != nil || forwardAuth != nil }

    /// The secrets that the proxy reads for the route.
    public var secretNames: [String] { [certificate, users].compactMap(\.self) }

    /// Where requests go, as in `web:80` or `web (80), web-next (20)`.
    public var targetText: String {
        if let redirect { return redirect }
        // The service of a one-service app has the app's name.
        let all: [WebShare] = goals.map {
            WebShare(app: $0.app, service: $0.service == $0.app ? nil : $0.service, port: $0.port, weight: $0.weight)
        }
        return all.count == 1 ? "\(all[0])" : all.map { "\($0) (\($0.weight))" }.joined(separator: ", ")
    }

    /// The scheme does not depend on the certificate, which is issued a moment after the route is written.
    public func url(of address: WebAddress) -> String { "\(https == .off ? "http" : "https")://\(address)" }

    /// The sample rate that the proxy applies, or nil if the route is not traced.
    public func effectiveSampleRate(hasTraceTarget: Bool) -> Double? {
        let isTraced: Bool = tracing ?? (hasTraceTarget || traceSampleRate != nil)
        return isTraced ? traceSampleRate ?? 1 : nil
    }

    /// - Throws: `invalidSpec` with every fault.
    public func validate() throws(Problem) {
        var faults = SpecFaults()
        if let fault = Validation.labelFault(app, max: 40) { faults.add("app", "\(Validation.shown(app)) \(fault)") }
        if let service, let fault = Validation.labelFault(service, max: 40) {
            faults.add("service", "\(Validation.shown(service)) \(fault)")
        }
        if port == 0 { faults.add("port", "0 is not a valid port") }
        checkShares(&faults)
        checkForwardAuth(&faults)
        if https == .off, certificate != nil { faults.add("certificate", "cannot be used while HTTPS is off") }
        if let redirect, !Self.isTarget(redirect) {
            faults.add("redirect", "\(Validation.shown(redirect)) is not a URL such as `https://www.example.com`")
        }
        if let time = timeoutMilliseconds, !(1_000...86_400_000).contains(time) {
            faults.add("timeout_milliseconds", "\(time) is not between 1 second and 24 hours")
        }
        if let bytes = bodyBytesMax, bytes < 1 { faults.add("body_bytes_max", "\(bytes) is less than 1") }
        if let rate = requestsPerSecond, !(1...1_000_000).contains(rate) {
            faults.add("requests_per_second", "\(rate) is not between 1 and 1000000")
        }
        if let rate = traceSampleRate, !(rate >= 0 && rate <= 1) {
            faults.add("trace_sample_rate", "\(rate) is not between 0 and 1")
        }
        if let errors = circuitBreaker, !(1...1_000).contains(errors) {
            faults.add("circuit_breaker", "\(errors) is not between 1 and 1000")
        }
        if let allow, allow.isEmpty || allow.count > Self.allowMax {
            faults.add("allow", "has \(plural(allow.count, "entry", "entries")), but must have 1 to \(Self.allowMax)")
        }
        Self.check(headers ?? [:], "headers", &faults)
        Self.check(responseHeaders ?? [:], "response_headers", &faults)
        if let name: String = responseHeaders?.keys.filter(Self.framesMessage).min() {
            faults.add("response_headers", "cannot set \(Validation.shown(name)): the proxy sets it")
        }
        try faults.throwIfAny(of: "the route")
    }

    private static func check(_ headers: [String: String], _ field: String, _ faults: inout SpecFaults) {
        if headers.count > headersMax { faults.add(field, "has more than \(headersMax) entries") }
        // They are part of the proxy's configuration, which each change of any route writes again.
        if headers.map({ $0.key.utf8.count + $0.value.utf8.count }).reduce(0, +) > 16_384 {
            faults.add(field, "have more than 16384 bytes together")
        }
        for (name, value) in headers.sorted(by: { $0.key < $1.key }) {
            if !isHeaderName(name[...]) { faults.add(field, "\(Validation.shown(name)) is not a valid header name") }
            if value.utf8.count > 4_000 || value.unicodeScalars.contains(where: Validation.isControl) {
                faults.add(field, "the value of \(Validation.shown(name)) is too long or contains control characters")
            }
        }
    }

    static func isHeaderName(_ name: Substring) -> Bool {
        (1...100).contains(name.utf8.count)
            && name.utf8.allSatisfy { $0.isASCIILetterOrDigit || "-_".utf8.contains($0) }
    }

    private static func framesMessage(_ header: String) -> Bool {
        ["content-length", "transfer-encoding", "connection"].contains(header.lowercased())
    }

    private func checkForwardAuth(_ faults: inout SpecFaults) {
        let names: [String] = forwardAuthHeaders ?? []
        Self.check(Dictionary(names.map { ($0, "") }) { $1 }, "forward_auth_headers", &faults)
        if names.count > Self.headersMax || names.contains(where: Self.framesMessage) {
            faults.add("forward_auth_headers", "must name at most \(Self.headersMax) headers that describe the user")
        }
        guard let forwardAuth else {
            if forwardAuthHeaders != nil { faults.add("forward_auth_headers", "requires `forward_auth`") }
            return
        }
        guard let location: ForwardAuth.Location = ForwardAuth.Location(forwardAuth) else {
            return faults.add(
                "forward_auth", "\(Validation.shown(forwardAuth)) is not a URL such as `http://login:4180/`")
        }
        if location.isHTTPS, location.isInternal {
            faults.add(
                "forward_auth", "must use http:// for a service of the cluster, which has no trusted certificate")
        }
    }

    /// Without a path of its own it keeps that of the request.
    private static func isTarget(_ text: String) -> Bool {
        guard let scheme = ["https://", "http://"].first(where: { text.hasPrefix($0) }), text.utf8.count <= 1_000 else {
            return false
        }
        let rest = text.dropFirst(scheme.count)
        return !rest.isEmpty && !rest.hasPrefix("/")
            && rest.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && !"\"'\\`%{}<>|^#?".utf8.contains($0) }
    }
}

extension UInt8 {
    fileprivate var isASCIILetterOrDigit: Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self) || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(self)
            || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self)
    }
}
