// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import NIOCore
import Testing

@testable import Discovery

struct PublicZoneTests {
    private static let zone = PublicZone(
        domain: "apps.example.com", nameServers: ["ns-1"], hosts: ["ns-1": address("203.0.113.1")],
        addresses: addresses("203.0.113.1", 8).map { .v4($0) } + [.v6(IPv6Address(high: 0x2001 << 48, low: 1))],
        texts: ["_acme-challenge.apps.example.com": ["proof"]])

    private let responder = Responder(publicZone: ZoneResponder(Self.zone))

    private func ask(_ name: String, _ type: UInt16 = DNSType.a, payload: UInt16? = nil) throws -> DNSMessage {
        var scratch = Responder.Scratch()
        let packet = ByteBuffer(bytes: try question(name, type, payload: payload).encoded)
        guard case .answer(let buffer) = responder.respond(to: packet, from: 1, overTCP: false, scratch: &scratch)
        else { throw DNSWireError.short }
        #expect(buffer.readableBytes <= Int(payload ?? 512))
        let message = try DNSMessage.decode(Array(buffer.readableBytesView))
        expectEqual(message.flags & DNSFlags.recursionAvailable, 0)
        return message
    }

    @Test func `every name in the domain has the addresses, also the longest`() throws {
        let longest = String(repeating: String(repeating: "a", count: 58) + ".", count: 4) + "apps.example.com"
        for name in ["apps.example.com", "Shop.APPS.example.com", "a.ns-1.apps.example.com", longest] {
            let answer = try ask(name)
            #expect(answer.isAuthoritative && answer.addresses.count == 8, "\(name)")
            expectEqual(answer.answers.first?.name.description, "\(name).")
        }
        try expectEqual(ask("ns-1.apps.example.com").addresses, ["203.0.113.1"])
        try expectEqual(ask("apps.example.com", DNSType.aaaa).answers.count, 1)
    }

    @Test func `other names and transfers are refused, never forwarded`() throws {
        responder.publish(sampleTable())
        let names = [
            "example.com", "xapps.example.com", "web", "web.default.hive.internal", "1.0.211.10.in-addr.arpa", "",
        ]
        for name in names {
            let answer = try ask(name)
            #expect(answer.rcode == DNSRcode.refused && answer.answers.isEmpty && !answer.isAuthoritative, "\(name)")
        }
        try expectEqual(ask("apps.example.com", DNSType.axfr).rcode, DNSRcode.refused)
    }

    @Test func `name servers come with their addresses, and a missing type with the SOA record`() throws {
        let servers = try ask("apps.example.com", DNSType.ns, payload: 1232)
        expectEqual(servers.furtherAddresses, ["ns-1.apps.example.com. 203.0.113.1"])
        #expect(servers.isEDNS)
        for (name, type) in [("a", DNSType.ns), ("a", DNSType.soa), ("a", DNSType.txt), ("ns-1", DNSType.aaaa)] {
            let answer = try ask("\(name).apps.example.com", type)
            #expect(answer.rcode == DNSRcode.noError && answer.answers.isEmpty && answer.hasSOA, "\(name) \(type)")
            expectEqual(answer.authorities.first?.name.description, "apps.example.com.")
        }
        let proof = try ask("_ACME-challenge.apps.example.com", DNSType.txt)
        expectEqual(proof.answers.map(\.data), [.other(type: DNSType.txt, [5] + Array("proof".utf8))])
    }

    @Test func `a network gets a burst and then a steady rate, and others are not affected`() {
        var limiter = ResponseLimiter(seed: 0x9e37_79b1)
        func verdicts(_ client: String, at now: Int64) -> [ResponseLimiter.Verdict] {
            (0..<1000).map { limiter.admit(address(client).value + $0 % 200, now: now) }
        }
        let first = verdicts("198.51.100.0", at: 0)
        expectEqual([.answer, .truncate, .drop].map { verdict in first.count { $0 == verdict } }, [200, 400, 400])
        expectEqual(verdicts("198.51.100.0", at: 1000).count { $0 == .answer }, 100)
        expectEqual(verdicts("203.0.113.0", at: 1000).count { $0 == .answer }, 200)
    }
}
