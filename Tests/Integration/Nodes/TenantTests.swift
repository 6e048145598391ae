// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct Tenants {
        /// Runs the CLI with a token that is bound to a namespace.
        private struct Tenant {
            let name: String
            let environment: [String: String]

            init(_ name: String, of cluster: TestDevCluster) async throws {
                self.name = name
                environment = ["HIVEMIND_CONFIG_DIR": cluster.directory.file("tenant-\(name)"), "HIVEMIND_SOCKET": ""]
                let node = cluster.nodes[0]
                let token = try await node.json("auth", "token", "create", "--role", "operator", "--namespace", name)
                let words = [
                    Repository.binary, "context", "create", name, "--address", "\(node.address):4483", "--ca-digest",
                    token["authority_digest"].string ?? "", "--token", token["token"].string ?? "",
                ]
                try await Shell.run(words, environment: environment).checked()
            }

            @discardableResult
            func cli(_ arguments: String...) async throws -> ShellOutput {
                try await Shell.run([Repository.binary] + arguments + ["--context", name], environment: environment)
            }
        }

        @Test(.enabled(if: Host.canRunContainers, "\(Host.needsContainers)"))
        func `a tenant's import runs on every node, and another tenant gets it neither by name nor by digest`()
            async throws
        {
            try await withDevCluster("tenant", nodes: 2) { cluster in
                let (a, b) = (try await Tenant("a", of: cluster), try await Tenant("b", of: cluster))
                let repository = "127.0.0.1:5000/hivemind/hello", image = "\(repository):1.0"
                let archive = cluster.directory.file("hello.tar")
                try await TestImage.hello.archive(name: repository, to: archive)
                let imported = try await a.cli("image", "import", archive, "-o", "json").checked()
                let digest = try #require(
                    try JSONValue(parsing: imported.stdout)["items"].array.first?["digest"].string)
                try await a.cli("app", "deploy", "web", "--image", image, "--replicas", "2").checked()
                try await expectEqual(
                    Set(cluster.nodes[0].ask("/v1/tasks").items.compactMap { $0["node"].string }).count, 2)
                try await expectEqual(a.cli("image", "ls", "-o", "name").checked().stdout, "\(image)\n")

                #expect(try await b.cli("image", "ls", "-o", "name").checked().stdout.isEmpty)
                for name in [image, "\(repository)@\(digest)"] {
                    for policy in ["always", "never"] {
                        let deploy = try await b.cli("run", "--rm", "--pull", policy, name)
                        #expect(
                            !deploy.succeeded && deploy.stderr.contains(policy == "never" ? "no node has" : "loopback"),
                            "\(deploy)")
                    }
                }

                try await cluster.nodes[1].importImages(archive)
                try await b.cli("app", "deploy", "web", "--image", image).checked()
            }
        }

        @Test func `the audit log has every acknowledged change after the leader is killed`() async throws {
            try await withDevCluster("audit", nodes: 3, runtime: "simulated") { cluster in
                let (leader, other) = (cluster.nodes[0], cluster.nodes[1])
                try await eventually("all nodes vote") {
                    try await leader.ask("/v1/cluster")["members"].array.count { $0["role"].string == "voter" } == 3
                }
                let names = (0..<30).map { "c\($0)" }
                for name in names { try await leader.cli("config", "set", name, "x").checked() }
                try await leader.cli("image", "pull", "example/web:1").checked()
                try await cluster.kill9(leader)
                let recorded = try await eventually("a new leader answers", within: .seconds(30)) { () -> [String]? in
                    let answer = try await other.cli("audit", "ls", "--consistency", "linearizable", "-o", "json")
                    return answer.succeeded
                        ? try JSONValue(parsing: answer.stdout).items.compactMap { $0["name"].string } : nil
                }
                #expect(Set(recorded).isSuperset(of: names + ["example/web:1"]), "\(recorded)")
            }
        }
    }
}
