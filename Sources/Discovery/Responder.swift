// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import NIOCore
internal import Synchronization

/// Turns a query into an answer from the table, or says that it is for the upstream. No I/O.
final class Responder: Sendable {
    /// Seconds. A virtual address is stable, but an app may be deleted and another take its address.
    static let addressTTL: UInt32 = 5
    static let endpointTTL: UInt32 = 1
    static let negativeTTL: UInt32 = 5
    /// What we take over UDP, and the most we send a client that says it takes more.
    static let ednsPayload: UInt16 = 1232
    static let udpBytesMax = 4096
    /// Of a record without its address.
    static let recordLength = 12
    static let optLength = 11

    private let table = Mutex<Table?>(nil)
    private let asked = Atomic<Int64>(0)
    /// If set, it answers every query instead.
    let publicZone: ZoneResponder?

    init(publicZone: ZoneResponder? = nil) { self.publicZone = publicZone }

    /// What the reader of a socket keeps so that a query allocates nothing.
    struct Scratch {
        var name: [UInt8] = []
        var key: [UInt8] = []
        /// An answer that was sent, to be written over.
        var spare: ByteBuffer?
        /// Not counted yet: threads share nothing for a single question.
        var questions: Int64 = 0
    }

    enum Outcome {
        case answer(ByteBuffer)
        case forward(DNSQuery)
        /// A name of ours that stands for a host elsewhere: the upstream has to say what that has.
        case follow(DNSQuery, DNSName)
        case drop
    }

    var questions: Int64 { asked.load(ordering: .relaxed) }

    /// Once for all that was read at a time.
    func count(_ scratch: inout Scratch) {
        _ = asked.wrappingAdd(scratch.questions, ordering: .relaxed)
        scratch.questions = 0
    }

    func publish(_ table: NameTable) {
        let compiled = Table(table)
        self.table.withLock { $0 = compiled }
    }

    /// - Parameters:
    ///   - packet: one DNS message, without TCP's length.
    ///   - client: source address, nil when not IPv4.
    func respond(
        to packet: ByteBuffer, from client: UInt32?, overTCP: Bool, scratch: inout Scratch
    ) -> Outcome {
        if let publicZone {
            let response = publicZone.respond(to: packet, from: client, overTCP: overTCP, name: &scratch.name)
            return response.map(Outcome.answer) ?? .drop
        }
        let query: DNSQuery
        switch DNSQuery.parse(packet, name: &scratch.name) {
        case .ignored: return .drop
        case .malformed(let id, let flags): return .answer(Self.formatError(id: id, flags: flags, packet))
        case .query(let parsed): query = parsed
        }
        scratch.questions &+= 1
        if let refusal = Self.refusal(ofUnsupported: query, packet) { return .answer(refusal) }
        guard let table = table.withLock({ $0 }) else {
            // Single labels may be names of services: an upstream's "no such name" would be believed.
            let isOurs = Table.isInZone(scratch.name) || Self.isSingleLabel(scratch.name)
            return isOurs ? .answer(Self.refusal(query, packet, DNSRcode.serverFailure)) : .forward(query)
        }
        var answer = Answer(query, packet, limit: Self.limit(query, overTCP: overTCP), reusing: scratch.spare.take())
        switch table.findAddress(of: scratch.name) {
        case .foreign: break
        case .noSuchName:
            answer.finishEmpty(DNSRcode.noSuchName, serial: table.serial)
            return .answer(answer.buffer)
        case .name(let name):
            if query.type == DNSType.ptr || query.type == DNSType.any {
                answer.finishName(name)
            } else {
                answer.finishEmpty(serial: table.serial)
            }
            return .answer(answer.buffer)
        }
        switch table.find(scratch.name, client: client, key: &scratch.key) {
        case .foreign:
            guard let further = table.findBelowService(scratch.name, client: client, key: &scratch.key) else {
                return .forward(query)
            }
            answer.finishFurther(further, table)
        case .noSuchName:
            answer.finishFurther(table.findFurther(scratch.name, client: client, key: &scratch.key), table)
        case .noData:
            // A namespace may be named like the name server.
            answer.finishFurther(scratch.name == Table.nameServer.wire ? .nameServer : .noData, table)
        case .zone:
            switch query.type {
            // One kind of record is enough for ANY (RFC 8482, 4.1).
            case DNSType.soa, DNSType.any: answer.finishZone(serial: table.serial)
            case DNSType.ns: answer.finishNameServer()
            case DNSType.axfr, DNSType.ixfr:
                return .answer(Self.refusal(query, packet, DNSRcode.refused))
            default: answer.finishEmpty(serial: table.serial)
            }
        case .external(let external):
            if let host = external.awaited(for: query.type) { return .follow(query, host) }
            answer.finishExternal(external, table)
        case .service(let addresses, let tasks):
            answer.twins = query.type == DNSType.aaaa ? table.twins : nil
            if query.type != DNSType.a && query.type != DNSType.any && answer.twins == nil {
                if query.type == DNSType.srv {
                    answer.finishPorts(addresses.ports, of: addresses, tasks: tasks, table)
                } else {
                    answer.finishEmpty(serial: table.serial)
                }
            } else if let own = table.taskNames.addresses(
                scratch.name, of: addresses.service, tasks: tasks, client: client)
            {
                answer.finishEndpoints(own, startingAt: 0)
            } else if let vip = addresses.vip, !tasks {
                answer.finishAddress(vip)
            } else if addresses.endpoints.isEmpty {
                answer.finishEmpty(serial: table.serial)
            } else {
                answer.finishEndpoints(addresses.endpoints, startingAt: addresses.nextStart())
            }
        }
        return .answer(answer.buffer)
    }

    static func formatError(id: UInt16, flags: UInt16, _ packet: ByteBuffer) -> ByteBuffer {
        let bare = DNSQuery(id: id, flags: flags, questionLength: 0, type: 0, dnsClass: 0, edns: nil)
        return refusal(bare, packet, DNSRcode.formatError)
    }

    /// Nil for an ordinary query.
    static func refusal(ofUnsupported query: DNSQuery, _ packet: ByteBuffer) -> ByteBuffer? {
        guard query.flags & DNSFlags.opcode == 0 else { return refusal(query, packet, DNSRcode.notImplemented) }
        if let edns = query.edns, edns.version != 0 {
            // BADVERS is 16: its upper bits stand in the OPT record.
            return refusal(query, packet, DNSRcode.noError, extendedRcode: 1)
        }
        let isInternet = query.dnsClass == DNSClass.internet || query.dnsClass == DNSClass.any
        return isInternet ? nil : refusal(query, packet, DNSRcode.refused)
    }

    /// An answer without records: header, question if there is one, OPT if there was one.
    static func refusal(
        _ query: DNSQuery, _ packet: ByteBuffer, _ rcode: UInt16, extendedRcode: UInt8 = 0
    ) -> ByteBuffer {
        var answer = Answer(query, packet, limit: udpBytesMax)
        answer.finish(rcode: rcode, answers: 0, flags: 0, extendedRcode: extendedRcode)
        return answer.buffer
    }

    /// The most bytes an answer may have.
    static func limit(_ query: DNSQuery, overTCP: Bool) -> Int {
        if overTCP { return Int(UInt16.max) }
        guard let edns = query.edns else { return 512 }
        return min(max(Int(edns.payload), 512), udpBytesMax)
    }

    private static func isSingleLabel(_ name: [UInt8]) -> Bool {
        guard let first = name.first else { return false }
        return name.count == 1 + Int(first)
    }

    /// One answer being written. The question is copied as it came, so its case is kept; records point back to it.
    struct Answer {
        var buffer: ByteBuffer
        let query: DNSQuery
        let limit: Int
        /// Addresses are answered with these; nil: as they are.
        var twins: IPv6Twins?

        init(_ query: DNSQuery, _ packet: ByteBuffer, limit: Int, reusing spare: consuming ByteBuffer? = nil) {
            self.query = query
            self.limit = limit
            buffer = spare.take() ?? ByteBufferAllocator().buffer(capacity: 128 + query.questionLength)
            buffer.clear()
            buffer.writeMultipleIntegers(query.id, UInt16(0), UInt16(query.questionLength > 0 ? 1 : 0))
            buffer.writeMultipleIntegers(UInt16(0), UInt16(0), UInt16(query.edns == nil ? 0 : 1))
            let start = packet.readerIndex + DNSQuery.headerLength
            if let question = packet.viewBytes(at: start, length: query.questionLength) { buffer.writeBytes(question) }
        }

        mutating func finishAddress(_ address: UInt32) {
            writeAddress(address, ttl: Responder.addressTTL)
            finish(answers: 1)
        }

        /// As many as fit; a cut answer is never empty, for old musl takes what is there and never asks again by TCP.
        mutating func finishEndpoints(_ all: [UInt32], startingAt first: Int) {
            let room = limit - buffer.writerIndex - (query.edns == nil ? 0 : Responder.optLength)
            let count = min(all.count, room / (Responder.recordLength + (twins == nil ? 4 : 16)))
            var index = first
            for _ in 0..<count {
                writeAddress(all[index], ttl: Responder.endpointTTL)
                index = index + 1 == all.count ? 0 : index + 1
            }
            finish(
                answers: UInt16(count),
                flags: DNSFlags.authoritative | (count < all.count ? DNSFlags.truncated : 0))
        }

        /// - Parameter name: wire form without the root.
        mutating func finishName(_ name: [UInt8]) {
            writeHeader(DNSType.ptr, ttl: Responder.endpointTTL, length: name.count + 1)
            buffer.write(DNSName(uncheckedWire: name))
            finish(answers: 1)
        }

        mutating func finishEmpty(_ rcode: UInt16 = DNSRcode.noError, serial: UInt32) {
            writeSOA(serial: serial)
            finish(rcode: rcode, answers: 0, authorities: 1)
        }

        mutating func finishZone(serial: UInt32) {
            writeSOA(serial: serial)
            finish(answers: 1)
        }

        mutating func finish(
            rcode: UInt16 = DNSRcode.noError, answers: UInt16, authorities: UInt16 = 0,
            flags: UInt16 = DNSFlags.authoritative,
            extendedRcode: UInt8 = 0
        ) {
            if let edns = query.edns {
                buffer.writeMultipleIntegers(UInt8(0), DNSType.opt, Responder.ednsPayload, extendedRcode, UInt8(0))
                buffer.writeMultipleIntegers(UInt16(edns.wantsDNSSEC ? 0x8000 : 0), UInt16(0))
            }
            let echoed = query.flags & (DNSFlags.opcode | DNSFlags.recursionDesired | DNSFlags.checkingDisabled)
            buffer.setInteger(DNSFlags.response | DNSFlags.recursionAvailable | echoed | flags | rcode, at: 2)
            buffer.setInteger(answers, at: 6)
            buffer.setInteger(authorities, at: 8)
        }

        mutating func writeHeader(_ type: UInt16, owner: Int = DNSQuery.headerLength, ttl: UInt32, length: Int) {
            buffer.writeMultipleIntegers(0xc000 | UInt16(owner), type, DNSClass.internet, ttl, UInt16(length))
        }

        mutating func writeAddress(_ address: UInt32, ttl: UInt32) {
            if let twin = twins?[IPv4Address(value: address)] {
                buffer.writeMultipleIntegers(
                    UInt16(0xc00c), DNSType.aaaa, DNSClass.internet, ttl, UInt16(16), twin.high, twin.low)
                return
            }
            buffer.writeMultipleIntegers(
                UInt16(0xc00c), DNSType.a, DNSClass.internet, ttl, UInt16(4), address)
        }

        private mutating func writeSOA(serial: UInt32) {
            let owner = UInt16(buffer.writerIndex)
            buffer.write(Table.zone)
            buffer.writeMultipleIntegers(DNSType.soa, DNSClass.internet, Responder.negativeTTL)
            let lengthAt = buffer.writerIndex
            buffer.writeInteger(UInt16(0))
            for label in ["ns", "hostmaster"] {
                buffer.writeInteger(UInt8(label.utf8.count))
                buffer.writeString(label)
                buffer.writeInteger(0xc000 | owner)
            }
            buffer.writeMultipleIntegers(
                serial, UInt32(3600), UInt32(600), UInt32(86400), Responder.negativeTTL)
            buffer.setInteger(UInt16(buffer.writerIndex - lengthAt - 2), at: lengthAt)
        }
    }
}
