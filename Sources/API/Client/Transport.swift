// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// One request to the API.
public struct APIRequest: Sendable, Hashable {
    public enum Body: Sendable, Hashable {
        case none
        case bytes([UInt8])
        /// Streamed from disk.
        case file(String)

        /// The JSON encoding of a value.
        public static func json(_ value: some Encodable) throws -> Body { .bytes(Array(try JSON.encode(value))) }
    }

    public var method: String
    /// Percent-encoded, with query: `/v1/apps/web?namespace=default`.
    public var path: String
    public var headers: [String: String] = [:]
    public var body = Body.none
    /// From start to last byte; nil for a stream without an end.
    public var timeout: Duration? = .seconds(60)
    /// Longest time without a byte; nil for any.
    public var silence: Duration?
    var needsSupportedCluster: Bool = false

    public init(
        method: String, path: String, headers: [String: String] = [:], body: Body = .none,
        timeout: Duration? = .seconds(60), silence: Duration? = nil
    ) {
        self.method = method
        self.path = path
        self.headers = headers
        self.body = body
        self.timeout = timeout
        self.silence = silence
    }
}

/// The reply to a request, of any status.
public struct APIReply: Sendable, Hashable {
    public var status: Int
    /// Lower-case names.
    public var headers: [String: String] = [:]
    public var body: [UInt8]

    public init(status: Int, headers: [String: String] = [:], body: [UInt8]) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    /// Whether the status is 2xx.
    public var isSuccess: Bool { (200..<300).contains(status) }
}

/// The way to the daemon. Without an answer it throws `CLIError`; an answer of any status is returned.
public protocol Transport: Sendable {
    func send(_ request: APIRequest) async throws -> APIReply
    /// Lines of a 2xx answer; any other is thrown as `RefusedReply`.
    func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error>
    /// The body of a 2xx answer in pieces; any other is thrown as `RefusedReply`.
    func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error>
}

/// A reply outside 2xx to a request for a stream.
public struct RefusedReply: Error {
    public var reply: APIReply

    public init(reply: APIReply) { self.reply = reply }
}
