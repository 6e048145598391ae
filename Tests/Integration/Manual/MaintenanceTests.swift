// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// Nodes that are drained, die or restart.
    @Suite struct Maintenance {
        typealias Node = TestDevCluster.Node

        @Test func `tasks move when nodes are uneven, and a drain names the tasks that cannot move`() async throws {
            try await withDevCluster("placing", nodes: 3, runtime: "simulated") { cluster in
                let node = cluster.nodes[0]
                // Nothing is uneven, then much is.
                let none = try await node.cli("app", "rebalance").checked()
                #expect(none.stdout.contains("nothing to move"), "\(none)")
                try await node.cli("node", "cordon", "node3").checked()
                try await node.cli("app", "deploy", "web", "--image", "nginx:1.27", "--replicas", "6").checked()
                try await node.cli("node", "uncordon", "node3").checked()
                let plan = try await node.json("app", "rebalance", "web", "--dry-run")
                expectEqual(plan["moves"].array.count, 2, "\(plan)")
                #expect(plan["moves"].array.allSatisfy { $0["to"].string == "node3" && $0["why"].string != nil })
                try await node.cli("app", "rebalance", "web").checked()
                // The command returns while the last moved task may still be stopping.
                try await eventually("each node has two tasks") {
                    let places = try await node.json("ps", "web")["items"].array.compactMap { $0["node"].string }
                    return places.sorted() == ["node1", "node1", "node2", "node2", "node3", "node3"]
                }

                // Waiting ends with what is waited for.
                let nowhere = try await node.cli(
                    "app", "deploy", "nowhere", "--image", "nginx:1.27", "--constraint", "node.labels.moon == full",
                    "--timeout", "3s")
                #expect(nowhere.status == 10 && nowhere.stderr.contains("does not meet"), "\(nowhere)")
                try await node.cli("app", "delete", "nowhere", "--yes").checked()
                // A port of a node is given once: the second names the first.
                let port = "target=80,published=9000,mode=host"
                try await node.cli(
                    "app", "deploy", "first", "--image", "nginx:1.27", "--replicas", "2", "--port", port
                ).checked()
                try await node.cli(
                    "app", "deploy", "second", "--image", "nginx:1.27", "--replicas", "2", "--port", port, "--no-wait"
                ).checked()
                try await eventually("one of two finds a node, and the other says why not") {
                    let why = try await node.cli("why", "app", "second").unwrapped
                    return try await node.json("ps", "second")["items"].array.count == 1
                        && why.contains("port 9000/tcp is in use by service `first` of app `first`")
                }
                let all = try await node.cli(
                    "app", "deploy", "third", "--image", "nginx:1.27", "--port", "9000:80")
                #expect(all.status == 7 && all.stderr.contains("port 9000/tcp is published by app"), "\(all)")
                for app in ["first", "second"] { try await node.cli("app", "delete", app, "--yes").checked() }

                // A volume stays, and drain says so at once.
                try await node.cli(
                    "app", "deploy", "db", "--image", "nginx:1.27", "--volume", "data:/data", "--constraint",
                    "node.hostname == node2"
                ).checked()
                let drain = try await node.cli("node", "drain", "node2")
                #expect(drain.status == 7 && drain.stderr.contains("of app db"), "\(drain)")
                #expect(drain.stderr.contains("stays with volume `data`"), "\(drain)")
                let why = try await node.cli("why", "node", "node2").checked()
                // The move would be rejected, so no node is named.
                #expect(why.unwrapped.contains("no other node meets its constraints"), "\(why)")
                #expect(why.unwrapped.contains("hivemind volume move data --to NODE"), "\(why)")
                try await node.cli("app", "delete", "db", "--yes").checked()
                // No other node takes it.
                try await node.cli("node", "uncordon", "node2").checked()
                try await node.cli(
                    "app", "deploy", "pinned", "--image", "nginx:1.27", "--constraint", "node.hostname == node2"
                ).checked()
                let pinned = try await node.cli("node", "drain", "node2")
                #expect(pinned.status == 7 && pinned.stderr.contains("no node can run its replacement"), "\(pinned)")
            }
        }

        private static func deployWithVolume(through node: Node) async throws {
            try await node.cli(
                "app", "deploy", "db", "--image", "docker.io/hivemind/hello:1.0", "--volume", "data:/data"
            ).checked()
        }

        @Test func `a volume of a dead node is waited for until it is deleted`() async throws {
            try await withDevCluster("lostvolume", nodes: 3, runtime: "simulated") { cluster in
                let first = cluster.nodes[0]
                try await Self.deployWithVolume(through: first)
                let home = try #require(try await cluster.places(of: "db", seenBy: first).first)
                let dead = try #require(cluster.nodes.first { $0.name == home })
                let other = try #require(cluster.nodes.first { $0.name != home })
                try await cluster.kill9(dead)
                try await cluster.waitState("down", of: dead, seenBy: other)
                let lost = try #require(try await other.ask("/v1/tasks?app=db").items.first)
                #expect(lost["state"].string == "unknown" && lost["ready"].bool == false, "\(lost)")
                let app = try await other.ask("/v1/apps/db")
                #expect(app["status"].string == "degraded" && app["replicas"]["ready"].int == 0, "\(app)")
                let why = try await other.cli("why", "task", lost["id"].string ?? "").checked()
                #expect(why.unwrapped.contains("node `\(home)` is not responding"), "\(why)")
                try await other.cli("node", "rm", home, "--yes").checked()
                try await eventually("it says what is missing") {
                    try await other.cli("why", "app", "db").unwrapped.contains("data")
                }
                try await expectEqual(cluster.places(of: "db", seenBy: other), [])
                try await other.cli("app", "delete", "db", "--yes").checked()
                try await other.cli("volume", "delete", "data", "--yes").checked()
                try await Self.deployWithVolume(through: other)
                try await eventually("it runs with an empty one") {
                    try await cluster.places(of: "db", seenBy: other).count == 1
                }
            }
        }

        @Test(.enabled(if: Host.canRunContainers, "\(Host.needsContainers)"))
        func `an upgrade goes from node to node, and containers go on`() async throws {
            try await withDevCluster("upgrade") { cluster in
                let archive = cluster.directory.file("hello.tar")
                try await TestImage.hello.archive(to: archive)
                for node in cluster.nodes { try await node.importImages(archive) }
                let first = cluster.nodes[0]
                try await first.cli(
                    "app", "deploy", "hello", "--image", "docker.io/hivemind/hello:1.0", "--replicas", "3", "--port",
                    "8080:8080"
                ).checked()
                func processes(_ observer: Node) async throws -> [String] {
                    try await observer.ask("/v1/tasks?app=hello").items
                        .map { "\($0["node"].string ?? "") \($0["pid"].int ?? 0) \($0["restarts"].int ?? 0)" }.sorted()
                }
                let before = try await processes(first)
                expectEqual(before.count, 3)
                let leader = try await first.ask("/v1/cluster")["leader"].string
                for node in cluster.nodes.sorted(by: { $1.name == leader && $0.name != leader }) {
                    if node.name == leader { try await node.cli("cluster", "transfer-leader").checked() }
                    // Another file in the same place, as `install` leaves it, is the same to the system.
                    try await cluster.stop(node)
                    try await cluster.start(node)
                    let another = try #require(cluster.nodes.first { $0.name != node.name })
                    try await cluster.waitState("ready", of: node, seenBy: another)
                    try await eventually("\(node.name) answers") { try await node.cli("status").succeeded }
                    try await expectEqual(processes(node), before, "after \(node.name)")
                    for _ in 0..<6 { #expect(try await another.get("http://127.0.0.1:8080/").hasPrefix("hello 1.0")) }
                }
            }
        }
    }
}
