// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct NetworkPolicyStateTests {
    private static func put(_ name: String, _ to: String, _ from: String...) throws -> Change {
        .putNetworkPolicy(
            PutNetworkPolicy(policy: ObjectKey(name: name), spec: try NetworkPolicySpec(to: to, from: from)))
    }

    @Test func `a policy is there before its app, is not overwritten, and outlives it`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        try expectEqual(fixture.apply(Self.put("db", "db", "web")).outcome, .done(.created))
        try expectEqual(fixture.apply(Self.put("db", "db", "web")).outcome, .done(.unchanged))
        try expectEqual(fixture.refusal(Self.put("db", "db", "api"))?.code, .conflict)
        let key = ObjectKey(name: "db")
        try fixture.apply(.putApp(PutApp(spec: AppSpec(key: key, services: [ServiceSpec(name: "db", image: "db:1")]))))
        try fixture.apply(.deleteApp(AppChange(app: key)))
        try expectEqual(fixture.state.read { try $0.networkPolicies() }.map(\.key), [key])
        let change = Change.removeNetworkPolicy(NetworkPolicyChange(policy: key))
        try expectEqual(fixture.apply(change).outcome, .done(.changed))
        try expectEqual(fixture.refusal(change)?.code, .notFound)
    }

    @Test func `addresses of containers are no range of clients`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        try expectEqual(fixture.refusal(Self.put("a", "db", "10.210.3.7"))?.code, .invalidSpec)
        try expectEqual(fixture.apply(Self.put("b", "db", "10.0.0.0/8")).outcome, .done(.created))
    }

    @Test func `a namespace denies until it is told otherwise`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        func set(_ denies: Bool) throws -> Applied.Outcome {
            try fixture.apply(.setNetworkDefault(SetNetworkDefault(namespace: "team", denies: denies))).outcome
        }
        try expectEqual(set(false), .done(.unchanged))
        try expectEqual(set(true), .done(.changed))
        try expectEqual(set(true), .done(.unchanged))
        try expectEqual(fixture.state.read { try $0.closedNamespaces() }, ["team"])
        try expectEqual(set(false), .done(.changed))
        #expect(try fixture.state.read { try $0.closedNamespaces() }.isEmpty)
    }
}
