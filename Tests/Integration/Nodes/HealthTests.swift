// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct Health {
        /// Serves the image's page after so many seconds.
        private static func late(_ seconds: Int, at address: String = "8080") -> [String] {
            ["--", "/bin/sh", "-c", "sleep \(seconds); exec /bin/busybox httpd -f -p \(address) -h /www"]
        }

        @Test func `what does not answer gets no traffic: in an update, in scaling, and when it freezes`() async throws
        {
            try await withNode("health", minHealthy: "10s") { daemon, registry in
                let image = try await registry.push(.hello)
                let deploy = ["app", "deploy", "hello", "--image", image, "--port", "8080:8080"]
                try await daemon.cli(deploy).checked()
                try await eventually("it answers") {
                    try await daemon.node.get("http://127.0.0.1:8080/").hasPrefix("hello 1.0")
                }
                let client = try SteadyClient(
                    daemon.node, "http://127.0.0.1:8080/", log: daemon.directory.file("client"))
                let checks = [
                    "--health-http", "/", "--health-interval", "300ms", "--health-timeout", "300ms",
                    "--health-retries", "8", "--health-start-period", "30s",
                    // What is frozen hears no signal but the last.
                    "--stop-timeout", "1s",
                ]
                try await daemon.cli(deploy + checks + Self.late(2)).checked()
                try await daemon.cli("app", "scale", "hello", "2").checked()
                try await expectEqual(client.stop().filter { !$0.hasPrefix("200 ") }, [])

                // Frozen, its socket still takes connections that nobody serves.
                let tasks = try await daemon.waitRunning("hello", 2)
                try await Shell.run(["kill", "-STOP", "\(tasks[0].pid)"]).checked()
                try await eventually("it is out of service") {
                    let answer = try await daemon.node.dig("tasks.hello.default.hive.internal")
                    return answer == [tasks[1].address]
                }
                let answers = try await daemon.answers("http://127.0.0.1:8080/", from: daemon.node, count: 6)
                expectEqual(answers.count, 6)
                let replaced = try await eventually("another container takes its place", within: .seconds(60)) {
                    try await daemon.runningTasks("hello").first { $0.id == tasks[0].id && $0.pid != tasks[0].pid }
                }
                expectEqual(replaced.restarts, 1)
                let why = try await daemon.cli("why", "app", "hello").checked().unwrapped
                #expect(why.contains("its health check failed 8 times in a row"), "\(why)")

                // Who listens for itself alone is told so.
                try await daemon.cli(
                    ["app", "deploy", "alone", "--image", image, "--port", "8081:8080", "--no-wait"]
                        + Self.late(0, at: "127.0.0.1:8080")
                ).checked()
                try await eventually("the reason is known") {
                    try await daemon.ask("/v1/tasks?app=alone").items.first?["reason"]["message"].string?
                        .contains("of 127.0.0.1 only") == true
                }
                try await expectEqual(daemon.ask("/v1/tasks?app=alone").items.first?["health"].string, "starting")

                // Who ends at the first word answers first what it was asked.
                let program = """
                    printf '#!/bin/sh\\necho asked >/tmp/asked; sleep 2; printf "Content-Type: text/plain\\\\n\\\\nslow"\\n' >/www/cgi-bin/slow
                    chmod 755 /www/cgi-bin/slow; trap 'exit 0' TERM; httpd -p 8080 -h /www; while :; do sleep 0.05; done
                    """
                try await daemon.cli(
                    "app", "deploy", "slow", "--image", image, "--port", "8082:8080", "--", "/bin/sh", "-c", program
                ).checked()
                let asked = try await daemon.waitRunning("slow", 1)[0]
                async let answer = daemon.node.get("http://127.0.0.1:8082/cgi-bin/slow")
                try await eventually("it was asked") {
                    try await daemon.inContainer(asked, "cat", "/tmp/asked").status == 0
                }
                try await daemon.cli("app", "restart", "slow").checked()
                try await expectEqual(answer, "slow")
            }
        }

        @Test func `a container goes on with its files, and what an image calls a volume outlives its app`()
            async throws
        {
            try await withNode("files", minHealthy: "10s") { daemon, registry in
                let image = try await registry.push(.owner)
                let deployed = try await daemon.cli("app", "deploy", "db", "--image", image).checked()
                #expect(deployed.stderr.contains("`/data` is stored in volume `db-data`"), "\(deployed)")
                let first = try await daemon.waitRunning("db", 1)[0]
                try await daemon.inContainer(first, "sh", "-c", "echo kept >/tmp/own; echo kept >/data/own").checked()
                try await Shell.run(["kill", "-9", "\(first.pid)"]).checked()
                let second = try await eventually("it runs again") {
                    try await daemon.runningTasks("db").first { $0.pid != first.pid }
                }
                for path in ["/tmp/own", "/data/own"] {
                    try await expectEqual(daemon.inContainer(second, "cat", path).stdout, "kept\n")
                }
                try await daemon.cli("app", "restart", "db").checked()
                let third = try await daemon.waitRunning("db", 1)[0]
                #expect(third.id != first.id)
                try await expectEqual(daemon.inContainer(third, "cat", "/data/own", "/tmp/own").stdout, "kept\nkept\n")
                let other = try await daemon.cli(
                    "app", "deploy", "db2", "--image", image, "--volume", "db-data:/data", "--no-wait"
                ).checked()
                #expect(other.stderr.contains("app `db` also writes to volume `db-data`"), "\(other)")
                try await daemon.delete("db2")
                let deleted = try await daemon.cli("app", "delete", "db", "--yes").checked()
                #expect(deleted.stderr.contains("data is kept in volume db-data"), "\(deleted)")

                // Well for a moment each time is not well.
                let good = try await registry.push(.sleeper)
                try await daemon.cli("app", "deploy", "web", "--image", good).checked()
                let bad = try await daemon.cli(
                    "app", "deploy", "web", "--image", good, "--", "/bin/sh", "-c", "sleep 0.7; exit 1")
                expectEqual(bad.status, 8, "\(bad)")
                try await expectEqual(daemon.json("app", "info", "web")["replicas"]["ready"].int, 1)
            }
        }
    }
}
