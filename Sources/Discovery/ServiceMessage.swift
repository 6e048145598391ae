// SPDX-License-Identifier: Apache-2.0
internal import NIOCore

/// A DNS or multicast DNS message with only the records that locate a service (RFC 2782, 6762 and 6763)
/// or a name server.
///
/// Names are in lower case and have no trailing dot.
package struct ServiceMessage: Hashable, Sendable {
    package struct Question: Hashable, Sendable {
        package var name: String
        package var type: UInt16

        package init(name: String, type: UInt16) {
            self.name = name
            self.type = type
        }
    }

    package enum Value: Hashable, Sendable {
        case address(UInt32)
        case nameServer(String)
        case pointer(String)
        case text([String])
        case service(priority: UInt16, port: UInt16, target: String)
    }

    package struct Record: Hashable, Sendable {
        package var name: String
        package var value: Value
        package var ttl: UInt32
        /// The cache-flush bit of multicast DNS: only the sender has records of this name and type.
        package var isUnique: Bool

        package init(name: String, value: Value, ttl: UInt32, isUnique: Bool = false) {
            self.name = name
            self.value = value
            self.ttl = ttl
            self.isUnique = isUnique
        }

        package var type: UInt16 {
            switch value {
            case .address: ServiceMessage.addressType
            case .nameServer: ServiceMessage.nameServerType
            case .pointer: ServiceMessage.pointerType
            case .text: ServiceMessage.textType
            case .service: ServiceMessage.serviceType
            }
        }
    }

    package static let addressType: UInt16 = 1
    package static let nameServerType: UInt16 = 2
    package static let pointerType: UInt16 = 12
    package static let textType: UInt16 = 16
    package static let serviceType: UInt16 = 33
    package static let anyType: UInt16 = 255

    package var id: UInt16
    /// The second 16 bits of the header.
    package var flags: UInt16
    package var questions: [Question] = []
    package var answers: [Record] = []
    /// With the records of the authority section.
    package var additionals: [Record] = []

    package var isResponse: Bool { flags & DNSFlags.response != 0 }
    package var isTruncated: Bool { flags & DNSFlags.truncated != 0 }
    package var isAuthoritative: Bool { flags & DNSFlags.authoritative != 0 }
    package var rcode: UInt16 { flags & 0xf }

    package init(id: UInt16, flags: UInt16) {
        self.id = id
        self.flags = flags
    }

    /// Nil for a malformed message. Records of other types are skipped.
    package init?(bytes: [UInt8]) {
        var reader = DNSReader(bytes: bytes)
        guard let message = try? Self.read(&reader) else { return nil }
        self = message
    }

    private static func read(_ reader: inout DNSReader) throws -> ServiceMessage {
        var header: [UInt16] = []
        for _ in 0..<6 { header.append(try reader.integer(UInt16.self)) }
        var message: ServiceMessage = ServiceMessage(id: header[0], flags: header[1])
        for _ in 0..<header[2] {
            let name: String = text(of: try reader.name())
            message.questions.append(Question(name: name, type: try reader.integer(UInt16.self)))
            _ = try reader.take(2)
        }
        let count: Int = Int(header[3]) + Int(header[4]) + Int(header[5])
        for number in 0..<count {
            guard let record = try readRecord(&reader) else { continue }
            if number < Int(header[3]) { message.answers.append(record) } else { message.additionals.append(record) }
        }
        return message
    }

    private static func readRecord(_ reader: inout DNSReader) throws -> Record? {
        let name: String = text(of: try reader.name())
        let type: UInt16 = try reader.integer(UInt16.self)
        let dnsClass: UInt16 = try reader.integer(UInt16.self)
        let ttl: UInt32 = try reader.integer(UInt32.self)
        let length: Int = Int(try reader.integer(UInt16.self))
        let end: Int = reader.at + length
        let value: Value
        switch type {
        case addressType: value = .address(try reader.integer(UInt32.self))
        case nameServerType: value = .nameServer(text(of: try reader.name()))
        case pointerType: value = .pointer(text(of: try reader.name()))
        case serviceType:
            let priority: UInt16 = try reader.integer(UInt16.self)
            _ = try reader.take(2)
            let port: UInt16 = try reader.integer(UInt16.self)
            value = .service(priority: priority, port: port, target: text(of: try reader.name()))
        case textType:
            var items: [String] = []
            while reader.at < end {
                let size: Int = Int(try reader.integer(UInt8.self))
                items.append(String(decoding: try reader.take(size), as: UTF8.self))
            }
            value = .text(items)
        default:
            _ = try reader.take(length)
            return nil
        }
        guard reader.at == end else { throw DNSWireError.badRecord }
        return Record(name: name, value: value, ttl: ttl, isUnique: dnsClass & 0x8000 != 0)
    }

    private static func text(of name: DNSName) -> String { String(name.lowercased.description.dropLast()) }

    /// Nil if a name is not a valid domain name.
    package var bytes: [UInt8]? {
        var message = DNSMessage(id: id, flags: flags)
        for question in questions {
            guard let name = DNSName(question.name) else { return nil }
            message.questions.append(DNSMessage.Question(name: name, type: question.type))
        }
        message.answers = answers.compactMap { Self.encode($0) }
        message.additionals = additionals.compactMap { Self.encode($0) }
        guard message.answers.count == answers.count, message.additionals.count == additionals.count else { return nil }
        return message.encoded
    }

    private static func encode(_ record: Record) -> DNSMessage.Record? {
        guard let name = DNSName(record.name) else { return nil }
        var data: ByteBuffer = ByteBuffer()
        switch record.value {
        case .address(let address):
            data.writeInteger(address)
        case .pointer(let target), .nameServer(let target):
            guard let wire = DNSName(target) else { return nil }
            data.write(wire)
        case .service(let priority, let port, let target):
            guard let wire = DNSName(target) else { return nil }
            data.writeMultipleIntegers(priority, UInt16(0), port)
            data.write(wire)
        case .text(let items):
            for item in items {
                let text: [UInt8] = Array(item.utf8.prefix(255))
                data.writeInteger(UInt8(text.count))
                data.writeBytes(text)
            }
        }
        let dnsClass: UInt16 = record.isUnique ? 0x8001 : 1
        return DNSMessage.Record(
            name: name, dnsClass: dnsClass, ttl: record.ttl,
            data: .other(type: record.type, Array(data.readableBytesView)))
    }
}

/// The DNS servers and search domains of this machine.
package struct SystemResolver: Sendable {
    /// IP addresses.
    package var servers: [String]
    package var searchDomains: [String]

    /// Blocks while it reads the file.
    package init(path: String) {
        let found: ResolverConfiguration = ResolverConfiguration.read(path, port: 53, skipping: [])
        servers = found.servers.compactMap { $0.ipAddress }
        searchDomains = found.searchDomains
    }
}
