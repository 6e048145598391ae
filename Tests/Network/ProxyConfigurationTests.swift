// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

@Suite struct ProxyConfigurationTests {
    static func configuration(_ targets: [WebTarget], directory: String = "/d") -> ProxyConfiguration {
        ProxyConfiguration(
            table: WebTable(targets: targets), directory: directory, httpPort: 80, httpsPort: nil, hasIPv6: false)
    }

    @Test func `a service that balances by source is hashed by the proxy, and who stays keeps his number`() throws {
        let all: [IPv4Address] = [IPv4Address(value: 5), IPv4Address(value: 6), IPv4Address(value: 7)]
        var target = WebTarget(
            address: try WebAddress("a.example"), spec: WebRouteSpec(app: "a"), servers: all, port: 80)
        #expect(!Self.configuration([target]).text.contains("balance source"))
        target.isBySource = true
        let before: String = Self.configuration([target]).text
        #expect(before.contains("    balance source\n    hash-type consistent\n"))
        #expect(before.contains(" 0.0.0.7:80 weight 32 id 8\n"))
        target.servers.removeFirst()
        #expect(Self.configuration([target]).text.contains(" 0.0.0.7:80 weight 32 id 8\n"))
        target.spec.balance = .leastConnections
        #expect(!Self.configuration([target]).text.contains("balance source"))
    }

    @Test func `a body of unknown length is waited for whatever the method is, but for gRPC`() throws {
        var target = WebTarget(
            address: try WebAddress("a.example"), spec: WebRouteSpec(app: "a"), servers: [], port: 80)
        target.spec.bodyBytesMax = 10
        let text: String = Self.configuration([target]).text
        #expect(text.contains("wait-for-body time 5m at-least 11 "))
        #expect(!text.contains("method POST"))
        #expect(!text.contains("application/grpc"))
        target.spec.http2 = true
        target.spec.bodyBytesMax = Int64.max
        #expect(Self.configuration([target]).text.contains("application/grpc"))
    }

    @Test func `a request with a normal path skips only the rules about paths`() throws {
        var target = WebTarget(
            address: try WebAddress("a.example"), spec: WebRouteSpec(app: "a"), servers: [], port: 80)
        target.traceSampleRate = 1
        let lines: [Substring] = Self.configuration([target]).text.split(separator: "\n")
        let first: Int = try #require(lines.firstIndex { $0.hasPrefix("    http-request allow ") })
        let last: Int = try #require(lines.firstIndex { $0.hasPrefix("    use_backend ") })
        let aboutPaths: [String] = ProxyPath.lines(for: []) + ProxyPath.refusingDetours(directory: "/d")
        let others: [Substring] = lines[(first + 1)..<last].filter { !aboutPaths.contains(String($0)) }
        #expect(others.allSatisfy { $0.contains("set-var(txn.backend)") }, "\(others)")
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
        expectEqual(whole.count, plain.count)
        expectEqual(zip(whole, plain).count { $0 != $1 }, 1)
        #expect(!plain.contains { $0.contains("certificates.list") })
    }

    @Test func `who is sent elsewhere keeps the path he would have at the app`() throws {
        var spec = WebRouteSpec(app: "web")
        (spec.redirect, spec.stripPath) = ("https://new.example/shop/", true)
        let target = WebTarget(address: try WebAddress("a.example/old"), spec: spec, servers: [], port: 80)
        let lines = Self.configuration([target]).text.split(separator: "\n")
        let strip = try #require(lines.firstIndex { $0.contains("(%6F|o)(%6C|l)(%64|d)") && $0.contains("set-path") })
        let redirect = try #require(lines.firstIndex { $0.hasSuffix("prefix 'https://new.example/shop'") })
        #expect(strip < redirect)
    }

    @Test func `paths are looked up decoded, and none breaks a line of the map`() throws {
        expectEqual(ProxyPath.key("/%7Ev/caf%c3%A9"), Array("/~v/café".utf8))
        let odd: [UInt8] = [0xFF, 0xFD, 0xFD, 0xFE, 0x5E]
        expectEqual(ProxyPath.key("%20%0A%00%3f%"), odd)
        let all: [String] = ["a.example", "a.example/%7Ev", "a.example/~v#x"]
        try expectEqual(Self.choices(all, for: "a.example/~v"), ["a.example/~v#x", "a.example/%7Ev"])
    }

    @Test func `sticky routes of one domain have cookies of their own`() throws {
        var spec = WebRouteSpec(app: "web")
        spec.sticky = true
        let servers: [IPv4Address] = [IPv4Address(value: 1), IPv4Address(value: 2)]
        var targets: [WebTarget] = []
        for name in ["a.example", "a.example/one", "a.example/two"] {
            targets.append(WebTarget(address: try WebAddress(name), spec: spec, servers: servers, port: 80))
        }
        let lines = Self.configuration(targets).text.split(separator: "\n").filter { $0.hasPrefix("    cookie ") }
        expectEqual(Set(lines).count, 3)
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
        expectEqual(listed, ranges.map(\.description))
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
        expectEqual(lines.last, "    retry-on conn-failure", "a request that ends the app is not sent sixty times")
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
        expectEqual(ProxyConfiguration.leading(to: target), nil)
        target.servers = [TestNode.nodeAddress]
        #expect(Self.configuration([target]).text.contains("    server s1 \(TestNode.nodeAddress):8080\n"))
        let backend = ProxyConfiguration.backend(target.address)
        expectEqual(
            ProxyConfiguration.leading(to: target),
            "set server \(backend)/s1 addr \(TestNode.nodeAddress) port 8080")
    }

    @Test func `processes that a change has replaced are asked, and only they`() {
        let own = "#<PID> <type> <reloads> <uptime>\n11 master 1 [failed: 0] 0d00h00m21s\n# workers\n12 worker 0\n"
        expectEqual(ProxyWorkers.ask("show table a", ofThoseIn: "\(own)# programs\n\n"), nil)
        let former = "\(own)# old workers\n9 worker 1\n10 worker 2\n# programs\n13 x\n"
        expectEqual(ProxyWorkers.ask("show table a", ofThoseIn: former), "@!9 show table a; @!10 show table a")
    }

    @Test func `WebSockets outlive a change for a day, unless their processes are too many`() {
        #expect(Self.configuration([]).text.contains("    hard-stop-after 24h\n"))
        var list = "#<PID> <type> <reloads> <uptime> <version>\n1 master 40 0d01h00m21s 2.6.12\n# workers\n"
        list += "900 worker 0 0d00h00m01s 2.6.12\n# old workers\n"
        for number in 1...ProxyWorkers.formerMax { list += "\(number + 100) worker \(number) 0d00h01m00s 2.6.12\n" }
        #expect(ProxyWorkers.surplus(in: "\(list)# programs\n\n").isEmpty)
        list += "7 worker 39 0d01h00m00s 2.6.12\n8 worker [was: 1] 40 1d01h00m00s 2.4.0\n"
        expectEqual(ProxyWorkers.surplus(in: "\(list)# programs\n\n"), [8, 7])
        // By their size, at least the newest stays.
        expectEqual(ProxyWorkers.surplus(in: list, bytesMax: 100) { _ in 33 }.count, ProxyWorkers.formerMax - 1)
        expectEqual(ProxyWorkers.surplus(in: list, bytesMax: 100) { _ in 500 }.count, ProxyWorkers.formerMax + 1)
    }

    @Test func `the proxy's connections follow the node's memory, and fit its limit of open files`() {
        expectEqual(ProxyCapacity(memoryBytes: 960 << 20, openFiles: 1_048_576).connections, 4_096)
        expectEqual(ProxyCapacity(memoryBytes: 16 << 30, openFiles: 1_048_576).connections, 65_536)
        expectEqual(ProxyCapacity(memoryBytes: 16 << 30, openFiles: 20_000).connections, 9_500)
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
        try expectEqual(Self.choices(all, for: "a.example/img"), ["a.example/img"], "most are looked up at once")
        try expectEqual(Self.choices(all, for: "a.example"), ["a.example#x=1&y=1", "a.example#x=1", "a.example"])
        let above = ["a.example/api#z", "a.example#x=1&y=1", "a.example#x=1", "a.example"]
        try expectEqual(Self.choices(all, for: "a.example/api"), above, "the rest goes where it would without it")
        try expectEqual(Self.choices(all, for: "b.example/c"), ["b.example/c#x", "*.example#w", "*.example"])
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
        expectEqual(configuration.target(ofLine: place + 1), target, "what is wrong with it is told of its route")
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
        expectEqual(
            servers(),
            [
                "goal0_1 10.0.0.1:80 weight 256", "goal1_1 10.0.0.2:8080 weight 64", "goal1_2 10.0.0.3:8080 weight 64",
            ])
        target.shares[0].servers = []
        expectEqual(servers(), ["goal1_1 10.0.0.2:8080 weight 256", "goal1_2 10.0.0.3:8080 weight 256"])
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
        expectEqual(ProxySeats.commands(for: target, answer)?.isEmpty, true)
        target.servers = [all[1], all[2]]
        expectEqual(Self.configuration([target]).identity, first.identity)
        let wanted = [
            "set server \(name)/s3 addr 10.0.0.3; set server \(name)/s3 state ready",
            "set server \(name)/s1 state maint",
        ]
        expectEqual(ProxySeats.commands(for: target, answer), wanted)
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
