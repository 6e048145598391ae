// SPDX-License-Identifier: Apache-2.0
internal import Discovery
internal import Model
internal import Replication

/// The addresses that one discovery method found. None of them is trusted yet.
struct LookupResult: Sendable {
    static let addressesMax: Int = 64

    var addresses: [LookupSocket.Address] = []
    /// Why the method found nothing, or less than was advertised.
    var faults: [String] = []
}

/// Looks up `_hivemind._tcp.DOMAIN`. Blocks for at most five seconds.
final class SRVLookup {
    static let service: String = "_hivemind._tcp"

    private let domains: [String]
    /// A server that fails moves to the end, so that it does not use up the time of the later queries.
    private var servers: [LookupSocket.Address]
    private let end: ContinuousClock.Instant = ContinuousClock.now + Duration.seconds(4)

    init(domains: [String], servers: [LookupSocket.Address]) {
        self.domains = domains
        self.servers = servers
    }

    func run() -> LookupResult {
        guard !domains.isEmpty else { return LookupResult(faults: ["SRV: this machine has no DNS search domain"]) }
        var result: LookupResult = LookupResult()
        for domain in domains {
            let name: String = "\(Self.service).\(domain)"
            do { try add(name, to: &result) } catch { result.faults.append("SRV \(name): \(failureText(error))") }
        }
        return result
    }

    private func add(_ name: String, to result: inout LookupResult) throws {
        let answer: ServiceMessage = try query(name, ServiceMessage.serviceType)
        var targets: [(priority: UInt16, port: UInt16, name: String)] = []
        for record in answer.answers {
            // The target "." means that the domain has no such service.
            if case .service(let priority, let port, let target) = record.value, !target.isEmpty {
                targets.append((priority, port, target))
            }
        }
        guard !targets.isEmpty else { throw Problem(.notFound, "no such record") }
        for target in targets.sorted(by: { $0.priority < $1.priority }).prefix(LookupResult.addressesMax) {
            var hosts: [IPv4Address] = answer.additionals.filter { $0.name == target.name }.hosts
            do {
                if hosts.isEmpty { hosts = try query(target.name, ServiceMessage.addressType).answers.hosts }
                guard !hosts.isEmpty else { throw Problem(.notFound, "no IPv4 address") }
            } catch { result.faults.append("SRV target \(Validation.shown(target.name)): \(failureText(error))") }
            result.addresses += hosts.map { LookupSocket.Address(host: $0, port: target.port) }
        }
    }

    private func query(_ name: String, _ type: UInt16) throws -> ServiceMessage {
        var question: ServiceMessage = ServiceMessage(id: UInt16.random(in: 0...UInt16.max), flags: 0x0100)
        question.questions = [ServiceMessage.Question(name: name, type: type)]
        var fault: String = "this machine has no IPv4 DNS server"
        for server in servers {
            do {
                var answer: ServiceMessage = try exchange(question, with: server, isStream: false)
                if answer.isTruncated { answer = try exchange(question, with: server, isStream: true) }
                // Code 3 means that the name does not exist.
                if answer.rcode == 0 || answer.rcode == 3 { return answer }
                fault = "DNS server \(server): error code \(answer.rcode)"
            } catch {
                fault = "DNS server \(server): \(failureText(error))"
                servers = servers.filter { $0 != server } + [server]
            }
        }
        throw Problem(.notFound, fault)
    }

    private func exchange(_ question: ServiceMessage, with server: LookupSocket.Address, isStream: Bool) throws
        -> ServiceMessage
    {
        guard let bytes = question.bytes else { throw Problem(.badRequest, "invalid domain name") }
        var fault: String = "no answer"
        guard ContinuousClock.now < end else { throw Problem(.timeout, fault) }
        let socket: LookupSocket = try LookupSocket(isStream: isStream)
        try socket.connect(to: server)
        let length: [UInt8] = isStream ? [UInt8(bytes.count >> 8), UInt8(bytes.count & 0xff)] : []
        try socket.send(length + bytes, to: server)
        let limit: ContinuousClock.Instant = min(end, ContinuousClock.now + Duration.milliseconds(1_500))
        var stream: [UInt8] = []
        while var received = try socket.receive(until: limit)?.bytes {
            if isStream {
                stream += received
                guard !received.isEmpty, stream.count <= 65_537 else { break }
                guard stream.count > 2, stream.count - 2 >= Int(stream[0]) * 256 + Int(stream[1]) else { continue }
                received = Array(stream.dropFirst(2))
            }
            // A truncated answer may end in the middle of a record, so only its header is read.
            if !isStream, received.count >= 12, received[..<2] == bytes[..<2], received[2] & 0x82 == 0x82 {
                return ServiceMessage(id: question.id, flags: 0x8200)
            }
            if let answer = ServiceMessage(bytes: received), answer.isResponse, answer.id == question.id,
                answer.questions == question.questions
            {
                return answer
            }
            fault = "malformed answer"
        }
        throw Problem(.timeout, fault)
    }
}

extension [ServiceMessage.Record] {
    var hosts: [IPv4Address] {
        compactMap { (record: ServiceMessage.Record) -> IPv4Address? in
            guard case .address(let value) = record.value else { return nil }
            return IPv4Address(value: value)
        }
    }
}
