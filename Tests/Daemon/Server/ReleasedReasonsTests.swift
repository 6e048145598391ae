// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import NIOCore
import Testing

@testable import HTTPAPI

@Suite struct ReleasedReasonsTests {
    @Test func `later codes become waiting for the first command line, and nothing else changes`() throws {
        let quoted = #"it said {"code":"paused","message":"x"}"#
        let reasons = [
            Reason(.paused, quoted), Reason(.clockApart, "late", hint: "set it"), Reason(.exited, "with 1"),
            Reason(.deviceLent, "lent", cause: .removalFailed, subject: "train"),
        ]
        guard case .bytes(let buffer) = ReleasedReasons.readable(try APIReply.json(reasons), by: "hivemind").body else {
            Issue.record("the body is gone")
            return
        }
        let read = try JSON.decode([Reason].self, from: Data(buffer.readableBytesView))
        let caused = Reason(.waiting, "lent", cause: .removalFailed, subject: "train")
        expectEqual(read, [Reason(.waiting, quoted), Reason(.waiting, "late", hint: "set it"), reasons[2], caused])
    }

    @Test func `a reply without later codes is not copied`() throws {
        func address(of reply: APIReply) -> Int? {
            guard case .bytes(let buffer) = reply.body else { return nil }
            return buffer.withUnsafeReadableBytes { Int(bitPattern: $0.baseAddress) }
        }
        let reply: APIReply = try APIReply.json([Reason(.exited, "with 1")])
        let readable: APIReply = ReleasedReasons.readable(reply, by: "hivemind")
        expectEqual(address(of: readable), address(of: reply))
    }

    @Test(arguments: [
        ("hivemind", FeatureLevel?.some(.level4)), ("hivemind/0.2.0", .level5), ("hivemind/0.3.0", .level6),
        ("curl/8.0", nil), ("hivemind-fleet/0.3.0", nil),
    ])
    func `the user agent of a CLI gives the level it knows`(agent: String, level: FeatureLevel?) {
        expectEqual(ReleasedReasons.level(ofUserAgent: agent), level)
    }
}
