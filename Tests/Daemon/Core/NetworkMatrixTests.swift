// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model
import Orchestrator
import Store
import Testing

@testable import Backend
@testable import Routes

@Suite struct NetworkMatrixTests {
    @Test func `whoever is bound to a namespace sees that others may call, and not what runs there`() {
        typealias Caller = NetworkMatrixView.Caller
        let own = Caller(namespace: "shop", app: "web", service: "web")
        let others = ["one", "two"].map { Caller(namespace: "ops", app: $0, service: $0) }
        let item = NetworkMatrixView.Item(
            namespace: "shop", app: "db", service: "db", callers: [own] + others, clients: nil, refusedBy: [],
            calls: others)
        let matrix = NetworkMatrixView(closedNamespaces: [], items: [item])
        let shown = matrix.hiding { $0 != "shop" }
        #expect(shown.items[0].callers == [own, Caller(namespace: "ops", app: "*", service: "*")])
        #expect(shown.items[0].calls == [Caller(namespace: "ops", app: "*", service: "*")])
        #expect(matrix.hiding { _ in false } == matrix)
    }

    @Test func `callers of a policy that there are not are named`() throws {
        let state = try StateMachine(path: nil)
        let app = AppSpec(key: ObjectKey(name: "shop"), services: [ServiceSpec(name: "api", image: "api:1")])
        let from = ["shop/api", "shop/apii", "shop", "web", "namespace:default", "namespace:ops", "10.0.0.0/8"]
        let policy = PutNetworkPolicy(
            policy: ObjectKey(name: "db"), spec: try NetworkPolicySpec(to: "db", from: from))
        let changes: [Change] = [
            .raiseLevel(RaiseLevel(level: .newest)), .putApp(PutApp(spec: app)), .putNetworkPolicy(policy),
        ]
        for (place, change) in changes.enumerated() {
            let command = Command(at: Timestamp(milliseconds: Int64(place)), change: change)
            _ = try state.apply([.init(index: UInt64(place) + 1, term: 1, command: command)])
        }
        let absent: [String] = try state.read { view in
            let row = try #require(try view.networkPolicies().first)
            return try NodeBackend.absentCallers(of: row, try Reachability(view).members, view)
        }
        #expect(absent == ["namespace:ops", "shop/apii", "web"])
    }

    @Test func `the end that refuses a call is named, and not the one that allows it`() throws {
        let state = try StateMachine(path: nil)
        var changes: [Change] = [.raiseLevel(RaiseLevel(level: .newest))]
        for name in ["api", "db", "web"] {
            let app = AppSpec(key: ObjectKey(name: name), services: [ServiceSpec(name: name, image: "x:1")])
            changes.append(.putApp(PutApp(spec: app)))
        }
        let door = try NetworkPolicySpec(to: "db:5432", from: ["api"])
        changes.append(.putNetworkPolicy(PutNetworkPolicy(policy: ObjectKey(name: "door"), spec: door)))
        for (caller, goal) in [("api", "web"), ("web", "db")] {
            let spec = try EgressPolicySpec(from: caller, to: [goal])
            changes.append(.changeEgress(.put(policy: ObjectKey(name: "\(caller)-out"), spec: spec)))
        }
        for (place, change) in changes.enumerated() {
            let command = Command(at: Timestamp(milliseconds: Int64(place)), change: change)
            _ = try state.apply([.init(index: UInt64(place) + 1, term: 1, command: command)])
        }
        func lines(_ name: String) throws -> [String] {
            let items: [WhyView.Item] = try state.read { try NodeBackend.refusals(of: ObjectKey(name: name), $0) }
            return items.map { "\($0.about): \($0.reason?.message ?? "")" }
        }
        let ofCallee: [String] = [
            "calls to service db: policy `door` denies all connections except from `api/api`",
            "calls by api/api to service db: policy `api-out` denies these connections",
            "calls by api/api to service db: policy `door` denies all ports except 5432/tcp",
        ]
        #expect(try lines("db") == ofCallee)
        let ofCaller: [String] = [
            "calls by service web: policy `web-out` denies all outgoing connections except to `db/db`",
            "calls by service web to db/db: policy `door` denies these connections",
        ]
        #expect(try lines("web") == ofCaller)
    }

    @Test func `policies and defaults that keep an app from calling others are named`() throws {
        let state = try StateMachine(path: nil)
        let keys = ["web", "db"].map { ObjectKey(name: $0) }
        var changes: [Change] = [.raiseLevel(RaiseLevel(level: .newest))]
        for key in keys {
            let app = AppSpec(key: key, services: [ServiceSpec(name: key.name, image: "x:1")])
            changes.append(.putApp(PutApp(spec: app)))
        }
        let spec = try EgressPolicySpec(from: "web", to: ["db", "192.0.2.0/24:443"])
        changes.append(.changeEgress(.put(policy: ObjectKey(name: "out"), spec: spec)))
        changes.append(.changeEgress(.setDefault(namespace: "default", denies: true)))
        for (place, change) in changes.enumerated() {
            let command = Command(at: Timestamp(milliseconds: Int64(place)), change: change)
            _ = try state.apply([.init(index: UInt64(place) + 1, term: 1, command: command)])
        }
        func reason(_ key: ObjectKey) throws -> String? {
            try state.read { try NodeBackend.refusals(of: key, $0) }.first?.reason?.message
        }
        #expect(
            try reason(keys[0])
                == "policy `out` denies all outgoing connections except to `db/db`, 192.0.2.0/24 to 443/tcp")
        #expect(
            try reason(keys[1]) == "the default egress policy of namespace `default` denies all outgoing connections")
    }
}
