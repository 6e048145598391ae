// SPDX-License-Identifier: Apache-2.0
package import APIClient

/// Files of variables, as kept for `docker run --env-file` and for Compose: `NAME=value` or `export NAME=value`, one to a line;
/// `NAME` alone takes the caller's. Empty lines and those that begin with `#` say nothing.
///
/// A value without quotes counts as it stands, to the end of its line. One in quotes may have several lines, and is read as
/// Compose reads it: in single quotes as it stands, in double quotes with escapes and variables.
package struct EnvironmentFile {
    /// Of the file, for errors.
    private let name: String
    private let environment: (String) -> String?
    private let text: [Unicode.Scalar]
    private var position = 0
    private var variables: [(String, String)] = []

    package static func variables(
        _ text: String, name: String, environment: @escaping (String) -> String?
    ) throws(CLIError) -> [(String, String)] {
        var file = EnvironmentFile(text, name: name, environment: environment)
        while file.position < file.text.count { try file.readLine() }
        return file.variables
    }

    private init(_ text: String, name: String, environment: @escaping (String) -> String?) {
        self.name = name
        self.environment = environment
        // `\r\n` is one character, and either half of it ends a line, too.
        self.text = text.flatMap { $0 == "\r\n" || $0 == "\r" ? ["\n"] : Array($0.unicodeScalars) }
    }

    private mutating func readLine() throws(CLIError) {
        let start = position
        let end = text[start...].firstIndex(of: "\n") ?? text.count
        let line = text[start..<end].drop(while: Self.isBlank)
        position = end + 1
        if line.isEmpty || line.first == "#" { return }
        guard let equals = line.firstIndex(of: "=") else {
            let name = try checked(line, at: start)
            guard let value = environment(name) else {
                throw fault(
                    start, "`\(name)` has no value and is not set in your environment",
                    hint: "use one NAME=value per line")
            }
            return variables.append((name, value))
        }
        let name = try checked(line[..<equals], at: start)
        let value = text[(equals + 1)..<end]
        let trimmed = value.drop(while: Self.isBlank)
        if let quote = trimmed.first, quote == "\"" || quote == "'" {
            let value = try quoted(name, from: trimmed.startIndex)
            return variables.append((name, value))
        }
        // In `NAME = value` the blank belongs to the style, not to the value.
        variables.append((name, Self.string(line[..<equals].last.map(Self.isBlank) == true ? trimmed : value)))
    }

    /// The name without `export`.
    private func checked(_ part: ArraySlice<Unicode.Scalar>, at start: Int) throws(CLIError) -> String {
        var part = part
        while part.last.map(Self.isBlank) == true { part.removeLast() }
        let rest = part.dropFirst("export".count)
        if part.starts(with: "export".unicodeScalars), rest.first.map(Self.isBlank) == true {
            part = rest.drop(while: Self.isBlank)
        }
        let name = Self.string(part)
        guard !name.isEmpty else { throw fault(start, "missing variable name", hint: "use NAME=value") }
        guard !part.contains(where: { $0.properties.isWhitespace || $0.value < 32 }) else {
            throw fault(
                start, "`\(name)`: a variable name must not contain white space", hint: "use one NAME=value per line")
        }
        return name
    }

    // MARK: Quotes

    /// - Parameter start: place of the opening quote. Afterwards the next line is read.
    private mutating func quoted(_ name: String, from start: Int) throws(CLIError) -> String {
        let quote = text[start]
        var value: [Unicode.Scalar] = []
        var index = start + 1
        while index < text.count, text[index] != quote {
            if text[index] == "\\", index + 1 < text.count {
                index += 1
                if text[index] != quote { value.append("\\") }
                // Kept apart from a quote that ends: what `\\` stands for is decided below.
            }
            value.append(text[index])
            index += 1
        }
        guard index < text.count else {
            throw fault(
                start, "`\(name)`: unclosed quote \(quote)",
                hint: "close the quote, or put a literal quote inside the other kind: \"'\" or '\"'")
        }
        let end = text[index...].firstIndex(of: "\n") ?? text.count
        let rest = text[(index + 1)..<end].drop(while: Self.isBlank)
        guard rest.isEmpty || rest.first == "#" else {
            throw fault(
                start, "`\(name)`: unexpected `\(Self.string(rest.prefix(40)))` after the closing quote",
                hint: "put the whole value in quotes, as in '…'")
        }
        position = end + 1
        guard quote == "\"" else { return Self.string(value[...]) }
        return try expanded(Self.unescaped(value)[...], of: name, at: start)
    }

    /// `\$` becomes `$$`, which stands for a dollar sign.
    private static func unescaped(_ value: [Unicode.Scalar]) -> [Unicode.Scalar] {
        let escapes: [Unicode.Scalar: [Unicode.Scalar]] = [
            "n": ["\n"], "r": ["\r"], "t": ["\t"], "a": ["\u{7}"], "b": ["\u{8}"], "f": ["\u{c}"], "v": ["\u{b}"],
            "\\": ["\\"], "\"": ["\""], "$": ["$", "$"],
        ]
        var result: [Unicode.Scalar] = []
        var index = 0
        while index < value.count {
            if value[index] == "\\", index + 1 < value.count, let meant = escapes[value[index + 1]] {
                result += meant
                index += 2
            } else {
                result.append(value[index])
                index += 1
            }
        }
        return result
    }

    // MARK: Variables

    /// `$NAME`, `${NAME}`, `${NAME:-other}` and its relatives, and `$$` for a dollar sign.
    private func expanded(
        _ value: ArraySlice<Unicode.Scalar>, of name: String, at start: Int
    ) throws(CLIError) -> String {
        var result = ""
        var rest = value
        while let scalar = rest.popFirst() {
            guard scalar == "$", let next = rest.first else {
                result.unicodeScalars.append(scalar)
                continue
            }
            if next == "$" {
                rest.removeFirst()
                result += "$"
            } else if next == "{" {
                guard let close = Self.closing(rest) else {
                    throw fault(start, "`\(name)`: `${` is not closed", hint: "use \\$ for a literal dollar sign")
                }
                result += try substituted(rest[(rest.startIndex + 1)..<close], of: name, at: start)
                rest = rest[(close + 1)...]
            } else {
                let used = rest.prefix { Self.isNamePart($0) }
                if used.first.map({ !("0"..."9").contains($0) }) == true {
                    result += try substituted(used, of: name, at: start)
                    rest = rest.dropFirst(used.count)
                } else {
                    result += "$"
                }
            }
        }
        return result
    }

    /// - Parameter expression: what stands between the braces.
    private func substituted(
        _ expression: ArraySlice<Unicode.Scalar>, of name: String, at start: Int
    ) throws(CLIError) -> String {
        let used = Self.string(expression.prefix { Self.isNamePart($0) })
        var rest = expression.dropFirst(used.unicodeScalars.count)
        // The caller's environment wins over the file, as in Compose.
        var value = environment(used) ?? variables.last { $0.0 == used }?.1
        if rest.first == ":" {
            if value?.isEmpty == true { value = nil }
            rest.removeFirst()
        }
        let hint = "use \\$ for a literal dollar sign, or put the value in single quotes"
        switch rest.popFirst() {
        case nil where !used.isEmpty:
            guard let value else { throw fault(start, "`\(name)`: the variable `\(used)` is not set", hint: hint) }
            return value
        case "-":
            if let value { return value }
            return try expanded(rest, of: name, at: start)
        case "+": return value == nil ? "" : try expanded(rest, of: name, at: start)
        case "?":
            guard let value else {
                throw fault(start, "`\(name)`: `\(used)` is not set: \(Self.string(rest))", hint: "set \(used)")
            }
            return value
        default:
            throw fault(start, "`\(name)`: invalid substitution `${\(Self.string(expression))}`", hint: hint)
        }
    }

    /// Place of the brace that closes the first one.
    private static func closing(_ text: ArraySlice<Unicode.Scalar>) -> Int? {
        var depth = 0
        for index in text.indices {
            if text[index] == "{" { depth += 1 }
            if text[index] == "}" { depth -= 1 }
            if depth == 0 { return index }
        }
        return nil
    }

    // MARK: Parts

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool { scalar == " " || scalar == "\t" }

    private static func isNamePart(_ scalar: Unicode.Scalar) -> Bool {
        ("a"..."z").contains(scalar) || ("A"..."Z").contains(scalar) || ("0"..."9").contains(scalar) || scalar == "_"
    }

    private static func string(_ scalars: ArraySlice<Unicode.Scalar>) -> String {
        String(String.UnicodeScalarView(scalars))
    }

    private func fault(_ position: Int, _ what: String, hint: String) -> CLIError {
        .usage("\(name):\(text[..<position].count { $0 == "\n" } + 1): \(what)", hint: hint)
    }
}
