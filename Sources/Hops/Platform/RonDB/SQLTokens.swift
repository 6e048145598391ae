// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import Idioms

/// A piece of a MySQL statement. White space and plain comments have no tokens.
struct SQLToken {
    enum Kind { case word, quoted, symbol, executableComment }

    var kind: Kind
    /// The positions in the statement's UTF-8.
    var range: Range<Int>
    /// A word in lower case, the content of quotes, or the symbol.
    var text: String

    func isSymbol(_ symbol: String) -> Bool { kind == .symbol && text == symbol }
}

/// Splits statements as a server with a certain `sql_mode` does.
struct SQLLexer {
    private let hasEscapes: Bool
    private let hasANSIQuotes: Bool
    private let hasBrackets: Bool

    init(sqlMode: String) {
        let modes = sqlMode.uppercased().split(separator: ",")
        hasEscapes = !modes.contains("NO_BACKSLASH_ESCAPES")
        hasANSIQuotes = modes.contains("ANSI_QUOTES")
        hasBrackets = modes.contains("MSSQL")
    }

    func tokens(of statement: String) -> [SQLToken] {
        let bytes = Array(statement.utf8)
        func has(_ prefix: String, at index: Int) -> Bool { bytes.dropFirst(index).starts(with: prefix.utf8) }
        var (tokens, index) = ([SQLToken](), 0)
        while index < bytes.count {
            let (start, byte) = (index, bytes[index])
            func add(_ kind: SQLToken.Kind, _ text: some Collection<UInt8>) {
                tokens.append(SQLToken(kind: kind, range: start..<index, text: String(utf8: text)))
            }
            index += 1
            if byte <= 32 { continue }
            if Self.isInWord(byte) {
                while index < bytes.count, Self.isInWord(bytes[index]) { index += 1 }
                add(.word, bytes[start..<index].map { (65...90).contains($0) ? $0 + 32 : $0 })
            } else if "'\"`".utf8.contains(byte) || (byte == UInt8(ascii: "[") && hasBrackets) {
                let content = quotedText(bytes, after: &index)
                add(.quoted, content)
            } else if byte == UInt8(ascii: "#") || (has("--", at: start) && Self.isBlank(bytes, at: start + 2)) {
                index = bytes[index...].firstIndex(of: 10) ?? bytes.count
            } else if has("/*", at: start) {
                index = min(start + 2, bytes.count)
                while index < bytes.count, bytes[index] != UInt8(ascii: "*") || !has("*/", at: index) { index += 1 }
                index = min(index + 2, bytes.count)
                if ["!", "M!", "m!", "T!", "+"].contains(where: { has($0, at: start + 2) }) {
                    add(.executableComment, [])
                }
            } else {
                add(.symbol, [byte])
            }
        }
        return tokens
    }

    /// Reads to the closing quote. `index` starts after the opening one.
    private func quotedText(_ bytes: [UInt8], after index: inout Int) -> [UInt8] {
        let quote = bytes[index - 1] == UInt8(ascii: "[") ? UInt8(ascii: "]") : bytes[index - 1]
        let isString = quote == UInt8(ascii: "'") || (quote == UInt8(ascii: "\"") && !hasANSIQuotes)
        var content: [UInt8] = []
        while index < bytes.count {
            let (byte, next) = (bytes[index], index + 1 < bytes.count ? bytes[index + 1] : nil)
            let isEscape = (byte == UInt8(ascii: "\\") && isString && hasEscapes) || (byte == quote && next == quote)
            index += isEscape && next != nil ? 2 : 1
            if byte == quote, !isEscape { break }
            content.append(isEscape ? next ?? byte : byte)
        }
        return content
    }

    private static func isInWord(_ byte: UInt8) -> Bool {
        byte >= 128 || (97...122).contains(byte | 32) || (48...57).contains(byte) || byte == 95 || byte == 36
    }

    private static func isBlank(_ bytes: [UInt8], at index: Int) -> Bool {
        index >= bytes.count || bytes[index] <= 32 || bytes[index] == 127
    }
}

/// Replaces MySQL's `name` with standard SQL's "name".
public func withStandardQuotes(_ statement: String) -> String {
    var bytes = Array(statement.utf8)
    let tokens = SQLLexer(sqlMode: "NO_BACKSLASH_ESCAPES,ANSI_QUOTES").tokens(of: statement)
    for token in tokens.reversed() where token.kind == .quoted && bytes[token.range.lowerBound] == UInt8(ascii: "`") {
        bytes.replaceSubrange(token.range, with: token.text.sqlName.utf8)
    }
    return String(utf8: bytes)
}
