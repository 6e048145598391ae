// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model

enum Token: Equatable, CustomStringConvertible {
    case punctuation(String)
    case name(String)
    /// A string or a number.
    case scalar(JSONValue)
    case end

    var description: String {
        switch self {
        case .punctuation(let text), .name(let text): Validation.shown(text)
        case .scalar(let value): Validation.shown(value.jsonText)
        case .end: "the end of the query"
        }
    }
}

/// Splits GraphQL text into tokens.
struct Lexer {
    private let bytes: [UInt8]
    private var index: Int = 0
    private var position: SourceLocation = SourceLocation(line: 1, column: 1)
    /// The start of the token that `next` returned last.
    private(set) var location: SourceLocation = SourceLocation(line: 1, column: 1)

    init(_ text: String) { bytes = Array(text.utf8) }

    mutating func next() throws -> Token {
        repeat {
            _ = take(while: { " \t\r\n,".utf8.contains($0) })
        } while take("\u{FEFF}") || takeComment()
        location = position
        guard index < bytes.count else { return .end }
        let first: UInt8 = bytes[index]
        if "!$():=@[]{|}".utf8.contains(first) { return .punctuation(advance(1)) }
        if take("...") { return .punctuation("...") }
        if take("\"\"\"") { return .scalar(.text(try blockString())) }
        if take("\"") { return .scalar(try string()) }
        if first == UInt8(ascii: "-") || Self.isDigit(first) { return .scalar(try number()) }
        guard Self.isNamePart(first) else {
            let character: Substring = String(utf8: bytes[index...].prefix(4)).prefix(1)
            throw error("unexpected character \(Validation.shown(String(character)))")
        }
        return .name(take(while: Self.isNamePart))
    }

    func error(_ message: String) -> GraphQLError { GraphQLError("syntax error: \(message)", at: location) }

    private mutating func number() throws -> JSONValue {
        let text: String = take(while: { Self.isNamePart($0) || "+-.".utf8.contains($0) })
        let digits: [UInt8] = Array(text.utf8.dropFirst(text.hasPrefix("-") ? 1 : 0))
        let hasLeadingZero: Bool = digits.count > 1 && digits[0] == UInt8(ascii: "0") && Self.isDigit(digits[1])
        guard !hasLeadingZero, let value = JSONValue(parsing: text) else {
            throw error("invalid number \(Validation.shown(text))")
        }
        return value
    }

    /// The escapes are those of JSON.
    private mutating func string() throws -> JSONValue {
        var json: String = "\""
        while !take("\"") {
            guard index < bytes.count, !"\r\n".utf8.contains(bytes[index]) else { throw error("unterminated string") }
            if take("\t") {
                json += "\\t"
            } else if bytes[index] == UInt8(ascii: "\\") {
                json += advance(2)
            } else {
                json += take(while: { !"\"\\\t\r\n".utf8.contains($0) })
            }
        }
        guard let value = JSONValue(parsing: json + "\"") else {
            throw error("invalid character or escape in a string")
        }
        return value
    }

    /// Removes the common indentation, and the blank lines at both ends.
    private mutating func blockString() throws -> String {
        var raw: String = ""
        while !take("\"\"\"") {
            guard index < bytes.count else { throw error("unterminated string") }
            let isSpecial: Bool = "\"\\".utf8.contains(bytes[index])
            if take("\\\"\"\"") {
                raw += "\"\"\""
            } else {
                raw += isSpecial ? advance(1) : take(while: { !"\"\\".utf8.contains($0) })
            }
        }
        var lines: [Substring] = raw.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let indents: [Int] = lines.dropFirst().filter { !$0.allSatisfy(\.isWhitespace) }
            .map { $0.prefix(while: \.isWhitespace).count }
        let indent: Int = indents.min() ?? 0
        for number in lines.indices.dropFirst() { lines[number] = lines[number].dropFirst(indent) }
        while lines.last?.allSatisfy(\.isWhitespace) == true { lines.removeLast() }
        return lines.drop { $0.allSatisfy(\.isWhitespace) }.joined(separator: "\n")
    }

    private mutating func takeComment() -> Bool {
        guard take("#") else { return false }
        _ = take(while: { !"\r\n".utf8.contains($0) })
        return true
    }

    private mutating func take(_ text: String) -> Bool {
        guard bytes[index...].starts(with: text.utf8) else { return false }
        _ = advance(text.utf8.count)
        return true
    }

    private mutating func take(while isPart: (UInt8) -> Bool) -> String {
        let count: Int = bytes[index...].prefix(while: isPart).count
        return advance(count)
    }

    private mutating func advance(_ count: Int) -> String {
        let taken: ArraySlice<UInt8> = bytes[index...].prefix(count)
        index += taken.count
        for byte in taken where !UTF8.isContinuation(byte) {
            position.column += 1
            if byte == UInt8(ascii: "\n") { position = SourceLocation(line: position.line + 1, column: 1) }
        }
        return String(utf8: taken)
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (48...57).contains(byte) }

    private static func isNamePart(_ byte: UInt8) -> Bool {
        isDigit(byte) || byte == UInt8(ascii: "_") || (97...122).contains(byte | 0x20)
    }
}
