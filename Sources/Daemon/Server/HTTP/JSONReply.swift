// SPDX-License-Identifier: Apache-2.0
package import HTTPTypes
internal import NIOCore

/// The reply of an endpoint that declares a JSON type. The compiler checks that the handler returns that type.
package struct JSONReply<Value: Encodable>: Sendable {
    package var untyped: APIReply

    package init(untyped: APIReply) {
        self.untyped = untyped
    }

    /// - Parameters:
    ///   - index: for `Hivemind-Index`.
    ///   - version: for `ETag`.
    package static func json(
        _ value: Value, _ status: HTTPResponse.Status = .ok, index: UInt64? = nil, version: UInt64? = nil
    ) throws -> Self {
        Self(untyped: try .json(value, status, index: index, version: version))
    }

    /// For the types that have a faster encoder of their own.
    package static func encoded(_ json: [UInt8], index: UInt64?, version: UInt64? = nil) -> Self {
        var reply = APIReply(.ok, index: index)
        reply.headers[.contentType] = "application/json"
        if let version { reply.headers[.eTag] = "\"\(version)\"" }
        reply.body = .bytes(ByteBuffer(bytes: json))
        return Self(untyped: reply)
    }

    package func location(_ path: String?) -> Self { Self(untyped: untyped.location(path)) }

    /// Forbids caches to keep the reply, because it contains a secret.
    package var uncached: Self {
        var copy = self
        copy.untyped.headers[.cacheControl] = "no-store"
        return copy
    }
}
