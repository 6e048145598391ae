// SPDX-License-Identifier: Apache-2.0
internal import Discovery
internal import Model
internal import Replication

/// Browses `_hivemind._tcp.local` with one-shot queries (RFC 6762, section 5.1), which responders answer by unicast.
struct MDNSLookup {
    static let service: String = "\(SRVLookup.service).local"
    private static let recordsMax: Int = 4_096

    private var records: [ServiceMessage.Record] = []
    private var malformed: Int = 0

    /// Blocks for two seconds. It does not stop at the first answer, because a second cluster may answer later.
    /// - Parameter interfaces: an address of each interface to search on.
    static func run(on interfaces: [IPv4Address]) -> LookupResult {
        var lookup: MDNSLookup = MDNSLookup()
        var fault: String? = interfaces.isEmpty ? "this machine has no network address" : nil
        do {
            let socket: LookupSocket = try LookupSocket()
            for _ in 0..<4 where !interfaces.isEmpty {
                let query: [UInt8] = lookup.nextQuery
                for interface in interfaces {
                    do {
                        try socket.sendMulticast(from: interface)
                        try socket.send(query, to: .multicastDNS)
                    } catch { fault = failureText(error) }
                }
                let end: ContinuousClock.Instant = ContinuousClock.now + Duration.milliseconds(500)
                while let packet = try socket.receive(until: end) { lookup.take(packet.bytes) }
            }
        } catch { fault = failureText(error) }
        let addresses: [LookupSocket.Address] = lookup.addresses
        guard addresses.isEmpty else { return LookupResult(addresses: addresses) }
        if lookup.malformed > 0 { fault = plural(lookup.malformed, "malformed answer") }
        return LookupResult(faults: ["mDNS: \(fault ?? "no answer")"])
    }

    mutating func take(_ packet: [UInt8]) {
        guard let message = ServiceMessage(bytes: packet), message.isResponse else { return malformed += 1 }
        for record in message.answers + message.additionals where record.ttl > 0 && records.count < Self.recordsMax {
            if !records.contains(where: { $0.name == record.name && $0.value == record.value }) {
                records.append(record)
            }
        }
    }

    var addresses: [LookupSocket.Address] {
        var found: [LookupSocket.Address] = []
        for record in records where record.name.hasSuffix(".\(Self.service)") {
            guard case .service(_, let port, let target) = record.value else { continue }
            found += records.filter { $0.name == target }.hosts.map { LookupSocket.Address(host: $0, port: port) }
        }
        return found
    }

    /// Asks for the instances, and for the records that earlier answers left out.
    private var nextQuery: [UInt8] {
        var query: ServiceMessage = ServiceMessage(id: UInt16.random(in: 1...UInt16.max), flags: 0)
        query.questions = [ServiceMessage.Question(name: Self.service, type: ServiceMessage.pointerType)]
        let plain: [UInt8] = query.bytes ?? []
        for record in records where query.questions.count < 8 {
            let wanted: ServiceMessage.Question
            switch record.value {
            case .pointer(let name): wanted = ServiceMessage.Question(name: name, type: ServiceMessage.serviceType)
            case .service(_, _, let name):
                wanted = ServiceMessage.Question(name: name, type: ServiceMessage.addressType)
            case .address, .nameServer, .text: continue
            }
            if !records.contains(where: { $0.name == wanted.name && $0.type == wanted.type }) {
                query.questions.append(wanted)
            }
        }
        return query.bytes ?? plain
    }
}
