// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials

/// What a log target speaks, as the scheme of its address says it.
public enum LogProtocol: String, Hashable, Codable, Sendable, CaseIterable {
    /// RFC 5424 over TCP, each message with its length before it (RFC 6587).
    case syslog
    /// The same over UDP: one message a datagram, and nobody says whether it came.
    case syslogUDP = "syslog+udp"
    case syslogTLS = "syslog+tls"
    /// Loki's push API.
    case loki = "loki+http"
    case lokiTLS = "loki+https"
    /// OTLP/HTTP with JSON.
    case otlp = "otlp+http"
    case otlpTLS = "otlp+https"

    /// What every one of its addresses ends with; nil where there are no paths.
    public var path: String? {
        switch self {
        case .syslog, .syslogUDP, .syslogTLS: nil
        case .loki, .lokiTLS: "/loki/api/v1/push"
        case .otlp, .otlpTLS: "/v1/logs"
        }
    }

    /// Where the same server takes traces; nil for what has none.
    public var tracesPath: String? { self == .otlp || self == .otlpTLS ? "/v1/traces" : nil }

    private var defaultPort: Int {
        switch self {
        case .syslog, .syslogUDP: 514
        case .syslogTLS: 6514
        case .loki: 3100
        case .otlp: 4318
        case .lokiTLS, .otlpTLS: 443
        }
    }

    fileprivate func port(_ given: Int?) -> Int { given ?? defaultPort }
}

/// Where a log target is: `loki+https://user:token@logs.example.com`.
public struct LogTargetAddress: Hashable, Sendable {
    public var kind: LogProtocol
    public var host: String
    public var port: Int
    /// To post lines to, with user and password as they were given; nil for syslog.
    public var url: Secret?
    /// To post traces to; nil where none are taken.
    public var tracesURL: Secret?

    /// - Throws: `badRequest`, without the address, which may have a password in it.
    public init(_ text: Secret) throws(Problem) {
        let scheme = text.text.firstRange(of: "://").map { text.text[..<$0.lowerBound].lowercased() } ?? ""
        guard let kind = LogProtocol(rawValue: scheme) else {
            throw Problem(
                .badRequest, "unknown log protocol \(Validation.shown(scheme))",
                hint:
                    "start the address with one of "
                    + "\(LogProtocol.allCases.map { "\($0.rawValue)://" }.joined(separator: ", "))"
            )
        }
        let isPlain = text.text.utf8.allSatisfy { $0 > 32 && $0 < 127 }
        guard isPlain, let url = URL(string: text.text), let host = url.host(), !host.isEmpty,
            url.port.map({ (1...65_535).contains($0) }) ?? true, url.query() == nil, url.fragment() == nil
        else {
            throw Problem(
                .badRequest, "invalid address for a \(scheme) target",
                hint: "use an address such as \(scheme)://logs.example.com")
        }
        self.kind = kind
        self.host = host.hasPrefix("[") ? String(host.dropFirst().dropLast()) : host
        port = kind.port(url.port)
        guard let end = kind.path else {
            guard url.user() == nil, ["", "/"].contains(url.path()) else {
                throw Problem(
                    .badRequest, "the address of a \(scheme) target must not have a user or a path",
                    hint: "use \(scheme)://\(host):\(port)")
            }
            return
        }
        let secure = kind == .lokiTLS || kind == .otlpTLS
        let user = url.user().map { name in url.password().map { "\(name):\($0)@" } ?? "\(name)@" } ?? ""
        let ends = [end, kind.tracesPath].compactMap(\.self)
        var path = url.path()
        while path.hasSuffix("/") { path.removeLast() }
        // Somebody may have written all of it.
        if let known = ends.first(where: path.hasSuffix) { path.removeLast(known.count) }
        let shownHost = self.host.contains(":") ? "[\(self.host)]" : self.host
        let base = "\(secure ? "https" : "http")://\(user)\(shownHost):\(port)\(path)"
        self.url = Secret(base + end)
        tracesURL = kind.tracesPath.map { Secret(base + $0) }
    }
}
