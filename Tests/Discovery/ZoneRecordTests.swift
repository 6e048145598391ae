// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Discovery

@Suite struct ZoneRecordTests {
    private let asker = Asker()

    @Test(arguments: [nil, 1232] as [UInt16?])
    func `the zone names its name server, with its address`(_ payload: UInt16?) throws {
        let answer = try #require(try asker.ask("Hive.internal", DNSType.ns, payload: payload))
        let record = try #require(answer.answers.first)
        expectEqual(answer.answers.count, 1)
        #expect(answer.isAuthoritative)
        expectEqual(record.name.description, "Hive.internal.")
        expectEqual(record.data, .other(type: DNSType.ns, Table.nameServer.wire + [0]))
        expectEqual(answer.furtherAddresses, ["ns.hive.internal. 169.254.20.10"])
        expectEqual(answer.additionals.count, (payload == nil ? 1 : 2))
    }

    @Test func `the name server is found, also beside a namespace of that name`() throws {
        var table = sampleTable()
        table.services.append(service("web", "web", namespace: "ns", isAppDefault: true, vip: "10.211.2.1"))
        for server in [Asker(), Asker(table)] {
            try expectEqual(server.ask("ns.hive.internal")?.addresses, ["169.254.20.10"])
            let other = try #require(try server.ask("ns.hive.internal", DNSType.aaaa))
            #expect(other.rcode == DNSRcode.noError && other.answers.isEmpty && other.hasSOA)
        }
        try expectEqual(Asker(table).ask("web.ns.hive.internal")?.addresses, ["10.211.2.1"])
    }

    @Test func `the name server's address has its name`() throws {
        let answer = try #require(try asker.ask("10.20.254.169.in-addr.arpa", DNSType.ptr))
        expectEqual(answer.answers.map(\.data), [.other(type: DNSType.ptr, Table.nameServer.wire + [0])])
    }

    @Test(
        arguments: [
            "default.hive.internal", "web.default.hive.internal", "tasks.web.default.hive.internal", "ns.hive.internal",
        ], [DNSType.ns, DNSType.soa])
    func `names below the zone are no zones`(_ name: String, _ type: UInt16) throws {
        let answer = try #require(try asker.ask(name, type))
        expectEqual(answer.rcode, DNSRcode.noError)
        #expect(answer.answers.isEmpty && answer.hasSOA)
    }

    @Test(arguments: ["nope.hive.internal", "default.hive.internal"])
    func `that there is nothing is remembered for seconds`(_ name: String) throws {
        let answer = try #require(try asker.ask(name))
        let record = try #require(answer.authorities.first)
        guard case .soa(let soa) = record.data else {
            Issue.record("no SOA")
            return
        }
        expectEqual(record.name, Table.zone)
        expectEqual(record.ttl, Responder.negativeTTL)
        expectEqual(soa.minimum, Responder.negativeTTL)
    }

    @Test func `ANY is answered with one kind of record that exists`() throws {
        let zone = try #require(try asker.ask("hive.internal", DNSType.any))
        expectEqual(zone.answers.map(\.type), [DNSType.soa])
        let web = try #require(try asker.ask("web.default.hive.internal", DNSType.any))
        expectEqual(web.addresses, ["10.211.0.1"])
        expectEqual(web.answers.count, 1)
        let replica = try #require(try asker.ask("10-210-0-10.web.default.hive.internal", DNSType.any))
        expectEqual(replica.addresses, ["10.210.0.10"])
        let port = try #require(try asker.ask("_http._tcp.web.default.hive.internal", DNSType.any))
        expectEqual(port.answers.map(\.type), [DNSType.srv])
        try expectEqual(asker.ask("nope.hive.internal", DNSType.any)?.rcode, DNSRcode.noSuchName)
    }

    @Test(arguments: [DNSType.axfr, DNSType.ixfr])
    func `nobody gets the whole zone`(_ type: UInt16) throws {
        let answer = try #require(try asker.ask("hive.internal", type, overTCP: true))
        expectEqual(answer.rcode, DNSRcode.refused)
        #expect(answer.answers.isEmpty)
    }
}
