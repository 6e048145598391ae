// SPDX-License-Identifier: Apache-2.0
package import Model
internal import NIOCore

/// Everything that a node tells the internet about the cluster domain.
///
/// Every name in the domain exists and has the same addresses, so the answers do not reveal which apps exist.
package struct PublicZone: Hashable, Sendable {
    /// In lower case, without a trailing dot.
    package var domain: String
    /// The first labels of the zone's name servers. The first is named in the SOA record.
    package var nameServers: [String]
    /// By first label, the names that stand for a single node.
    package var hosts: [String: IPv4Address]
    /// The addresses of every other name.
    package var addresses: [IPAddress]
    /// TXT values by their full name.
    package var texts: [String: [String]]

    package init(
        domain: String, nameServers: [String], hosts: [String: IPv4Address], addresses: [IPAddress],
        texts: [String: [String]] = [:]
    ) {
        self.domain = domain
        self.nameServers = nameServers
        self.hosts = hosts
        self.addresses = addresses
        self.texts = texts
    }
}

/// Answers one query from a `PublicZone`. Pure.
struct ZoneAnswer {
    /// Seconds. Visitors keep the address of a dead node for this long after it has left the zone.
    static let shortTTL: UInt32 = 10
    /// For the name servers, whose names and addresses belong together.
    static let longTTL: UInt32 = 3600

    private let zone: PublicZone
    private var answer: Responder.Answer
    /// Where the domain starts in the question. Records point there instead of repeating it.
    private let origin: Int
    private var answers: UInt16 = 0

    /// - Parameter name: the question's name in lower case and wire format.
    static func make(_ query: DNSQuery, _ packet: ByteBuffer, name: [UInt8], in zone: PublicZone, limit: Int)
        -> ByteBuffer
    {
        let isTransfer = query.type == DNSType.axfr || query.type == DNSType.ixfr
        guard !isTransfer, let prefix = prefix(of: name, in: zone.domain) else {
            return Responder.refusal(query, packet, DNSRcode.refused)
        }
        var writer = ZoneAnswer(
            zone: zone, answer: Responder.Answer(query, packet, limit: limit),
            origin: DNSQuery.headerLength + prefix.count)
        writer.write(name: name, prefix: prefix)
        return writer.answer.buffer.readableBytes <= limit ? writer.answer.buffer : truncated(query, packet)
    }

    /// Tells the client to ask again over TCP.
    static func truncated(_ query: DNSQuery, _ packet: ByteBuffer) -> ByteBuffer {
        var answer = Responder.Answer(query, packet, limit: Responder.udpBytesMax)
        answer.finish(answers: 0, flags: DNSFlags.truncated)
        return answer.buffer
    }

    /// The labels before the domain; nil for a name outside it.
    private static func prefix(of name: [UInt8], in domain: String) -> ArraySlice<UInt8>? {
        guard let wire = DNSName(domain)?.wire else { return nil }
        var rest = name[...]
        while !rest.elementsEqual(wire) {
            guard let next = DNSName.split(rest)?.rest else { return nil }
            rest = next
        }
        return name[..<rest.startIndex]
    }

    private mutating func write(name: [UInt8], prefix: ArraySlice<UInt8>) {
        var host: IPv4Address?
        if let first = DNSName.split(prefix), first.rest.isEmpty {
            host = zone.hosts[String(decoding: first.label, as: UTF8.self)]
        }
        var glue: UInt16 = 0
        switch answer.query.type {
        // One kind of record is enough for ANY (RFC 8482, 4.1).
        case DNSType.a, DNSType.any:
            if let host { add(host, ttl: Self.longTTL) } else { addAddresses() }
        case DNSType.aaaa where host == nil: addIPv6Addresses()
        case DNSType.txt: addTexts(of: name)
        case DNSType.ns where prefix.isEmpty: glue = addNameServers()
        case DNSType.soa where prefix.isEmpty:
            writeSOA(ttl: Self.longTTL)
            answers = 1
        default: break
        }
        // Resolvers remember "no such record" for the TTL of this record.
        if answers == 0 { writeSOA(ttl: Self.shortTTL) }
        answer.finish(answers: answers, authorities: answers == 0 ? 1 : 0)
        answer.buffer.setInteger(glue + (answer.query.edns == nil ? 0 : 1), at: 10)
    }

    /// Most clients take the first address, so the order varies with the query's ID.
    private mutating func addAddresses() {
        let addresses = zone.addresses.compactMap(\.v4)
        for index in addresses.indices {
            add(addresses[(index + Int(answer.query.id)) % addresses.count], ttl: Self.shortTTL)
        }
    }

    private mutating func add(_ address: IPv4Address, ttl: UInt32) {
        answer.writeAddress(address.value, ttl: ttl)
        answers += 1
    }

    private mutating func addIPv6Addresses() {
        for address in zone.addresses.compactMap(\.v6) {
            answer.writeHeader(DNSType.aaaa, ttl: Self.shortTTL, length: 16)
            answer.buffer.writeMultipleIntegers(address.high, address.low)
            answers += 1
        }
    }

    private mutating func addTexts(of name: [UInt8]) {
        for text in zone.texts[String(DNSName(uncheckedWire: name).description.dropLast())] ?? [] {
            let bytes = text.utf8.prefix(255)
            answer.writeHeader(DNSType.txt, ttl: 1, length: 1 + bytes.count)
            answer.buffer.writeInteger(UInt8(bytes.count))
            answer.buffer.writeBytes(bytes)
            answers += 1
        }
    }

    /// - Returns: the number of address records that follow in the additional section.
    private mutating func addNameServers() -> UInt16 {
        var glue: [(offset: Int, address: IPv4Address)] = []
        for label in zone.nameServers {
            answer.writeHeader(DNSType.ns, ttl: Self.longTTL, length: label.utf8.count + 3)
            if let address = zone.hosts[label] { glue.append((answer.buffer.writerIndex, address)) }
            writeName(label)
            answers += 1
        }
        for (offset, address) in glue {
            answer.writeHeader(DNSType.a, owner: offset, ttl: Self.longTTL, length: 4)
            answer.buffer.writeInteger(address.value)
        }
        return UInt16(glue.count)
    }

    /// No secondary server copies the zone, so the serial is constant and the timers are merely the customary ones.
    private mutating func writeSOA(ttl: UInt32) {
        let labels = [zone.nameServers.first ?? "ns", "hostmaster"]
        answer.writeHeader(DNSType.soa, owner: origin, ttl: ttl, length: labels.reduce(20) { $0 + $1.utf8.count + 3 })
        for label in labels { writeName(label) }
        let (serial, refresh, retry, expire, minimum): (UInt32, UInt32, UInt32, UInt32, UInt32) = (
            1, 14_400, 3600, 1_209_600, 300
        )
        answer.buffer.writeMultipleIntegers(serial, refresh, retry, expire, minimum)
    }

    private mutating func writeName(_ label: String) {
        answer.buffer.writeInteger(UInt8(label.utf8.count))
        answer.buffer.writeString(label)
        answer.buffer.writeInteger(0xc000 | UInt16(origin))
    }
}
