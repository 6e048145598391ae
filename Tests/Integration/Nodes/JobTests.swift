// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// Work that ends, on a real node.
    @Suite struct Jobs {
        @Test func `jobs run once, are tried again, follow one another and keep what they said`() async throws {
            try await withNode("jobs") { daemon, registry in
                let image = try await registry.push(.hello)
                func run(_ flags: [String], _ script: String) async throws -> ShellOutput {
                    try await daemon.cli(["job", "run"] + flags + ["--image", image, "--", "sh", "-c", script])
                }
                // By its own time, while the rest goes on.
                try await daemon.cli(
                    "cron", "create", "tick", "--schedule", "* * * * *", "--overlap", "wait", "--image", image, "--",
                    "echo", "tick"
                ).checked()

                let said = try await run(["say"], "echo one; echo two >&2; echo '::progress 50 half'")
                #expect(said.status == 0 && said.stdout == "one\ntwo\n", "\(said)")
                try await expectEqual(run(["bad"], "echo three; exit 7").status, 7)
                let bad = try await daemon.ask("/v1/jobs/bad")
                #expect(bad["state"].string == "failed" && bad["exit_code"].int == 7, "\(bad)")
                try await expectEqual(daemon.cli("job", "logs", "bad").checked().stdout, "three\n")
                try await expectEqual(daemon.ask("/v1/jobs/say")["progress_text"].string, "half")

                // Killed in the middle, the daemon begins nothing twice.
                let flags = ["once", "--volume", "data:/data", "--no-wait"]
                let id = try await run(flags, "echo run >>/data/runs; sleep 3; echo end >>/data/runs").checked().lines[
                    0]
                try await eventually("it runs") {
                    try await daemon.ask("/v1/jobs/\(id)")["state"].string == "running"
                }
                try await daemon.kill9()
                try await daemon.start()
                let next = ["next", "--after", id, "--volume", "data:/data"]
                let ran = try await run(next, "cat /data/runs")
                let known = try await daemon.ask("/v1/jobs/\(id)")
                expectEqual(ran.stdout, "run\nend\n", "\(ran), \(known)")

                let all = ["all", "--replicas", "3", "--parallel", "2", "--retries", "1", "--retry-pause", "100ms"]
                let copies = try await run(
                    all + ["--volume", "data:/data", "-o", "json"],
                    "echo $HIVEMIND_REPLICA >>/data/all; echo ::result $(grep -c $HIVEMIND_REPLICA /data/all); "
                        + "[ $HIVEMIND_REPLICA != 2 ] || [ $(grep -c 2 /data/all) = 2 ]")
                #expect(copies.status == 0 && copies.stdout.contains(#""completed": 3"#), "\(copies)")
                try await expectEqual(daemon.cli("job", "result", "all").checked().stdout, "1\t1\n2\t2\n3\t1\n")

                try await run(["sum", "--param", "A=1", "--param", "B=2"], "echo ::result $((A + B))").checked()
                try await expectEqual(daemon.cli("job", "result", "sum").checked().stdout, "3\n")
                try await daemon.cli("job", "retry", "sum", "--param", "B=40").checked()
                let sum = try await daemon.cli("job", "info", "sum").checked().lines
                #expect(sum.contains { $0.hasPrefix("parameters:") && $0.hasSuffix(" A=1 B=40") }, "\(sum)")
                #expect(sum.contains { $0.hasPrefix("result:") && $0.hasSuffix(" 41") }, "\(sum)")

                let long = try await run(["long", "--no-wait", "--stop-timeout", "1s"], "sleep 1000").checked().lines[0]
                try await daemon.cli("job", "cancel", long).checked()
                try await expectEqual(daemon.json("job", "ls", "long").items.first?["state"].string, "cancelled")
                // Its answer was lost, and the new one runs.
                var again: Set<String> = []
                for _ in 0..<2 {
                    let reply = try await daemon.api(
                        "POST", "/v1/jobs/long/retry", headers: ["Idempotency-Key": "again"])
                    again.insert(try reply.json()["id"].string ?? "\(reply)")
                }
                #expect(again.count == 1 && !again.contains(long), "\(again)")
                try await daemon.cli("job", "cancel", "long").checked()
                #expect(try await daemon.ask("/v1/apps").items.isEmpty, "jobs are no apps")
                try await expectEqual(run(["none"], "exec /none").status, 127)

                // How far it is may stand in a file. No link there leads out of the container.
                let filed = ["filed", "--no-wait", "--stop-timeout", "1s", "--progress-file", "/link"]
                let script = "ln -s ../../../../said /link; echo 10 >/said; echo '70 nearly there' >>/said; sleep 1000"
                try await run(filed, script).checked()
                try await eventually("its file is read") {
                    let job = try await daemon.ask("/v1/jobs/filed")
                    return job["progress"].int == 70 && job["progress_text"].string == "nearly there"
                }
                try await daemon.cli("job", "cancel", "filed").checked()

                // Its tag means another image by now: only who is told to asks for that.
                let newer = try await registry.push(.hello, tag: "1.1")
                try await daemon.cli("image", "pull", newer).checked()
                try await daemon.cli("image", "push", newer, image).checked()
                func digest(_ flags: [String]) async throws -> String? {
                    try await run(flags, "true").checked()
                    return try await daemon.json("job", "info", flags[0])["spec"]["service"]["image_digest"].string
                }
                let (same, new) = (try await digest(["known"]), try await digest(["asked", "--pull", "always"]))
                #expect(same != nil && new != nil && same != new)

                try await expectEqual(daemon.cli("cron", "trigger", "tick").checked().stdout, "tick\n")
                let due = try await eventually("the schedule has come due by itself", within: .seconds(90)) {
                    try await daemon.json("cron", "history", "tick").items.first { $0["scheduled_at"].string != nil }
                }
                expectEqual(due["scheduled_at"].string?.hasSuffix(":00.000Z"), true)

                try await eventually("the record has the cancellation and the trigger") {
                    let audit = try await daemon.json("audit", "ls").items.map { $0["what"].string ?? "" }
                    return audit.contains("cancel") && audit.contains("trigger")
                }
                let timeline = try await daemon.json("timeline").items.filter { $0["actor"].string == nil }
                #expect(timeline.contains { $0["what"].string == "failed" && $0["kind"].string == "job" })
            }
        }

        @Test func `a container has the network of its node, or none, and a first process`() async throws {
            try await withSharedNode("hostnet") { daemon, registry in
                let image = try await registry.push(.hello)
                try await daemon.cli(
                    "app", "deploy", "own", "--image", image, "--network", "host", "--health-tcp", "9090", "--",
                    "/bin/busybox",
                    "httpd", "-f", "-p", "9090", "-h", "/www"
                ).checked()
                #expect(try await daemon.node.get("http://127.0.0.1:9090/").hasPrefix("hello"))
                func run(_ flags: String..., script: String) async throws -> ShellOutput {
                    try await daemon.cli(["run", "--rm"] + flags + [image, "--", "sh", "-c", script])
                }
                let alone = try await run("--network", "none", script: "cat /proc/net/dev | grep -c :")
                #expect(alone.stdout.contains("1"), "\(alone)")
                let first = try await run("--init", script: "cat /proc/1/comm; echo $$")
                #expect(first.status == 0 && !first.stdout.hasPrefix("sh\n"), "\(first)")
            }
        }
    }
}
