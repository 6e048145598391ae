// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct Listen {
        @Test func `a node that is alone serves tokens where it is asked to, and goes on as a cluster`() async throws {
            try await withTemporaryDirectory("listen") { directory in
                let namespace = try await TestNamespace("hmt-listen-" + directory.path.suffix(6).lowercased())
                do { try await Self.serve(in: namespace, directory) } catch {
                    await namespace.remove()
                    throw TestFailure("\(error)\n\((try? directory.read("log")) ?? "")")
                }
                await namespace.remove()
            }
        }

        private static func serve(in namespace: TestNamespace, _ directory: TemporaryDirectory) async throws {
            let socket = directory.file("s")
            let file = try directory.write("listen: \":4483\"\n", to: "daemon.yaml")
            let start: [String] = [
                Repository.binary, "daemon", "--runtime", "simulated", "--data-dir", directory.file("data"), "--socket",
                socket, "--config", file,
            ]
            let daemon = try ChildProcess(namespace.prefix + start, log: directory.file("log"))
            do { try await use(socket, in: namespace, directory) } catch {
                try await daemon.kill9()
                throw error
            }
            try await daemon.kill9()
        }

        private static func use(_ socket: String, in namespace: TestNamespace, _ directory: TemporaryDirectory)
            async throws
        {
            func cli(_ arguments: String...) async throws -> ShellOutput {
                try await Shell.run(
                    namespace.prefix + [Repository.binary] + arguments,
                    environment: ["HIVEMIND_CONFIG_DIR": directory.file("user"), "HIVEMIND_SOCKET": ""])
            }
            func status(_ path: String) async throws -> String {
                try await namespace.run(
                    "curl", "-sk", "-m", "5", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}",
                    "https://127.0.0.1:4483\(path)"
                ).text
            }
            try await eventually("it is ready") { try await status("/ready") == "200" }
            try await expectEqual(status("/v1/apps"), "401", "also on loopback")
            let made = try await cli("auth", "token", "create", "--socket", socket, "-o", "json").checked()
            let token = try JSONValue(parsing: made.stdout)
            try await cli(
                "context", "create", "lone", "--address", "127.0.0.1:4483", "--ca-digest",
                token["authority_digest"].string ?? "", "--token", token["token"].string ?? ""
            ).checked()
            try await cli("app", "ls", "--context", "lone").checked()

            try await cli("cluster", "init", "--advertise", "127.0.0.1", "--socket", socket).checked()
            try await eventually("the authority is the cluster's") { !Host.hasFile(directory.file("data/listen")) }
            try await eventually("the context is still good") {
                try await cli("app", "ls", "--context", "lone").succeeded
            }
        }
    }
}
