// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct FailingDeploy {
        @Test
        func `a deploy that cannot succeed ends in bounded time with its cause, and the update of an app goes back`()
            async throws
        {
            try await withNode("failing", minHealthy: "10s") { daemon, registry in
                let crash = try await registry.push(.crash)
                let hello = try await registry.push(.hello)
                let clean = try await daemon.footprint()
                func deploy(_ name: String, _ arguments: String...) async throws -> ShellOutput {
                    let start = ContinuousClock.now
                    let output = try await daemon.cli(["app", "deploy", name] + arguments, timeout: .seconds(100))
                    #expect(ContinuousClock.now - start < .seconds(90), "\(name) took too long")
                    #expect(output.stderr.contains("error: ") && output.stderr.contains("hint: "), "\(output)")
                    return output
                }

                let absent = try await deploy("absent", "--image", "\(registry.address)/hivemind/absent:1.0")
                #expect([8, 9].contains(absent.status), "\(absent)")
                #expect(absent.stderr.contains("hivemind/absent:1.0"))

                let command = try await deploy("command", "--image", hello, "--", "/no/such/program")
                expectEqual(command.status, 9, "\(command)")
                #expect(command.stderr.contains("/no/such/program"))

                let loop = try await deploy("loop", "--image", crash)
                expectEqual(loop.status, 9, "\(loop)")
                #expect(loop.stderr.contains("3"), "names the exit code: \(loop)")
                #expect((loop.stderr + loop.stdout).contains("fatal: database is not reachable"), "\(loop)")

                // An app that runs goes on running what it ran.
                try await daemon.cli("app", "deploy", "web", "--image", hello, "--replicas", "2").checked()
                let before = try await daemon.waitRunning("web", 2)
                let update = try await deploy("web", "--image", crash, "--replicas", "2")
                expectEqual(update.status, 8, "\(update)")
                #expect((update.stderr + update.stdout).contains("fatal: database is not reachable"), "\(update)")
                let after = try await daemon.waitRunning("web", 2)
                #expect(after.allSatisfy { $0.image == before[0].image })
                let app = try await daemon.json("app", "info", "web")
                #expect(app["image"].string == hello && app["rollout"]["state"].string == "rolled_back", "\(app)")
                // The app is well: what was wrong with the other release is the rollout's.
                #expect(app["status"].string == "running" && app["reason"] == .null, "\(app)")
                expectEqual(app["rollout"]["reason"]["code"].string, "crash_loop", "\(app)")
                let shown = try await daemon.cli("app", "info", "web").checked().stdout
                #expect(shown.contains("cause:") && !shown.contains("reason:"), "\(shown)")

                try await commandsAndSwitches(daemon, hello)

                var ids = (before + after).map(\.id)
                for name in ["command", "loop", "web"] {
                    ids += try await daemon.tasks(name, all: true).map(\.id)
                    try await daemon.delete(name)
                }
                // The image itself was fetched on the way and may stay; everything of its containers may not.
                try await daemon.expectNothingLeft(since: clean, tasks: ids)
            }
        }

        /// What runs before a release decides about it, and all traffic of one goes over and back in one step.
        private func commandsAndSwitches(_ daemon: TestDaemon, _ image: String) async throws {
            let present = Set(try await daemon.waitRunning("web", 2).map(\.id))
            let deploy = ["app", "deploy", "web", "--image", image, "--replicas", "2", "--env", "STEP=1"]
            let failed = try await daemon.cli(
                deploy + ["--before-release", "sh -c 'echo no such table $STEP; exit 4'"])
            #expect(failed.status == 8 && failed.stderr.contains("no such table 1"), "\(failed)")
            expectEqual(Set(try await daemon.waitRunning("web", 2).map(\.id)), present, "nothing was replaced")

            try await daemon.cli(deploy + ["--before-release", "sh -c 'echo tables are new'"]).checked()
            let prepared = Set(try await daemon.waitRunning("web", 2).map(\.id))
            #expect(prepared.isDisjoint(with: present))
            let said = try await daemon.cli("logs", "web").checked().stdout
            expectEqual(said.split(separator: "tables are new").count, 2, "once: \(said)")

            let switched = try await daemon.cli(
                "app", "update", "web", "--env", "STEP=2", "--reset", "before-release", "--update-mode", "blue-green"
            ).checked()
            #expect(switched.stderr.contains("hivemind app rollback web"), "\(switched)")
            try await expectEqual(daemon.runningTasks("web").count, 4)
            #expect(try await daemon.cli("why", "web").checked().unwrapped.contains("all traffic"))
            try await daemon.cli("app", "rollback", "web").checked()
            expectEqual(Set(try await daemon.waitRunning("web", 2).map(\.id)), prepared, "they were there still")
        }

        @Test func `nonsense is refused before anything is changed, with the right exit code`() async throws {
            try await withSharedNode("refuse") { daemon, _ in
                let cases: [([String], Int32)] = [
                    (["app", "deploy"], 2),
                    (["app", "deploy", "Bad_Name", "--image", "x"], 2),
                    (["app", "deploy", "web", "--image", "x", "--port", "99999"], 2),
                    (["app", "deploy", "web", "--image", "x", "--replicas", "-1"], 2),
                    (["app", "info", "absent"], 6),
                    (["app", "scale", "absent", "3"], 6),
                    (["volume", "info", "absent"], 6),
                    (["config", "get", "absent"], 6),
                    (["query", "delete from tasks"], 2),
                ]
                for (arguments, status) in cases {
                    let output = try await daemon.cli(arguments)
                    expectEqual(output.status, status, "\(output)")
                    #expect(output.stdout.isEmpty, "\(output)")
                    #expect(output.stderr.lowercased().contains("error: "), "\(output)")
                }
                #expect(try await daemon.ask("/v1/apps").items.isEmpty)
                let alone = try await daemon.cli("app", "ls", "--socket", "/tmp/hmt-there-is-no-daemon.sock")
                expectEqual(alone.status, 3, "\(alone)")
            }
        }
    }
}
