// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import NIOCore

/// The reply of an endpoint that declares a JSON type. The compiler checks that the handler returns that type.
struct JSONReply<Value: Encodable>: Sendable {
    var untyped: APIReply

    /// - Parameters:
    ///   - index: for `Hivemind-Index`.
    ///   - version: for `ETag`.
    static func json(
        _ value: Value, _ status: HTTPResponse.Status = .ok, index: UInt64? = nil, version: UInt64? = nil
    ) throws -> Self {
        Self(untyped: try .json(value, status, index: index, version: version))
    }

    /// For the types that have a faster encoder of their own.
    static func encoded(_ json: [UInt8], index: UInt64, version: UInt64? = nil) -> Self {
        var reply = APIReply(.ok, index: index)
        reply.headers[.contentType] = "application/json"
        if let version { reply.headers[.eTag] = "\"\(version)\"" }
        reply.body = .bytes(ByteBuffer(bytes: json))
        return Self(untyped: reply)
    }

    func location(_ path: String?) -> Self { Self(untyped: untyped.location(path)) }

    /// Forbids caches to keep the reply, because it contains a secret.
    var uncached: Self {
        var copy = self
        copy.untyped.headers[.cacheControl] = "no-store"
        return copy
    }
}
