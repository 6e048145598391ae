// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Discovery
internal import Model
internal import Replication
internal import Synchronization

/// The mDNS records of one node, and its answers to queries. Pure.
struct MDNSRecords: Sendable {
    private let all: [ServiceMessage.Record]

    init(node: String, id: String, cluster: String, api: LookupSocket.Address) {
        // The random ID makes the names unique, so the node does not have to probe for conflicts.
        let label: String = "\(node.prefix(40))-\(id.prefix(20))".lowercased()
        let instance: String = "\(label).\(MDNSLookup.service)"
        let host: String = "\(label).local"
        typealias Record = ServiceMessage.Record
        all = [
            Record(name: MDNSLookup.service, value: .pointer(instance), ttl: 120),
            Record(name: instance, value: .service(priority: 0, port: api.port, target: host), ttl: 120),
            Record(name: instance, value: .text(["cluster=\(cluster)", "node=\(node)"]), ttl: 120),
            Record(name: host, value: .address(api.host.value), ttl: 120),
            Record(name: "_services._dns-sd._udp.local", value: .pointer(MDNSLookup.service), ttl: 120),
        ]
    }

    /// - Parameter ttl: 0 withdraws the records.
    func announcement(ttl: UInt32) -> ServiceMessage {
        var message: ServiceMessage = ServiceMessage(id: 0, flags: 0x8400)
        message.answers = all.dropLast().map { ServiceMessage.Record(name: $0.name, value: $0.value, ttl: ttl) }
        return message
    }

    /// Nil if the query is not about this node.
    /// - Parameter isOneShot: the client expects an ordinary DNS answer (RFC 6762, section 6.7).
    func answer(to query: ServiceMessage, isOneShot: Bool) -> ServiceMessage? {
        guard query.flags & 0xf800 == 0 else { return nil }
        var reply: ServiceMessage = ServiceMessage(id: isOneShot ? query.id : 0, flags: 0x8400)
        if isOneShot { reply.questions = Array(query.questions.prefix(8)) }
        for var record in all {
            let isAsked: Bool = query.questions.contains {
                $0.name == record.name && ($0.type == record.type || $0.type == ServiceMessage.anyType)
            }
            let isKnown: Bool = query.answers.contains { $0.value == record.value && $0.ttl >= record.ttl / 2 }
            if isOneShot { record.ttl = 10 } else { record.isUnique = record.type != ServiceMessage.pointerType }
            if isAsked, !isKnown {
                reply.answers.append(record)
            } else if record.type != ServiceMessage.pointerType {
                reply.additionals.append(record)
            }
        }
        return reply.answers.isEmpty ? nil : reply
    }
}

/// Answers mDNS queries on the interface of the node's address, on a thread of its own, until it is stopped.
final class MDNSResponder: Sendable {
    private static let repliesPerSecondMax: Int = 50

    private let isStopped: Atomic<Bool> = Atomic<Bool>(false)
    private let failure: Mutex<String?> = Mutex<String?>(nil)

    /// Why the responder has ended; nil while it answers.
    var fault: String? { failure.withLock { $0 } }

    /// Returns once the socket is open or has failed.
    func start(_ records: MDNSRecords, on address: IPv4Address) async {
        await withCheckedContinuation { (opened: CheckedContinuation<Void, Never>) in
            Thread.spawn { [self] in
                var isOpen: Bool = false
                do {
                    let socket: LookupSocket = try LookupSocket()
                    try socket.joinMulticastDNS(on: address)
                    try socket.send(records.announcement(ttl: 120).bytes ?? [], to: .multicastDNS)
                    isOpen = true
                    opened.resume()
                    try serve(records, socket)
                    try socket.send(records.announcement(ttl: 0).bytes ?? [], to: .multicastDNS)
                } catch {
                    failure.withLock { $0 = failureText(error) }
                    if !isOpen { opened.resume() }
                }
            }
        }
    }

    func stop() { isStopped.store(true, ordering: .relaxed) }

    private func serve(_ records: MDNSRecords, _ socket: LookupSocket) throws {
        while !isStopped.load(ordering: .relaxed) {
            let end: ContinuousClock.Instant = ContinuousClock.now + Duration.seconds(1)
            var replies: Int = 0
            while let packet = try socket.receive(until: end), !isStopped.load(ordering: .relaxed) {
                let isOneShot: Bool = packet.sender.port != LookupSocket.Address.multicastDNS.port
                guard replies < Self.repliesPerSecondMax, let query = ServiceMessage(bytes: packet.bytes),
                    let reply = records.answer(to: query, isOneShot: isOneShot)?.bytes
                else { continue }
                replies += 1
                // Anyone can send a query from an unreachable address, which must not end the responder.
                try? socket.send(reply, to: isOneShot ? packet.sender : .multicastDNS)
            }
        }
    }
}
