// SPDX-License-Identifier: Apache-2.0
import Glibc
import TestSupport
import Testing

extension BlackBox.Sessions {
    /// With a token, through one node into the containers of all; and sessions in which nothing is said while the leader changes.
    /// - Parameter app: with a replica on each node.
    static func reachByToken(_ app: String, through node: TestDevCluster.Node, in cluster: TestDevCluster) async throws
    {
        let directory = cluster.directory
        let environment = [
            "HIVEMIND_CONFIG_DIR": directory.file("elsewhere"), "HIVEMIND_SOCKET": "", "HIVEMIND_COLOR": "never",
        ]
        func far(_ arguments: String...) async throws -> ShellOutput {
            try await Shell.run([Repository.binary] + arguments, environment: environment)
        }
        let token = try await node.json("auth", "token", "create", "--role", "operator")
        try await far(
            "context", "create", "far", "--address", "\(node.address):4483", "--ca-digest",
            token["authority_digest"].string ?? "", "--token", token["token"].string ?? ""
        ).checked()

        var clients: [ChildProcess] = []
        var inputs: [Int32] = []
        defer {
            for client in clients where client.isRunning { client.signal(SIGKILL) }
            for input in inputs { close(input) }
        }
        for replica in 1...cluster.nodes.count {
            let ends = try ChildProcess.pipe()
            // The reading end stays open, too: a client that has ended is a failure, not a signal.
            inputs += ends
            let log = open(directory.file("idle-\(replica)"), O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
            defer { close(log) }
            let words: [String] = [
                Repository.binary, "exec", "-i", "--context", "far", "\(app).\(replica)", "--", "sh", "-c",
                "echo begun; read word; echo got $word; exit 7",
            ]
            clients.append(
                try ChildProcess(words, environment: environment, descriptors: [0: ends[0], 1: log, 2: log]))
        }
        for replica in 1...cluster.nodes.count {
            try await eventually("session \(replica) has begun") {
                try directory.read("idle-\(replica)").contains("begun")
            }
        }
        let moved = try await node.json("cluster", "transfer-leader")
        let former = try #require(moved["previous"].string)
        #expect(moved["leader"].string != former, "\(moved)")

        let file = try directory.write(String(repeating: "0123456789abcde\n", count: 50_000), to: "by-token")
        let tasks = try await node.ask("/v1/tasks?app=\(app)").items
        let elsewhere: [String] = tasks.filter { $0["node"].string != node.name }.compactMap { $0["id"].string }
        let other = try #require(elsewhere.first)
        try await far("cp", "--context", "far", file, "\(other):/tmp/by-token").checked()
        try await far("cp", "--context", "far", "\(other):/tmp/by-token", "\(file).back").checked()
        try await Shell.run(["cmp", file, "\(file).back"]).checked()
        // What follows counts on who leads.
        try await node.cli("cluster", "transfer-leader", former).checked()

        for (index, client) in clients.enumerated() {
            let written = Glibc.write(inputs[2 * index + 1], "late\n", 5)
            let status = try await client.wait(within: .seconds(20))
            let said = try directory.read("idle-\(index + 1)")
            #expect(written == 5 && status == 7 && said.contains("got late"), "\(said)")
        }
    }
}
