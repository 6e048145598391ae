// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct APITokenTests {
    private static func row(_ id: String, expires: Int64 = .max / 4) -> APITokenRow {
        APITokenRow(
            id: id, name: "ci", hash: "00", role: .operator, namespace: "shop",
            createdAt: Timestamp(milliseconds: 0), expiresAt: Timestamp(milliseconds: expires))
    }

    @Test func `a token is kept as it was made, and gone when it is removed`() throws {
        let fixture = try StateFixture()
        try fixture.apply(.putAPIToken(Self.row("a")))
        try expectEqual(fixture.state.read { try $0.apiToken("a") }, Self.row("a"))
        try expectEqual(fixture.refusal(.putAPIToken(Self.row("a")))?.code, .conflict, "none is replaced")
        try expectEqual(fixture.apply(.removeAPIToken(APITokenChange(id: "a"))).outcome, .done(.changed))
        try expectEqual(fixture.apply(.removeAPIToken(APITokenChange(id: "a"))).outcome, .done(.unchanged))
        #expect(try fixture.state.read { try $0.apiTokens() }.isEmpty)
    }

    @Test func `rights a token does not have are kept with it`() async throws {
        let fixture = try StateFixture()
        var limited = Self.row("a")
        limited.without = [.exec, .forward]
        try fixture.apply(.putAPIToken(limited))
        try fixture.apply(.putAPIToken(Self.row("b")))
        try await expectEqual(fixture.state.read { try $0.apiToken("a") }, limited)
        try await expectEqual(fixture.state.read { try $0.apiTokens() }.map(\.without), [[.exec, .forward], nil])
        try fixture.apply(.removeAPIToken(APITokenChange(id: "a")))
        #expect(try await !fixture.dump().contains { $0.hasPrefix("api_token_limits") })
    }

    @Test func `there are only so many, and those that ended make room`() throws {
        let fixture = try StateFixture()
        // Ended long before the fixture's time.
        try fixture.apply(.putAPIToken(Self.row("old", expires: 1)))
        for number in 0..<1_000 { try fixture.apply(.putAPIToken(Self.row("t\(number)"))) }
        try expectEqual(fixture.state.read { try $0.apiToken("old") }, nil)
        let refusal = try fixture.refusal(.putAPIToken(Self.row("more")))
        expectEqual(refusal?.code, .conflict)
        expectEqual(refusal?.hint?.contains("revoke"), true)
        try fixture.apply(.removeAPIToken(APITokenChange(id: "t7")))
        try fixture.apply(.putAPIToken(Self.row("more")))
        try expectEqual(fixture.state.read { try $0.apiTokens() }.count, 1_000)
    }
}
