// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct RegistryLogins {
        @Test func `an app comes from a registry that wants a login, as long as the cluster has one`() async throws {
            try await withNode("login") { daemon, registry in
                let path = try await registry.push(.hello).dropFirst(registry.address.count)
                let locked = try await TestRegistry(in: daemon.node, directory: daemon.directory, wantsLogin: true)
                let (image, (user, password)) = ("\(locked.address)\(path)", TestRegistry.login)
                func deploy(_ name: String) async throws -> ShellOutput {
                    // Whoever runs the test may have a file of Docker's.
                    let command = ["env", "DOCKER_CONFIG=\(daemon.directory.path)"] + [Repository.binary]
                    return try await daemon.node.run(
                        command + ["app", "deploy", name, "--image", image, "--socket", daemon.socket],
                        timeout: .seconds(120))
                }
                let stranger = try await deploy("early")
                expectEqual(stranger.status, 9, "\(stranger)")
                #expect(stranger.stderr.contains("hivemind registry login \(locked.address)"), "\(stranger)")

                let login = ["image", "login", locked.address, "-u", user, "--password-stdin"]
                let wrong = try await daemon.cli(login, input: "guess\n")
                #expect(wrong.status == 5 && wrong.stderr.contains("rejected the credentials"), "\(wrong)")
                #expect(try await daemon.json("registry", "ls").items.isEmpty)
                try await daemon.cli(login, input: "\(password)\n").checked()
                try await deploy("web").checked()
                try await daemon.waitRunning("web", 1)
                try await expectEqual(daemon.json("registry", "ls").items.map { $0["username"].string }, [user])

                // Sealed in the state, in no log and in no answer; a node alone has made the key for it.
                let row = try await daemon.cli("query", "select * from registry_logins").checked().stdout
                #expect(row.contains(user) && !row.contains(password) && !daemon.log.contains(password), "\(row)")
                try await daemon.restart()
                try await deploy("again").checked()

                try await daemon.cli("image", "logout", locked.address).checked()
                let late = try await deploy("late")
                #expect(late.status == 9 && late.stderr.contains("denied anonymous access"), "\(late)")

                // What Docker has here is handed over, and said.
                try daemon.directory.write(
                    #"{"auths": {"\#(locked.address)": {"username": "\#(user)", "password": "\#(password)"}}}"#,
                    to: "config.json")
                let handed = try await deploy("late").checked()
                #expect(handed.stderr.contains("hivemind registry logout \(locked.address)"), "\(handed)")
                for app in ["web", "again", "late"] { try await daemon.delete(app) }
                try await locked.stop()
            }
        }
    }
}
