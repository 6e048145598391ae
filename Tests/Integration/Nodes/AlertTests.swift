// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// What looks after apps while nobody does.
    @Suite struct Alerts {
        /// Writes the body of every request on a line of its own.
        private static let listener = """
            import http.server, sys
            class Hook(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    body = self.rfile.read(int(self.headers["Content-Length"]))
                    with open(sys.argv[1], "ab") as file: file.write(body + b"\\n")
                    self.send_response(204)
                    self.end_headers()
                def log_message(self, *words): pass
            http.server.HTTPServer(("127.0.0.1", 8099), Hook).serve_forever()
            """

        /// Writes everything it is sent to a file.
        private static let syslog = """
            import socketserver, sys
            class Sink(socketserver.StreamRequestHandler):
                def handle(self):
                    while data := self.request.recv(65536):
                        with open(sys.argv[1], "ab") as file: file.write(data)
            socketserver.ThreadingTCPServer.allow_reuse_address = True
            socketserver.ThreadingTCPServer(("127.0.0.1", 8098), Sink).serve_forever()
            """

        @Test func `an app that crashes again and again is told of once, and what apps use is known`() async throws {
            try await withNode("alerts") { daemon, registry in
                let heard = daemon.directory.file("heard")
                let hook = try ChildProcess(
                    daemon.node.prefix + ["python3", "-c", Self.listener, heard], log: daemon.directory.file("hook"))
                defer { hook.signalGroup(9) }
                try await eventually("the webhook takes words") {
                    try await daemon.cli("notify", "add", "webhook", "http://127.0.0.1:8099/secret-path").status == 0
                }
                #expect(try await !daemon.cli("notify", "ls", "-o", "json").checked().stdout.contains("secret-path"))
                let wrong = try await daemon.api(
                    "PUT", "/v1/notify/wrong", body: #"{"kind":"webhook","url":"http://127.0.0.1:1/"}"#)
                expectEqual(wrong.status, 409, "\(wrong)")

                let image = try await registry.push(.hello)
                try await daemon.cli("app", "deploy", "web", "--image", image).checked()
                try await daemon.cli(
                    "app", "deploy", "ill", "--image", image, "--no-wait", "--", "/bin/busybox", "false"
                ).checked()
                func words(_ event: String, of subject: String = "crash_loop") -> Int {
                    let lines = (try? daemon.directory.read("heard").split(separator: "\n")) ?? []
                    return lines.count { $0.contains(event) && $0.contains(subject) }
                }
                let jobs = ["http://127.0.0.1:8099/jobs", "--name", "ci", "--events", "jobs"]
                try await daemon.cli(["notify", "add", "webhook"] + jobs).checked()
                let job = try await daemon.cli("job", "run", "load", "--image", image, "--", "sh", "-c", "exit 3")
                expectEqual(job.status, 3)
                try await eventually("the end of a job is told") { words("job.failed", of: #""exit_code":3"#) == 1 }
                try await eventually("somebody is told") { words("alert.began") == 1 }
                let alert = try #require(try await daemon.ask("/v1/alerts").items.first)
                #expect(alert["rule"].string == "crash_loop" && alert["name"].string == "ill", "\(alert)")

                try await daemon.cli("app", "delete", "ill", "--yes").checked()
                try await eventually("it is over") { words("alert.ended") == 1 }
                expectEqual(words("alert.began"), 1, "who asks for jobs hears of no alerts")
                expectEqual(words("job.failed", of: "load"), 1)
                #expect(try await daemon.json("alert", "ls").items.isEmpty)

                try await eventually("what the app uses is known") {
                    let answer = try await daemon.json("metrics", "web", "--name", "memory_bytes")
                    return answer["series"].array.contains { !$0["points"].array.isEmpty }
                }
                // What the app writes goes to a syslog server on the node, also what was written while that was away.
                let logs = daemon.directory.file("syslog")
                func listen() throws -> ChildProcess {
                    try ChildProcess(
                        daemon.node.prefix + ["python3", "-c", Self.syslog, logs],
                        log: daemon.directory.file("syslog.log"))
                }
                func received(_ text: String) -> Int {
                    ((try? daemon.directory.read("syslog")) ?? "").split(separator: "<30>1 ").count {
                        $0.contains(text)
                    }
                }
                let first = try listen()
                defer { first.signalGroup(9) }
                try await eventually("the log target takes lines") {
                    try await daemon.cli("log-target", "create", "central", "--to", "syslog://127.0.0.1:8098").status
                        == 0
                }
                func say(_ text: String, in app: String) async throws {
                    try await daemon.cli(
                        "app", "deploy", app, "--image", image, "--no-wait", "--", "/bin/busybox", "sh", "-c",
                        "echo \(text); exec /bin/busybox sleep 600"
                    ).checked()
                }
                try await say("first-words", in: "early")
                try await eventually("a line is there") { received("first-words") == 1 }
                first.signalGroup(9)
                try await say("last-words", in: "late")
                try await eventually("it is known that it is away") {
                    try await daemon.ask("/v1/log-targets").items.first?["nodes"][0]["error"].string != nil
                }
                let second = try listen()
                defer { second.signalGroup(9) }
                try await eventually("what was missed is there") { received("last-words") >= 1 }

                let page = try await daemon.node.run(
                    "curl", "-sS", "--fail", "--unix-socket", daemon.socket, "http://node/metrics")
                #expect(try page.checked().stdout.contains(#"app="web""#))
            }
        }
    }
}
