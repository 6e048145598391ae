// SPDX-License-Identifier: Apache-2.0
package import Discovery
package import Model
internal import Replication

/// Sends DNS queries and blocks until they are answered. Use it on a dedicated thread.
package final class DNSClient {
    /// A server that fails moves to the end, so that it does not use up the time of the later queries.
    private var servers: [LookupSocket.Address]
    private let end: ContinuousClock.Instant

    /// - Parameter limit: for all queries together.
    init(servers: [LookupSocket.Address], limit: Duration) {
        self.servers = servers
        end = ContinuousClock.now + limit
    }

    package convenience init(hosts: [IPv4Address], limit: Duration) {
        self.init(servers: hosts.map { LookupSocket.Address(host: $0, port: 53) }, limit: limit)
    }

    /// - Returns: the first answer that has records or says that there are none.
    package func query(_ name: String, _ type: UInt16, isRecursive: Bool = true, overTCP: Bool = false) throws
        -> ServiceMessage
    {
        var question: ServiceMessage = ServiceMessage(id: .random(in: 0...UInt16.max), flags: isRecursive ? 0x0100 : 0)
        question.questions = [ServiceMessage.Question(name: name, type: type)]
        var fault: String = "this machine has no IPv4 DNS server"
        for server in servers {
            do {
                var answer: ServiceMessage = try exchange(question, with: server, isStream: overTCP)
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
    package var hosts: [IPv4Address] {
        compactMap { (record: ServiceMessage.Record) -> IPv4Address? in
            guard case .address(let value) = record.value else { return nil }
            return IPv4Address(value: value)
        }
    }
}
