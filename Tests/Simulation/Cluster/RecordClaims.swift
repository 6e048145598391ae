// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import Store
internal import TestSupport

// Writers race for the next number of a counter, as leaders race for a command of a hub. Each number has one winner.
extension Fleet {
    private static let claimsKept: Int = 50

    func claimNextNumber() throws {
        let counter: FeatureRecord? = try state.read { try $0.record("counter", "claims") }
        let next: String = String((counter.flatMap { Int($0.value) } ?? 0) + 1)
        let items: [ChangeRecords.Item] = [
            .put("counter", "claims", value: next, if: counter.map { .version($0.version) } ?? .absent),
            .put("claim", String(random.next()), value: next),
        ]
        propose(.changeRecords(ChangeRecords(items, keepNewest: ["claim": Self.claimsKept])))
    }

    func checkClaims() throws -> Violation? {
        let (counter, claims) = try state.read { (try $0.record("counter", "claims"), try $0.records("claim")) }
        let last: Int = counter.flatMap { Int($0.value) } ?? 0
        let claimed: [Int] = claims.compactMap { Int($0.value) }.sorted()
        let expected: [Int] = Array((0...last).dropFirst().suffix(Self.claimsKept))
        return claimed == expected ? nil : Violation(.recordsOnce, "the counter is \(last), the claims are \(claimed)")
    }
}
