// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Discovery

@Suite struct KubernetesNameTests {
    private let asker: Asker

    /// `db` has one ready replica and one that is not; `ring` is a headless name of both `db` and `cache`.
    init() {
        var db = service(
            "db", "db", isAppDefault: true, vip: "10.211.0.1", endpoints: [address("10.210.0.1")], aliases: ["sql"])
        db.replicas = [1: address("10.210.0.1"), 2: address("10.210.0.2")]
        db.hosts = ["db-0": address("10.210.0.1"), "db-1": address("10.210.0.2")]
        db.domainName = "peers.default.svc.cluster.local"
        db.discovery = ServiceDiscovery(
            headless: ["db", "ring"], unready: ["peers"], ports: [.init(name: "wire", port: 80, containerPort: 5432)])
        var cache = service("cache", "cache", isAppDefault: true, vip: "10.211.0.2", endpoints: [address("10.210.0.3")])
        cache.discovery = ServiceDiscovery(headless: ["ring"])
        let clients = [
            NameClient(address: address("10.210.0.3"), app: cache.app),
            NameClient(address: address("10.210.0.9"), app: ObjectKey(namespace: "other", name: "tool")),
        ]
        asker = Asker(NameTable(index: 1, services: [cache, db], clients: clients))
    }

    @Test(
        arguments: [
            ("db-0.peers", ["10.210.0.1"]), ("db-1.peers", ["10.210.0.2"]),
            ("db-1.peers.default.svc.cluster.local", ["10.210.0.2"]),
            ("peers", ["10.210.0.1", "10.210.0.2"]), ("db", ["10.210.0.1"]), ("sql", ["10.211.0.1"]),
            ("ring", ["10.210.0.1", "10.210.0.3"]), ("kube-dns.kube-system.svc.cluster.local", ["169.254.20.10"]),
        ] as [(String, [String])])
    func `replicas, headless names and kube-dns resolve`(name: String, expected: [String]) throws {
        try expectEqual(asker.ask(name, from: "10.210.0.3")?.addresses.sorted(), expected)
    }

    @Test func `full names resolve from other namespaces, short names and unknown replicas do not`() throws {
        try expectEqual(
            asker.ask("db-0.peers.default.svc.cluster.local", from: "10.210.0.9")?.addresses, ["10.210.0.1"])
        try expectEqual(asker.ask("sql.default.svc", from: "10.210.0.9")?.addresses, ["10.211.0.1"])
        try expectEqual(asker.ask("db-0.peers", from: "10.210.0.9"), nil)
        try expectEqual(asker.ask("db-2.peers", from: "10.210.0.3"), nil)
    }

    @Test func `SRV queries find ports by their names, and replicas by their host names`() throws {
        try expectEqual(
            asker.ask("_wire._tcp.sql", DNSType.srv, from: "10.210.0.3")?.locations(),
            [
                "80 db.default.hive.internal."
            ])
        try expectEqual(
            asker.ask("_wire._tcp.peers", DNSType.srv, from: "10.210.0.3")?.locations().sorted(),
            ["db-0", "db-1"].map { "5432 \($0).peers.default.svc.cluster.local." })
    }
}
