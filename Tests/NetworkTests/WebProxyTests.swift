// SPDX-License-Identifier: Apache-2.0
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

@Suite struct ProxyConfigurationTests {
    static func configuration(_ targets: [WebTarget], directory: String = "/d") -> ProxyConfiguration {
        ProxyConfiguration(
            table: WebTable(targets: targets), directory: directory, httpPort: 80, httpsPort: nil, hasIPv6: false)
    }

    @Test func `what users write stays text`() throws {
        var spec = WebRouteSpec(app: "web")
        spec.headers = ["X-Team": "a'b \"c\" %[src] $HOME #\\"]
        let target = WebTarget(
            address: try WebAddress("a.example"), spec: spec, servers: [IPv4Address(value: 1)], port: 80)
        let file = try #require(Self.configuration([target]).files.first)
        let text = String(decoding: file.content, as: UTF8.self)
        #expect(text.contains(#"set-header X-Team 'a'\''b "c" %%[src] $HOME #\'"#))
    }

    @Test func `routes are checked without reading certificates that are in use, line for line`() throws {
        var spec = WebRouteSpec(app: "web")
        spec.headers = ["X-Note": "bind * ssl crt-list x"]
        let target = WebTarget(
            address: try WebAddress("a.example"), spec: spec, servers: [IPv4Address(value: 1)], port: 80)
        let configuration = ProxyConfiguration(
            table: WebTable(targets: [target], certificates: ["a.example": SecretBytes([1])]), directory: "/d",
            httpPort: 80, httpsPort: 443, hasIPv6: false)
        let (whole, plain) = (
            configuration.text.split(separator: "\n"), configuration.textWithoutCertificates.split(separator: "\n")
        )
        #expect(whole.count == plain.count && zip(whole, plain).count { $0 != $1 } == 1)
        #expect(!plain.contains { $0.contains("certificates.list") })
    }

    @Test func `who is sent elsewhere keeps the path he would have at the app`() throws {
        var spec = WebRouteSpec(app: "web")
        (spec.redirect, spec.stripPath) = ("https://new.example/shop/", true)
        let target = WebTarget(address: try WebAddress("a.example/old"), spec: spec, servers: [], port: 80)
        let lines = Self.configuration([target]).text.split(separator: "\n")
        let strip = try #require(lines.firstIndex { $0.contains("regsub(^/old/?,/)") })
        let redirect = try #require(lines.firstIndex { $0.hasSuffix("prefix 'https://new.example/shop'") })
        #expect(strip < redirect)
    }

    @Test func `many ranges of clients are on lines that are short enough`() throws {
        var ranges: [IPSubnet] = [try #require(IPSubnet("2001:db8::/32"))]
        for number in 0..<199 { ranges.append(try #require(IPSubnet("10.\(number).0.0/16"))) }
        var spec = WebRouteSpec(app: "web")
        spec.allow = ranges
        let target = WebTarget(address: try WebAddress("a.example"), spec: spec, servers: [], port: 80)
        let lines = Self.configuration([target]).text.split(separator: "\n")
        var listed: [String] = []
        for line in lines where line.hasPrefix("    acl allowed src ") {
            let words = line.split(separator: " ").map { String($0) }
            #expect(words.count < 64, "the program takes no more")
            listed += words.dropFirst(3)
        }
        #expect(listed == ranges.map(\.description))
        #expect(lines.contains("    http-request deny deny_status 403 unless allowed"))
    }

    @Test func `only services that may sleep are waited for`() throws {
        var target = WebTarget(
            address: try WebAddress("a.example"), spec: WebRouteSpec(app: "web"), servers: [IPv4Address(value: 1)],
            port: 80)
        #expect(!Self.configuration([target]).text.contains("retries 60"))
        target.maySleep = true
        let text = Self.configuration([target]).text
        #expect(
            text.contains("retries 60") && text.contains("track-sc2 str(\(ProxyConfiguration.backend(target.address)))")
        )
        let lines = text.split(separator: "\n").filter { $0.contains("retry-on") }
        #expect(lines.last == "    retry-on conn-failure", "a request that ends the app is not sent sixty times")
        #expect(text.contains("http-error status 503") && text.contains("hdr Retry-After 10"))
        target.servers.append(IPv4Address(value: 2))
        let several = Self.configuration([target]).text
        #expect(!several.contains("retries 60") && several.contains("track-sc2"), "another replica takes over")
    }

    @Test func `a service on nodes is waited for where nobody answers, and found when it is awake`() throws {
        var target = WebTarget(
            address: try WebAddress("a.example"), spec: WebRouteSpec(app: "web"), servers: [], port: 8080)
        #expect(!Self.configuration([target]).text.contains("    server s1"))
        (target.maySleep, target.isOnNodes) = (true, true)
        let text = Self.configuration([target]).text
        #expect(text.contains("    server s1 127.0.0.1:1\n") && text.contains("    option redispatch 1\n"))
        #expect(ProxyConfiguration.leading(to: target) == nil)
        target.servers = [TestNode.nodeAddress]
        #expect(Self.configuration([target]).text.contains("    server s1 \(TestNode.nodeAddress):8080\n"))
        let backend = ProxyConfiguration.backend(target.address)
        #expect(
            ProxyConfiguration.leading(to: target)
                == "set server \(backend)/s1 addr \(TestNode.nodeAddress) port 8080")
    }

    @Test func `processes that a change has replaced are asked, and only they`() {
        let own = "#<PID> <type> <reloads> <uptime>\n11 master 1 [failed: 0] 0d00h00m21s\n# workers\n12 worker 0\n"
        #expect(ProxyWorkers.ask("show table a", ofThoseIn: "\(own)# programs\n\n") == nil)
        let former = "\(own)# old workers\n9 worker 1\n10 worker 2\n# programs\n13 x\n"
        #expect(ProxyWorkers.ask("show table a", ofThoseIn: former) == "@!9 show table a; @!10 show table a")
    }

    @Test func `WebSockets outlive a change for a day, unless their processes are too many`() {
        #expect(Self.configuration([]).text.contains("    hard-stop-after 24h\n"))
        var list = "#<PID> <type> <reloads> <uptime> <version>\n1 master 40 0d01h00m21s 2.6.12\n# workers\n"
        list += "900 worker 0 0d00h00m01s 2.6.12\n# old workers\n"
        for number in 1...ProxyWorkers.formerMax { list += "\(number + 100) worker \(number) 0d00h01m00s 2.6.12\n" }
        #expect(ProxyWorkers.surplus(in: "\(list)# programs\n\n").isEmpty)
        list += "7 worker 39 0d01h00m00s 2.6.12\n8 worker [was: 1] 40 1d01h00m00s 2.4.0\n"
        #expect(ProxyWorkers.surplus(in: "\(list)# programs\n\n") == [8, 7])
    }

    /// The sections that requests for a place may go to, in the order in which they are tried, with their conditions.
    private static func choices(_ addresses: [String], for place: String) throws -> [String] {
        let addresses = try addresses.map { try WebAddress($0) }, place = try WebAddress(place)
        let targets = addresses.map { WebTarget(address: $0, spec: WebRouteSpec(app: "a"), servers: [], port: 80) }
        let configuration = Self.configuration(targets)
        let name = place.isWildcard ? "wildcard.map" : "exact.map"
        let map = try #require(configuration.files.first { $0.name == name }).content
        let entry = String(decoding: map, as: UTF8.self).split(separator: "\n").first { $0.hasPrefix("\(place)/ ") }
        let section = try #require(entry?.split(separator: " ").last)
        let names = Dictionary(uniqueKeysWithValues: addresses.map { (ProxyConfiguration.backend($0), "\($0)") })
        if let only = names[String(section)] { return [only] }
        return configuration.text.split(separator: "\n").compactMap { line in
            let words = line.split(separator: " ").map(String.init)
            guard words.first == "use_backend", words.contains(String(section)) else { return nil }
            return names[words[1]]
        }
    }

    @Test func `of several routes for one place those that look at headers come first, then that for the rest`() throws
    {
        let all = [
            "a.example", "a.example#x=1", "a.example#x=1&y=1", "a.example/api#z", "a.example/img", "*.example",
            "b.example/c#x", "*.example#w",
        ]
        #expect(try Self.choices(all, for: "a.example/img") == ["a.example/img"], "most are looked up at once")
        #expect(try Self.choices(all, for: "a.example") == ["a.example#x=1&y=1", "a.example#x=1", "a.example"])
        let above = ["a.example/api#z", "a.example#x=1&y=1", "a.example#x=1", "a.example"]
        #expect(try Self.choices(all, for: "a.example/api") == above, "the rest goes where it would without it")
        #expect(try Self.choices(all, for: "b.example/c") == ["b.example/c#x", "*.example#w", "*.example"])
    }

    @Test func `what a header is compared with stays text`() throws {
        let match = try HeaderMatch([("X-Team", "a'b } \"c\" -f /etc/passwd %[src] $HOME #\\")])
        let address = try WebAddress("a.example").matching(match)
        let target = WebTarget(address: address, spec: WebRouteSpec(app: "a"), servers: [], port: 80)
        let configuration = Self.configuration([target])
        let lines = configuration.text.split(separator: "\n", omittingEmptySubsequences: false)
        let name = "\(ProxyConfiguration.backend(address))_0"
        let wanted = #"    acl \#(name) req.fhdr(x-team) -m str -- 'a'\''b } "c" -f /etc/passwd %[src] $HOME #\'"#
        let place = try #require(lines.firstIndex { $0 == wanted }, "\(wanted)\n\(lines.joined(separator: "\n"))")
        #expect(configuration.target(ofLine: place + 1) == target, "what is wrong with it is told of its route")
    }

    @Test func `services share the requests of a route by their weights, however many servers each has`() throws {
        var spec = WebRouteSpec(app: "a")
        spec.sticky = true
        var target = WebTarget(address: try WebAddress("a.example"), spec: spec, servers: [], port: 80)
        func servers() -> [String] {
            Self.configuration([target]).text.split(separator: "\n").filter { $0.hasPrefix("    server ") }.map {
                line in
                line.split(separator: " ").prefix(5).dropFirst().joined(separator: " ")
            }
        }
        let addresses = (1...3).map { IPv4Address(value: 10 << 24 | $0) }
        target.shares = [
            WebTarget.Share(servers: [addresses[0]], port: 80, weight: 80),
            WebTarget.Share(servers: [addresses[1], addresses[2]], port: 8080, weight: 40),
            WebTarget.Share(servers: [IPv4Address(value: 9)], port: 80, weight: 0),
        ]
        #expect(
            servers() == [
                "goal0_1 10.0.0.1:80 weight 256", "goal1_1 10.0.0.2:8080 weight 64", "goal1_2 10.0.0.3:8080 weight 64",
            ])
        target.shares[0].servers = []
        #expect(servers() == ["goal1_1 10.0.0.2:8080 weight 256", "goal1_2 10.0.0.3:8080 weight 256"])
        target.shares[1].servers = []
        #expect(servers().isEmpty, "nobody answers")
    }

    @Test func `only fronts that are named are believed, and one that names nobody ends it`() throws {
        let target = WebTarget(
            address: try WebAddress("a.example"), spec: WebRouteSpec(app: "a"), servers: [], port: 80)
        #expect(!Self.configuration([target]).text.contains("x-forwarded-for,"))
        let ranges = ["10.0.0.0/8", "2001:db8::/32"].compactMap { IPSubnet($0) }
        var configuration = Self.configuration([target])
        configuration.table.fronts = WebFronts(trustedIps: ranges, proxyProtocol: [ranges[0]])
        let lines = configuration.text.split(separator: "\n").map { $0.drop { $0 == " " } }
        #expect(lines.contains("acl from_front var(sess.peer) -m ip 10.0.0.0/8 2001:db8::/32"))
        #expect(lines.contains("acl speaks_proxy src 10.0.0.0/8"))
        #expect(lines.contains("tcp-request connection expect-proxy layer4 if speaks_proxy"))
        let steps = lines.filter { $0.contains("x-forwarded-for,-1)") }
        #expect(steps.count == 2 && steps[0].contains("set-var(txn.lost)") && steps[1].contains("set-src"))
        #expect(configuration.identity != Self.configuration([target]).identity)
    }

    @Test func `replicas of a route that counts connections come and go within one configuration`() throws {
        var spec = WebRouteSpec(app: "a")
        spec.balance = .leastConnections
        let all = (1...16).map { IPv4Address(value: 10 << 24 | $0) }
        var target = WebTarget(address: try WebAddress("a.example"), spec: spec, servers: [all[0], all[1]], port: 80)
        let (first, name) = (Self.configuration([target]), ProxyConfiguration.backend(target.address))
        #expect(first.text.contains("balance leastconn\n    server s1 10.0.0.1:80\n"))
        let answer = "1\n3 \(name) 1 s1 10.0.0.1 2 0\n3 \(name) 2 s2 10.0.0.2 2 4\n3 \(name) 3 s3 127.0.0.1 0 5\n"
        #expect(ProxySeats.commands(for: target, answer)?.isEmpty == true)
        target.servers = [all[1], all[2]]
        #expect(Self.configuration([target]).identity == first.identity)
        let wanted = [
            "set server \(name)/s3 addr 10.0.0.3; set server \(name)/s3 state ready",
            "set server \(name)/s1 state maint",
        ]
        #expect(ProxySeats.commands(for: target, answer) == wanted)
        target.servers = all
        #expect(
            Self.configuration([target]).identity != first.identity && ProxySeats.commands(for: target, answer) == nil)
    }

    @Test func `another certificate is another configuration`() throws {
        var table = WebTable(certificates: ["a.example": SecretBytes([1])])
        func identity() -> String {
            ProxyConfiguration(table: table, directory: "/d", httpPort: 80, httpsPort: 443, hasIPv6: false).identity
        }
        let first = identity()
        table.certificates["a.example"] = SecretBytes([2])
        #expect(identity() != first)
    }
}

extension RealNetwork {
    @Suite struct `The web proxy of a node` {
        /// Asks through the proxy, as somebody outside does.
        private func ask(_ node: TestNode, _ host: String, _ path: String, _ more: [String] = []) async throws -> String
        {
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
            let seen = try await ask(node, "raw.example", "/seen")
            #expect(seen.ranges(of: "/poison").count == 1, "what reached an app is not sent again: \(seen)")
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
                    ("shop.example.com.", "/", "a / "), ("shop.example.com", "//api/x", "b "),
                    ("shop.example.com", "/./api/x", "b "), ("shop.example.com", "/x/../api", "b "),
                    ("shop.example.com", "/%61pi/x", "b "), ("shop.example.com", "/api%2fx", "b "),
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
                #expect(try await steady.wait(within: .seconds(60)) == 0)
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
                #expect(try await ask(node, "small.example", "/", chunked).contains("411 "))
                // By one process: what is asked two seconds apart is not at once.
                #expect(try await ask(node, "few.example", "/?[1-12]").contains("429 Too Many Requests"))
                func counted(_ domain: String, by daemon: KernelNetworking? = nil) async -> [Int64] {
                    let traffic = await (daemon ?? networking).webTraffic().first { $0.address.domain == domain }
                    return traffic.map { [$0.requests, $0.forwarded, $0.errors] } ?? []
                }
                try await eventually("all of it is counted") { await counted("few.example").prefix(2) == [12, 0] }
                #expect(await counted("closed.example") == [1, 0, 1])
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
                #expect(try await client.wait(within: .seconds(50)) == 0)
                #expect(try directory.read("client") == "200")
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
                #expect(try await client.wait(within: .seconds(50)) == 0)
                #expect(try directory.read("client") == "200")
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
                #expect(
                    obstacles.count == 1 && obstacles.first?.message.contains("`bad.example`") == true, "\(obstacles)")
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
                #expect(error?.message.contains("port 80") == true)
                other.signalGroup(SIGKILL)
                _ = try await other.wait(within: .seconds(5))
                try await eventually("it is served") { (try? await networking.serve(table))?.isEmpty == true }
            }
        }
    }
}
