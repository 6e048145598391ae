// SPDX-License-Identifier: Apache-2.0

/// One `NAME=value` of a `.env` file, kept as it is written. Only the Compose reader expands it, when a commit is deployed.
struct VariableDefinition: Equatable, Sendable {
    let name: String
    /// The value with its quotes, or with the comment that ends its line.
    let written: String

    var line: String { "\(name)=\(written)" }
    var isEmpty: Bool { ["", "\"\"", "''"].contains(String(written.filter { !$0.isWhitespace })) }

    /// The names that follow a dollar sign in the value.
    var references: Set<String> {
        guard written.unicodeScalars.first != "'" else { return [] }
        let tails = written.unicodeScalars.split(separator: "$", omittingEmptySubsequences: false).dropFirst()
        return Set(tails.map { String($0.drop { $0 == "{" }.prefix(while: Self.isWordPart)) })
    }

    static func isName(_ text: String) -> Bool { !text.isEmpty && text.unicodeScalars.allSatisfy(isNamePart) }

    /// Quotes a value so that the Compose reader takes it literally.
    static func literal(_ name: String, _ value: String) -> VariableDefinition {
        guard value.unicodeScalars.contains(where: "'\\\n\r".unicodeScalars.contains) else {
            return VariableDefinition(name: name, written: "'\(value)'")
        }
        let escapes: [Unicode.Scalar: String] = ["\\": "\\\\", "\"": "\\\"", "$": "\\$", "\n": "\\n", "\r": "\\r"]
        let escaped: String = value.unicodeScalars.map { escapes[$0] ?? String($0) }.joined()
        return VariableDefinition(name: name, written: "\"\(escaped)\"")
    }

    /// Splits a file by the rules of the Compose reader's `VariableFile`, which the daemon cannot import.
    /// - Returns: also the number of the first line that is invalid. Such lines are skipped.
    static func split(_ text: String) -> (definitions: [VariableDefinition], invalidLine: Int?) {
        let scalars: [Unicode.Scalar] = Array(text.unicodeScalars.drop { $0 == "\u{feff}" })
        var rest: ArraySlice<Unicode.Scalar> = scalars[...]
        var definitions: [VariableDefinition] = []
        var invalidLine: Int?
        while true {
            rest = rest.drop(while: \.properties.isWhitespace)
            guard let first = rest.first else { return (definitions, invalidLine) }
            if first != "#", let (definition, after) = read(rest) {
                if let definition { definitions.append(definition) }
                rest = after
                continue
            }
            if first != "#", invalidLine == nil { invalidLine = scalars[..<rest.startIndex].count { $0 == "\n" } + 1 }
            rest = rest.drop { $0 != "\n" }
        }
    }

    /// - Returns: nil if the text does not start with a valid line. A name without a value defines nothing.
    private static func read(_ text: ArraySlice<Unicode.Scalar>) -> (VariableDefinition?, ArraySlice<Unicode.Scalar>)? {
        var rest: ArraySlice<Unicode.Scalar> = text
        if rest.starts(with: "export ".unicodeScalars) || rest.starts(with: "export\t".unicodeScalars) {
            rest = rest.dropFirst("export".count).drop(while: isBlank)
        }
        let name: ArraySlice<Unicode.Scalar> = rest.prefix(while: isNamePart)
        guard !name.isEmpty else { return nil }
        rest = rest[name.endIndex...].drop(while: isBlank)
        guard let sign = rest.popFirst(), sign != "\n" else { return (nil, rest) }
        guard sign == "=" || sign == ":" else { return nil }
        rest = rest.drop(while: isBlank)
        guard let end = endOfValue(in: rest) else { return nil }
        return (VariableDefinition(name: string(name), written: string(rest[..<end])), rest[end...])
    }

    /// - Returns: nil for a quote that is never closed.
    private static func endOfValue(in text: ArraySlice<Unicode.Scalar>) -> Int? {
        guard let quote = text.first, quote == "\"" || quote == "'" else {
            return text.firstIndex(of: "\n") ?? text.endIndex
        }
        var index: Int = text.startIndex + 1
        while index < text.endIndex {
            if text[index] == quote { return index + 1 }
            index += text[index] == "\\" ? 2 : 1
        }
        return nil
    }

    private static func isBlank(_ scalar: Unicode.Scalar) -> Bool { scalar != "\n" && scalar.properties.isWhitespace }

    private static func isWordPart(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.isAlphabetic || scalar.properties.numericType != nil || scalar == "_"
    }

    private static func isNamePart(_ scalar: Unicode.Scalar) -> Bool {
        isWordPart(scalar) || ".-[]".unicodeScalars.contains(scalar)
    }

    private static func string(_ scalars: ArraySlice<Unicode.Scalar>) -> String {
        String(String.UnicodeScalarView(scalars))
    }
}
