// SPDX-License-Identifier: Apache-2.0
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
            #expect(found == expected, "\(hash) at \(time)")
        }
    }

    @Test func `a store that hangs does not delay other namespaces`() {
        let source = SecretSourceView(kind: "url", url: "https://store.test", field: nil, refresh: "10s")
        let keys: [ObjectKey] = (0..<50).map { ObjectKey(namespace: $0 == 49 ? "quick" : "slow", name: "s\($0)") }
        let links: [RefreshPlan.Link] = keys.map { RefreshPlan.Link(key: $0, source: source, writtenAt: Self.at(0)) }
        var plan = RefreshPlan()
        var times: [Int64] = []
        for second in Int64(0)...35 {
            for key in plan.start(links, now: Self.at(second)) where key.namespace == "quick" {
                times.append(second)
                plan.end(key, now: Self.at(second))
            }
        }
        #expect(times == [10, 20, 30])
        #expect(plan.running.count == RefreshPlan.runningMaxPerNamespace)
    }
}
