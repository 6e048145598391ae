// SPDX-License-Identifier: Apache-2.0
public import Model

// Where lines of containers are sent. Names are pinned in api-routes.md.

/// `PUT /v1/log-targets/{name}`
public struct LogTargetRequest: Hashable, Codable, Sendable {
    public static let headersMax = 20
    public static let namesMax = 100

    /// `syslog+tls://logs.example.com`. It may have a password in it: all of it is kept like a secret.
    public var url: Secret
    /// `Name: value`, sent with each request: tokens, tenants. Kept like secrets.
    public var headers: [Secret]?
    /// Only lines of apps of these names; nil or none for all.
    public var apps: [String]?
    /// Only those of these namespaces; nil or none for all.
    public var namespaces: [String]?
    /// Traces of the API and of deploys are sent there, and no lines.
    public var traces: Bool?
    /// Sends the audit log instead of container logs.
    public var audit: Bool?

    public init(
        url: Secret, headers: [Secret]? = nil, apps: [String]? = nil, namespaces: [String]? = nil, traces: Bool? = nil
    ) {
        self.url = url
        self.headers = headers
        self.apps = apps
        self.namespaces = namespaces
        self.traces = traces
    }

    /// - Returns: where it is.
    /// - Throws: `badRequest`, `invalidName`.
    public func check() throws(Problem) -> LogTargetAddress {
        let address = try Problem.at("url", LogTargetAddress(url))
        if audit == true, traces == true || !(apps ?? []).isEmpty {
            throw Problem(
                .badRequest, "a target for the audit log cannot also take traces or the logs of apps",
                hint: "add a second log target for them"
            ).at("audit")
        }
        if traces == true {
            guard address.tracesURL != nil else {
                throw Problem(
                    .badRequest, "\(address.kind.rawValue) targets do not support traces",
                    hint: "use otlp+http:// or otlp+https://"
                ).at("traces")
            }
            guard (apps ?? []).isEmpty, (namespaces ?? []).isEmpty else {
                throw Problem(
                    .badRequest, "traces cover the whole cluster and cannot be limited to apps or namespaces",
                    hint: "remove the apps and namespaces from the log target"
                ).at("traces")
            }
        }
        for name in apps ?? [] { try Problem.at("apps", Validation.name(name, kind: "app")) }
        for name in namespaces ?? [] { try Problem.at("namespaces", Validation.name(name, kind: "namespace")) }
        guard (apps ?? []).count + (namespaces ?? []).count <= Self.namesMax else {
            throw Problem(
                .badRequest, "a log target can list at most \(Self.namesMax) apps and namespaces",
                hint: "list fewer, or list none to send the logs of all apps"
            ).at("apps")
        }
        let headers = headers ?? []
        guard headers.isEmpty || address.url != nil else {
            throw Problem(.badRequest, "syslog targets do not support headers", hint: "remove the headers").at(
                "headers")
        }
        guard headers.count <= Self.headersMax else {
            throw Problem(.badRequest, "too many headers: \(headers.count), the maximum is \(Self.headersMax)").at(
                "headers")
        }
        for (index, header) in headers.enumerated() where Self.header(header) == nil {
            throw Problem(
                .badRequest, "header \(index + 1) is not valid",
                hint: "write one header per line, such as `X-Scope-OrgID: team`"
            ).at("headers")
        }
        return address
    }

    /// Nil for what is no `Name: value`.
    public static func header(_ line: Secret) -> (name: String, value: String)? {
        let parts = line.text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let isName = parts[0].utf8.allSatisfy {
            (48...57).contains($0) || (65...90).contains($0) || (97...122).contains($0) || "-_".utf8.contains($0)
        }
        guard parts.count == 2, !parts[0].isEmpty, isName,
            line.text.unicodeScalars.allSatisfy({ !Validation.isControl($0) })
        else { return nil }
        let value = parts[1].drop { $0 == " " }
        return value.isEmpty ? nil : (String(parts[0]), String(value))
    }
}

public struct LogTargetView: Hashable, Codable, Sendable {
    public var name: String
    /// `loki+https`…
    public var kind: LogProtocol
    /// Its host, without the rest.
    public var host: String
    /// None: all.
    public var apps: [String]
    public var namespaces: [String]
    public var createdAt: Timestamp
    /// It gets traces, and the counters of lines count spans.
    public var traces: Bool
    /// True if the leader sends the audit log to this target; otherwise nil.
    public var audit: Bool?
    /// The progress of each node that responds.
    public var nodes: [LogTargetProgress]
    /// The nodes that do not respond.
    public var silent: [SilentNode]?

    public init(
        name: String, kind: LogProtocol, host: String, apps: [String], namespaces: [String], createdAt: Timestamp,
        traces: Bool = false, nodes: [LogTargetProgress], silent: [SilentNode]? = nil
    ) {
        self.name = name
        self.kind = kind
        self.host = host
        self.apps = apps
        self.namespaces = namespaces
        self.createdAt = createdAt
        self.traces = traces
        self.nodes = nodes
        self.silent = silent
    }
}

/// How far one node is with sending its lines to a target.
public struct LogTargetProgress: Hashable, Codable, Sendable {
    public var node: String
    public var sentLines: Int64 = 0
    /// The last successful delivery.
    public var sentAt: Timestamp?
    /// Of the oldest line that waits; 0 when none does.
    public var lagMilliseconds: Int64 = 0
    /// Deleted by rotation before they could be sent, as far as they were counted.
    public var lostLines: Int64 = 0
    /// In requests that the target will never take.
    public var refusedLines: Int64 = 0
    /// The current or last error.
    public var error: String?

    public init(node: String) { self.node = node }
}

/// `POST /v1/log-targets/{name}/test`: what came of a line that one node sent.
public struct LogTargetTrial: Hashable, Codable, Sendable {
    public var node: String
    public var milliseconds: Int64
    /// Why it was not taken; nil when it was.
    public var error: String?

    public init(node: String, milliseconds: Int64, error: String? = nil) {
        self.node = node
        self.milliseconds = milliseconds
        self.error = error
    }
}
