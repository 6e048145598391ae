// SPDX-License-Identifier: Apache-2.0
import Model
import Store
import Testing

@testable import Backend
@testable import ClusterMembership

@Suite struct WhyNodesTests {
    @Test func `a name that is asked for in vain is told when a service may be meant`() {
        let shop = ObjectKey(name: "shop")
        let services = [
            WhyNodes.Named(app: shop, service: "main-db"),
            WhyNodes.Named(app: ObjectKey(name: "blog"), service: "cache"),
            WhyNodes.Named(app: ObjectKey(namespace: "team", name: "queue"), service: "queue"),
        ]
        func said(_ name: String) -> String {
            WhyNodes.missed(name, by: shop, among: services)?.reason?.description ?? ""
        }
        #expect(said("main-bd").contains("use the host name `main-db`"))
        #expect(said("cache").contains("use the host name `cache.blog`"))
        #expect(said("queue").contains("another namespace") && !said("queue").contains("team"))
        #expect(said("main-db").isEmpty && said("printer").isEmpty)
    }

    @Test func `name servers are blamed after several failures in a row`() {
        var lookups = NameLookups()
        lookups.failuresInRow = 1
        #expect(WhyNodes.upstream(of: "a", lookups) == nil)
        lookups.failuresInRow = 3
        #expect(WhyNodes.upstream(of: "a", lookups)?.reason?.message.contains("no DNS server") == true)
        lookups.upstreams = ["192.0.2.1"]
        #expect(WhyNodes.upstream(of: "a", lookups)?.reason?.hint?.contains("dig @192.0.2.1") == true)
    }

    @Test func `a clock is told of its own node alone`() {
        let alerts = [Alert(rule: ClockDifferences.rule, kind: "node", name: "a", message: "behind", hint: "set it")]
        #expect(WhyNodes.clock(of: "a", alerts)?.reason == Reason(.clockApart, "behind", hint: "set it"))
        #expect(WhyNodes.clock(of: "b", alerts) == nil)
    }
}
