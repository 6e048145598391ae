// SPDX-License-Identifier: Apache-2.0

/// A request that a node's web proxy has answered, or that ended otherwise.
public struct WebRequest: Hashable, Sendable {
    public var endedAt: Timestamp
    /// From its first line to the last byte of the answer.
    public var milliseconds: Int64
    public var client: String
    /// Who he said he is, where a route asks for that and believed him.
    public var user: String?
    public var method: String
    /// What was asked for: a domain with a path. What stands behind a `?` is missing unless the route keeps it.
    public var url: String
    /// Nil: nobody was left to answer.
    public var status: Int?
    public var sentBytes: Int64
    public var receivedBytes: Int64
    /// Nil: there is none for it.
    public var route: WebAddress?
    /// A task, or the VIP of a service where nobody knows which of its tasks; nil: the proxy answered by itself.
    public var server: IPv4Address?
    public var fault: WebRequestFault?
    /// 32 hexadecimal digits. Nil if the route is not traced.
    public var traceID: String?
    /// Nil unless the trace is sampled. The access log does not store it.
    public var span: WebSpan?
    /// Set if the proxy redirected it to HTTPS although another proxy had forwarded it. The access log does not store it.
    public var forwarded: ForwardedScheme?

    /// The client's connection, as a proxy in front of the node reports it.
    public enum ForwardedScheme: String, Hashable, Codable, Sendable { case https, unknown }

    public init(
        endedAt: Timestamp, milliseconds: Int64 = 0, client: String, method: String, url: String, status: Int?
    ) {
        self.endedAt = endedAt
        self.milliseconds = milliseconds
        self.client = client
        self.method = method
        self.url = url
        self.status = status
        sentBytes = 0
        receivedBytes = 0
    }
}

/// The proxy's own span of a request.
public struct WebSpan: Hashable, Sendable {
    /// 16 hexadecimal digits. The app receives it as its parent.
    public var id: String
    /// The caller's span. Nil if the proxy started the trace.
    public var parent: String?
    /// Since 1970.
    public var startMicroseconds: Int64
    public var endMicroseconds: Int64
    public var isHTTPS: Bool

    public init(id: String, parent: String?, startMicroseconds: Int64, endMicroseconds: Int64, isHTTPS: Bool) {
        self.id = id
        self.parent = parent
        self.startMicroseconds = startMicroseconds
        self.endMicroseconds = endMicroseconds
        self.isHTTPS = isHTTPS
    }
}

/// Why a request did not go as it should.
public enum WebRequestFault: String, Hashable, Codable, Sendable, CaseIterable {
    /// He went away before he had the whole answer.
    case clientLeft = "client_left"
    /// He said nothing for too long.
    case clientSilent = "client_silent"
    /// No replica took the connection.
    case unreachable
    /// It did not answer in time.
    case appSilent = "app_silent"
    /// The connection to it ended in the middle of the answer.
    case appLeft = "app_left"
    /// The app's answer was none that HTTP knows.
    case invalidAnswer = "invalid_answer"
}
