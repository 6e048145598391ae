// SPDX-License-Identifier: Apache-2.0
extension Value {
    /// Parses JSON. Also accepts the bare `NaN` and `Infinity` that DuckDB and Python print.
    /// - Parameter leadingMembers: stops after this many members of the outermost object, and ignores the rest.
    public init(json bytes: [UInt8], leadingMembers: Int = .max) throws(HopsError) {
        var parser = ValueParser(bytes: bytes)
        self = try parser.value(depth: 0, membersMax: leadingMembers)
        guard leadingMembers != .max || parser.next() == nil else { throw parser.failure }
    }

    public init(json text: String) throws(HopsError) { try self.init(json: Array(text.utf8)) }
}

private struct ValueParser {
    let bytes: [UInt8]
    var index = 0

    var failure: HopsError { HopsError(.invalid, "invalid JSON at byte \(index + 1)") }

    mutating func next() -> UInt8? {
        while index < bytes.count, bytes[index].isSpace { index += 1 }
        return index < bytes.count ? bytes[index] : nil
    }

    mutating func value(depth: Int, membersMax: Int = .max) throws(HopsError) -> Value {
        guard depth < 64, let first = next() else { throw failure }
        if first == 34 { return .text(try string()) }
        if take(91) {
            var values: [Value] = []
            while !take(93) {
                guard values.isEmpty || take(44) else { throw failure }
                values.append(try value(depth: depth + 1))
            }
            return .list(values)
        }
        guard take(123) else { return try word() }
        var members: [Value.Member] = []
        while members.count < membersMax, !take(125) {
            guard members.isEmpty || take(44) else { throw failure }
            let name = try string()
            guard take(58) else { throw failure }
            members.append(Value.Member(name, try value(depth: depth + 1)))
        }
        return .object(members)
    }

    private mutating func take(_ byte: UInt8) -> Bool { next() == byte && skip(byte) }

    private mutating func skip(_ byte: UInt8) -> Bool {
        guard index < bytes.count, bytes[index] == byte else { return false }
        index += 1
        return true
    }

    private mutating func digits() -> Bool {
        let start = index
        while index < bytes.count, bytes[index].isDigit { index += 1 }
        return index > start
    }

    private mutating func word() throws(HopsError) -> Value {
        let start = index
        _ = skip(45)
        if skip(48) || digits() {
            if skip(46), !digits() { throw failure }
            if skip(101) || skip(69) {
                _ = skip(43) || skip(45)
                guard digits() else { throw failure }
            }
            return .number(text(from: start))
        }
        while index < bytes.count, bytes[index] | 32 >= 97, bytes[index] | 32 <= 122 { index += 1 }
        switch text(from: start) {
        case "null": return .null
        case "true": return .bool(true)
        case "false": return .bool(false)
        case "NaN", "-NaN": return .number("NaN")
        case "Infinity", "-Infinity": return .number(text(from: start))
        default: throw failure
        }
    }

    private func text(from start: Int) -> String {
        bytes.withUnsafeBufferPointer {
            String(decoding: UnsafeBufferPointer(rebasing: $0[start..<index]), as: UTF8.self)
        }
    }

    private mutating func string() throws(HopsError) -> String {
        guard take(34) else { throw failure }
        var result = ""
        while true {
            let start = index
            while index < bytes.count, bytes[index] != 34, bytes[index] != 92 { index += 1 }
            result += text(from: start)
            if skip(34) { return result }
            guard skip(92), index < bytes.count else { throw failure }
            index += 1
            switch bytes[index - 1] {
            case 34, 47, 92: result.unicodeScalars.append(Unicode.Scalar(bytes[index - 1]))
            case 98: result += "\u{8}"
            case 102: result += "\u{C}"
            case 110: result += "\n"
            case 114: result += "\r"
            case 116: result += "\t"
            case 117: result.unicodeScalars.append(try scalar())
            default: throw failure
            }
        }
    }

    private mutating func scalar() throws(HopsError) -> Unicode.Scalar {
        var code = try codeUnit()
        if (0xD800..<0xDC00).contains(code), skip(92), skip(117) {
            let low = try codeUnit()
            guard (0xDC00..<0xE000).contains(low) else { throw failure }
            code = 0x10000 + (code - 0xD800) << 10 + (low - 0xDC00)
        }
        guard let scalar = Unicode.Scalar(code) else { throw failure }
        return scalar
    }

    private mutating func codeUnit() throws(HopsError) -> UInt32 {
        guard index + 4 <= bytes.count, bytes[index] >= 48 else { throw failure }
        index += 4
        guard let code = UInt32(text(from: index - 4), radix: 16) else { throw failure }
        return code
    }
}
