// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct Secrets {
        /// Serves what it was given; ends at once with the secret `bad`.
        private static let serve = [
            "--", "/bin/sh", "-c",
            """
            [ "$(cat /run/secrets/key)" != bad ] || exit 3
            mkdir -p /tmp/www; (cat /run/secrets/key /etc/greeting; echo "$KEY"; stat -c '%u %a' /run/secrets/key) >/tmp/www/index.html
            exec /bin/busybox httpd -f -p 8080 -h /tmp/www
            """,
        ]

        @Test func `apps have secrets as files, get new ones in place of the old, and go back when they are bad`()
            async throws
        {
            try await withNode("secrets") { daemon, registry in
                let image = try await registry.push(.hello)
                func set(_ value: String) async throws -> ShellOutput {
                    try await daemon.cli(["secret", "set", "key"], input: value)
                }
                func page(_ text: String) async throws {
                    try await eventually("the app has it") {
                        try await daemon.node.get("http://127.0.0.1:8080/") == text
                    }
                }
                let deploy =
                    [
                        "app", "deploy", "web", "--image", image, "--port", "8080:8080", "--user", "1234:5",
                        "--secret", "key", "--secret", "key:env:KEY", "--config", "greeting:/etc/greeting",
                        // As the first process of its container it hears no SIGTERM.
                        "--stop-timeout", "1s",
                    ] + Self.serve
                let early = try await daemon.cli(deploy)
                #expect(early.status == 6 && early.stderr.contains("no secret `key`"), "\(early)")
                #expect(try await daemon.ask("/v1/apps").items.isEmpty)

                try await set("open sesame\n").checked()
                try await daemon.cli("config", "set", "greeting", "hello\n").checked()
                try await daemon.cli(deploy).checked()
                try await page("open sesame\nhello\nopen sesame\n\n1234 444\n")

                // Its container starts again with what it had, also with a daemon that has just started.
                let task = try #require(try await daemon.waitRunning("web", 1).first)
                try await daemon.kill9()
                try await daemon.start()
                try await Shell.run(["kill", "-9", "\(task.pid)"]).checked()
                try await eventually("it runs again") {
                    try await daemon.runningTasks("web").contains { $0.id == task.id && $0.pid != task.pid }
                }
                try await page("open sesame\nhello\nopen sesame\n\n1234 444\n")

                let used = try await daemon.cli("secret", "rm", "key", "--yes")
                #expect(used.status == 7 && used.stderr.contains("used by app `web`"), "\(used)")

                try await set("open barley").checked()
                try await page("open barleyhello\nopen barley\n1234 444\n")
                let bad = try await set("bad")
                #expect(bad.status == 8 && bad.stderr.contains("rolled back"), "\(bad)")
                try await page("open barleyhello\nopen barley\n1234 444\n")
                try await eventually("only the one that is good is used") {
                    let versions = try await daemon.json("secret", "info", "key")["versions"].array
                    return versions.map { $0["used_by"].array.count } == [0, 1, 0]
                }

                try await daemon.cli("config", "set", "greeting", "good day\n").checked()
                try await page("open barleygood day\nopen barley\n1234 444\n")

                // With a signal its container stays.
                let reloading = """
                    take() { [ "$(cat /run/secrets/live)" != bad ] || exit 3; cat /run/secrets/live >/tmp/seen; }
                    trap take HUP; take; while :; do /bin/busybox sleep 1 & wait $!; done
                    """
                func live(_ value: String) async throws -> ShellOutput {
                    try await daemon.cli(["secret", "set", "live", "--from-command", "printf \(value)"])
                }
                func seen(_ text: String) async throws {
                    try await eventually("it has read it") {
                        try await daemon.cli("exec", "live", "--", "cat", "/tmp/seen").stdout == text
                    }
                }
                try await live("the-first").checked()
                try await daemon.cli(
                    "app", "deploy", "live", "--image", image, "--secret", "live", "--reload-signal", "HUP",
                    "--no-healthcheck", "--stop-timeout", "1s", "--", "/bin/sh", "-c", reloading
                ).checked()
                let staying = try #require(try await daemon.waitRunning("live", 1).first)
                try await live("next").checked()
                try await seen("next")
                try await expectEqual(daemon.runningTasks("live").map(\.pid), [staying.pid])
                #expect(try await live("next").checked().stderr.contains("nothing was changed"))
                try await expectEqual(live("bad").status, 8)
                try await seen("next")
                try await expectEqual(daemon.runningTasks("live").map(\.id), [staying.id])
                try await daemon.delete("live")

                // Nowhere in clear but in memory and, for the variable, in the records of containerd and crun.
                let sealed = try await daemon.cli("query", "select * from secret_versions").checked().stdout
                let shown = try await daemon.cli("service", "info", "web", "-o", "json").checked().stdout
                for text in [sealed, shown, daemon.log] {
                    #expect(!text.contains("sesame") && !text.contains("barley"), "\(text.suffix(2000))")
                }
                let allowed = ["containerd", "runc", "memory"].map { "--exclude-dir=\($0)" }
                let files = try await Shell.run(["grep", "-rl"] + allowed + ["barley", daemon.dataDirectory])
                #expect(files.stdout.isEmpty, "\(files)")

                try await daemon.delete("web")
                for folder in ["memory", "runc/hivemind"] {
                    let left = try await Shell.run(["ls", "-A", "\(daemon.dataDirectory)/\(folder)"]).checked()
                    #expect(left.stdout.isEmpty, "gone with the container: \(left)")
                }
                try await daemon.cli("secret", "rm", "key", "--yes").checked()
            }
        }

        @Test func `a container with an identity uses the API as that, until it ends`() async throws {
            try await withSharedNode("identity") { daemon, registry in
                let image = try await registry.push(.hello)
                try await daemon.cli("app", "deploy", "web", "--image", image, "--identity", "viewer").checked()
                let token = try await daemon.cli("exec", "web", "--", "cat", "/run/secrets/hivemind-token").checked()
                    .stdout
                try await daemon.cli("exec", "web", "--", "/bin/sh", "-c", "[ -S /run/hivemind/hivemind.sock ]")
                    .checked()
                func ask(_ method: String, _ path: String) async throws -> String {
                    try await Shell.run([
                        "curl", "-sS", "-m", "20", "--unix-socket", "\(daemon.dataDirectory)/api/hivemind.sock", "-X",
                        method, "-H", "Authorization: Bearer \(token)", "-o", "/dev/null", "-w", "%{http_code}",
                        "http://hivemind\(path)",
                    ]).checked().stdout
                }
                try await expectEqual(ask("GET", "/v1/apps/web"), "200")
                try await expectEqual(ask("POST", "/v1/apps/web/restart"), "403")
                try await expectEqual(ask("GET", "/v1/apps?namespace=other"), "403")
                try await daemon.delete("web")
                try await expectEqual(ask("GET", "/v1/apps"), "401")
            }
        }
    }
}
