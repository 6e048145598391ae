// SPDX-License-Identifier: Apache-2.0
import Model
import Store
import Testing

@Suite struct FeatureRecordTests {
    @Test func `a failed condition leaves every record of the command unchanged`() throws {
        let fixture = try StateFixture()
        let create = Change.changeRecords(ChangeRecords([.put("k", "a", value: "1", sealed: "s", if: .absent)]))
        #expect(try fixture.refusal(create) != nil, "needs feature level 6")
        #expect(try fixture.state.read { try $0.records("k") }.isEmpty)
        try fixture.rise()
        #expect(try fixture.apply(create).outcome == .done(.created))
        let first = try #require(try fixture.state.read { try $0.record("k", "a") })
        #expect(first.value == "1" && first.sealed == "s")

        let stale = ChangeRecords([.put("k", "b", value: "2"), .delete("k", "a", if: .version(first.version - 1))])
        #expect(try fixture.refusal(.changeRecords(stale))?.code == .preconditionFailed)
        #expect(try fixture.state.read { try $0.records("k") } == [first])

        try fixture.apply(
            .changeRecords(ChangeRecords([.put("k", "b", value: "2"), .delete("k", "a", if: .version(first.version))])))
        #expect(try fixture.state.read { try $0.records("k", after: first.version) }.map(\.name) == ["b"])
    }

    @Test func `records are limited in size and number, and the oldest of a kind can be dropped`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let large = String(repeating: "x", count: FeatureRecord.bytesMax + 1)
        #expect(try fixture.refusal(.changeRecords(ChangeRecords([.put("k", "a", value: large)])))?.code == .badRequest)
        let many = (0..<FeatureRecord.countMaxPerKind).map { ChangeRecords.Item.put("k", "n\($0)", value: "") }
        try fixture.apply(.changeRecords(ChangeRecords(many + [.put("other", "a", value: "")])))
        #expect(try fixture.refusal(.changeRecords(ChangeRecords([.put("k", "z", value: "")])))?.code == .conflict)
        try fixture.apply(.changeRecords(ChangeRecords([.put("k", "z", value: "")], keepNewest: ["k": 2])))
        #expect(try fixture.state.read { try $0.records("k") + $0.records("other") }.map(\.name) == ["n0", "z", "a"])
    }
}
