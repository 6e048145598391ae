// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Discovery

@Suite struct ReverseNameTests {
    private func names(_ question: String, _ table: NameTable = sampleTable()) throws -> [String]? {
        try Asker(table).ask(question, DNSType.ptr)?.answers.map { record in
            guard case .other(DNSType.ptr, let bytes) = record.data else { return "\(record.data)" }
            return DNSName(uncheckedWire: Array(bytes.dropLast())).description
        }
    }

    @Test(arguments: [
        ("1.0.211.10", "web.default.hive.internal."), ("2.0.211.10", "db.shop.default.hive.internal."),
        ("10.0.210.10", "10-210-0-10.web.default.hive.internal."),
        ("41.0.210.10", "10-210-0-41.ring.shop.default.hive.internal."),
        // Nothing of it answers yet.
        ("1.9.210.10", "web.prod.hive.internal."),
    ])
    func `an address of the cluster has the name that stands for it`(address: String, name: String) throws {
        try expectEqual(names("\(address).in-addr.arpa"), [name])
        try expectEqual(names("\(address).IN-ADDR.arpa"), [name])
    }

    @Test func `other addresses are the host's name server's to know`() throws {
        for question in ["1.2.0.192", "99.0.210.10", "0.210.10", "1.1.0.211.10", "256.0.211.10"] {
            try expectEqual(names("\(question).in-addr.arpa"), nil, "\(question)")
        }
        try expectEqual(names("web.default.hive.internal"), [])
    }

    @Test func `an unused address of the cluster has no name, whatever is asked`() throws {
        var table = sampleTable()
        table.ranges = AddressRanges.standard
        for type in [DNSType.ptr, DNSType.any, DNSType.a] {
            for unused in ["99.0.210.10", "99.0.211.10"] {
                let answer = try Asker(table).ask("\(unused).in-addr.arpa", type)
                expectEqual(answer?.rcode, DNSRcode.noSuchName, "\(unused)")
            }
        }
        try expectEqual(names("1.0.212.10.in-addr.arpa", table), nil)
    }

    @Test func `the name of an address has one record and no other`() throws {
        let all = try #require(try Asker().ask("1.0.211.10.in-addr.arpa", DNSType.any))
        expectEqual(all.answers.count, 1)
        let other = try #require(try Asker().ask("1.0.211.10.in-addr.arpa", DNSType.a))
        expectEqual(other.rcode, DNSRcode.noError)
        #expect(other.answers.isEmpty)
        #expect(other.hasSOA)
    }

    @Test func `a replica is found by its number, and its address has that name`() throws {
        var table = sampleTable()
        table.services[0].replicas = [2: address("10.210.0.11")]
        let asker = Asker(table)
        for name in ["2.web.default.hive.internal", "2.web.web.default.hive.internal", "2.web", "2.web.default"] {
            let answer = try asker.ask(name, from: "10.210.0.10")
            expectEqual(answer?.addresses, ["10.210.0.11"], "\(name)")
        }
        for name in ["3.web.default.hive.internal", "02.web.default.hive.internal"] {
            let answer = try asker.ask(name)
            expectEqual(answer?.rcode, DNSRcode.noSuchName, "\(name)")
        }
        let foreign = try asker.bytes(question("360.web"), from: "10.210.0.10")
        expectEqual(foreign, nil)
        try expectEqual(names("11.0.210.10.in-addr.arpa", table), ["2.web.default.hive.internal."])
    }

    @Test func `a twin has the name of its origin, and no other server is asked for one`() throws {
        var table = sampleTable()
        let twins = IPv6Twins(clusterID: "c1")
        func question(_ address: IPv6Address) -> String {
            let digits = address.bytes.flatMap { [$0 >> 4, $0 & 0xf] }
            return digits.reversed().map { String($0, radix: 16) }.joined(separator: ".") + ".ip6.arpa"
        }
        let web = question(twins[address("10.211.0.1")])
        try expectEqual(names(web, table), nil)
        table.twins = twins
        try expectEqual(names(web, table), ["web.default.hive.internal."])
        let unknown = try Asker(table).ask(question(twins[address("10.210.0.99")]), DNSType.ptr)
        expectEqual(unknown?.rcode, DNSRcode.noSuchName)
        try expectEqual(names(question(IPv6Address(high: 1, low: 1)), table), nil)
    }
}
