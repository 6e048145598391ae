// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import NIOCore

/// Answers with more than addresses of the name that was asked for.
extension Responder.Answer {
    mutating func finishFurther(_ further: Table.Further, _ table: Table) {
        let isAny = query.type == DNSType.any
        switch further {
        case .ports(let ports, let addresses, let tasks) where isAny || query.type == DNSType.srv:
            finishPorts(ports, of: addresses, tasks: tasks, table)
        case .external(let external) where isAny || query.type == DNSType.srv: finishPort(of: external, table)
        case .replica(let address):
            twins = query.type == DNSType.aaaa ? table.twins : nil
            guard isAny || query.type == DNSType.a || twins != nil else { return finishEmpty(serial: table.serial) }
            writeAddress(address, ttl: Responder.endpointTTL)
            finish(answers: 1)
        case .nameServer where isAny || query.type == DNSType.a: finishAddress(AddressRanges.nameServer.value)
        case .ports, .external, .nameServer, .noData: finishEmpty(serial: table.serial)
        case .noSuchName: finishEmpty(DNSRcode.noSuchName, serial: table.serial)
        }
    }

    /// Of the zone.
    mutating func finishNameServer() {
        let name = Table.nameServer
        writeHeader(DNSType.ns, ttl: Responder.addressTTL, length: name.wire.count + 1)
        let target = Target(nameAt: buffer.writerIndex, address: AddressRanges.nameServer.value)
        buffer.write(name)
        let additionals = writeAddresses(of: [target], twins: nil, ttl: Responder.addressTTL)
        finish(answers: 1)
        count(additionals: additionals)
    }

    /// A record for each port: of the service where it has an address of its own, else of each replica, as many as fit.
    mutating func finishPorts(_ ports: [HostPort], of addresses: ServiceAddresses, tasks: Bool, _ table: Table) {
        let vip: UInt32? = tasks ? nil : addresses.vip
        let hosts: [UInt32] = vip.map { [$0] } ?? addresses.endpoints
        guard !ports.isEmpty, !hosts.isEmpty, let service = Table.fullName(of: addresses.service) else {
            return finishEmpty(serial: table.serial)
        }
        let ttl: UInt32 = vip == nil ? Responder.endpointTTL : Responder.addressTTL
        var index = vip == nil ? addresses.nextStart() : 0
        var written = 0
        var targets: [Target] = []
        writing: for _ in hosts {
            let host = hosts[index]
            index = index + 1 == hosts.count ? 0 : index + 1
            let name: [UInt8] =
                vip == nil
                ? addresses.service.hostName(at: IPv4Address(value: host)) ?? Table.replicaName(host, of: service)
                : service
            // Priority, weight, port, and the name with its root.
            let length = 6 + name.count + 1
            for port in ports {
                guard buffer.writerIndex + Responder.recordLength + length <= end else { break writing }
                writeHeader(DNSType.srv, ttl: ttl, length: length)
                // With a weight of 0 all clients might take the first.
                buffer.writeMultipleIntegers(UInt16(0), UInt16(1), port.number)
                if targets.last?.address != host { targets.append(Target(nameAt: buffer.writerIndex, address: host)) }
                // In full: RFC 2782 forbids to shorten it.
                buffer.write(DNSName(uncheckedWire: name))
                written += 1
            }
        }
        let isCut = written < hosts.count * ports.count
        let additionals = writeAddresses(of: targets, twins: table.twins, ttl: ttl)
        finish(
            answers: UInt16(written),
            flags: DNSFlags.authoritative | (isCut ? DNSFlags.truncated : 0))
        count(additionals: additionals)
    }

    // MARK: - Names that lead out of the cluster

    /// All that is known of it here.
    mutating func finishExternal(_ external: ExternalRecord, _ table: Table) {
        switch (external.goal, query.type) {
        case (_, DNSType.srv): finishPort(of: external, table)
        case (.address(.v4(let address)), DNSType.a), (.address(.v4(let address)), DNSType.any):
            finishAddress(address.value)
        case (.address(.v6(let address)), DNSType.aaaa), (.address(.v6(let address)), DNSType.any):
            buffer.writeMultipleIntegers(
                UInt16(0xc00c), DNSType.aaaa, DNSClass.internet, Responder.addressTTL, UInt16(16), address.high,
                address.low)
            finish(answers: 1)
        case (.address, _): finishEmpty(serial: table.serial)
        case (.host(let host), _):
            writeAlias(host)
            finish(answers: 1)
        }
    }

    /// The host that a name stands for, and as many of its addresses as fit.
    mutating func finishAlias(_ host: DNSName, _ found: DNSMessage) {
        let owner = 0xc000 | writeAlias(host)
        var written: UInt16 = 1
        var isCut = found.isTruncated
        // Names on the way from there to the addresses are left out: who asks wants these.
        for record in found.answers where record.type == query.type {
            let address: [UInt8]
            switch record.data {
            case .a(let value): address = (0..<4).map { UInt8(truncatingIfNeeded: value >> UInt32(24 - 8 * $0)) }
            case .aaaa(let bytes): address = bytes
            default: continue
            }
            guard buffer.writerIndex + Responder.recordLength + address.count <= end else {
                isCut = true
                break
            }
            buffer.writeMultipleIntegers(owner, record.type, DNSClass.internet, record.ttl, UInt16(address.count))
            buffer.writeBytes(address)
            written += 1
        }
        finish(
            rcode: found.rcode, answers: written,
            flags: DNSFlags.authoritative | (isCut ? DNSFlags.truncated : 0))
    }

    /// - Returns: where the answer has the host's name.
    @discardableResult
    private mutating func writeAlias(_ host: DNSName) -> UInt16 {
        writeHeader(DNSType.cname, ttl: Responder.addressTTL, length: host.wire.count + 1)
        let nameAt = UInt16(buffer.writerIndex)
        buffer.write(host)
        return nameAt
    }

    /// One record: the host itself, as RFC 2782 wants no other name for it, or the name with its address behind the answer.
    private mutating func finishPort(of external: ExternalRecord, _ table: Table) {
        guard let port = external.port else { return finishEmpty(serial: table.serial) }
        let target = if case .host(let host) = external.goal { host } else { external.name }
        writeHeader(DNSType.srv, ttl: Responder.addressTTL, length: 6 + target.wire.count + 1)
        buffer.writeMultipleIntegers(UInt16(0), UInt16(1), port.number)
        let nameAt = buffer.writerIndex
        buffer.write(target)
        var additionals: UInt16 = 0
        if case .address(.v4(let address)) = external.goal {
            additionals = writeAddresses(
                of: [Target(nameAt: nameAt, address: address.value)], twins: nil, ttl: Responder.addressTTL)
        }
        finish(answers: 1)
        count(additionals: additionals)
    }

    // MARK: - Additional section

    private struct Target {
        /// Where the answer has its name.
        var nameAt: Int
        var address: UInt32
    }

    /// Where records must end.
    private var end: Int { limit - (query.edns == nil ? 0 : Responder.optLength) }

    /// As many as fit. An answer without them is whole (RFC 2181, 9): clients ask for what they miss.
    /// - Returns: how many records.
    private mutating func writeAddresses(of targets: [Target], twins: IPv6Twins?, ttl: UInt32) -> UInt16 {
        var count: UInt16 = 0
        for target in targets {
            // A pointer has 14 bits.
            guard target.nameAt < 0x4000, buffer.writerIndex + Responder.recordLength + 4 <= end else { break }
            let owner = 0xc000 | UInt16(target.nameAt)
            buffer.writeMultipleIntegers(owner, DNSType.a, DNSClass.internet, ttl, UInt16(4), target.address)
            count += 1
            guard let twins, buffer.writerIndex + Responder.recordLength + 16 <= end else { continue }
            let twin = twins[IPv4Address(value: target.address)]
            buffer.writeMultipleIntegers(owner, DNSType.aaaa, DNSClass.internet, ttl, UInt16(16), twin.high, twin.low)
            count += 1
        }
        return count
    }

    /// After `finish`, which counts the OPT record alone.
    private mutating func count(additionals: UInt16) {
        buffer.setInteger(additionals + (query.edns == nil ? 0 : 1), at: 10)
    }
}
