// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Synchronization
import TestSupport
import Testing

@testable import ContainerNetwork

@Suite struct ProxyKeepingTests {
    private static let addresses = (1...3).map { IPv4Address(value: $0) }

    private static func service(_ index: Int, _ endpoints: UInt32...) -> BalancedService {
        BalancedService(vip: addresses[index], endpoints: endpoints.map { IPv4Address(value: $0) }, ports: [])
    }

    @Test func `only services of routes rest, and only when their replicas are others`() {
        let asked = Set(Self.addresses.prefix(2)),
            before = [Self.service(0, 7), Self.service(1, 8), Self.service(2, 9)]
        func changes(_ now: [BalancedService]) -> [IPv4Address] {
            ProxyKeeping.changes(among: asked, from: before, to: now)
        }
        #expect(changes([before[0], before[1], Self.service(2)]).isEmpty)
        expectEqual(changes([before[0], Self.service(1, 8, 10), before[2]]), [Self.addresses[1]])
        expectEqual(changes([before[1]]), [Self.addresses[0]])
        #expect(changes(before.reversed()).isEmpty)
        let grown = [before[0], Self.service(1, 8, 10), before[2]]
        expectEqual(ProxyKeeping.changes(among: nil, from: before, to: grown), [Self.addresses[1]])
        expectEqual(ProxyKeeping.changes(among: asked, from: nil, to: before), asked.sorted())
        let commands = ProxyKeeping.commands(resting: (1...250).map { IPv4Address(value: $0) })
        expectEqual(commands.map { $0.split(separator: ";").count }, [100, 100, 50])
    }

    @Test func `a proxy that does not answer is told again`() async throws {
        let lines = Lines()
        let ask: @Sendable (String) -> Bool = { line in
            lines.all.withLock { all in
                all.append(line)
                return all.count > 2
            }
        }
        let rest = ProxyRest(pause: .milliseconds(1), ask: ask, warn: { _ in })
        await rest.follow([Self.service(0, 7)])
        try await eventually("it has taken the line") { lines.all.withLock { $0.count } == 3 }
        expectEqual(lines.all.withLock { Set($0) }, Set(ProxyKeeping.commands(resting: [Self.addresses[0]])))
    }

    @Test func `a proxy that stays silent for long is reported once, and told until it answers`() async throws {
        let (asked, warnings) = (Lines(), Lines())
        let ask: @Sendable (String) -> Bool = { line in
            asked.all.withLock { all in
                all.append(line)
                return all.count == 40
            }
        }
        let rest = ProxyRest(pause: .milliseconds(1), ask: ask) { addresses in
            warnings.all.withLock { $0 += addresses.map { "\($0)" } }
        }
        await rest.follow([Self.service(0, 7)])
        try await eventually("the proxy has answered") { asked.all.withLock { $0.count } == 40 }
        expectEqual(warnings.all.withLock { $0 }, ["\(Self.addresses[0])"])
    }

    private final class Lines: Sendable {
        let all = Mutex<[String]>([])
    }

    @Test func `a connection that belongs to one client or one replica is not kept`() throws {
        let plain = WebTarget(
            address: try WebAddress("a.example"), spec: WebRouteSpec(app: "web"), servers: [Self.addresses[0]], port: 80
        )
        expectEqual(ProxyKeeping.address(of: plain), Self.addresses[0])
        let changes: [(inout WebTarget) -> Void] = [
            { $0.spec.proxyProtocol = true }, { $0.spec.http2 = true }, { $0.spec.sticky = true },
            { $0.spec.balance = .leastConnections }, { $0.isOnNodes = true }, { $0.servers = [] },
            { $0.isBySource = true },
        ]
        for change in changes {
            var target = plain
            change(&target)
            expectEqual(ProxyKeeping.address(of: target), nil)
        }
    }
}

extension RealNetwork {
    @Suite struct `Connections of the web proxy to a busy service` {
        /// Says who it is, and the how-manieth request of its connection this is.
        private static let app = """
            import http.server, sys
            class Answer(http.server.BaseHTTPRequestHandler):
                protocol_version, wbufsize, count = "HTTP/1.1", -1, 0
                def do_GET(self):
                    self.count += 1
                    body = f"{sys.argv[1]} {self.count}\\n".encode()
                    self.send_response(200)
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)
                do_POST = do_GET
                def log_message(self, *words): pass
            http.server.ThreadingHTTPServer(("0.0.0.0", 80), Answer).serve_forever()
            """

        @Test func `are used again, but not for a POST and not once its replicas have changed`()
            async throws
        {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                let directory = try TemporaryDirectory("kept")
                defer { directory.remove() }
                let apps = try [(a, "a"), (b, "b")].map { container, name in
                    try ChildProcess(
                        ["nsenter", "--net=\(container.namespace)", "python3", "-c", Self.app, name],
                        log: directory.file(name))
                }
                defer { for app in apps { app.signalGroup(SIGKILL) } }
                func ask(_ times: Int, _ more: String..., at address: IPv4Address = TestNode.nodeAddress) async throws
                    -> [String]
                {
                    let words = ["nsenter", "--net=\(node.inside)", "curl", "-s", "-H", "Host: a.example"] + more
                    return try await Shell.run(words + ["http://\(address)/?[1-\(times)]"]).stdout
                        .split(separator: "\n").map(String.init)
                }
                func program(_ endpoint: Container, _ index: UInt64) async throws {
                    let service = BalancedService(vip: node.vip(2), endpoints: [endpoint.address], ports: [])
                    try await expectEqual(networking.program(table(service, index: index)), [])
                }
                for (container, name) in [(a, "a"), (b, "b")] {
                    try await eventually("\(name) listens") { try await ask(1, at: container.address) == ["\(name) 1"] }
                }
                // While the routes are unknown, the first replica counts as a change, which pauses reuse for 15 s.
                #expect(try await networking.serve(.empty).isEmpty)
                try await program(a, 1)
                await networking.webProxy.count(asBusy: 5)
                let target = WebTarget(
                    address: try WebAddress("a.example"), spec: WebRouteSpec(app: "a"), servers: [node.vip(2)], port: 80
                )
                #expect(try await networking.serve(WebTable(targets: [target])).isEmpty)
                try await expectEqual(ask(3), ["a 1", "a 1", "a 1"], "it is not busy")

                let uses = try await ask(250).compactMap { Int($0.dropFirst(2)) }
                #expect(uses.count == 250 && uses.contains { $0 > 1 }, "\(uses)")
                try await expectEqual(ask(20, "-X", "POST"), Array(repeating: "a 1", count: 20))
                try await eventually("all are counted") { await networking.webTraffic().map(\.forwarded) == [273] }

                try await expectEqual(ask(20).count, 20)
                try await program(b, 2)
                try await expectEqual(ask(20), Array(repeating: "b 1", count: 20))
                #expect(try await networking.serve(.empty).isEmpty)
            }
        }
    }
}
