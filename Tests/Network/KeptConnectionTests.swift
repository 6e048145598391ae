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

    private static let map = ProxyReplicaMap(directory: "/w")

    private static func table(_ index: Int) throws -> WebTable {
        let address = try WebAddress("a.example")
        return WebTable(targets: [
            WebTarget(address: address, spec: WebRouteSpec(app: "web"), servers: [addresses[index]], port: 80)
        ])
    }

    @Test func `the proxy gets only the ready replicas of ports that the kernel does not translate`() {
        func replicas(_ service: BalancedService) -> [UInt32]? {
            ProxyReplicaMap.replicas(of: [service], routedAt: [Self.addresses[0]: [80]])[service.vip]?.map(\.value)
        }
        var service = Self.service(0, 7, 8, 7)
        expectEqual(replicas(service), [7, 8, 7], "the slots carry a canary's weight")
        expectEqual(replicas(Self.service(1, 7)), nil)
        expectEqual(replicas(Self.service(0)), nil)
        service.forwarded = [ServiceDiscovery.Port(port: 8_080, containerPort: 80)]
        expectEqual(replicas(service), [7, 8, 7])
        service.forwarded = [ServiceDiscovery.Port(port: 80, containerPort: 8_080)]
        expectEqual(replicas(service), nil)
        (service.forwarded, service.isStarting) = (nil, true)
        expectEqual(replicas(service), nil)
    }

    @Test func `only the entries that differ are sent`() {
        let (one, two, three) = (Self.addresses[0], Self.addresses[1], Self.addresses[2])
        let shrinking = "del map /w/replicas.map 0.0.0.1/1; set map /w/replicas.map 0.0.0.1 1"
        expectEqual(Self.map.lines(from: [one: [two, three], two: [one]], to: [one: [two], two: [one]]), [shrinking])
        let answer = "0x1 0.0.0.1 2\n0x2 0.0.0.1/0 0.0.0.2\n0x3 0.0.0.1/1 0.0.0.3\n\n"
        expectEqual(Self.map.lines(correcting: answer, to: [one: [two, three]]), [])
        expectEqual(Self.map.lines(correcting: answer, to: [one: [two]]), [shrinking])
        expectEqual(Self.map.lines(correcting: answer, to: [:]), ["clear map /w/replicas.map"])
        expectEqual(
            Self.map.lines(correcting: answer + "0x4 0.0.0.1/1 0.0.0.9\n", to: [one: [two, three]]),
            ["set map /w/replicas.map 0.0.0.1/1 0.0.0.3"])
        let many = Self.map.lines(from: [:], to: [one: Array(repeating: two, count: 249)])
        expectEqual(many.map { $0.split(separator: ";").count }, [100, 100, 50])
    }

    @Test func `a proxy that stays silent is reported once, and gets the replicas when it answers`() async throws {
        let (asked, warnings) = (Lines(), Lines())
        let silentLines = 2 * ProxyReplicas.failuresBeforeWarning
        let ask: @Sendable (String) -> String? = { line in
            asked.all.withLock { all in
                all.append(line)
                return all.count > silentLines ? "" : nil
            }
        }
        let replicas = ProxyReplicas(worker: try WorkerThread(namespacePath: nil), map: Self.map, ask: ask) { vips in
            warnings.all.withLock { $0 += vips.map { "\($0)" } }
        }
        await replicas.follow([Self.service(0, 7)])
        for _ in 0..<silentLines { await replicas.serve(try Self.table(0)) }
        expectEqual(warnings.all.withLock { $0 }, ["0.0.0.1"])
        expectEqual(
            asked.all.withLock { $0.last },
            "add map /w/replicas.map 0.0.0.1 1; add map /w/replicas.map 0.0.0.1/0 0.0.0.7")
        await replicas.follow([Self.service(0, 8)])
        expectEqual(asked.all.withLock { $0.last }, "set map /w/replicas.map 0.0.0.1/0 0.0.0.8")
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

        @Test func `are reused, but not for a POST and not to a replica that has left`() async throws {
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
                func program(_ endpoints: [Container], _ index: UInt64) async throws {
                    let service = BalancedService(vip: node.vip(2), endpoints: endpoints.map(\.address), ports: [])
                    try await expectEqual(networking.program(table(service, index: index)), [])
                }
                for (container, name) in [(a, "a"), (b, "b")] {
                    try await eventually("\(name) listens") { try await ask(1, at: container.address) == ["\(name) 1"] }
                }
                try await program([a], 1)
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

                try await program([a, b], 2)
                try await expectEqual(Set(ask(60).map { $0.prefix(1) }), ["a", "b"])
                try await program([b], 3)
                try await expectEqual(Set(ask(20).map { $0.prefix(1) }), ["b"])
                #expect(try await networking.serve(.empty).isEmpty)
            }
        }
    }
}
