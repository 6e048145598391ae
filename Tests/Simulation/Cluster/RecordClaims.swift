// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import Store
internal import TestSupport

// Writers race for the next number of a counter, as leaders race for a command of a hub. Each number has one winner.
// Other writers race to attach receipts to the claims, of which a namespace may have only a few.
extension Fleet {
    private static let claimsKept: Int = 10
    private static let receiptsMax: Int = 3
    private static let counter: RecordType<NoKey, Int> = RecordType(
        "counter", namePrefix: "claims", coding: .exact)
    private static let claims: RecordType<String, Int> = RecordType(
        "claim", coding: .exact, limits: RecordLimits(keepNewest: claimsKept))
    private static let receipts: RecordType<ObjectKey, NoValue> = RecordType(
        "receipt", coding: .exact, limits: RecordLimits(perNamespace: receiptsMax),
        owner: { .record(claims.id($0.name)) })

    func claimNextNumber() throws {
        let (counter, newest) = try state.read {
            (try $0.get(Self.counter), try $0.keys(Self.claims).last)
        }
        let next: Int = (counter?.value ?? 0) + 1
        let items: [ChangeRecords.Item] = [
            try Self.counter.put(NoKey(), next, over: counter), try Self.claims.put(String(random.next()), next),
        ]
        propose(.changeRecords(ChangeRecords(items)))
        guard let newest else { return }
        var receipt = ChangeRecords([
            try Self.receipts.put(ObjectKey(namespace: "n\(next % 2)", name: newest), NoValue())
        ])
        let version = try state.read { try $0.version(Self.claims, newest) }
        receipt.requirements = [Self.claims.requirement(newest, .unchanged(version))]
        propose(.changeRecords(receipt))
    }

    func checkClaims() throws -> Violation? {
        let (counter, claims, receipts) = try state.read {
            (try $0.get(Self.counter), try $0.list(Self.claims), try $0.keys(Self.receipts))
        }
        for receipt in receipts {
            guard claims.contains(where: { $0.key == receipt.name }),
                receipts.count(where: { $0.namespace == receipt.namespace }) <= Self.receiptsMax
            else { return Violation(.recordsOnce, "receipt \(receipt) outlived its claim or exceeds the limit") }
        }
        let last: Int = counter?.value ?? 0
        let claimed: [Int] = claims.map(\.value).sorted()
        let expected: [Int] = Array((0...last).dropFirst().suffix(Self.claimsKept))
        return claimed == expected ? nil : Violation(.recordsOnce, "the counter is \(last), the claims are \(claimed)")
    }
}
