// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import Discovery

@Suite struct TenantNameTests {
    private static let (outsider, insider) = ("10.210.0.10", "10.210.9.1")
    private let group = MultiThreadedEventLoopGroup.singleton

    private func asker() throws -> Asker {
        var table = NameTable(
            index: 1,
            services: ["team", "team-2", "xn--p1ai", "ops", "default"].enumerated().map { number, namespace in
                service(
                    "www", "www", namespace: namespace, isAppDefault: true, vip: "10.211.0.\(number + 1)",
                    endpoints: addresses("10.210.5.\(number + 1)", 1), aliases: ["example.com"])
            },
            clients: [
                NameClient(address: address(Self.outsider), app: ObjectKey(namespace: "other", name: "app")),
                NameClient(address: address(Self.insider), app: ObjectKey(namespace: "team", name: "app")),
            ])
        table.externals = [ExternalName(key: ObjectKey(namespace: "team", name: "pay"), place: try .init("192.0.2.1"))]
        table.tenants = ["default", "team", "team-2", "xn--p1ai"]
        return Asker(table)
    }

    @Test(arguments: ["www.team", "WWW.Team", "tasks.www.team", "10-210-5-1.www.team", "pay.team", "example.com"])
    func `a tenant's name that could be a public domain is answered only in its namespace`(name: String) throws {
        try expectEqual(asker().ask(name, from: Self.outsider), nil, "it is forwarded")
        try expectEqual(asker().ask(name, from: Self.insider)?.addresses.count, 1)
    }

    @Test(arguments: ["www.team.hive.internal", "pay.team.hive.internal", "www.ops", "www.team-2", "www.default"])
    func `other names work across namespaces`(name: String) throws {
        try expectEqual(asker().ask(name, from: Self.outsider)?.addresses.count, 1)
    }

    @Test func `an international top-level domain is protected too`() throws {
        try expectEqual(asker().ask("www.xn--p1ai", from: Self.outsider), nil)
    }

    @Test func `idle connections do not end DNS over TCP`() async throws {
        try await withServer { _, port, _ in
            var idle: [any Channel] = []
            defer { for channel in idle { channel.close(promise: nil) } }
            for _ in 0..<DNSServer.connectionsMax + 10 {
                idle.append(try await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: port).get())
            }
            let answer = try await exchange(question("web.default.hive.internal"), port: port, overTCP: true, on: group)
            expectEqual(answer.addresses, ["10.211.0.1"])
        }
    }

    @Test func `one container cannot take all forwarded queries`() async throws {
        let silent = try await FakeUpstream.start(group) { _, _ in nil }
        var limits = Upstream.Limits()
        (limits.port, limits.outstandingMax) = (silent.port, 16)
        try await withTemporaryDirectory("dns") { [limits] directory in
            let path = try directory.write("nameserver 127.0.0.1\n", to: "resolv.conf")
            let forwarder = Upstream(path: path, limits: limits)
            try await forwarder.open(own: "127.0.0.1")
            forwarder.publish(sampleTable().clients)
            for (client, count) in [(Self.insider, 3), (Self.outsider, 6)] {
                let request = Upstream.Request(
                    question: Array(try question("a.example").encoded.dropFirst(12)), flags: 0, edns: nil,
                    overTCP: false, limit: 512, client: address(client).value)
                for _ in 0..<20 { _ = forwarder.ask(request, on: group.next()) }
                expectEqual(forwarder.outstanding, count)
            }
        }
        await silent.stop()
    }
}
