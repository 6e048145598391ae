// SPDX-License-Identifier: Apache-2.0
import Expectations
import HTTPAPI
import Model
import Testing

@testable import SecretSources

@Suite struct RotationTests {
    private static func at(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }

    @Test func `a secret is valid, due, overdue and replaced in turn`() {
        let first = TokenRotation(hash: "a", issuedAt: Self.at(0), periodMilliseconds: 10_000)
        let second: TokenRotation = first.rotated(to: "b", graceMilliseconds: 8_000, now: Self.at(15))
        let longer: TokenRotation = second.rotated(to: "c", graceMilliseconds: 60_000, now: Self.at(16))
        let cut: TokenRotation = second.rotated(to: "c", graceMilliseconds: 0, now: Self.at(16))
        let late: TokenRotation = first.rotated(to: "b", graceMilliseconds: 8_000, now: Self.at(30))
        let cases: [(TokenRotation, String, Int64, TokenRotation.Standing?)] = [
            (first, "a", 9, .valid), (first, "a", 10, .due), (first, "a", 20, .overdue), (first, "b", 0, nil),
            (second, "a", 22, .valid), (second, "a", 23, .replaced(Self.at(23))), (second, "b", 24, .valid),
            (longer, "a", 22, .valid), (longer, "a", 23, .replaced(Self.at(23))), (longer, "b", 75, .valid),
            (cut, "a", 0, nil), (cut, "b", 0, nil), (late, "a", 30, .replaced(Self.at(20))),
        ]
        for (rotation, hash, time, expected) in cases {
            let found: TokenRotation.Standing? = rotation.standing(of: hash, now: Self.at(time))
            expectEqual(found, expected, "\(hash) at \(time)")
        }
    }

    @Test func `a refresh follows the last write or attempt, also with a wrong clock or a failing store`() {
        var source = SecretSourceView(kind: "url", url: "https://store.test", field: nil, refresh: "5m")
        func wait(written: Int64, refreshed: Int64?, now: Int64) -> Int64 {
            let link = RefreshPlan.Link(key: ObjectKey(name: "db"), source: source, writtenAt: Self.at(written))
            return RefreshPlan.wait(for: link, refreshedAt: refreshed.map(Self.at), now: Self.at(now)) / 1_000
        }
        expectEqual(wait(written: 0, refreshed: nil, now: 100), 200)
        expectEqual(wait(written: 0, refreshed: nil, now: 400), 0)
        expectEqual(wait(written: 0, refreshed: 400, now: 410), 290)
        expectEqual(wait(written: 9_000, refreshed: nil, now: 100), 0)
        expectEqual(wait(written: 9_000, refreshed: 100, now: 100), 300)
        expectEqual(wait(written: 101, refreshed: nil, now: 100), 301)
        source.error = "the store is down"
        expectEqual(wait(written: 0, refreshed: nil, now: 10), 50)
    }
}
