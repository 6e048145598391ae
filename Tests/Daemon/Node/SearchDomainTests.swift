// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import NodeAgent

@Suite struct SearchDomainTests {
    private let app = ObjectKey(namespace: "prod", name: "shop")

    @Test func `the host's domains come after those of the app and its namespace`() {
        expectEqual(
            SearchDomains.list(for: app, host: ["corp.example", "lan"]),
            ["shop.prod.hive.internal", "prod.hive.internal", "corp.example", "lan"])
        #expect(SearchDomains.list(for: app, host: []).isEmpty, "one question is enough")
    }

    @Test func `what old C libraries cannot read is left out`() {
        expectEqual(SearchDomains.list(for: app, host: (0..<9).map { "d\($0).lan" }).count, 6)
        let long = (0..<3).map { String(repeating: "a\($0)", count: 30) + ".example" }
        let line = "search " + SearchDomains.list(for: app, host: long).joined(separator: " ")
        #expect(line.utf8.count < 256 && line.contains("a1") && !line.contains("a2"))
    }

    @Test func `search domains of a service stand in place of those of the host`() {
        func list(_ options: ContainerOptions) -> [String] {
            SearchDomains.list(for: ObjectKey(namespace: "n", name: "a"), options: options, host: ["lan"])
        }
        expectEqual(list(ContainerOptions(dnsSearch: ["corp"])), ["a.n.hive.internal", "n.hive.internal", "corp"])
        #expect(list(ContainerOptions(dnsSearch: ["."])).isEmpty)
        expectEqual(list(ContainerOptions(network: .host, dns: ["192.0.2.53"])), ["lan"])
    }
}
