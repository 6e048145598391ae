// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import Replication

@Suite struct ApplyPaceTests {
    /// The pause after each of `count` transactions that follow each other as closely as `gap` and the pace allow.
    private func pauses(_ count: Int, gap: Int64, _ pace: inout ApplyPace, _ now: inout Int64) -> [Int64] {
        (0..<count).map { _ in
            pace.countTransaction(at: now)
            let pause = pace.pause(at: now)
            now += max(gap, pause)
            return pause
        }
    }

    @Test func `a long stream of commits is paced, and a burst after a quiet time is not`() {
        var pace = ApplyPace(), now: Int64 = 1
        for _ in 0..<2 {
            let seen = pauses(200, gap: 1, &pace, &now)
            #expect(seen.prefix(50).allSatisfy { $0 == 0 })
            #expect(seen.suffix(100).allSatisfy { $0 == ApplyPace.intervalMilliseconds })
            now += 1_000
        }
    }

    @Test func `transactions that ignore the pause do not lengthen it`() {
        var pace = ApplyPace()
        for _ in 0..<1_000 { pace.countTransaction(at: 5_000) }
        #expect(pace.pause(at: 5_000) == ApplyPace.intervalMilliseconds)
        #expect(pace.pause(at: 5_000 + ApplyPace.intervalMilliseconds) == 0)
    }
}
