// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Orchestrator
import Store
import Testing

@testable import Backend
@testable import ClusterAdmin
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
        expectEqual(shown.items[0].callers, [own, Caller(namespace: "ops", app: "*", service: "*")])
        expectEqual(shown.items[0].calls, [Caller(namespace: "ops", app: "*", service: "*")])
        expectEqual(matrix.hiding { _ in false }, matrix)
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
            return try NetworkPolicies.absentCallers(of: row, try Reachability(view).members, view)
        }
        expectEqual(absent, ["namespace:ops", "shop/apii", "web"])
    }
}
