// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Orchestrator

/// The command line of 0.1.0 refuses a whole answer for one code of a reason that it does not know. It gets `waiting` in the place of
/// such a code, with the same message.
enum ReleasedReasons {
    /// Later ones add their version.
    static let userAgent = "hivemind"

    /// Keys are sorted, and quotes in a text are escaped: so begins a reason and no text.
    private static let starts: [(later: [UInt8], known: [UInt8])] = Reason.Code.allCases
        .filter { $0.level > FeatureLevel.first }
        .flatMap { code in ["hint", "message"].map { (start(code, $0), start(.waiting, $0)) } }

    private static func start(_ code: Reason.Code, _ next: String) -> [UInt8] {
        Array(#"{"code":"\#(code.rawValue)","\#(next)":""#.utf8)
    }

    /// Pure.
    static func readable(_ reply: APIReply) -> APIReply {
        guard case .bytes(let buffer) = reply.body, reply.headers[.contentType]?.hasSuffix("json") == true else {
            return reply
        }
        var rest: ArraySlice<UInt8> = buffer.array[...]
        var bytes: [UInt8] = []
        while let brace = rest.firstIndex(of: UInt8(ascii: "{")) {
            bytes += rest[..<brace]
            rest = rest[brace...]
            let found = starts.first { rest.starts(with: $0.later) }
            bytes += found?.known ?? [UInt8(ascii: "{")]
            rest = rest.dropFirst(found?.later.count ?? 1)
        }
        var reply = reply
        reply.body = .bytes(ByteBuffer(bytes: bytes + rest))
        return reply
    }
}
