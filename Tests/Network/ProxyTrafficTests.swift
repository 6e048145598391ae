// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

extension RealNetwork {
    @Suite struct `Unusual traffic through the web proxy` {
        /// Echoes requests. The replica `bad` closes the connection without an answer, and every replica does so for `/poison`.
        private static let app = #"""
            import socket, sys, threading
            seen = []
            def take(peer):
                with peer, peer.makefile("rb") as file:
                    head = b""
                    while (line := file.readline()).strip(): head += line
                    if not head: return
                    path = head.split()[1]
                    seen.append(b" ".join(head.split()[:2]))
                    if path == b"/poison" or (sys.argv[1] == "bad" and path != b"/seen"): return
                    body = b"\n".join(seen) if path == b"/seen" else head
                    cookies = b"".join(b"Set-Cookie: c%d=1\r\n" % n for n in range(300 * (path == b"/cookies")))
                    peer.sendall(b"HTTP/1.1 200 OK\r\n%sContent-Length: %d\r\n\r\n%s" % (cookies, len(body), body))
            listener = socket.create_server(("0.0.0.0", 80))
            while True: threading.Thread(target=take, args=(listener.accept()[0],)).start()
            """#

        /// Sends the bytes as they are, which curl would not.
        private func send(_ head: String, to node: TestNode) async throws -> String {
            let client = """
                import socket, sys
                peer = socket.create_connection((sys.argv[1], 80), timeout=20)
                peer.sendall(sys.stdin.buffer.read())
                sys.stdout.buffer.write(peer.makefile("rb").read())
                """
            return try await Shell.run(
                ["nsenter", "--net=\(node.outside)", "python3", "-Sc", client, "\(TestNode.nodeAddress)"],
                input: head + "\r\nConnection: close\r\n\r\n"
            ).stdout
        }

        private func target(_ domain: String, _ servers: [IPv4Address]) throws -> WebTarget {
            WebTarget(address: try WebAddress(domain), spec: WebRouteSpec(app: "a"), servers: servers, port: 80)
        }

        @Test func `reaches the app unchanged, and a GET without an answer is retried once`() async throws {
            try await TestNode.with { node, networking in
                let good = try await node.attach(networking, "a", 5), bad = try await node.attach(networking, "b", 6)
                let directory = try TemporaryDirectory("traffic")
                defer { directory.remove() }
                let apps = try [(good, "good"), (bad, "bad")].map { container, name in
                    try ChildProcess(
                        ["nsenter", "--net=\(container.namespace)", "python3", "-c", Self.app, name],
                        log: directory.file(name))
                }
                defer { for app in apps { app.signalGroup(SIGKILL) } }
                func ask(_ host: String, _ line: String) async throws -> String {
                    try await send("\(line) HTTP/1.1\r\nHost: \(host).example", to: node)
                }
                var one = try target("good.example", [good.address])
                let values = HostileText.samples(200).map { "<\($0)>" } + ["\u{600}%[src]", "\u{600}' if FALSE #"]
                one.spec.headers = Dictionary(uniqueKeysWithValues: values.enumerated().map { ("x-\($0)", $1) })
                var both = try target("both.example", [good.address, bad.address])
                both.hasSeveralReplicas = true
                let table = WebTable(targets: [one, try target("bad.example", [bad.address]), both])
                #expect(try await networking.serve(table).isEmpty)
                for host in ["good", "bad"] {
                    try await eventually("\(host) listens") { try await ask(host, "GET /seen").contains("200 OK") }
                }

                let echo = try await ask("good", "GET /é?q=café")
                let lines = Set(echo.utf8.split { $0 == 10 || $0 == 13 }.map(Array.init))
                #expect(lines.contains(Array("GET /é?q=café HTTP/1.1".utf8)), "\(echo.prefix(200))")
                for (index, value) in values.enumerated() {
                    #expect(lines.contains(Array("x-\(index): \(value)".utf8)), "\(value.debugDescription)")
                }
                try await expectEqual(ask("good", "GET /cookies").ranges(of: "set-cookie:").count, 300)
                for malformed in [
                    "POST / HTTP/1.1\r\nHost: good.example\r\nTransfer-Encoding : chunked",
                    "GET /a#b HTTP/1.1\r\nHost: good.example", "GET http://bad.example/ HTTP/1.1\r\nHost: good.example",
                ] {
                    #expect(try await send(malformed, to: node).hasPrefix("HTTP/1.1 400"), "\(malformed)")
                }

                for line in ["GET /", "GET /", "HEAD /", "HEAD /"] {
                    #expect(try await ask("both", line).hasPrefix("HTTP/1.1 200"), "\(line)")
                }
                for line in ["GET /poison", "POST /poison"] {
                    #expect(try await ask("both", line).hasPrefix("HTTP/1.1 502"), "\(line)")
                }
                let seen = try await [ask("good", "GET /seen"), ask("bad", "GET /seen")]
                expectEqual(seen.map { $0.ranges(of: "GET /poison").count }, [1, 1])
                expectEqual(seen.joined().ranges(of: "POST /poison").count, 1)
            }
        }

        @Test func `wrong passwords use up the share of their own namespace only`() async throws {
            try await TestNode.with { node, networking in
                let hash = try await Shell.run(["openssl", "passwd", "-1", "sesame"]).checked().stdout
                // Every check is charged as the costliest hash of the list. The guesses meet a cheap one, so a slow
                // machine uses up the share too.
                let costly = "bob:$2b$12$" + String(repeating: "a", count: 53)
                var (first, second) = (try target("first.example", []), try target("second.example", []))
                let users = SecretBytes(Array("ann:\(hash)o\u{600}'b:\(hash)\(costly)".utf8))
                (first.users, second.users, second.namespace) = (users, users, "other")
                #expect(try await networking.serve(WebTable(targets: [first, second])).isEmpty)
                func statuses(_ host: String, _ login: String, times: Int = 1) async throws -> [Substring] {
                    try await Shell.run([
                        "nsenter", "--net=\(node.outside)", "curl", "-s", "-o", "/dev/null", "-w", "%{http_code} ",
                        "-u",
                        login, "-H", "Host: \(host).example", "http://\(TestNode.nodeAddress)/?[1-\(times)]",
                    ]).stdout.split(separator: " ")
                }
                // No replica exists, so a request that passes the check gets 503.
                try await expectEqual(statuses("first", "ann:sesame"), ["503"])
                // The length multiplies the charge.
                let guesses = try await statuses("first", "ann:" + String(repeating: "x", count: 300), times: 30)
                expectEqual(Set(guesses), ["401", "429"], "\(guesses)")
                #expect(try await statuses("first", "ann:sesame", times: 30).allSatisfy { $0 == "503" })
                try await expectEqual(statuses("second", "o\u{600}'b:sesame"), ["503"])
            }
        }
    }
}
