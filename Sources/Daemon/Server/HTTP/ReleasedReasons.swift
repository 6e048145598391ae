// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model
internal import NIOCore

/// A released CLI rejects a whole answer that contains one reason code it does not know. It gets `waiting` instead of such a
/// code, with the same message.
enum ReleasedReasons {
    /// The feature level that a CLI knows; nil for other clients. Only 0.1.0 sends no version.
    static func level(ofUserAgent agent: String?) -> FeatureLevel? {
        guard let agent, agent == "hivemind" || agent.hasPrefix("hivemind/") else { return nil }
        return .known(to: String(agent.dropFirst("hivemind/".count)))
    }

    /// Keys are sorted, and quotes in a text are escaped: so only a reason continues like this after its brace or its cause.
    private static func starts(above level: FeatureLevel) -> [(later: [UInt8], known: [UInt8])] {
        Reason.Code.allCases.filter { $0.level > level }
            .flatMap { code in ["hint", "message"].map { (start(code, $0), start(.waiting, $0)) } }
    }

    private static func start(_ code: Reason.Code, _ next: String) -> [UInt8] {
        Array(#""code":"\#(code.rawValue)","\#(next)":""#.utf8)
    }

    /// Pure.
    static func readable(_ reply: APIReply, by userAgent: String?) -> APIReply {
        guard let level = level(ofUserAgent: userAgent), level < .newest else { return reply }
        let starts = starts(above: level)
        guard !starts.isEmpty, case .bytes(let buffer) = reply.body,
            reply.headers[.contentType]?.hasSuffix("json") == true
        else {
            return reply
        }
        let whole: ByteBufferView = buffer.readableBytesView
        var rest: ByteBufferView = whole
        // A reply can have 24 MiB, so it is copied only if it changes.
        var changed: ByteBuffer = ByteBuffer()
        var copiedEnd: Int = whole.startIndex
        while let brace = rest.firstIndex(of: UInt8(ascii: "{")) {
            // A cause sorts before the code, and its value has no comma.
            let hasCause = rest[brace...].starts(with: #"{"cause":""#.utf8)
            let end = hasCause ? rest[brace...].firstIndex(of: UInt8(ascii: ",")) ?? brace : brace
            rest = whole[(end + 1)..<whole.endIndex]
            guard let found = starts.first(where: { rest.starts(with: $0.later) }) else { continue }
            changed.reserveCapacity(whole.count)
            changed.writeBytes(whole[copiedEnd..<rest.startIndex])
            changed.writeBytes(found.known)
            copiedEnd = rest.startIndex + found.later.count
            rest = whole[copiedEnd..<whole.endIndex]
        }
        guard changed.readableBytes > 0 else { return reply }
        changed.writeBytes(whole[copiedEnd..<whole.endIndex])
        var reply = reply
        reply.body = .bytes(changed)
        return reply
    }
}
