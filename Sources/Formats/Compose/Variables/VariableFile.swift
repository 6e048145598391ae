// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// A file of variables: `.env`, and what `env_file` names. `NAME=value`, `NAME: value` or `export NAME=value`, one to a line;
/// `NAME` alone takes what is set outside, and is unset when nothing is.
///
/// Without quotes a value ends at ` #` or with its line; in double quotes it may have several lines, escapes and variables; in
/// single quotes it counts as it stands. `$` is expanded but there: later lines see earlier ones, and what is set outside wins.
package struct VariableFile {
    typealias Variable = (name: String, value: String, line: Int)

    let file: String
    /// What is set outside.
    let lookup: (String) -> String?
    /// What files before this one say; its own lines win.
    let earlier: (String) -> String?
    /// In the order of the file; the last one of a name counts.
    private(set) var variables: [Variable] = []
    private(set) var findings = Findings()
    /// The variables that its values refer to.
    private(set) var references: [String] = []
    private var values: [String: String] = [:]
    /// Each may be made of those before: what that comes to has a bound for all of them.
    private var room = Interpolation.roomMax
    private var text: [Unicode.Scalar] = []
    private var position = 0
    private var line = 1
    /// False for `split`, which keeps each value as it is written.
    private var expands: Bool = true
    private var invalidLine: Int?

    init(
        file: String, lookup: @escaping (String) -> String?, earlier: @escaping (String) -> String? = { _ in nil }
    ) {
        self.file = file
        self.lookup = lookup
        self.earlier = earlier
    }

    mutating func read(_ text: String) {
        self.text = Array(text.unicodeScalars)
        while skipToName(), !findings.isFull {
            if !readVariable() { skipLine() }
        }
    }

    /// Splits a file into its definitions, and expands nothing. A value keeps its quotes, or the comment that ends its line.
    /// - Returns: also the number of the first line that is invalid. Such lines are skipped.
    package static func split(_ text: String) -> (definitions: [(name: String, written: String)], invalidLine: Int?) {
        var file = VariableFile(file: "") { _ in nil }
        file.expands = false
        file.read(String(text.unicodeScalars.drop { $0 == "\u{feff}" }))
        return (file.variables.map { ($0.name, $0.value) }, file.invalidLine)
    }

    package static func isName(_ text: String) -> Bool { !text.isEmpty && text.unicodeScalars.allSatisfy(isNamePart) }

    /// `format: raw`: what follows the first `=` counts as it stands, quotes, `#` and `$` included.
    mutating func readRaw(_ text: String) {
        for (number, line) in text.parts(between: "\n").enumerated() {
            self.line = number + 1
            let line = line.drop { $0 == " " || $0 == "\t" }
            guard let first = line.first, first != "#" else { continue }
            let parts = line.parts(between: "=", maxSplits: 1)
            let name = String(parts[0])
            if name.isEmpty || name.contains(where: \.isWhitespace) {
                fail("invalid environment variable name `\(name.prefix(40))`", hint: "use one NAME=value per line")
            } else if let value = parts.count > 1 ? String(parts[1]) : lookup(name) ?? earlier(name) {
                set(name, value)
            }
        }
    }

    // MARK: Names

    /// To the next line that is neither empty nor a comment.
    private mutating func skipToName() -> Bool {
        while let scalar = current {
            if scalar == "#" {
                skipLine()
            } else if scalar.properties.isWhitespace {
                advance()
            } else {
                return true
            }
        }
        return false
    }

    private mutating func readVariable() -> Bool {
        if text[position...].starts(with: "export ".unicodeScalars)
            || text[position...].starts(with: "export\t".unicodeScalars)
        {
            position += "export ".unicodeScalars.count
            skipBlanks()
        }
        let start = position
        while let scalar = current, Self.isNamePart(scalar) { position += 1 }
        let name = Self.string(text[start..<position])
        skipBlanks()
        guard !name.isEmpty else {
            fail("invalid environment variable definition `\(restOfLine)`", hint: "use one NAME=value per line")
            return false
        }
        switch current {
        case "=", ":":
            position += 1
            return readValue(of: name)
        case nil, "\n":
            references.append(name)
            if let value = lookup(name) ?? earlier(name) {
                set(name, value)
            } else {
                findings.add(blanks: [name], in: "", at: Trail(name))
            }
            return true
        default:
            fail(
                "unexpected `\(restOfLine)` after the name `\(name)`",
                hint: "use the format NAME=value; the value may contain spaces")
            return false
        }
    }

    // MARK: Values

    private mutating func readValue(of name: String) -> Bool {
        let afterSign = position
        skipBlanks()
        if let quote = current, quote == "\"" || quote == "'" { return readQuoted(name, quote) }
        let isNote = current == "#" && position > afterSign
        let start = position
        skipLine()
        guard expands else { return keep(name, from: start) }
        var value = text[start..<position]
        if let comment = value.indices.dropFirst().first(where: { value[$0] == "#" && value[$0 - 1] == " " }) {
            value = value[..<comment]
        }
        while value.last?.properties.isWhitespace == true { value.removeLast() }
        let written = Self.string(value)
        if isNote {
            findings.note(
                .commentAsValue,
                "the comment becomes the value of `\(name)`; move it to its own line, or use `\(name)=\"\"`",
                key: Trail(name), at: place)
        }
        return expand(written, as: name, from: line)
    }

    private mutating func readQuoted(_ name: String, _ quote: Unicode.Scalar) -> Bool {
        let (start, startLine) = (position, line)
        position += 1
        var value: [Unicode.Scalar] = []
        while let scalar = current, scalar != quote {
            advance()
            if scalar == "\\", let next = current {
                if next != quote { value.append(scalar) }
                value.append(next)
                advance()
            } else {
                value.append(scalar)
            }
        }
        guard current != nil else {
            (position, line) = (start, startLine)
            fail(
                "unclosed quote \(quote) in the value of `\(name)`",
                hint: "close the quote, or enclose the value in the other kind of quotes")
            guard expands else { return false }
            position = text.count
            return true
        }
        position += 1
        guard expands else { return keep(name, from: start) }
        if quote == "'" {
            set(name, Self.string(value[...]), line: startLine)
            return true
        }
        return expand(Self.unescaped(value), as: name, from: startLine)
    }

    private mutating func keep(_ name: String, from start: Int) -> Bool {
        set(name, Self.string(text[start..<position]))
        return true
    }

    private mutating func expand(_ written: String, as name: String, from line: Int) -> Bool {
        let place = Place(file: file, line: line)
        do throws(Interpolation.Failure) {
            let (value, unset) = try expanded(written, as: name)
            set(name, value, line: line)
            for unset in unset {
                findings.note(
                    .unsetVariable,
                    "environment variable `\(unset)` is not set and defaults to an empty string; use single quotes "
                        + "for a literal `$`",
                    key: Trail(name), at: place)
            }
        } catch {
            findings.fail(
                error.code, error.message, key: Trail(name), at: place,
                hint: "put the value in single quotes for a literal `$`")
        }
        return true
    }

    private mutating func expanded(_ written: String, as name: String) throws(Interpolation.Failure) -> (
        String, unset: [String]
    ) {
        var interpolation = Interpolation(room: room) { [lookup, earlier, values] in
            lookup($0) ?? values[$0] ?? earlier($0)
        }
        defer {
            room = interpolation.room
            references += interpolation.uses.map(\.name)
        }
        let value: String = try interpolation.expand(written)
        findings.add(blanks: interpolation.blanks, in: value, at: Trail(name))
        return (value, interpolation.unset)
    }

    /// `\$` becomes `$$`, which stands for a dollar sign.
    private static func unescaped(_ value: [Unicode.Scalar]) -> String {
        let escapes: [Unicode.Scalar: String] = [
            "n": "\n", "r": "\r", "t": "\t", "a": "\u{7}", "b": "\u{8}", "f": "\u{c}", "v": "\u{b}", "\\": "\\",
            "\"": "\"", "$": "$$",
        ]
        var result = ""
        var rest = value[...]
        while let scalar = rest.popFirst() {
            if scalar == "\\", let next = rest.first, let meant = escapes[next] {
                result += meant
                rest.removeFirst()
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
        return result
    }

    // MARK: Parts

    private var current: Unicode.Scalar? { position < text.count ? text[position] : nil }
    private var place: Place { Place(file: file, line: line) }

    private mutating func advance() {
        if text[position] == "\n" { line += 1 }
        position += 1
    }

    private mutating func skipBlanks() {
        while let scalar = current, scalar != "\n", scalar.properties.isWhitespace { position += 1 }
    }

    private mutating func skipLine() {
        while let scalar = current, scalar != "\n" { position += 1 }
    }

    private var restOfLine: String { Self.string(text[position...].prefix { $0 != "\n" }.prefix(40)) }

    private mutating func set(_ name: String, _ value: String, line: Int? = nil) {
        variables.append((name, value, line ?? self.line))
        values[name] = value
    }

    private mutating func fail(_ message: String, hint: String) {
        invalidLine = invalidLine ?? line
        if expands { findings.fail(.syntax, message, at: place, hint: hint) }
    }

    private static func isNamePart(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.isAlphabetic || scalar.properties.numericType != nil
            || "_.-[]".unicodeScalars.contains(scalar)
    }

    private static func string(_ scalars: ArraySlice<Unicode.Scalar>) -> String {
        String(String.UnicodeScalarView(scalars))
    }
}
