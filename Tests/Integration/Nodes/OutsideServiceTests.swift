// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import TestSupport
import Testing

extension BlackBox {
    /// A node against real programs of others: tinyproxy, pebble, aiosmtpd and buildah.
    @Suite struct OutsideServices {
        /// Only the proxy has a route to it.
        private static let remote = "198.19.0.1"
        private static let proxy = "http://\(TestDaemon.outsideAddress):3128"
        private static let bindingKey = "c2l4dHktZm91ci1iaXRzLWFyZS1ub3QtZW5vdWdoLWhlcmU"

        /// Prints the path of every POST, and whether it came through the proxy.
        private static let receiver = """
            import http.server
            class Receiver(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    self.rfile.read(int(self.headers["Content-Length"]))
                    print(self.path, "proxied" if self.headers["Via"] else "direct", flush=True)
                    self.send_response(204)
                    self.end_headers()
            http.server.ThreadingHTTPServer(("", 8000), Receiver).serve_forever()
            """

        /// Stands in front of pebble and adds renewal information, which Debian's version lacks. While the file `outage` exists,
        /// certificates cannot be downloaded. Once `revoked` exists, every certificate is to be renewed now.
        private static let front = """
            import base64, http.client, http.server, json, os, ssl, sys
            os.chdir(sys.argv[1])
            class Front(http.server.BaseHTTPRequestHandler):
                def answer(self, status, body, headers=()):
                    self.send_response(status)
                    for name, value in headers:
                        if name.lower() not in ("content-length", "transfer-encoding"):
                            self.send_header(name, value)
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)
                def do_GET(self):
                    body = self.rfile.read(int(self.headers["Content-Length"] or 0))
                    if self.path.startswith("/ari/"):
                        year = 2000 if os.path.exists("revoked") else 2999
                        window = {"start": f"{year}-01-01T00:00:00Z", "end": f"{year}-01-02T00:00:00Z"}
                        return self.answer(200, json.dumps({"suggestedWindow": window}).encode(), [("Retry-After", "1")])
                    if self.path.startswith("/certZ/") and os.path.exists("outage"):
                        return self.answer(500, b"")
                    if self.path == "/order-plz":
                        print(base64.urlsafe_b64decode(json.loads(body)["payload"] + "==").decode(), flush=True)
                    pebble = http.client.HTTPSConnection("\(remote)", 14000, context=ssl.create_default_context(cafile="pebble.crt"))
                    pebble.request(self.command, self.path, body, dict(self.headers))
                    reply = pebble.getresponse()
                    body = reply.read()
                    if self.path == "/dir":
                        body = json.dumps(json.loads(body) | {"renewalInfo": f"https://{self.headers['Host']}/ari"}).encode()
                    self.answer(reply.status, body, reply.getheaders())
                do_HEAD = do_POST = do_GET
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain("pebble.crt", "pebble.key")
            server = http.server.ThreadingHTTPServer(("", 14001), Front)
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            server.serve_forever()
            """

        private static let mailServer = """
            import signal
            from aiosmtpd.controller import Controller
            class Handler:
                async def handle_RCPT(self, server, session, envelope, address, options):
                    if address.startswith("gone"):
                        return "550 5.1.1 unknown user"
                    if "." not in session.host_name:
                        return "504 5.5.2 need fully-qualified hostname"
                    envelope.rcpt_tos.append(address)
                    return "250 ok"
                async def handle_DATA(self, server, session, envelope):
                    print("mail for", *envelope.rcpt_tos, flush=True)
                    return "250 queued"
            Controller(Handler(), hostname="127.0.0.1", port=2525, server_hostname="mail.test", ready_timeout=60).start()
            print("ready", flush=True)
            signal.pause()
            """

        /// Starts the proxy and the servers behind it, and adds them to `servers`.
        private static func startServers(_ daemon: TestDaemon, _ servers: inout [ChildProcess]) async throws {
            let (directory, outside) = (daemon.directory, daemon.outside)
            try await outside.run("ip", "address", "add", "\(remote)/32", "dev", "lo").checked()
            try await daemon.node.run("ip", "route", "add", "unreachable", remote).checked()
            let (certificate, key) = (directory.file("pebble.crt"), directory.file("pebble.key"))
            try await Shell.run([
                "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", certificate,
                "-subj", "/CN=pebble", "-addext", "subjectAltName=IP:\(remote),IP:\(TestDaemon.outsideAddress)",
            ]).checked()
            let pebble = try directory.write(
                """
                {"pebble": {"listenAddress": "\(remote):14000", "certificate": "\(certificate)", "privateKey": "\(key)",
                "externalAccountBindingRequired": true, "externalAccountMACKeys": {"team": "\(bindingKey)"}}}
                """, to: "pebble.json")
            let tinyproxy = try directory.write("Port 3128\nTimeout 60\n", to: "tinyproxy.conf")
            let commands: [(name: String, port: Int, words: [String])] = [
                ("pebble", 14000, ["pebble", "-config", pebble]),
                ("proxy", 3128, ["tinyproxy", "-d", "-c", tinyproxy]), ("receiver", 8000, ["python3", "-c", receiver]),
                ("front", 14001, ["python3", "-c", front, directory.path]),
            ]
            let environment = ["PEBBLE_VA_NOSLEEP": "1", "PEBBLE_VA_ALWAYS_VALID": "1", "PEBBLE_WFE_NONCEREJECT": "30"]
            for (name, port, words) in commands {
                servers.append(
                    try ChildProcess(
                        outside.prefix + words, environment: environment, log: directory.file("\(name).log")))
                try await eventually("\(name) listens") {
                    try await outside.run("ss", "-Hltn").stdout.contains(":\(port) ")
                }
            }
        }

        @Test func `certificates, alerts and logs go through the HTTP proxy`() async throws {
            try await withTestDaemon("proxied", ["--runtime", "simulated"]) { daemon in
                var servers: [ChildProcess] = []
                defer { for server in servers { server.signalGroup(SIGKILL) } }
                try await Self.startServers(daemon, &servers)
                _ = try await daemon.stop()
                try daemon.launch(environment: [
                    "HTTP_PROXY": Self.proxy, "HTTPS_PROXY": Self.proxy, "NO_PROXY": TestDaemon.outsideAddress,
                ])
                try await daemon.waitReady()
                try await daemon.cli("app", "deploy", "shop", "--image", "shop:1").checked()

                let base = "http://\(Self.remote):8000"
                try await daemon.cli("notify", "add", "webhook", "\(base)/webhook").checked()
                try await daemon.cli("notify", "add", "slack", "\(base)/slack").checked()
                try await daemon.cli("log-target", "create", "loki", "--to", "loki+\(base)").checked()
                try await daemon.cli("log-target", "create", "otlp", "--to", "otlp+\(base)").checked()
                let exempt = "http://\(TestDaemon.outsideAddress):8000/exempt"
                try await daemon.cli("notify", "add", "webhook", exempt, "--name", "exempt").checked()
                try await getCertificates(daemon, hook: base)
                let received = try daemon.directory.read("receiver.log")
                for path in ["/webhook", "/slack", "/loki/api/v1/push", "/v1/logs", "/present", "/cleanup"] {
                    #expect(received.contains("\(path) proxied"), "\(received)")
                }
                #expect(received.contains("/exempt direct"), "\(received)")
            }
        }

        /// From an authority that requires external account binding, and with one account for all settings.
        private func getCertificates(_ daemon: TestDaemon, hook: String) async throws {
            func addRoute(_ domain: String) async throws {
                try await daemon.cli("route", "add", domain, "--app", "shop", "--port", "80").checked()
            }
            func waitForCertificates() async throws {
                try await eventually("all domains have certificates", within: .seconds(120)) {
                    try await daemon.ask("/v1/routes").items.allSatisfy { $0["certificate_source"].string == "acme" }
                }
            }
            try await daemon.cli(
                "route", "acme", "--directory", "https://\(Self.remote):14000/dir", "--ca-file",
                daemon.directory.file("pebble.crt"), "--dns-hook", hook, "--dns-wait", "1s"
            ).checked()
            try await addRoute("a.example.com")
            try await eventually("the missing binding is reported", within: .seconds(60)) {
                try await daemon.cli("query", "SELECT fault FROM web_certificates", "-o", "json").stdout.contains(
                    "--eab-kid")
            }
            let binding = ["route", "acme", "--eab-kid", "team", "--eab-secret", "eab"]
            try await expectEqual(daemon.cli(binding).status, 6, "the secret does not exist yet")
            try await daemon.cli(["secret", "set", "eab"], input: "\(Self.bindingKey)\n").checked()
            try await daemon.cli(binding).checked()
            try await waitForCertificates()
            try await daemon.cli("route", "acme", "--email", "ops@example.com", "--dns-wait", "0s").checked()
            try await addRoute("b.example.com")
            try await waitForCertificates()
            let log = try daemon.directory.read("pebble.log")
            #expect(log.contains("now 1 accounts") && !log.contains("now 2 accounts"), "\(log)")
        }

        @Test func `an issued certificate survives a crash, and is renewed when its authority asks`() async throws {
            try await withTestDaemon("renewal", ["--runtime", "simulated"]) { daemon in
                var servers: [ChildProcess] = []
                defer { for server in servers { server.signalGroup(SIGKILL) } }
                try await Self.startServers(daemon, &servers)
                let directory = daemon.directory
                func issued() throws -> Int {
                    try directory.read("pebble.log").split(separator: "\n").count { $0.contains("Issued certificate") }
                }
                let outage = try directory.write("", to: "outage")
                try await daemon.cli("app", "deploy", "shop", "--image", "shop:1").checked()
                try await daemon.cli(["secret", "set", "eab"], input: Self.bindingKey).checked()
                try await daemon.cli(
                    "route", "acme", "--directory", "https://\(TestDaemon.outsideAddress):14001/dir", "--ca-file",
                    directory.file("pebble.crt"), "--eab-kid", "team", "--eab-secret", "eab"
                ).checked()
                try await daemon.cli("route", "add", "a.example.com", "--app", "shop", "--port", "80").checked()
                try await eventually("the download fails", within: .seconds(60)) {
                    try directory.read("front.log").contains("POST /certZ/")
                }
                try await daemon.kill9()
                unlink(outage)
                try await daemon.start()
                try await eventually("the renewal window is fetched", within: .seconds(60)) {
                    try directory.read("front.log").contains("GET /ari/")
                }
                let first = try #require(try await daemon.ask("/v1/routes").items.first)
                #expect(try issued() == 1 && first["certificate_source"].string == "acme", "\(first)")

                try directory.write("", to: "revoked")
                try await eventually("it is renewed", within: .seconds(60)) {
                    try await daemon.ask("/v1/routes").items.first?["certificate_ends_at"].string
                        != first["certificate_ends_at"].string
                }
                #expect(try issued() == 2 && directory.read("front.log").contains(#""replaces":"#))
            }
        }

        @Test func `a recipient that the mail server rejects does not stop the mail for the others`() async throws {
            try await withTestDaemon("mail", ["--runtime", "simulated"]) { daemon in
                // Debian's module is installed for Debian's interpreter.
                let server = try ChildProcess(
                    daemon.node.prefix + ["/usr/bin/python3", "-c", Self.mailServer],
                    log: daemon.directory.file("mail.log"))
                defer { server.signalGroup(SIGKILL) }
                try await eventually("the mail server listens") {
                    try daemon.directory.read("mail.log").contains("ready")
                }
                let add = [
                    "notify", "add", "mail", "ops", "--from", "hive@example.com", "--smtp", "127.0.0.1:2525", "--tls",
                    "none", "--to", "gone@example.com",
                ]
                let added = try await daemon.cli(add + ["--to", "ops@example.com"]).checked()
                #expect(added.stderr.contains("gone@example.com: 550"), "\(added)")
                #expect(try daemon.directory.read("mail.log").contains("mail for ops@example.com\n"))
                let refused = try await daemon.cli(add)
                #expect(refused.status != 0 && refused.stderr.contains("unknown user"), "\(refused)")
            }
        }

        @Test func `a built image keeps its HEALTHCHECK and SHELL`() async throws {
            try await withTestDaemon("built") { daemon in
                let context = try daemon.directory.subdirectory("context")
                try await Shell.run(["cp", "/bin/busybox", context.path]).checked()
                // The image has no /bin/sh, so RUN works only with the right SHELL.
                try context.write(
                    """
                    FROM scratch
                    COPY busybox /busybox
                    SHELL ["/busybox", "sh", "-c"]
                    HEALTHCHECK --interval=1s CMD ["/busybox", "true"]
                    RUN echo >/built
                    CMD ["/busybox", "sleep", "600"]
                    """, to: "Dockerfile")
                try await Shell.run(
                    daemon.node.prefix + [Repository.binary, "build", "-t", "checked:1", context.path],
                    environment: ["HIVEMIND_SOCKET": daemon.socket], timeout: .seconds(120)
                ).checked()
                try await daemon.cli("app", "deploy", "checked", "--image", "checked:1").checked()
                let tasks = try await daemon.ask("/v1/tasks?app=checked").items
                expectEqual(tasks.map { $0["health"].string }, ["healthy"])
            }
        }

        @Test func `port-forward handles Ctrl-C from the moment that it prints its address`() async throws {
            try await withTestDaemon("forward", ["--runtime", "simulated"]) { daemon in
                try await daemon.cli("app", "deploy", "web", "--image", "web:1").checked()
                let script = """
                    import signal, subprocess, sys
                    for _ in range(20):
                        with subprocess.Popen(sys.argv[1:], stderr=subprocess.PIPE) as child:
                            child.stderr.readline()
                            child.send_signal(signal.SIGINT)
                            try:
                                print(child.wait(10))
                            finally:
                                child.kill()
                    """
                let forward = [Repository.binary, "port-forward", "web", ":80", "--socket", daemon.socket]
                let result = try await daemon.node.run(["python3", "-c", script] + forward).checked()
                expectEqual(Set(result.lines), ["0"], "\(result)")
            }
        }
    }
}
