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

    @Test func `the reasons of released daemons are recognised by their text`() {
        let released: [Problem.Cause: String] = [
            .scaledDown: "the service was scaled down", .initContainer: "init container `a`: exited with code 3",
            .notYetHealthy: "its health check has not passed yet: connection refused",
            .removalFailed: "it was stopped; its container cannot be removed yet: busy",
            .addressMissing: "this machine does not have the address 192.0.2.1, which it advertises to the cluster",
        ]
        for (cause, text) in released { expectEqual(released.keys.filter(Reason(.waiting, text).has), [cause]) }
        expectEqual(Reason(.deviceLent, "its device is lent to job `train-5`").borrowingJob, "train-5")
        #expect(Reason(.replaced, "replaced by release 2").isReplacement(byRelease: 2))
    }

    @Test func `an absent cause is not encoded, and an unknown one is decoded`() throws {
        let plain = String(decoding: try JSON.encode(Reason(.waiting, "a")), as: UTF8.self)
        expectEqual(plain, #"{"code":"waiting","message":"a"}"#)
        let newer = try JSON.decode(Reason.self, from: Data(#"{"code":"waiting","message":"a","cause":"new"}"#.utf8))
        expectEqual(newer.cause?.rawValue, "new")
    }
}
