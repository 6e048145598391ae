// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct EgressPolicyStateTests {
    private static func put(_ name: String, _ from: String, _ to: String...) throws -> Change {
        .changeEgress(.put(policy: ObjectKey(name: name), spec: try EgressPolicySpec(from: from, to: to)))
    }

    @Test func `a policy for calls is there before its app, and is not overwritten`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        try expectEqual(fixture.apply(Self.put("out", "web", "db")).outcome, .done(.created))
        try expectEqual(fixture.apply(Self.put("out", "web", "db")).outcome, .done(.unchanged))
        try expectEqual(fixture.refusal(Self.put("out", "web", "cache"))?.code, .conflict)
        try expectEqual(fixture.state.read { try $0.egressPolicies() }.map(\.key.name), ["out"])
    }

    @Test func `no two policies have one name, and each is taken away by it`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let (out, guarding) = (ObjectKey(name: "out"), ObjectKey(name: "db"))
        let wanted = try NetworkPolicySpec(to: "db", from: ["web"])
        func put(_ key: ObjectKey) -> Change { .putNetworkPolicy(PutNetworkPolicy(policy: key, spec: wanted)) }
        try fixture.apply(Self.put("out", "web", "db"))
        try expectEqual(fixture.refusal(put(out))?.code, .conflict)
        try fixture.apply(put(guarding))
        try expectEqual(fixture.refusal(Self.put("db", "web", "db"))?.code, .conflict)
        for key in [out, guarding] {
            let change = Change.removeNetworkPolicy(NetworkPolicyChange(policy: key))
            try expectEqual(fixture.apply(change).outcome, .done(.changed))
            try expectEqual(fixture.refusal(change)?.code, .notFound)
        }
        #expect(try fixture.state.read { try $0.egressPolicies() }.isEmpty)
    }

    @Test func `addresses of containers and services are no range outside`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        for range in ["10.210.3.7", "10.211.0.0/24:80"] {
            try expectEqual(fixture.refusal(Self.put("a", "web", range))?.code, .invalidSpec, "\(range)")
        }
        try expectEqual(fixture.apply(Self.put("b", "web", "10.0.0.0/8")).outcome, .done(.created))
    }

    @Test func `a namespace denies calls until it is told otherwise, whoever may call there`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        func set(_ denies: Bool) throws -> Applied.Outcome {
            try fixture.apply(.changeEgress(.setDefault(namespace: "team", denies: denies))).outcome
        }
        try expectEqual(set(false), .done(.unchanged))
        try expectEqual(set(true), .done(.changed))
        try expectEqual(set(true), .done(.unchanged))
        try expectEqual(fixture.state.read { try $0.egressClosedNamespaces() }, ["team"])
        #expect(try fixture.state.read { try $0.closedNamespaces() }.isEmpty)
        try expectEqual(set(false), .done(.changed))
    }

    @Test func `an app that gets another name keeps its policies`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        try fixture.apply(StateFixture.put("web", [StateFixture.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(Self.put("out", "web/web", "db:5432", "web:80"))
        let renamed = try fixture.apply(.renameApp(RenameApp(app: ObjectKey(name: "web"), name: "shop")))
        expectEqual(renamed.outcome, .done(.changed))
        let spec = try #require(try fixture.state.read { try $0.egressPolicies().first?.spec })
        expectEqual(spec.from.description, "shop/shop")
        expectEqual(spec.to.map(\.description), ["db:5432", "shop:80"])
    }
}
