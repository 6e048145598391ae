// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import HTTPTypes
internal import HummingbirdCore
package import Model
package import NIOCore

/// What a handler answers.
package struct APIReply: Sendable {
    package enum Body: Sendable {
        case empty
        case bytes(ByteBuffer)
        /// Made while it is sent.
        case stream(any BodySource)
    }

    package var status: HTTPResponse.Status
    package var headers = HTTPFields()
    package var body = Body.empty

    package init(_ status: HTTPResponse.Status, index: UInt64? = nil) {
        self.status = status
        if let index { headers[.hivemindIndex] = String(index) }
    }

    /// - Parameters:
    ///   - index: for `Hivemind-Index`.
    ///   - version: for `ETag`.
    package static func json(
        _ value: some Encodable, _ status: HTTPResponse.Status = .ok, index: UInt64? = nil, version: UInt64? = nil
    ) throws -> APIReply {
        var reply = APIReply(status, index: index)
        reply.headers[.contentType] = "application/json"
        if let version { reply.headers[.eTag] = "\"\(version)\"" }
        reply.body = .bytes(ByteBuffer(bytes: try ReplyEncoder.encode(value)))
        return reply
    }

    package static func text(_ text: String, type: String) -> APIReply {
        var reply = APIReply(.ok)
        reply.headers[.contentType] = type
        reply.body = .bytes(ByteBuffer(string: text))
        return reply
    }

    package static func problem(_ problem: Problem) -> APIReply {
        var reply = APIReply(HTTPResponse.Status(code: problem.status))
        reply.headers[.contentType] = "application/problem+json"
        // A Problem is text and a number: it has no value JSON cannot hold.
        if let bytes = try? JSON.encode(problem) { reply.body = .bytes(ByteBuffer(bytes: bytes)) }
        return reply
    }

    package func location(_ path: String?) -> APIReply {
        var copy = self
        if let path { copy.headers[.location] = path }
        return copy
    }
}

extension HTTPField.Name {
    static let hivemindConfirm = hivemind(SharedWriteConsent.header)
    static let hivemindIndex = hivemind("Hivemind-Index")
    static let hivemindLeaderless = hivemind("Hivemind-Leaderless-Milliseconds")
    static let hivemindLimits = hivemind(CallerLimits.header)
    static let hivemindTokenRenew = hivemind("Hivemind-Token-Renew")
    package static let hivemindWarning = hivemind("Hivemind-Warning")
    package static let lastEventID = hivemind("Last-Event-ID")
    static let requestID = hivemind("X-Request-Id")
    static let traceParent = hivemind("traceparent")

    /// - Precondition: `text` is a legal field name.
    static func hivemind(_ text: String) -> Self {
        guard let name = HTTPField.Name(text) else { preconditionFailure("invalid field name `\(text)`") }
        return name
    }
}
