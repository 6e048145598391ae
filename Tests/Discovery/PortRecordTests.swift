// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import NIOCore
import Testing

@testable import Discovery

@Suite struct PortRecordTests {
    private let asker = Asker()

    @Test(
        arguments: [
            ("_http._tcp.web.default.hive.internal", nil, ["80 web.default.hive.internal."]),
            ("_443._tcp.web.default.hive.internal", nil, ["443 web.default.hive.internal."]),
            ("_https._tcp.web", "10.210.0.10", ["443 web.default.hive.internal."]),
            ("_http._tcp.web", "10.210.0.20", ["80 web.shop.default.hive.internal."]),
            ("_postgresql._tcp.db.shop", "10.210.0.10", ["5432 db.shop.default.hive.internal."]),
            ("_postgresql._tcp.db.example.org", "10.210.0.20", ["5432 db.shop.default.hive.internal."]),
            (
                "_http._tcp.tasks.web.default.hive.internal", nil,
                [
                    "80 10-210-0-10.web.default.hive.internal.", "80 10-210-0-11.web.default.hive.internal.",
                    "80 10-210-0-12.web.default.hive.internal.",
                ]
            ),
            ("web.default.hive.internal", nil, ["443 web.default.hive.internal.", "80 web.default.hive.internal."]),
        ] as [(String, String?, [String])])
    func `a port is found by its name or number, all of them by the service`(
        _ name: String, _ client: String?, _ expected: [String]
    ) throws {
        let answer = try #require(try asker.ask(name, DNSType.srv, from: client))
        try expectEqual(answer.locations().sorted(), expected)
        #expect(answer.isAuthoritative && !answer.isTruncated && answer.rcode == DNSRcode.noError)
    }

    @Test func `a service without an address of its own tells its replicas`() throws {
        let answer = try #require(try asker.ask("_7946._udp.ring.shop.default.hive.internal", DNSType.srv))
        let names = ["10-210-0-40", "10-210-0-41", "10-210-0-42"].map { "\($0).ring.shop.default.hive.internal." }
        try expectEqual(answer.locations().sorted(), names.map { "7946 \($0)" })
        #expect(answer.answers.allSatisfy { $0.ttl == Responder.endpointTTL })
    }

    @Test func `every target comes with its address, and can be asked for`() throws {
        let answer = try #require(try asker.ask("tasks.web.default.hive.internal", DNSType.srv, payload: 1232))
        expectEqual(answer.answers.count, 6)
        let expected = [
            "10-210-0-10.web.default.hive.internal. 10.210.0.10", "10-210-0-11.web.default.hive.internal. 10.210.0.11",
            "10-210-0-12.web.default.hive.internal. 10.210.0.12",
        ]
        expectEqual(answer.furtherAddresses.sorted(), expected)
        #expect(answer.isEDNS)
        expectEqual(answer.additionals.count, 4)
        for location in try answer.locations() {
            let target = try #require(location.split(separator: " ").last)
            try expectEqual(asker.ask(String(target))?.addresses.count, 1)
        }
    }

    @Test func `with IPv6 targets have both addresses`() throws {
        var table = sampleTable()
        let twins = IPv6Twins(clusterID: "c1")
        table.twins = twins
        let answer = try #require(try Asker(table).ask("_http._tcp.web.default.hive.internal", DNSType.srv))
        expectEqual(answer.furtherAddresses, ["web.default.hive.internal. 10.211.0.1"])
        expectEqual(answer.additionals.last?.data, .aaaa(twins[address("10.211.0.1")].bytes))
        let replica = try Asker(table).ask("10-210-0-10.web.default.hive.internal", DNSType.aaaa)
        expectEqual(replica?.answers.map(\.data), [.aaaa(twins[address("10.210.0.10")].bytes)])
    }

    @Test(
        arguments: [
            ("_http._tcp.web.default.hive.internal", DNSType.a), ("_tcp.web.default.hive.internal", DNSType.srv),
            ("quiet.default.hive.internal", DNSType.srv), ("_http._tcp.empty.default.hive.internal", DNSType.srv),
            ("shop.default.hive.internal", DNSType.srv), ("10-210-0-10.web.default.hive.internal", DNSType.srv),
            ("10-210-0-10.web.default.hive.internal", DNSType.aaaa),
        ] as [(String, UInt16)])
    func `a name that has no such records exists all the same`(_ name: String, _ type: UInt16) throws {
        let answer = try #require(try asker.ask(name, type))
        expectEqual(answer.rcode, DNSRcode.noError)
        #expect(answer.answers.isEmpty && answer.hasSOA)
    }

    @Test(arguments: [
        "_ldap._tcp.web.default.hive.internal", "_80._udp.web.default.hive.internal",
        "_udp.web.default.hive.internal", "_99999._tcp.web.default.hive.internal",
        "_http._tcp.nope.default.hive.internal", "_http._tcp.default.hive.internal", "_http._tcp.hive.internal",
        "_._tcp.web.default.hive.internal", "_http._.web.default.hive.internal", "_tcp._tcp.web.default.hive.internal",
        "_http._tcp._http._tcp.web.default.hive.internal", "_tcp.hive.internal", "_.hive.internal",
        "10-210-0-99.web.default.hive.internal", "10-210-0-10.quiet.default.hive.internal",
        "10-210-0.web.default.hive.internal", "010-210-0-10.web.default.hive.internal", "10-210-0-10.hive.internal",
        "10-210-0-999.web.default.hive.internal", "99999999999999999999.web.default.hive.internal",
    ])
    func `ports and replicas that are not there do not exist`(_ name: String) throws {
        for type in [DNSType.srv, DNSType.a, DNSType.any] {
            let answer = try #require(try asker.ask(name, type))
            expectEqual(answer.rcode, DNSRcode.noSuchName, "\(type)")
            #expect(answer.answers.isEmpty && answer.hasSOA)
        }
    }

    @Test(arguments: ["_http._tcp.deb.debian.org", "_postgresql._tcp.db", "_tcp", "_http._tcp", "_", "_sip._udp.com"])
    func `ports of others are forwarded`(_ name: String) throws {
        guard case .forward = asker.outcome(try question(name, DNSType.srv).encoded, from: "10.210.0.10") else {
            Issue.record("\(name) was not forwarded")
            return
        }
    }

    @Test(arguments: [nil, 100, 512, 700, 1232, 65535] as [UInt16?])
    func `as many ports as fit are told, and that there are more`(_ payload: UInt16?) throws {
        let query = try question("_8080._tcp.huge.default.hive.internal", DNSType.srv, payload: payload)
        let bytes = try #require(asker.bytes(query))
        #expect(bytes.count <= min(max(Int(payload ?? 512), 512), Responder.udpBytesMax))
        let answer = try DNSMessage.decode(bytes)
        #expect(answer.isTruncated && !answer.answers.isEmpty)
        expectEqual(answer.isEDNS, (payload != nil))
    }

    @Test func `TCP gets all ports, and addresses as far as pointers reach`() throws {
        let answer = try #require(
            try asker.ask("_8080._tcp.huge.default.hive.internal", DNSType.srv, payload: 1232, overTCP: true))
        expectEqual(Set(try answer.locations()).count, 400)
        #expect(!answer.isTruncated)
        let further = answer.furtherAddresses
        #expect(further.count > 100 && further.count < 400)
        for line in further {
            let words: [String] = line.split(separator: " ").map(String.init)
            let label: String = words[1].replacing(".", with: "-")
            expectEqual(words[0], "\(label).huge.default.hive.internal.")
        }
    }

    @Test func `missing addresses alone do not cut an answer`() throws {
        var table = sampleTable()
        table.services = [service("web", "web", isAppDefault: true, endpoints: addresses("10.210.0.10", 7))]
        let query = try question("_http._tcp.web.default.hive.internal", DNSType.srv)
        let bytes = try #require(Asker(table).bytes(query))
        let answer = try DNSMessage.decode(bytes)
        #expect(bytes.count <= 512)
        expectEqual(answer.answers.count, 7)
        #expect(!answer.isTruncated)
        #expect(answer.furtherAddresses.count < 7)
    }

    @Test func `the longest names fit into the smallest answer`() throws {
        let labels = ["a", "b", "c"].map { String(repeating: $0, count: 63) }
        var table = sampleTable()
        table.services = [
            NamedService(
                app: ObjectKey(namespace: labels[2], name: labels[1]), service: labels[0], isAppDefault: false,
                vip: nil, endpoints: [address("10.210.255.255")],
                ports: [HostPort(65535, protocol: .tcp)])
        ]
        let asker = Asker(table)
        let name = "_65535._tcp.tasks.\(labels.joined(separator: ".")).hive.internal"
        let bytes = try #require(asker.bytes(try question(name, DNSType.srv)))
        #expect(bytes.count <= 512)
        let answer = try DNSMessage.decode(bytes)
        #expect(!answer.isTruncated)
        let target = "10-210-255-255.\(labels.joined(separator: ".")).hive.internal."
        try expectEqual(answer.locations(), ["65535 \(target)"])
        try expectEqual(asker.ask(target)?.addresses, ["10.210.255.255"])
    }

    @Test func `the case of the question is kept`() throws {
        let name = "_HTTP._Tcp.Web.default.HIVE.internal"
        let answer = try #require(try asker.ask(name, DNSType.srv))
        expectEqual(answer.questions.first?.name.description, name + ".")
        expectEqual(answer.answers.first?.name.description, name + ".")
        try expectEqual(answer.locations(), ["80 web.default.hive.internal."])
    }

    @Test func `each replica comes first in its turn`() throws {
        var first: Set<String> = []
        for _ in 0..<3 {
            let answer = try #require(try asker.ask("_http._tcp.tasks.web.default.hive.internal", DNSType.srv))
            first.insert(try #require(try answer.locations().first))
        }
        expectEqual(first.count, 3)
    }
}
