// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import TestSupport
import Testing

extension BlackBox {
    /// Domains that lead to apps, asked as browsers do.
    @Suite struct WebRoutes {
        private static func ask(_ daemon: TestDaemon, _ url: String, _ more: String...) async throws -> ShellOutput {
            try await daemon.node.run(
                [
                    "curl", "-sS", "--max-time", "20", "--resolve", "shop.example.com:443:127.0.0.1", "--resolve",
                    "shop.example.com:80:127.0.0.1", url,
                ] + more)
        }

        /// An authority that speaks the protocol of Let's Encrypt, and the name server it believes.
        private static func authority(_ daemon: TestDaemon) async throws -> [ChildProcess] {
            let directory = daemon.directory
            let (certificate, key) = (directory.file("pebble.crt"), directory.file("pebble.key"))
            try await Shell.run([
                "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", certificate,
                "-days",
                "30", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
            ]).checked()
            let configuration = try directory.write(
                """
                {"pebble": {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000",
                "certificate": "\(certificate)", "privateKey": "\(key)", "httpPort": 80, "tlsPort": 443,
                "ocspResponderURL": "", "externalAccountBindingRequired": false}}
                """, to: "pebble.json")
            let names = try ChildProcess(
                daemon.node.prefix + [
                    "pebble-challtestsrv", "-defaultIPv4", "127.0.0.1", "-defaultIPv6", "", "-dns01", "127.0.0.1:8053",
                    "-http01", "", "-https01", "", "-tlsalpn01", "", "-management", "127.0.0.1:8055",
                ], log: directory.file("names.log"))
            let pebble = try ChildProcess(
                daemon.node.prefix + ["pebble", "-config", configuration, "-dnsserver", "127.0.0.1:8053"],
                environment: ["PEBBLE_VA_NOSLEEP": "1"], log: directory.file("pebble.log"))
            return [names, pebble]
        }

        /// Hands what it is asked for on to the name server of the authority.
        private static let hook = """
            import http.server, json, urllib.request
            class Hook(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                    present = self.path == "/present"
                    body = {"host": asked["fqdn"], **({"value": asked["value"]} if present else {})}
                    urllib.request.urlopen(
                        "http://127.0.0.1:8055/" + ("set-txt" if present else "clear-txt"), json.dumps(body).encode())
                    self.send_response(204)
                    self.end_headers()
            http.server.HTTPServer(("127.0.0.1", 8056), Hook).serve_forever()
            """

        /// Another app gets requests of the same domain: those with a header, then half of all.
        private func shareWithNext(_ daemon: TestDaemon, _ image: String) async throws {
            try await daemon.cli("app", "deploy", "next", "--image", image).checked()
            let canary = ["shop.example.com", "--match-header", "X-Canary: always"]
            try await daemon.cli(["route", "add"] + canary + ["--app", "next"]).checked()
            try await eventually("who says so comes to the next version, and nobody else") {
                let url = "http://shop.example.com/"
                let chosen = try await Self.ask(daemon, url, "-H", "X-Canary: always").stdout
                let usual = try await Self.ask(daemon, url).stdout
                return chosen.contains("hello 2.0") && usual.contains("hello 1.0")
            }
            try await daemon.cli(["route", "rm"] + canary + ["--yes"]).checked()
            try await daemon.cli(
                "route", "add", "shop.example.com", "--app", "shop", "--weight", "shop=50", "--weight", "next=50"
            ).checked()
            try await eventually("both answer") {
                let said = try await Self.ask(daemon, "http://shop.example.com/?[1-10]").stdout
                return said.split(separator: "\n").count { $0.hasPrefix("hello 2.0") } == 5
            }
            try await daemon.cli("app", "delete", "next", "--yes").checked()
            let route = try #require(try await daemon.ask("/v1/routes").items.first)
            #expect(route["shares"].array.isEmpty && route["app"].string == "shop", "\(route)")
        }

        /// A number that a command prints decides how many replicas there are.
        private func followQueue(_ daemon: TestDaemon) async throws {
            try await daemon.cli(
                "app", "autoscale", "shop", "--max", "4", "--command", "echo jobs; echo 40", "--per-replica", "10"
            ).checked()
            try await eventually("there are as many replicas as its queue needs", within: .seconds(120)) {
                try await daemon.ask("/v1/apps/shop")["replicas"]["desired"].int == 4
            }
            let told = try await daemon.cli("app", "autoscale", "shop", "--command", "echo many").checked()
            #expect(told.stderr.contains("expected a number"), "\(told)")
            try await eventually("it is said why nothing follows it", within: .seconds(60)) {
                try await daemon.cli("why", "app", "shop").checked().unwrapped.contains("expected a number")
            }
            try await expectEqual(daemon.ask("/v1/apps/shop")["replicas"]["desired"].int, 4)
            try await daemon.cli("app", "autoscale", "shop", "--off").checked()
        }

        @Test func `a domain leads to an app over https, and on through updates, a killed daemon and a killed proxy`()
            async throws
        {
            try await withNode("route") { daemon, registry in
                let image = try await registry.push(.hello)
                try await daemon.cli(
                    "app", "deploy", "shop", "--image", image, "--replicas", "2", "--domain", "shop.example.com"
                ).checked()
                // It publishes no port: its image says where it listens.
                let route = try #require(try await daemon.ask("/v1/routes").items.first)
                #expect(route["port"].int == 8080 && route["domain"].string == "shop.example.com", "\(route)")
                try await eventually("it answers") {
                    try await Self.ask(daemon, "http://shop.example.com/").stdout.contains("hello 1.0")
                }
                try await eventually("it is written down who asked, and which replica answered") {
                    let said = try await daemon.cli(
                        "route", "logs", "shop.example.com", "--tail", "50", "--grep", " GET shop.example.com/ 200 "
                    ).checked().stdout
                    return said.contains(" shop.1") || said.contains(" shop.2")
                }
                // Nothing listens on port 9, so the proxy answers 503.
                try await daemon.cli("route", "add", "shop.example.com/broken", "--app", "shop", "--port", "9")
                    .checked()
                try await eventually("an alert names the route that fails") {
                    _ = try await Self.ask(
                        daemon, "http://shop.example.com/broken?[1-12]", "-Z", "--parallel-immediate")
                    return try await daemon.cli("alert", "ls").stdout.contains("shop.example.com/broken")
                }
                try await daemon.cli("route", "rm", "shop.example.com/broken", "--yes").checked()
                try await shareWithNext(daemon, try await registry.push(.hello, tag: "2.0"))
                try await eventually("there is a certificate") {
                    try await daemon.ask("/v1/routes").items.first?["certificate_source"].string == "local"
                }
                let own = daemon.directory.file("own.pem")
                try await Shell.run([
                    "bash", "-c", "\"$0\" route acme --pem --socket \"$1\" >\"$2\"", Repository.binary,
                    daemon.socket, own,
                ]).checked()
                try await eventually("browsers that know the cluster believe it") {
                    try await Self.ask(daemon, "https://shop.example.com/", "--cacert", own).stdout.contains(
                        "hello 1.0")
                }

                let asked = try await Self.authority(daemon)
                defer { for process in asked { process.signalGroup(SIGKILL) } }
                try await daemon.cli(
                    "route", "acme", "--email", "ops@example.com", "--directory", "https://localhost:14000/dir",
                    "--ca-file",
                    daemon.directory.file("pebble.crt")
                ).checked()
                try await eventually("a public authority gave one", within: .seconds(120)) {
                    try await daemon.ask("/v1/routes").items.first?["certificate_source"].string == "acme"
                }
                let root = daemon.directory.file("root.pem")
                try await daemon.node.run("curl", "-sSk", "-o", root, "https://127.0.0.1:15000/roots/0").checked()
                try await eventually("every browser believes it, and http leads there") {
                    let answer = try await Self.ask(
                        daemon, "https://shop.example.com/", "--cacert", root, "http://shop.example.com/", "-L")
                    return answer.status == 0
                        && answer.stdout.split(separator: "\n").count { $0.contains("hello 1.0") } == 2
                }

                // A wildcard is proved by its name server, which a hook is asked for.
                let hook = try ChildProcess(
                    daemon.node.prefix + ["python3", "-c", Self.hook], log: daemon.directory.file("hook.log"))
                defer { hook.signalGroup(SIGKILL) }
                try await eventually("the hook listens") {
                    try await daemon.node.run("curl", "-s", "http://127.0.0.1:8056/").status == 0
                }
                try await daemon.cli(
                    "route", "acme", "--email", "ops@example.com", "--directory", "https://localhost:14000/dir",
                    "--ca-file", daemon.directory.file("pebble.crt"), "--dns-hook", "http://127.0.0.1:8056",
                    "--dns-wait",
                    "3s"
                ).checked()
                try await daemon.cli("route", "add", "*.example.com", "--app", "shop").checked()
                try await eventually("its name server is to show a proof") {
                    try daemon.directory.read("hook.log").contains("POST /present")
                }
                try await daemon.kill9()
                try await daemon.start()
                try await eventually("what the dead daemon left there is taken away") {
                    try daemon.directory.read("hook.log").contains("POST /cleanup")
                }
                try await eventually("a public authority gave one for a wildcard", within: .seconds(120)) {
                    try await daemon.ask("/v1/routes").items.first { $0["domain"].string == "*.example.com" }?[
                        "certificate_source"
                    ].string == "acme"
                }
                try await daemon.cli("route", "rm", "*.example.com", "--yes").checked()

                // Each of these in front of a client that never stops.
                let log = daemon.directory.file("steady.log")
                let steady = try ChildProcess(
                    daemon.node.prefix + [
                        "bash", "-c",
                        "while :; do curl -sS --max-time 20 --cacert \(root) --resolve shop.example.com:443:127.0.0.1 "
                            + "-o /dev/null -w '%{http_code}\\n' https://shop.example.com/; done",
                    ], log: log)
                defer { steady.signalGroup(SIGKILL) }
                try await daemon.cli("app", "update", "shop", "--env", "A=1").checked()
                try await daemon.kill9()
                try await daemon.start()
                try await daemon.cli("app", "scale", "shop", "3").checked()
                try await daemon.cli(
                    "route", "add", "shop.example.com/api", "--app", "shop", "--strip-path", "--port", "8080"
                ).checked()
                steady.signalGroup(SIGKILL)
                let codes = try daemon.directory.read("steady.log").split(separator: "\n")
                let odd = codes.enumerated().filter { $0.element != "200" }.map { "\($0.offset): \($0.element)" }
                #expect(codes.count > 20 && odd.isEmpty, "of \(codes.count): \(odd)")

                try await eventually("its requests are counted") {
                    let seen = try await daemon.json("metrics", "shop.example.com", "--name", "requests_per_second")
                    let points = seen["series"].array.flatMap { $0["points"].array }
                    return points.contains { if case .number(let value)? = $0.array.last { value > 0 } else { false } }
                }
                try await daemon.cli("app", "autoscale", "shop", "--max", "4", "--requests", "1000").checked()
                try await followQueue(daemon)

                let processes = try await daemon.node.run("pgrep", "-f", "\(daemon.directory.path).*haproxy.cfg")
                for pid in processes.stdout.split(separator: "\n").compactMap({ Int32($0) }) { kill(pid, SIGKILL) }
                try await eventually("a proxy that ended is back") {
                    try await Self.ask(daemon, "https://shop.example.com/", "--cacert", root).stdout.contains(
                        "hello 1.0")
                }
                // Nobody need wait ten minutes until it sleeps: it is the same as without replicas.
                try await daemon.cli("app", "autoscale", "shop", "--min", "0", "--max", "4").checked()
                try await eventually("the proxy notes who is asked for") {
                    let question =
                        "import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); "
                        + "s.send(b'show table asked\\n'); print(s.recv(4096))"
                    return try await daemon.node.run(
                        "python3", "-c", question, "\(daemon.dataDirectory)/web/control.sock"
                    ).stdout.contains("table: asked")
                }
                // An idle service has one replica before it sleeps. With several, the proxy does not hold requests.
                try await daemon.cli("app", "scale", "shop", "1").checked()
                try await eventually("the proxy holds requests") {
                    try await daemon.node.run("cat", "\(daemon.dataDirectory)/web/haproxy.cfg").stdout
                        .contains("retries 60")
                }
                try await daemon.cli("app", "scale", "shop", "0").checked()
                #expect(try await daemon.cli("app", "ls").checked().stdout.contains("asleep"))
                // Otherwise the old replica could answer the request, before the one that it wakes is ready.
                try await eventually("the last replica has stopped") {
                    try await daemon.ask("/v1/tasks?app=shop").items.allSatisfy {
                        !["running", "stopping"].contains($0["state"].string)
                    }
                }
                #expect(
                    try await Self.ask(daemon, "https://shop.example.com/", "--cacert", root, "--max-time", "60").stdout
                        .contains("hello 1.0"), "the request that wakes it is answered")
                let checked = try await daemon.cli("route", "check", "shop.example.com", "-o", "json")
                expectEqual(checked.status, 1)
                let check = try JSONValue(parsing: checked.stdout)
                let failed = check["steps"].array.filter { $0["passed"].bool != true }.map { $0["what"].string ?? "" }
                expectEqual(failed, ["name"], "only the name server does not know it: \(check)")
                try await daemon.cli("app", "delete", "shop", "--yes").checked()
                #expect(try await daemon.ask("/v1/routes").items.isEmpty)
                try await eventually("nobody listens") {
                    try await Self.ask(daemon, "http://shop.example.com/").status != 0
                }
            }
        }
    }
}
