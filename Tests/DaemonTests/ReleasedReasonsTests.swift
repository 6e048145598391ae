// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Model
import NIOCore
import Testing

@testable import Daemon

@Suite struct ReleasedReasonsTests {
    @Test func `later codes become waiting for the first command line, and nothing else changes`() throws {
        let quoted = #"it said {"code":"paused","message":"x"}"#
        let reasons = [
            Reason(.paused, quoted), Reason(.clockApart, "late", hint: "set it"), Reason(.exited, "with 1"),
        ]
        guard case .bytes(let buffer) = ReleasedReasons.readable(try APIReply.json(reasons)).body else {
            Issue.record("the body is gone")
            return
        }
        let read = try JSON.decode([Reason].self, from: Data(buffer.readableBytesView))
        #expect(read == [Reason(.waiting, quoted), Reason(.waiting, "late", hint: "set it"), reasons[2]])
    }
}
