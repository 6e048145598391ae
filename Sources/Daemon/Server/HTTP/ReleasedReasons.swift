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
        var rest: ArraySlice<UInt8> = buffer.array[...]
        var bytes: [UInt8] = []
        while let brace = rest.firstIndex(of: UInt8(ascii: "{")) {
            // A cause sorts before the code, and its value has no comma.
            let hasCause = rest[brace...].starts(with: #"{"cause":""#.utf8)
            let end = hasCause ? rest[brace...].firstIndex(of: UInt8(ascii: ",")) ?? brace : brace
            bytes += rest[...end]
            rest = rest[(end + 1)...]
            guard let found = starts.first(where: { rest.starts(with: $0.later) }) else { continue }
            bytes += found.known
            rest = rest.dropFirst(found.later.count)
        }
        var reply = reply
        reply.body = .bytes(ByteBuffer(bytes: bytes + rest))
        return reply
    }
}
