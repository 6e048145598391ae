// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Discovery

@Suite struct TaskNameTests {
    private let asker: Asker

    /// `web` has a ready replica (.1) and a starting one (.2). `blue` and `green` share an alias on different networks.
    init() {
        let replicas = addresses("10.210.0.1", 2)
        var web = service("shop", "web", vip: "10.211.0.1", endpoints: [replicas[0]], aliases: ["front", "shop-web-1"])
        web.replicas = [1: replicas[0], 2: replicas[1]]
        var (blue, green) = (
            service("shop", "blue", vip: "10.211.0.2", aliases: ["db"]),
            service("shop", "green", vip: "10.211.0.3", aliases: ["db"])
        )
        (blue.networks, green.networks) = (["one"], ["two"])
        var clients = addresses("10.210.0.1", 3).map { NameClient(address: $0, app: web.app) }
        clients[0].own = OwnNames(service: "web", aliases: web.aliases, peers: replicas, hidesPeers: true)
        clients[1].own = OwnNames(service: "web", aliases: web.aliases, hostname: "web-abc123", peers: replicas)
        (clients[2].own, clients[2].networks) = (OwnNames(service: "blue"), ["two"])
        asker = Asker(NameTable(index: 1, services: [blue, green, web], clients: clients))
    }

    @Test(
        arguments: [
            ("web", 2, ["10.210.0.2", "10.210.0.1"]), ("front", 2, ["10.210.0.2", "10.210.0.1"]),
            ("web.shop.default.hive.internal", 2, ["10.210.0.2", "10.210.0.1"]), ("web", 1, ["10.210.0.1"]),
            ("tasks.web", 2, ["10.210.0.2", "10.210.0.1"]), ("tasks.web", 3, ["10.210.0.1"]),
            ("web", 3, ["10.211.0.1"]), ("web.shop", 2, ["10.211.0.1"]), ("web-abc123", 3, ["10.210.0.2"]),
            ("shop-web-1", 2, ["10.210.0.1"]), ("shop-web-2", 3, ["10.210.0.2"]),
            ("db", 3, ["10.211.0.3"]), ("db", 1, ["10.211.0.2", "10.211.0.3"]),
        ] as [(String, Int, [String])])
    func `own names, host names and shared aliases resolve as in Docker`(
        name: String, client: Int, expected: [String]
    ) throws {
        try expectEqual(asker.ask(name, from: "10.210.0.\(client)")?.addresses, expected)
    }
}
