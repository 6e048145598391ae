// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing

extension BlackBox {
    /// From the last release to this program, one node at a time, and back while that is possible.
    @Suite struct Upgrade {
        private static let withPrograms: ConditionTrait = .enabled(
            if: Released.hasPrograms, "\(Released.needsPrograms)")
        private typealias Node = TestDevCluster.Node

        /// `Tests/Released/load` beside a cluster.
        private struct Load {
            let process: ChildProcess
            let output: String

            /// - Parameter nodes: that writes go through.
            init(_ cluster: TestDevCluster, through nodes: [Node], port: Int?) throws {
                let urls = port.map { port in cluster.nodes.map { "http://\($0.address):\(port)/" } } ?? []
                output = cluster.directory.file("load.json")
                process = try ChildProcess(
                    [
                        "nsenter", "--net=/run/netns/\(cluster.nodes[0].netns)", "--", "python3",
                        "\(Repository.root)/Tests/Released/load", nodes.map(\.socket).joined(separator: ","),
                        urls.joined(separator: ","),
                    ], log: output)
            }

            /// Every write that was acknowledged is there, whichever node is asked, and nothing was refused.
            func end(_ cluster: TestDevCluster) async throws {
                process.signal(SIGTERM)
                guard try await process.wait(within: .seconds(30)) == 0 else {
                    throw TestFailure("the load did not end")
                }
                let seen = try JSONValue(parsing: try String(contentsOfFile: output, encoding: .utf8))
                let writes = seen["writes"].int ?? 0
                print("upgrade: \(writes) writes, \(seen["requests"].int ?? 0) requests")
                #expect(writes > 100)
                #expect(seen["write_faults"].array.isEmpty && seen["request_faults"].array.isEmpty, "\(seen)")
                for node in cluster.nodes {
                    let kept = try await node.json("config", "ls", "--prefix", "load/", "--consistency", "linearizable")
                    let data = Set(kept["items"].array.compactMap { $0["data"].string.flatMap { Int($0) } })
                    #expect(data.isSuperset(of: 0..<writes), "\(node.name) lacks \(Set(0..<writes).subtracting(data))")
                }
            }
        }

        private static func replace(
            _ cluster: TestDevCluster, _ node: Node, by program: String = Repository.binary, flags: [String] = []
        ) async throws {
            if try await node.ask("/v1/status")["role"].string == "voter" { try await handOver(cluster, from: node) }
            try await cluster.stop(node)
            try await cluster.start(node, program: program, flags: flags)
            try await ready(cluster, node)
        }

        /// It answers, and has what the others have.
        private static func ready(_ cluster: TestDevCluster, _ node: Node) async throws {
            let other = cluster.nodes.first { $0.name != node.name } ?? node
            try await eventually("\(node.name) is back") {
                let status = try await node.ask("/v1/status")
                let ahead = try await other.ask("/v1/status")["applied_index"].int ?? .max
                guard status["leader"].string != nil, (status["applied_index"].int ?? 0) + 50 > ahead else {
                    return false
                }
                return try await cluster.states(seenBy: other)[node.name] == "ready"
            }
        }

        private static func handOver(_ cluster: TestDevCluster, from node: Node) async throws {
            guard try await node.ask("/v1/status")["leader"].string == node.name else { return }
            try await node.cli("cluster", "transfer-leader").checked()
        }

        private static func lead(_ node: Node) async throws {
            try await eventually("\(node.name) leads") {
                try await node.cli("cluster", "transfer-leader", node.name).succeeded
            }
        }

        private static func level(_ node: Node) async throws -> Int? {
            try await node.ask("/v1/cluster")["feature_level"].int
        }

        private static let newest = FeatureLevel.newest.rawValue

        @Test(withPrograms, arguments: Released.versions.suffix(1))
        func `a cluster in use goes from a release to this program without a failed request or a lost write`(
            version: String
        ) async throws {
            let released = try await Released.program(version)
            try await withDevCluster("upgrade", program: released) { cluster in
                let first = cluster.nodes[0]
                let archive = cluster.directory.file("hello.tar")
                try await TestImage.hello.archive(to: archive)
                for node in cluster.nodes { try await node.cli("image", "import", archive).checked() }
                try await first.cli(
                    "app", "deploy", "hello", "--image", "docker.io/hivemind/hello:1.0", "--replicas", "3", "--port",
                    "8080:8080"
                ).checked()
                func tasks() async throws -> [String] {
                    try await first.ask("/v1/tasks?app=hello").items.map {
                        "\($0["id"].string ?? "") \($0["pid"].int ?? 0) \($0["address"].string ?? "") \($0["restarts"].int ?? -1)"
                    }.sorted()
                }
                let before = try await tasks()
                expectEqual(before.count, 3)
                // On a busy machine a restart can take longer than the default, after which tasks move.
                try await first.cli("cluster", "set", "--down-after", "60s").checked()
                // Commands of this program understand nodes of the old one.
                for words in [["status"], ["node", "ls"], ["ps", "hello"], ["cluster", "token", "create"]] {
                    try await first.cli(words).checked()
                }
                let load = try Load(cluster, through: cluster.nodes, port: 8080)
                do {
                    for (place, node) in cluster.nodes.enumerated() {
                        try await Self.replace(cluster, node)
                        guard place < 2 else { continue }
                        let status = try await node.json("cluster", "status")
                        expectEqual(status["feature_level"].int, FeatureLevel.previous.rawValue)
                        expectEqual(status["versions"]["node3"].string, version)
                        // Calls between nodes reach real containers on both versions.
                        for (asked, replica) in zip(cluster.nodes, [2, 3, 1]) {
                            try await asked.cli("top", "hello.\(replica)").checked()
                            try await asked.cli("logs", "hello").checked()
                        }
                        try await node.cli("volume", "create", "moved-\(place)").checked()
                        for target in [cluster.nodes[2], node] {
                            try await node.cli("volume", "move", "moved-\(place)", "--to", target.name).checked()
                        }
                    }
                    try await eventually("the level rises") { try await Self.level(first) == Self.newest }
                    try await expectEqual(first.ask("/v1/cluster")["versions"].string, nil)
                    try await expectEqual(tasks(), before, "the same containers")
                } catch {
                    try await load.process.kill9()
                    throw error
                }
                try await load.end(cluster)
                try await eventually("all ways are open") { try await first.cli("network", "doctor").succeeded }
            }
        }

        @Test(withPrograms, arguments: Released.versions.suffix(1))
        func `versions lead, follow, join and repair one another until the level rises, and none goes back then`(
            version: String
        ) async throws {
            let released = try await Released.program(version)
            try await withDevCluster("mixed", nodes: 4, runtime: "simulated", program: released) { cluster in
                let (first, second, third, fourth) = (
                    cluster.nodes[0], cluster.nodes[1], cluster.nodes[2], cluster.nodes[3]
                )
                // A voter that is marked down during a slow restart loses its vote to the fourth node, and cannot lead.
                try await first.cli("cluster", "set", "--down-after", "60s").checked()
                let often = ["--compare-interval", "1s"]
                let load = try Load(cluster, through: [first, second, third], port: nil)
                do {
                    // A new one leads old ones, and gives one of them its state anew.
                    try await Self.replace(cluster, first, flags: often)
                    try await Self.lead(first)
                    try await second.cli("app", "deploy", "web", "--image", "example/web:1", "--replicas", "4")
                        .checked()
                    try await Self.damage(cluster, third, by: released)
                    // An old one leads new ones. It sends the newest snapshot it has, and a backup takes one.
                    try await Self.replace(cluster, second, by: released, flags: often)
                    try await Self.lead(second)
                    try await second.cli("admin", "backup", cluster.directory.file("backup")).checked()
                    try await first.cli("app", "scale", "web", "6").checked()
                    try await Self.damage(cluster, first, by: Repository.binary)
                    try await expectEqual(cluster.places(of: "web", seenBy: third).count, 6)

                    // Machines come to leaders of the other version.
                    for (leader, program) in [(first, released), (second, Repository.binary)] {
                        try await Self.lead(leader)
                        try await third.cli("node", "rm", fourth.name, "--yes").checked()
                        try await eventually("it knows") { try await fourth.cli("cluster", "leave", "--yes").succeeded }
                        try await cluster.stop(fourth)
                        try await cluster.start(fourth, program: program)
                        let token = try await third.joinToken()
                        try await eventually("it joins") {
                            let joined = try await fourth.cli(
                                "cluster", "join", token, "--advertise", fourth.address, timeout: .seconds(30))
                            guard joined.succeeded else { throw TestFailure("\(joined)") }
                            return true
                        }
                        try await Self.ready(cluster, fourth)
                    }

                    // There and back while one is old.
                    try await Self.replace(cluster, third)
                    try await Self.replace(cluster, third, by: released)
                    try await expectEqual(Self.level(first), FeatureLevel.previous.rawValue)
                    for node in [third, second, fourth] { try await Self.replace(cluster, node) }
                    try await eventually("the level rises") { try await Self.level(first) == Self.newest }
                } catch {
                    try await load.process.kill9()
                    throw error
                }
                try await load.end(cluster)

                try await eventually("\(third.name) has heard of it") { try await Self.level(third) == Self.newest }
                try await cluster.stop(third)
                try await cluster.start(third, program: released)
                try await eventually("it is refused by name") {
                    cluster.log(of: third).contains("the state was written with schema \(Self.newest), ")
                }
                try await cluster.start(third)
                try await Self.ready(cluster, third)
            }
        }

        /// Changes a row of a node's state while it is off: it finds out and gets the leader's.
        private static func damage(_ cluster: TestDevCluster, _ node: Node, by program: String) async throws {
            try await handOver(cluster, from: node)
            try await node.cli("config", "set", "damaged", "no").checked()
            try await cluster.stop(node)
            let change = """
                import sqlite3
                state = sqlite3.connect("\(node.dataDir)/state.sqlite")
                state.execute("UPDATE configs SET data = 'yes' WHERE name = 'damaged'")
                state.commit()
                """
            try await Shell.run(["python3", "-c", change]).checked()
            try await cluster.start(node, program: program)
            try await eventually("\(node.name) gets the state anew") {
                guard cluster.log(of: node).contains("differs from the majority") else { return false }
                return try await node.cli("config", "get", "damaged", "--consistency", "local").text == "no"
            }
            try await ready(cluster, node)
        }

        @Test(arguments: Released.versions(with: "volume-backups.tar.xz"))
        func `a volume backup of a release is restored with its owners, modes, links and holes`(version: String)
            async throws
        {
            try await withTestDaemon("restore") { daemon in
                let archive = Released.file(version, "volume-backups.tar.xz")
                try await Shell.run(["tar", "-xJf", archive, "-C", daemon.directory.path]).checked()
                let backup = try await Shell.run(["find", daemon.directory.file("backups"), "-name", "*.tar"]).text
                try await daemon.cli("volume", "restore", "papers", "--from", backup, "--yes").checked()
                let path = try #require(try await daemon.json("volume", "info", "papers")["path"].string)
                let found = try await Shell.run(["sh", "-ec", "cat link; stat -c %a:%u:%g notes/one"], directory: path)
                expectEqual(found.stdout, "kept\n640:70:71\n", "\(found)")
                guard version != "0.2.0" else { return }
                let script = "tail -c 4 sparse; stat -c %s sparse; test $(stat -c %b sparse) -lt 2048"
                let sparse = try await Shell.run(["sh", "-ec", script], directory: path)
                #expect(sparse.succeeded && sparse.stdout == "end\n\((64 << 20) + 4)\n", "\(sparse)")
            }
        }

        /// Runs the recorded steps of a release with the given daemon and CLI.
        private static func replay(_ version: String, daemon: String, client: String) async throws {
            let replayed = try await Shell.run(
                [
                    "\(Repository.root)/Tests/Released/surface", "replay", daemon, Released.directory(version),
                    "--client", client,
                ], timeout: .seconds(600))
            #expect(replayed.succeeded, "\(replayed)")
        }

        @Test(arguments: Released.versions.suffix(1))
        func `what people asked of a release is answered as it was`(version: String) async throws {
            try await Self.replay(version, daemon: Repository.binary, client: Repository.binary)
        }

        @Test(withPrograms, arguments: Released.versions.suffix(1))
        func `the CLI of a release works with this daemon, and this CLI with its daemon`(version: String) async throws {
            let released = try await Released.program(version)
            async let oldClient: Void = Self.replay(version, daemon: Repository.binary, client: released)
            async let oldDaemon: Void = Self.replay(version, daemon: released, client: Repository.binary)
            _ = try await (oldClient, oldDaemon)
        }
    }
}
