// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

extension RealNetwork {
    @Suite struct `The web proxy of a node` {
        /// Asks through the proxy, as somebody outside does.
        func ask(_ node: TestNode, _ host: String, _ path: String, _ more: [String] = []) async throws -> String {
            let url = "http://\(TestNode.nodeAddress)\(path)"
            let output = try await Shell.run(
                [
                    "nsenter", "--net=\(node.outside)", "curl", "-sS", "-i", "--max-time", "20", "-H", "Host: \(host)",
                    url,
                ]
                    + more)
            return output.stdout
        }

        /// Says who it is, what was asked for, by whom, and how he came.
        private static func answer(
            _ container: Container, as name: String, _ directory: TemporaryDirectory
        ) throws -> ChildProcess {
            let server = """
                import http.server, sys
                class Answer(http.server.BaseHTTPRequestHandler):
                    protocol_version = "HTTP/1.1"
                    def do_GET(self):
                        said = [self.headers["X-Forwarded-For"], self.headers["X-Team"], self.headers["X-Forwarded-Proto"]]
                        body = " ".join([sys.argv[1], self.path, *map(str, said)]).encode() + b"\\n"
                        self.send_response(200)
                        self.send_header("Content-Length", str(len(body)))
                        self.end_headers()
                        self.wfile.write(body)
                    def log_message(self, *words): pass
                http.server.ThreadingHTTPServer(("0.0.0.0", 80), Answer).serve_forever()
                """
            return try ChildProcess(
                ["nsenter", "--net=\(container.namespace)", "python3", "-c", server, name], log: directory.file(name))
        }

        /// - Parameter app: runs `RawApp`.
        private func speaksProtocols(_ node: TestNode, _ networking: KernelNetworking, to app: Container) async throws {
            func target(_ address: String, _ port: UInt16) throws -> WebTarget {
                WebTarget(
                    address: try WebAddress(address), spec: WebRouteSpec(app: "a"), servers: [app.address], port: port)
            }
            var targets = [
                try target("h2.example", 81), try target("named.example", 82), try target("raw.example", 83),
            ]
            targets[0].spec.http2 = true
            targets[1].spec.proxyProtocol = true
            #expect(try await networking.serve(WebTable(targets: targets)).isEmpty)
            try await eventually("the app listens") { try await ask(node, "raw.example", "/").contains("plain") }
            for client in ["--http1.1", "--http2-prior-knowledge"] {
                let said = try await ask(node, "h2.example", "/", [client, "-H", "TE: trailers"])
                #expect(said.contains("by frames") && said.contains("grpc-status: 0"), "\(client): \(said)")
            }
            #expect(try await ask(node, "named.example", "/").contains("introduced \(TestNode.outsideAddress)"))
            #expect(try await ask(node, "raw.example", "/poison").contains("502 "))
            for client in ["--http1.1", "--http2-prior-knowledge"] {
                // Over HTTP/1.1, the second request reuses the connection.
                let path: String = client == "--http1.1" ? "/{ok,poison}" : "/poison"
                #expect(try await ask(node, "raw.example", path, [client, "-d", ""]).contains("502 "), "\(client)")
            }
            let seen = try await ask(node, "raw.example", "/seen")
            expectEqual(seen.ranges(of: "/poison").count, 3, "what reached an app is not sent again: \(seen)")
        }

        @Test func `requests are told apart by headers and shared by weight, and a front says who asks`() async throws {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let directory = try TemporaryDirectory("shares")
                defer { directory.remove() }
                let servers = try [(a, "a"), (b, "b")].map { try Self.answer($0, as: $1, directory) }
                defer { for server in servers { server.signalGroup(SIGKILL) } }
                func target(_ address: String, _ container: Container) throws -> WebTarget {
                    WebTarget(
                        address: try WebAddress(address), spec: WebRouteSpec(app: "a"), servers: [container.address],
                        port: 80)
                }
                var shared = try target("shared.example", a)
                shared.shares = [(a, 75), (b, 25)].map { container, weight in
                    WebTarget.Share(servers: [container.address], port: 80, weight: weight)
                }
                var table = WebTable(targets: [
                    try target("a.example", a), try target("a.example#x-canary=always", b), shared,
                ])
                #expect(try await networking.serve(table).isEmpty)
                for host in ["a.example", "shared.example"] {
                    try await eventually("\(host) answers") { try await ask(node, host, "/").contains("200 OK") }
                }
                try await eventually("the canary answers") {
                    try await ask(node, "a.example", "/x", ["-H", "X-Canary: always"]).contains("b /x ")
                }
                #expect(try await ask(node, "a.example", "/x", ["-H", "X-Canary: never"]).contains("a /x "))

                let before = await networking.webTraffic().filter { $0.address.domain == "shared.example" }
                // Headers end with "\r\n", which is one character and not "\n".
                let answers = try await ask(node, "shared.example", "/?[1-40]").split(whereSeparator: \.isNewline)
                let own = answers.count { $0.hasPrefix("a /") }, others = answers.count { $0.hasPrefix("b /") }
                #expect((28...32).contains(own) && own + others == 40, "\(own) and \(others)")
                try await eventually("each is counted by itself") {
                    let now = await networking.webTraffic().filter { $0.address.domain == "shared.example" }
                    return zip(now, before).map { $0.forwarded - $1.forwarded } == [own, others].map(Int64.init)
                }

                try await keepsWeights(node, networking, shared)

                let raw = try ChildProcess(
                    ["nsenter", "--net=\(a.namespace)", "python3", "-c", RawApp.program], log: directory.file("raw"))
                defer { raw.signalGroup(SIGKILL) }
                try await speaksProtocols(node, networking, to: a)

                // Who holds a request gets no other, also after a replica has come: the process that counts is the same.
                let second = try ChildProcess(
                    ["nsenter", "--net=\(b.namespace)", "python3", "-c", RawApp.program], log: directory.file("second"))
                defer { second.signalGroup(SIGKILL) }
                var least = try target("least.example", b)
                (least.spec.balance, least.port) = (.leastConnections, 83)
                for container in [b, a] {
                    least.servers = [container.address]
                    #expect(try await networking.serve(WebTable(targets: [least])).isEmpty)
                    try await eventually("it answers") { try await ask(node, "least.example", "/").contains("plain") }
                }
                let holder = try ChildProcess(
                    [
                        "nsenter", "--net=\(node.outside)", "curl", "-sS", "-H", "Host: least.example",
                        "http://\(TestNode.nodeAddress)/hold",
                    ], log: directory.file("holder"))
                defer { holder.signalGroup(SIGKILL) }
                try await eventually("it is held") { try await ask(node, "least.example", "/seen").contains("/hold") }
                least.servers = [a.address, b.address]
                #expect(try await networking.serve(WebTable(targets: [least])).isEmpty)
                for _ in 0..<4 {
                    let seen = try await ask(node, "least.example", "/seen")
                    #expect(seen.contains("200 OK") && !seen.contains("/hold"), "\(seen)")
                }
                holder.signalGroup(SIGKILL)

                // Whoever is no front is asked by its own address.
                #expect(try await networking.serve(table).isEmpty)
                let sender = "\(TestNode.outsideAddress)"
                let said = ["-H", "X-Forwarded-For: 6.6.6.6, 203.0.113.9", "-H", "X-Forwarded-Proto: https"]
                #expect(try await ask(node, "a.example", "/", said).contains("a / \(sender) None http\n"))
                table.fronts.trustedIps = [try #require(IPSubnet(sender))]
                #expect(try await networking.serve(table).isEmpty)
                #expect(try await ask(node, "a.example", "/", said).contains("a / 203.0.113.9 None https\n"))
                #expect(try await ask(node, "a.example", "/").contains("a / \(sender) None http\n"))
                table.fronts = WebFronts(proxyProtocol: [try #require(IPSubnet(sender))])
                #expect(try await networking.serve(table).isEmpty)
                let introduced = try await ask(node, "a.example", "/", ["--haproxy-protocol"])
                #expect(introduced.contains("a / \(sender) None http\n"))
                #expect(try await ask(node, "a.example", "/").isEmpty, "it has to say who asks")
                #expect(try await networking.serve(.empty).isEmpty)
            }
        }

        @Test func `requests go to the route that fits best, with their sender's address, while routes change`()
            async throws
        {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let directory = try TemporaryDirectory("proxy")
                defer { directory.remove() }
                let servers = try [(a, "a"), (b, "b")].map { try Self.answer($0, as: $1, directory) }
                defer { for server in servers { server.signalGroup(SIGKILL) } }
                var special = WebRouteSpec(app: "b")
                special.stripPath = true
                special.headers = ["X-Team": "50 % 'off'"]
                func target(_ address: String, _ container: Container, _ spec: WebRouteSpec) throws -> WebTarget {
                    WebTarget(address: try WebAddress(address), spec: spec, servers: [container.address], port: 80)
                }
                var table = WebTable(targets: [
                    try target("*.example.com", b, WebRouteSpec(app: "b")),
                    try target("shop.example.com", a, WebRouteSpec(app: "a")),
                    try target("shop.example.com/api", b, special),
                    try target("shop.example.com/my%20caf%C3%A9", b, special),
                ])
                #expect(try await networking.serve(table).isEmpty)
                let sender = "\(TestNode.outsideAddress)"
                for host in ["shop.example.com", "x.example.com"] {
                    try await eventually("\(host) answers") { try await ask(node, host, "/").contains("200") }
                }
                for (host, path, answer) in [
                    ("SHOP.example.com:80", "/x", "a /x \(sender) None"), ("shop.example.com", "/apis", "a /apis"),
                    ("shop.example.com", "/api/x?y=1", "b /x?y=1 \(sender) 50 % 'off'"),
                    ("shop.example.com", "/api", "b / "), ("x.example.com", "/", "b / "),
                    ("shop.example.com.", "/", "a / "), ("shop.example.com", "//api/x", "b /x "),
                    ("shop.example.com", "/./api/x", "400 Bad"), ("shop.example.com", "/x/../api", "400 Bad"),
                    ("shop.example.com", "/%61pi/x", "b /x "), ("shop.example.com", "/api%2fx", "400 Bad"),
                    ("shop.example.com", "/my%20caf%c3%a9/x%20y", "b /x%20y "),
                    ("shop.example.com", "/api;v=1/x", "b /x "), ("shop.example.com", "/x/..;/api", "400 Bad"),
                    ("shop.example.com", "/api/%zz", "b /%zz "), ("shop.example.com", "/api/..%2fx", "400 Bad"),
                    ("shop.example.com", "/x/..%2fy", "a /x/..%2fy"),
                    ("shop.example.com", "/x//y?a=%2f", "a /x//y?a=%2f"),
                    ("example.com", "/", "404 Not Found"), ("a.b.example.com", "/", "404 Not Found"),
                ] {
                    let said = try await ask(
                        node, host, path, ["--path-as-is", "-H", "X-Forwarded-For: 6.6.6.6"])
                    #expect(said.contains(answer), "\(host)\(path): \(said)")
                }

                var asked: [WebRequest] = []
                try await eventually("it is known who asked what, and who answered") {
                    asked += await networking.webRequests(now: Timestamp(milliseconds: Int64(time(nil)) * 1_000))
                    return asked.contains {
                        $0.url == "shop.example.com/api/x" && $0.status == 200 && $0.server == b.address
                            && $0.client == sender && $0.route?.path == "/api"
                    }
                }

                // Another daemon takes it over; requests go on while it changes what is served.
                let log = directory.file("steady")
                let steady = try ChildProcess(
                    [
                        "nsenter", "--net=\(node.outside)", "bash", "-c",
                        "for i in $(seq 300); do curl -sS --max-time 10 -o /dev/null -w '%{http_code}\\n' "
                            + "-H 'Host: shop.example.com' http://\(TestNode.nodeAddress)/; done",
                    ], log: log)
                defer { steady.signalGroup(SIGKILL) }
                let next = try node.makeNetworking()
                for round in 0..<5 {
                    special.headers = ["X-Team": "\(round)"]
                    table.targets[2].spec = special
                    #expect(try await next.serve(table).isEmpty)
                    #expect(try await ask(node, "shop.example.com", "/api").contains("\(sender) \(round)"))
                }
                try await expectEqual(steady.wait(within: .seconds(60)), 0)
                let codes = try directory.read("steady").split(separator: "\n")
                #expect(codes.count == 300 && codes.allSatisfy { $0 == "200" }, "\(Set(codes))")
                #expect(try await next.serve(.empty).isEmpty)
                try await eventually("nobody listens") { try await ask(node, "shop.example.com", "/").isEmpty }
            }
        }

        @Test func `limits, passwords and a closed shop are answered by the proxy`() async throws {
            try await TestNode.with { node, networking in
                func target(_ address: String, _ change: (inout WebRouteSpec) -> Void) throws -> WebTarget {
                    var spec = WebRouteSpec(app: "a")
                    change(&spec)
                    // Nothing is there: what comes through is answered with 503.
                    return WebTarget(address: try WebAddress(address), spec: spec, servers: [], port: 80)
                }
                var locked = try target("locked.example") { _ in }
                locked.users = SecretBytes(Array("ann:$5$salt$kpa26zwgX83BPSR8d7w93OIXbFt/d3UOTZaAu5vsTM6\n".utf8))
                let near = ["10.0.0.0/8", "2001:db8::/32"].compactMap { IPSubnet($0) }
                let table = WebTable(targets: [
                    try target("closed.example") { $0.maintenance = true }, locked,
                    try target("few.example") { $0.requestsPerSecond = 1 },
                    try target("moved.example") { $0.redirect = "https://new.example" },
                    try target("near.example") { $0.allow = near },
                    try target("small.example") { $0.bodyBytesMax = 10 },
                ])
                #expect(try await networking.serve(table).isEmpty)
                #expect(try await ask(node, "closed.example", "/").contains("Back soon"))
                #expect(try await ask(node, "locked.example", "/").contains("401 Unauthorized"))
                #expect(try await ask(node, "moved.example", "/a?b").contains("https://new.example/a?b"))
                #expect(try await ask(node, "near.example", "/").contains("403 Forbidden"))
                #expect(try await ask(node, "small.example", "/", ["-d", "0123456789ab"]).contains("413 "))
                #expect(try await ask(node, "small.example", "/", ["-d", "0123"]).contains("503 "))
                let chunked = ["-H", "Transfer-Encoding: chunked", "-d", "0123456789ab"]
                #expect(try await ask(node, "small.example", "/", chunked).contains("413 "))
                #expect(try await ask(node, "small.example", "/", chunked + ["-X", "DELETE"]).contains("413 "))
                let little: [String] = ["-H", "Transfer-Encoding: chunked", "-d", "0123"]
                #expect(try await ask(node, "small.example", "/", little).contains("503 "))
                #expect(try await ask(node, "small.example", "/", ["-X", "POST"]).contains("503 "))
                // By one process: what is asked two seconds apart is not at once.
                #expect(try await ask(node, "few.example", "/?[1-12]").contains("429 Too Many Requests"))
                func counted(_ domain: String, by daemon: KernelNetworking? = nil) async -> [Int64] {
                    let traffic = await (daemon ?? networking).webTraffic().first { $0.address.domain == domain }
                    return traffic.map { [$0.requests, $0.forwarded, $0.errors] } ?? []
                }
                try await eventually("all of it is counted") { await counted("few.example").prefix(2) == [12, 0] }
                await expectEqual(counted("closed.example"), [1, 0, 1])
                // What was counted outlives a change of what is served.
                #expect(try await networking.serve(WebTable(targets: Array(table.targets.dropLast()))).isEmpty)
                _ = try await ask(node, "few.example", "/")
                try await eventually("it counts on") { await counted("few.example").first == 13 }

                // Another daemon has its own from the first moment on, whatever it changes meanwhile.
                let next = try node.makeNetworking()
                #expect(try await next.serve(WebTable(targets: Array(table.targets.dropLast()))).isEmpty)
                _ = try await ask(node, "few.example", "/")
                #expect(try await next.serve(table).isEmpty)
                try await eventually("none is lost, and none is another's") {
                    await counted("few.example", by: next).first == 1
                }
            }
        }

        @Test func `a request that waits for a sleeping app is not forgotten when routes change`()
            async throws
        {
            try await TestNode.with { node, networking in
                let app = try await node.attach(networking, "a", 5)
                var sleeper = WebTarget(
                    address: try WebAddress("asleep.example"), spec: WebRouteSpec(app: "a"), servers: [app.address],
                    port: 80)
                sleeper.maySleep = true
                #expect(try await networking.serve(WebTable(targets: [sleeper])).isEmpty)
                let directory = try TemporaryDirectory("sleeper")
                defer { directory.remove() }
                let client = try ChildProcess(
                    [
                        "nsenter", "--net=\(node.outside)", "curl", "-sS", "-o", "/dev/null", "-w", "%{http_code}",
                        "--max-time", "50", "-H", "Host: asleep.example", "http://\(TestNode.nodeAddress)/",
                    ], log: directory.file("client"))
                defer { client.signalGroup(SIGKILL) }
                try await eventually("it is asked for") {
                    await networking.webRoutesAsked().map(\.domain) == ["asleep.example"]
                }
                let other = WebTarget(
                    address: try WebAddress("other.example"), spec: WebRouteSpec(app: "b"), servers: [], port: 80)
                #expect(try await networking.serve(WebTable(targets: [sleeper, other])).isEmpty)
                try await eventually("the one who waits is not forgotten") {
                    await networking.webRoutesAsked().map(\.domain) == ["asleep.example"]
                }
                let server = try ChildProcess(
                    ["nsenter", "--net=\(app.namespace)", "python3", "-m", "http.server", "80"],
                    log: directory.file("server"))
                defer { server.signalGroup(SIGKILL) }
                try await expectEqual(client.wait(within: .seconds(50)), 0)
                try expectEqual(directory.read("client"), "200")
            }
        }

        @Test func `a request that waits for an app with the network of its node is answered by it`() async throws {
            try await TestNode.with { node, networking in
                var sleeper = WebTarget(
                    address: try WebAddress("asleep.example"), spec: WebRouteSpec(app: "a"), servers: [], port: 8088)
                (sleeper.maySleep, sleeper.isOnNodes) = (true, true)
                #expect(try await networking.serve(WebTable(targets: [sleeper])).isEmpty)
                let directory = try TemporaryDirectory("sleeper")
                defer { directory.remove() }
                let client = try ChildProcess(
                    [
                        "nsenter", "--net=\(node.outside)", "curl", "-sS", "-o", "/dev/null", "-w", "%{http_code}",
                        "--max-time", "50", "-H", "Host: asleep.example", "http://\(TestNode.nodeAddress)/",
                    ], log: directory.file("client"))
                defer { client.signalGroup(SIGKILL) }
                try await eventually("it is asked for") {
                    await networking.webRoutesAsked().map(\.domain) == ["asleep.example"]
                }
                let server = try ChildProcess(
                    ["nsenter", "--net=\(node.inside)", "python3", "-m", "http.server", "8088"],
                    log: directory.file("server"))
                defer { server.signalGroup(SIGKILL) }
                sleeper.servers = [TestNode.nodeAddress]
                #expect(try await networking.serve(WebTable(targets: [sleeper])).isEmpty)
                try await expectEqual(client.wait(within: .seconds(50)), 0)
                try expectEqual(directory.read("client"), "200")
            }
        }

        @Test func `a route that the program does not take holds up no other`() async throws {
            try await TestNode.with { node, networking in
                func target(_ address: String, timeout: Int?) throws -> WebTarget {
                    var spec = WebRouteSpec(app: "a")
                    spec.timeoutMilliseconds = timeout
                    return WebTarget(address: try WebAddress(address), spec: spec, servers: [], port: 80)
                }
                // Longer than the program can count; the API refuses it before.
                let table = WebTable(targets: [
                    try target("bad.example", timeout: .max), try target("good.example", timeout: nil),
                ])
                let obstacles = try await networking.serve(table)
                expectEqual(obstacles.map(\.domain), ["bad.example"], "\(obstacles)")
                expectEqual(obstacles.first?.reason.message.contains("`bad.example`"), true, "\(obstacles)")
                #expect(try await ask(node, "good.example", "/").contains("503 "))
                #expect(try await ask(node, "bad.example", "/").contains("404 "))
            }
        }

        @Test func `a port that another program has is named, and taken when it is free`() async throws {
            try await TestNode.with { node, networking in
                let directory = try TemporaryDirectory("proxy")
                defer { directory.remove() }
                let other = try ChildProcess(
                    ["nsenter", "--net=\(node.inside)", "python3", "-m", "http.server", "80"],
                    log: directory.file("log"))
                defer { other.signalGroup(SIGKILL) }
                try await eventually("it listens") { try await ask(node, "a", "/").contains("200") }
                let table = WebTable(targets: [
                    WebTarget(address: try WebAddress("a.example"), spec: WebRouteSpec(app: "a"), servers: [], port: 80)
                ])
                let error = await #expect(throws: NetworkError.self) { _ = try await networking.serve(table) }
                expectEqual(error?.message.contains("port 80"), true)
                other.signalGroup(SIGKILL)
                _ = try await other.wait(within: .seconds(5))
                try await eventually("it is served") { (try? await networking.serve(table))?.isEmpty == true }
            }
        }
    }
}
