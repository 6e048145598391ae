// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
public import Model

/// A request of OpenAI's API as it came: which model it names, and the same bytes with another name. All the rest is the runtime's
/// to judge, and is not looked into.
public struct OpenAIBody: Sendable {
    private let bytes: [UInt8]
    /// Of the name, with its quotes.
    private let place: Range<Int>
    public let model: String

    /// - Throws: `badRequest` for what is no object, or names no model.
    /// - Complexity: linear, without recursion.
    public init(_ bytes: [UInt8]) throws(Problem) {
        var reader = MemberScanner(bytes: bytes)
        guard let place = reader.value(of: "model") else {
            throw Problem(
                .badRequest,
                reader.isBroken ? "the request body is not a JSON object" : "the request body has no `model` field",
                hint: "use `GET /openai/v1/models` to list the models")
        }
        guard bytes[place.lowerBound] == MemberScanner.quote, let model = MemberScanner.text(bytes[place]) else {
            throw Problem(
                .badRequest, "`model` must be a string", hint: "use `GET /openai/v1/models` to list the models")
        }
        self.bytes = bytes
        self.place = place
        self.model = model
    }

    public func asking(for name: String) throws -> [UInt8] {
        guard name != model else { return bytes }
        // A text by itself is no document everywhere: it is taken out of a list.
        let list = try JSON.encodeExact([name])
        var renamed = Array(bytes[..<place.lowerBound])
        renamed += list.dropFirst().dropLast()
        renamed += bytes[place.upperBound...]
        return renamed
    }
}

/// Finds its way through an object without building it.
private struct MemberScanner {
    static let quote = UInt8(ascii: "\"")

    let bytes: [UInt8]
    private var position = 0
    private(set) var isBroken = false

    init(bytes: [UInt8]) { self.bytes = bytes }

    /// Where the value of a key of the outermost object is. Of several the last one counts, as for most who read JSON.
    mutating func value(of key: String) -> Range<Int>? {
        var found: Range<Int>?
        guard take("{") else { return broken() }
        if take("}") { return nil }
        repeat {
            guard let name = string(), take(":"), let value = skipValue() else { return broken() }
            if Self.text(bytes[name]) == key { found = value }
        } while take(",")
        return take("}") ? found : broken()
    }

    /// What a text says; nil where it is none.
    static func text(_ quoted: ArraySlice<UInt8>) -> String? {
        guard quoted.contains(UInt8(ascii: "\\")) else {
            return String(validating: quoted.dropFirst().dropLast(), as: UTF8.self)
        }
        let list = [UInt8(ascii: "[")] + quoted + [UInt8(ascii: "]")]
        // Whoever wrote an escape that does not exist wrote no text.
        return try? JSON.decodeExact([String].self, from: Data(list)).first
    }

    private mutating func broken() -> Range<Int>? {
        isBroken = true
        return nil
    }

    private mutating func skipBlanks() {
        while position < bytes.count, [0x20, 0x09, 0x0A, 0x0D].contains(bytes[position]) { position += 1 }
    }

    private mutating func take(_ sign: Unicode.Scalar) -> Bool {
        skipBlanks()
        guard position < bytes.count, bytes[position] == UInt8(ascii: sign) else { return false }
        position += 1
        return true
    }

    private mutating func string() -> Range<Int>? {
        skipBlanks()
        let start = position
        guard start < bytes.count, bytes[start] == Self.quote else { return nil }
        position += 1
        while position < bytes.count {
            let byte = bytes[position]
            position += byte == UInt8(ascii: "\\") ? 2 : 1
            if byte == Self.quote { return start..<position }
        }
        return nil
    }

    private mutating func skipValue() -> Range<Int>? {
        skipBlanks()
        let start = position
        var depth = 0
        while position < bytes.count {
            switch bytes[position] {
            case Self.quote:
                guard string() != nil else { return nil }
                if depth == 0 { return start..<position }
                continue
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                // The end of the object around a number.
                if depth == 0 { return start < position ? start..<position : nil }
                depth -= 1
                if depth == 0 {
                    position += 1
                    return start..<position
                }
            case UInt8(ascii: ",") where depth == 0: return start < position ? start..<position : nil
            default: break
            }
            position += 1
        }
        return nil
    }
}
