// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Testing

@Suite struct ReasonCauseTests {
    @Test func `the cause decides, whatever the text says`() {
        #expect(Reason(.stopped, "other words", cause: .scaledDown).has(.scaledDown))
        #expect(!Reason(.stopped, "the service was scaled down", cause: .removalFailed).has(.scaledDown))
        expectEqual(Reason(.deviceLent, "lent to `a`", subject: "b").borrowingJob, "b")
        #expect(Reason(.replaced, "by release 3", cause: .newRelease, subject: "2").isReplacement(byRelease: 2))
    }

    @Test func `a prefix keeps the actions`() {
        let restart = FixAction(.appRestart, ObjectKey(namespace: "shop", name: "web"))
        let reason = Reason(.exited, "it ended", advice: "try: \(restart)")
        expectEqual(reason.prefixed("init: ").actions, [restart])
    }

    @Test func `an absent cause is not encoded, and an unknown one is decoded`() throws {
        let plain = String(decoding: try JSON.encode(Reason(.waiting, "a")), as: UTF8.self)
        expectEqual(plain, #"{"code":"waiting","message":"a"}"#)
        let newer = try JSON.decode(Reason.self, from: Data(#"{"code":"waiting","message":"a","cause":"new"}"#.utf8))
        expectEqual(newer.cause?.rawValue, "new")
    }
}
