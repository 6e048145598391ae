// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsModel

/// Reads a Hive metastore, with Thrift's binary protocol and the calls of `hive_metastore.thrift`.
public struct Metastore {
    public struct Column: Encodable {
        public var name: String
        public var type: String
        public var comment: String?
    }

    private let address: ServiceAddress

    public init(_ address: ServiceAddress) { self.address = address }

    public func databases() throws -> [String] { try call("get_all_databases", []).texts }

    public func tables(in database: String) throws -> [String] {
        // Only this call fails for a database that does not exist.
        _ = try call("get_database", [database])
        return try call("get_all_tables", [database]).texts
    }

    /// Includes the partition columns.
    public func columns(of table: String, in database: String) throws -> [Column] {
        let columns = try (call("get_schema", [database, table]).list ?? []).map {
            Column(name: $0["1"]?.text ?? "", type: $0["2"]?.text ?? "", comment: $0["3"]?.text)
        }
        // Spark's placeholder for a format that Hive cannot read.
        guard columns.first?.name == "col" else { return columns }
        let pairs = try call("get_table", [database, table])["9"]?.texts ?? []
        let keys = ([""] + (0..<1000).map { ".part.\($0)" }).map { "spark.sql.sources.schema\($0)" }
        let json = keys.compactMap { key in pairs.drop { $0 != key }.dropFirst().first }.joined()
        return try json.isEmpty ? columns : fields(Value(json: json))
    }

    private func fields(_ type: Value) -> [Column] {
        (type["fields"]?.list ?? []).map {
            Column(name: $0["name"]?.text ?? "", type: sql($0["type"]), comment: $0["metadata"]?["comment"]?.text)
        }
    }

    private func sql(_ type: Value?) -> String {
        guard let type, let kind = type["type"]?.text else {
            let name = type?.text ?? ""
            return ["byte": "tinyint", "short": "smallint", "integer": "int", "long": "bigint"][name] ?? name
        }
        let inner = ["elementType", "keyType", "valueType", "sqlType"].compactMap { type[$0] }.map(sql)
        let members = fields(type).map { "\($0.name):\($0.type)" }
        return "\(kind)<\((inner + members).joined(separator: ","))>"
    }

    private func call(_ method: String, _ arguments: [String]) throws -> Value {
        func string(_ text: String) -> [UInt8] {
            withUnsafeBytes(of: UInt32(text.utf8.count).bigEndian) { Array($0) } + text.utf8
        }
        for argument in arguments { try requireName(argument, of: "database or table") }
        var request: [UInt8] = [0x80, 1, 0, 1] + string(method) + [0, 0, 0, 1]
        for (index, argument) in arguments.enumerated() { request += [11, 0, UInt8(index + 1)] + string(argument) }
        request.append(0)
        var (kind, result): (UInt64, Value) = (0, .null)
        try Sockets.connect(to: address) { descriptor in
            var reader = ThriftReader(descriptor: descriptor, address: address, deadline: .now + address.timeout)
            // If the request was not sent, reading reports that the connection is closed.
            _ = send(descriptor, request, request.count, Int32(MSG_NOSIGNAL))
            kind = try reader.number(4) ^ 0x8001_0000
            guard kind == 2 || kind == 3 else { throw reader.unexpected }
            _ = (try reader.value(of: 11), try reader.number(4))
            result = try reader.value(of: 12)
        }
        if kind == 2, let value = result["0"] { return value }
        // The other fields are the exceptions that the call declares.
        let thrown = result.members?.first
        let reason = (kind == 2 ? thrown?.value["1"] : result["1"])?.text ?? "no reason was given"
        let isMissing =
            kind == 2
            && ["get_database": ["1"], "get_schema": ["2", "3"]][method]?.contains(thrown?.name ?? "") == true
        guard !isMissing else {
            throw HopsError(.notFound, "\(address.subject) has no `\(arguments.joined(separator: "."))`")
        }
        throw HopsError(.failed, "\(address.subject) rejected \(method): \(address.redacted(reason).prefix(300))")
    }
}

/// Reads Thrift values. A struct becomes an object with the IDs of its fields as names.
private struct ThriftReader {
    let descriptor: Int32
    let address: ServiceAddress
    let deadline: ContinuousClock.Instant
    var buffer: ArraySlice<UInt8> = []
    var bytesLeft: Int = 32 << 20

    var unexpected: HopsError {
        address.forwardingFailure()
            ?? HopsError(
                .failed, "\(address.subject) did not answer with Thrift's binary protocol",
                hint: "check the address; TLS, Kerberos and the framed transport are not supported")
    }

    mutating func value(of type: UInt64, depth: Int = 0) throws -> Value {
        guard depth < 32 else { throw unexpected }
        switch type {
        case 2, 3: return Value(try number(1))
        case 6: return Value(try number(2))
        case 8: return Value(try number(4))
        case 4, 10: return Value(try number(8))
        case 11: return .text(String(decoding: try take(Int(number(4))), as: UTF8.self))
        case 12:
            var members: [Value.Member] = []
            while case let field = try number(1), field != 0 {
                members.append(Value.Member("\(try number(2))", try value(of: field, depth: depth + 1)))
            }
            return .object(members)
        case 13, 14, 15:
            let types = type == 13 ? [try number(1), try number(1)] : [try number(1)]
            var values: [Value] = []
            for _ in 0..<(try number(4)) { for type in types { values.append(try value(of: type, depth: depth + 1)) } }
            return .list(values)
        default: throw unexpected
        }
    }

    mutating func number(_ length: Int) throws -> UInt64 { try take(length).reduce(0) { $0 << 8 | UInt64($1) } }

    private mutating func take(_ count: Int) throws -> ArraySlice<UInt8> {
        guard count <= bytesLeft else { throw HopsError(.failed, "\(address.subject) sent more than 32 MiB") }
        bytesLeft -= count
        while buffer.count < count {
            var waiting = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            guard .now < deadline else {
                throw HopsError(.timedOut, "\(address.subject) did not respond in time", hint: "raise --timeout")
            }
            guard poll(&waiting, 1, 100) == 1 else { continue }
            var part = [UInt8](repeating: 0, count: 1 << 16)
            let received = read(descriptor, &part, part.count)
            guard received > 0 else { throw unexpected }
            buffer += part[..<received]
        }
        defer { buffer = buffer.dropFirst(count) }
        return buffer.prefix(count)
    }
}
