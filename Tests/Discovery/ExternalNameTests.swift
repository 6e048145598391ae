// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import NIOCore
import NIOPosix
import Testing

@testable import Discovery

/// Names of the cluster that lead out of it.
@Suite struct ExternalNameTests {
    private static func table() throws -> NameTable {
        var table = sampleTable()
        table.externals = try [
            ("db", "db.example.org:5432"), ("files", "files.example.org"), ("nas", "192.0.2.7:445"),
            ("six", "[2001:db8::7]:80"),
            // As an app that is there.
            ("web", "web.example.org"),
        ].map { ExternalName(key: ObjectKey(name: $0.0), place: try ExternalPlace($0.1)) }
        return table
    }

    @Test(
        arguments: [
            ("nas.default.hive.internal", nil), ("nas.default", "10.210.9.1"), ("nas", "10.210.0.10"),
            ("NAS", "10.210.0.20"),
        ] as [(String, String?)])
    func `an address is found by everybody, as an app is`(name: String, client: String?) throws {
        let answer = try #require(try Asker(try Self.table()).ask(name, from: client))
        expectEqual(answer.addresses, ["192.0.2.7"])
        #expect(answer.isAuthoritative)
    }

    @Test func `it has records of its own family alone`() throws {
        let asker = Asker(try Self.table())
        let none = try #require(try asker.ask("nas.default.hive.internal", DNSType.aaaa))
        #expect(none.rcode == DNSRcode.noError && none.answers.isEmpty && none.hasSOA)
        let six = try #require(try asker.ask("six.default.hive.internal", DNSType.aaaa))
        let address = try #require(IPv6Address("2001:db8::7"))
        expectEqual(six.answers.map(\.data), [.aaaa(address.bytes)])
        try expectEqual(asker.ask("six.default.hive.internal")?.answers.isEmpty, true)
    }

    @Test func `apps and strangers are as they were`() throws {
        let asker = Asker(try Self.table())
        try expectEqual(asker.ask("web.default.hive.internal")?.addresses, ["10.211.0.1"])
        // Of a service of its own app, and of another namespace.
        try expectEqual(asker.ask("db", from: "10.210.0.20")?.addresses, ["10.211.0.2"])
        guard case .forward = asker.outcome(try question("nas").encoded, from: "10.210.9.1") else {
            Issue.record("a bare name of another namespace was not forwarded")
            return
        }
    }

    @Test func `a port is told with the host it is at, or with the address`() throws {
        let asker = Asker(try Self.table())
        for name in ["db.default.hive.internal", "_postgresql._tcp.db.default.hive.internal"] {
            let answer = try #require(try asker.ask(name, DNSType.srv))
            try expectEqual(answer.locations(), ["5432 db.example.org."], "\(name)")
        }
        let address = try #require(try asker.ask("_445._tcp.nas", DNSType.srv, from: "10.210.0.10", payload: 1232))
        try expectEqual(address.locations(), ["445 nas.default.hive.internal."])
        expectEqual(address.furtherAddresses, ["nas.default.hive.internal. 192.0.2.7"])
        #expect(address.isEDNS)
        try expectEqual(asker.ask("_http._tcp.nas.default.hive.internal", DNSType.srv)?.rcode, DNSRcode.noSuchName)
        let bare = try #require(try asker.ask("files.default.hive.internal", DNSType.srv))
        expectEqual(bare.rcode, DNSRcode.noError)
        #expect(bare.answers.isEmpty)
    }

    @Test func `of other kinds of records a host's name says where they are`() throws {
        let answer = try #require(try Asker(try Self.table()).ask("db.default.hive.internal", 16))
        expectEqual(answer.answers.map(\.type), [DNSType.cname])
        expectEqual(answer.rcode, DNSRcode.noError)
    }

    /// What the upstream says of `db.example.org`, as the answer for `db`.
    private func followed(_ found: DNSMessage?, payload: UInt16? = nil) throws -> DNSMessage {
        let bytes = try question("DB.default.hive.internal", payload: payload).encoded
        guard case .follow(let query, let host) = Asker(try Self.table()).outcome(bytes) else {
            throw DNSWireError.badName
        }
        expectEqual(host.description, "db.example.org.")
        let answer = Responder.followed(
            query, ByteBuffer(bytes: bytes), to: host, found.map { ByteBuffer(bytes: $0.encoded) },
            limit: Responder.limit(query, overTCP: false))
        return try DNSMessage.decode(Array(answer.readableBytesView))
    }

    @Test func `a host is followed to its addresses, whatever stands between`() throws {
        let host = try #require(DNSName("db.example.org")), other = try #require(DNSName("eu.example.org"))
        var found = try question("db.example.org")
        found.flags = DNSFlags.response
        found.answers = [
            DNSMessage.Record(name: host, ttl: 60, data: .other(type: DNSType.cname, other.wire + [0])),
            DNSMessage.Record(name: other, ttl: 30, data: .a(address("192.0.2.8").value)),
            DNSMessage.Record(name: other, ttl: 30, data: .a(address("192.0.2.9").value)),
        ]
        let answer = try followed(found)
        expectEqual(answer.id, 4711)
        expectEqual(answer.questions.first?.name.description, "DB.default.hive.internal.")
        expectEqual(answer.addresses, ["192.0.2.8", "192.0.2.9"])
        let owners: [String] = answer.answers.map(\.name.description)
        expectEqual(owners, ["DB.default.hive.internal.", "db.example.org.", "db.example.org."])
        #expect(answer.answers[0].data == .other(type: DNSType.cname, host.wire + [0]) && answer.answers[1].ttl == 30)
    }

    @Test func `what the upstream does not know is not there, and what it does not say is tried again`() throws {
        var none = try question("db.example.org")
        none.flags = DNSFlags.response | DNSRcode.noSuchName
        try expectEqual(followed(none).rcode, DNSRcode.noSuchName)
        none.flags = DNSFlags.response | DNSRcode.refused
        try expectEqual(followed(none).rcode, DNSRcode.serverFailure)
        try expectEqual(followed(nil).rcode, DNSRcode.serverFailure)
    }

    @Test(arguments: [nil, 1232] as [UInt16?])
    func `as many addresses as fit are told, and that there are more`(payload: UInt16?) throws {
        var found = try question("db.example.org")
        found.flags = DNSFlags.response
        let host = try #require(DNSName("db.example.org"))
        found.answers = (0..<100).map { DNSMessage.Record(name: host, ttl: 30, data: .a(UInt32($0))) }
        let answer = try followed(found, payload: payload)
        #expect(answer.isTruncated && answer.addresses.count > (payload == nil ? 20 : 60))
        expectEqual(answer.isEDNS, (payload != nil))
    }

    @Test(arguments: [false, true])
    func `the name servers of the host are asked for it`(overTCP: Bool) async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        let upstream = try await FakeUpstream.start(group) { query, _ in query.reply([0xc000_0208]) }
        var limits = Upstream.Limits()
        limits.port = upstream.port
        let table = try Self.table()
        do {
            try await withServer(resolvers: "nameserver 127.0.0.1\n", limits: limits) { server, port, _ in
                await server.publish(table)
                let answer = try await exchange(
                    question("db.default.hive.internal"), port: port, overTCP: overTCP, on: group)
                expectEqual(answer.addresses, ["192.0.2.8"])
                expectEqual(upstream.questions.first?.questions.first?.name.description, "db.example.org.")
            }
        } catch {
            await upstream.stop()
            throw error
        }
        await upstream.stop()
    }
}
