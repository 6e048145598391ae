// SPDX-License-Identifier: Apache-2.0
internal import GRPCCore

/// A Protocol Buffers message whose fields are addressed by number. Hivemind uses ten fields of BuildKit's
/// large schema, which is not worth generating and compiling.
struct ProtoMessage: Sendable {
    private enum Value {
        case number(UInt64)
        case bytes(ArraySlice<UInt8>)
    }

    private static let fieldsMax: Int = 16_384
    private static let malformed: RPCError = RPCError(code: .invalidArgument, message: "malformed protobuf message")

    private var fields: [(number: Int, value: Value)] = []

    init() {}

    init(_ bytes: ArraySlice<UInt8>) throws {
        var rest: ArraySlice<UInt8> = bytes
        func number() throws -> UInt64 {
            var value: UInt64 = 0
            for shift in stride(from: 0, to: 70, by: 7) {
                guard let byte = rest.popFirst() else { break }
                value |= UInt64(byte & 127) << shift
                if byte < 128 { return value }
            }
            throw Self.malformed
        }
        func take(_ count: UInt64) throws -> ArraySlice<UInt8> {
            guard count <= rest.count else { throw Self.malformed }
            defer { rest = rest.dropFirst(Int(count)) }
            return rest.prefix(Int(count))
        }
        while !rest.isEmpty {
            let tag: UInt64 = try number()
            switch tag & 7 {
            case 0: fields.append((Int(tag >> 3), .number(try number())))
            case 1: _ = try take(8)
            case 2: fields.append((Int(tag >> 3), .bytes(try take(try number()))))
            case 5: _ = try take(4)
            default: throw Self.malformed
            }
            guard fields.count <= Self.fieldsMax else { throw Self.malformed }
        }
    }

    var encoded: [UInt8] {
        var result: [UInt8] = []
        func append(_ number: UInt64) {
            var rest: UInt64 = number
            while rest >= 128 {
                result.append(UInt8(rest & 127) | 128)
                rest >>= 7
            }
            result.append(UInt8(rest))
        }
        for field in fields {
            switch field.value {
            case .number(let number):
                append(UInt64(field.number) << 3)
                append(number)
            case .bytes(let bytes):
                append(UInt64(field.number) << 3 | 2)
                append(UInt64(bytes.count))
                result += bytes
            }
        }
        return result
    }

    func text(_ field: Int) -> String { String(decoding: all(field).last ?? [], as: UTF8.self) }
    func messages(_ field: Int) throws -> [ProtoMessage] { try all(field).map(ProtoMessage.init) }

    func map(_ field: Int) throws -> [String: String] {
        Dictionary(try messages(field).map { ($0.text(1), $0.text(2)) }) { $1 }
    }

    private func all(_ field: Int) -> [ArraySlice<UInt8>] {
        fields.compactMap { if $0.number == field, case .bytes(let bytes) = $0.value { bytes } else { nil } }
    }

    func without(_ field: Int) -> ProtoMessage {
        var copy: ProtoMessage = self
        copy.fields.removeAll { $0.number == field }
        return copy
    }

    func with(_ field: Int, _ text: String) -> ProtoMessage { with(field, .bytes(ArraySlice(text.utf8))) }
    func with(_ field: Int, _ message: ProtoMessage) -> ProtoMessage { with(field, .bytes(message.encoded[...])) }

    func with(_ field: Int, _ map: [String: String]) -> ProtoMessage {
        map.reduce(self) { $0.with(field, ProtoMessage().with(1, $1.key).with(2, $1.value)) }
    }

    private func with(_ field: Int, _ value: Value) -> ProtoMessage {
        var copy: ProtoMessage = self
        copy.fields.append((field, value))
        return copy
    }
}
