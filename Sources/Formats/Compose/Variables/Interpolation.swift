// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// Puts variables into a text: `$NAME`, `${NAME}`, `${NAME:-other}` and its relatives, `$$` for a dollar sign.
///
/// What follows an operator may hold variables itself: the brace that closes is found by counting.
struct Interpolation {
    enum Failure: Error, Equatable {
        /// `${` without a name, without an end, or with an operator that does not exist; the text from there.
        case invalid(String)
        /// `${NAME:?reason}`, with the reason.
        case required(name: String, reason: String)
        case nestedTooDeeply
        /// A variable that is long, and used often, is more than memory holds.
        case tooLarge
    }

    /// What variables may add to a file, in bytes.
    static let roomMax = 16 << 20

    let lookup: (String) -> String?
    /// Of it, what is left.
    private(set) var room: Int
    /// Names that were taken as empty since they are nowhere set.
    private(set) var unset: [String] = []
    private(set) var uses: [VariableUse] = []
    /// The unset variables that were replaced by nothing in the last expanded text.
    private(set) var blanks: [String] = []
    private var unsetBefore: Set<String> = []
    private static let depthMax = 50

    init(room: Int = Self.roomMax, _ lookup: @escaping (String) -> String?) {
        self.room = room
        self.lookup = lookup
    }

    mutating func expand(_ text: String) throws(Failure) -> String {
        blanks = []
        guard text.utf8.contains(UInt8(ascii: "$")) else { return text }
        return String(utf8: try expand(Array(text.utf8)[...], depth: 0))
    }

    private mutating func expand(_ text: ArraySlice<UInt8>, depth: Int) throws(Failure) -> [UInt8] {
        guard depth < Self.depthMax else { throw .nestedTooDeeply }
        var result: [UInt8] = []
        result.reserveCapacity(text.count)
        var rest = text
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "$") else {
                result.append(byte)
                continue
            }
            if rest.first == UInt8(ascii: "$") {
                rest.removeFirst()
                result.append(byte)
            } else if rest.first == UInt8(ascii: "{") {
                let close = try Self.closing(rest)
                result += try substitute(rest[(rest.startIndex + 1)..<close], depth: depth)
                rest = rest[(close + 1)...]
            } else {
                let name = Self.name(rest)
                if name.isEmpty {
                    result.append(byte)
                } else {
                    result += try bytes(value(of: name))
                    rest = rest[name.endIndex...]
                }
            }
        }
        return result
    }

    /// - Parameter expression: what stands between the braces.
    private mutating func substitute(_ expression: ArraySlice<UInt8>, depth: Int) throws(Failure) -> [UInt8] {
        let name = Self.name(expression)
        var rest = expression[name.endIndex...]
        guard !name.isEmpty else { throw .invalid("${\(Self.text(expression))}") }
        if rest.isEmpty { return try bytes(value(of: name)) }
        var value = lookup(Self.text(name))
        let isUnset: Bool = value == nil
        if rest.first == UInt8(ascii: ":") {
            rest.removeFirst()
            if value?.isEmpty == true { value = nil }
        }
        let operand: String = Self.text(rest.dropFirst().prefix(200))
        uses.add(
            VariableUse(
                name: Self.text(name), fallback: rest.first == UInt8(ascii: "-") ? operand : nil,
                requirement: rest.first == UInt8(ascii: "?") ? operand : nil, isSet: value != nil))
        switch rest.popFirst() {
        case UInt8(ascii: "-"):
            if let value { return try bytes(value) }
            let fallback: [UInt8] = try expand(rest, depth: depth + 1)
            if isUnset, fallback.isEmpty { blanks.append(Self.text(name)) }
            return fallback
        case UInt8(ascii: "+"):
            if isUnset { blanks.append(Self.text(name)) }
            return value == nil ? [] : try expand(rest, depth: depth + 1)
        case UInt8(ascii: "?"):
            if let value { return try bytes(value) }
            throw .required(name: Self.text(name), reason: Self.text(try expand(rest, depth: depth + 1)[...]))
        default: throw .invalid("${\(Self.text(expression))}")
        }
    }

    private mutating func bytes(_ value: String) throws(Failure) -> [UInt8] {
        room -= value.utf8.count
        guard room >= 0 else { throw .tooLarge }
        return Array(value.utf8)
    }

    private mutating func value(of name: ArraySlice<UInt8>) -> String {
        let name = Self.text(name)
        let value: String? = lookup(name)
        uses.add(VariableUse(name: name, isSet: value != nil))
        if let value { return value }
        blanks.append(name)
        if unsetBefore.insert(name).inserted { unset.append(name) }
        return ""
    }

    /// Place of the brace that closes the first one. A default may hold a brace that nothing closes: then it is the last.
    static func closing(_ text: ArraySlice<UInt8>) throws(Failure) -> Int {
        var depth = 0
        for index in text.indices {
            if text[index] == UInt8(ascii: "{") { depth += 1 }
            if text[index] == UInt8(ascii: "}") { depth -= 1 }
            if depth == 0 { return index }
        }
        guard let last = text.lastIndex(of: UInt8(ascii: "}")) else { throw .invalid("$\(Self.text(text))") }
        return last
    }

    static func name(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        guard let first = text.first, !isDigit(first) else { return text.prefix(0) }
        return text.prefix { isDigit($0) || $0 == UInt8(ascii: "_") || isLetter($0) }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
    private static func isLetter(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
    }
    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(utf8: bytes) }
}

extension Interpolation.Failure {
    var code: Fault.Code {
        switch self {
        case .required: .unsetVariable
        case .tooLarge: .tooLarge
        case .invalid, .nestedTooDeeply: .syntax
        }
    }

    var message: String {
        switch self {
        case .invalid(let text): "invalid variable reference `\(text.prefix(60))`"
        case .required(let name, let reason):
            "environment variable `\(name)` is not set" + (reason.isEmpty ? "" : ": \(reason)")
        case .nestedTooDeeply: "variable references are nested too deeply"
        case .tooLarge: "variable substitution adds more than \(Interpolation.roomMax >> 20) MiB to the file"
        }
    }
}
