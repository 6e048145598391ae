// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import Testing

@Suite struct RegistryLoginTests {
    typealias F = StateFixture

    private static func put(_ registry: String, _ user: String = "ada") -> Change {
        .putRegistryLogin(RegistryLoginRow(registry: registry, username: user, sealedSecret: "sealed \(user)"))
    }

    @Test func `a registry has one login, with the index of its last change`() throws {
        let fixture = try F()
        try fixture.rise()
        try expectEqual(fixture.apply(Self.put("reg.example")).outcome, .done(.created))
        try fixture.apply(Self.put("docker.io"))
        let changed = try fixture.apply(Self.put("reg.example", "bob"))
        expectEqual(changed.outcome, .done(.changed))
        let logins = try fixture.state.read { try $0.registryLogins() }
        expectEqual(logins.map(\.registry), ["docker.io", "reg.example"])
        try expectEqual(
            fixture.state.read { try $0.registryLogin("reg.example") },
            RegistryLoginRow(
                registry: "reg.example", username: "bob", sealedSecret: "sealed bob", version: changed.index))
        let remove = Change.removeRegistryLogin(RegistryLoginChange(registry: "reg.example"))
        try expectEqual(fixture.apply(remove).outcome, .done(.changed))
        try expectEqual(fixture.apply(remove).outcome, .done(.unchanged))
        try expectEqual(fixture.state.read { try $0.registryLogin("reg.example") }, nil)
    }

    @Test func `there are only so many, and one that is there can still be changed`() throws {
        let fixture = try F()
        try fixture.rise()
        for number in 0..<1_000 { try fixture.apply(Self.put("r\(number)")) }
        let refusal = try fixture.refusal(Self.put("more"))
        expectEqual(refusal?.code, .conflict)
        expectEqual(refusal?.hint?.contains("registry logout"), true)
        try expectEqual(fixture.apply(Self.put("r7", "bob")).outcome, .done(.changed))
    }

    @Test(arguments: [
        "SELECT * FROM registry_logins", "SELECT registry FROM \"REGISTRY_LOGINS\"",
        "SELECT count(*) FROM registry_logins", "SELECT a.name FROM apps a, registry_logins",
        "WITH l AS (SELECT sealed_secret FROM registry_logins) SELECT * FROM l",
    ])
    func `the table is for admins`(sql: String) async throws {
        let fixture = try F()
        try fixture.rise()
        _ = try await fixture.state.query(sql)
        let problem = await #expect(throws: Problem.self) { try await fixture.state.query(sql, withSecrets: false) }
        expectEqual(problem?.code, .forbidden)
    }

    @Test func `they stay when a state begins another cluster, unless that has another key`() throws {
        for hasNewAuthority in [false, true] {
            let fixture = try F()
            try fixture.rise()
            try fixture.apply(Self.put("a"))
            try fixture.state.restore(
                clusterID: "new", membership: Membership(voters: [7]), at: LogPosition(index: 1_000, term: 9),
                authority: hasNewAuthority ? CertificateTests.authority("b") : nil)
            try expectEqual(fixture.state.read { try $0.registryLogins() }.isEmpty, hasNewAuthority)
        }
    }
}
