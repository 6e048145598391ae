// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// A command that is run by hand beside a service.
@Suite struct RunBesideTests {
    @Test func `it finds others as the service does, and is let in where that is`() throws {
        var ground = try Ground(nodes: 1)
        let shop = ObjectKey(name: "shop"), job = ObjectKey(name: "job")
        func spec(_ name: String) -> ServiceSpec { ServiceSpec(name: name, image: "x", imageDigest: "sha256:x") }
        try ground.deploy(shop, [spec("db"), spec("web")])
        _ = try ground.settle(shop)
        var run = RunOf(app: "shop", service: "web").spec(from: spec("web"), named: "job")
        run.restart = .always
        try ground.deploy(job, [run])
        _ = try ground.settle(job)
        let policy = NetworkPolicyRow(
            key: ObjectKey(name: "p"), spec: try NetworkPolicySpec(to: "shop/db", from: ["shop/web"]),
            createdAt: Timestamp(milliseconds: 0))
        try ground.state.read { state in
            let own = try #require(try state.tasks(app: job).first).address
            let table = try Tables.make(state, index: 1).names
            expectEqual(table.clients.count, 3)
            #expect(table.clients.allSatisfy { $0.app == shop })
            // Nobody who looks for `web` comes to it.
            let web = table.services.first { $0.app == shop && $0.service == "web" }
            expectEqual(web?.endpoints.count, 1)
            expectEqual(web?.endpoints.contains(own), false)

            var rules = Reachability.Rules()
            rules.policies = [policy]
            let members = try state.services().map { service in
                Reachability.Member(
                    service,
                    addresses: try state.tasks(app: service.app).filter { $0.service == service.name }.map(\.address))
            }
            let guards = try #require(Reachability(members, rules).guards()?.guards)
            #expect(guards.count == 1 && guards[0].callers.contains(own))
        }
    }
}
