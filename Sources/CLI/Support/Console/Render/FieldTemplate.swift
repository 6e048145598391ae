// SPDX-License-Identifier: Apache-2.0
package import BaseText

/// `-o jsonpath=…`, as kubectl has it: text, and in braces what is taken from the JSON.
///
/// `{.items[*].name}`, `{.items[?(@.state=="running")].id}`, `{range .items[*]}{.name}{"\n"}{end}`. Several values are separated by
/// blanks; what is not there is nothing.
package struct FieldTemplate: Hashable, Sendable {
    private indirect enum Part: Hashable, Sendable {
        case text(String)
        case value(FieldPath)
        case range(FieldPath, [Part])
    }

    /// What cannot be understood, for an error.
    package struct Flaw: Error {
        package var message: String
        init(_ message: String) { self.message = message }
    }

    private let parts: [Part]

    init(_ template: String) throws(Flaw) {
        var rest = Array(template)[...]
        parts = try Self.parts(&rest, inRange: false)
    }

    // MARK: - Reading

    private static func parts(_ rest: inout ArraySlice<Character>, inRange: Bool) throws(Flaw) -> [Part] {
        var parts: [Part] = []
        var text = ""
        func flush() { if !text.isEmpty { parts.append(.text(text)) }; text = "" }
        while let character = rest.popFirst() {
            guard character == "{" else {
                text.append(character)
                continue
            }
            flush()
            let inside = try expression(&rest)
            if inside.hasPrefix("\"") || inside.hasPrefix("'") {
                parts.append(.text(unescaped(inside.dropFirst().dropLast())))
            } else if inside == "end" {
                guard inRange else { throw Flaw("`{end}` without a `{range …}` before it") }
                return parts
            } else if inside.hasPrefix("range ") {
                let path = try FieldPath(inside.dropFirst("range ".count).drop { $0 == " " })
                parts.append(.range(path, try Self.parts(&rest, inRange: true)))
            } else {
                parts.append(.value(try FieldPath(inside[...])))
            }
        }
        guard !inRange else { throw Flaw("`{range …}` has no `{end}`") }
        flush()
        return parts
    }

    /// Up to the closing brace, which a quoted text may contain.
    private static func expression(_ rest: inout ArraySlice<Character>) throws(Flaw) -> String {
        var inside = ""
        var quote: Character?
        while let character = rest.popFirst() {
            if character == "}", quote == nil { return inside }
            if character == quote {
                quote = nil
            } else if quote == nil, character == "\"" || character == "'" {
                quote = character
            }
            inside.append(character)
        }
        throw Flaw("unclosed brace in the template")
    }

    private static func unescaped(_ text: Substring) -> String {
        var result = ""
        var isEscaped = false
        for character in text {
            if isEscaped {
                result.append(character == "n" ? "\n" : character == "t" ? "\t" : character)
                isEscaped = false
            } else if character == "\\" {
                isEscaped = true
            } else {
                result.append(character)
            }
        }
        return result
    }

    // MARK: - Filling in

    package func filled(with value: JSONValue) -> String { Self.filled(parts, value) }

    /// Nothing for an answer without a body.
    package func filled(withJSON json: [UInt8]) throws -> [UInt8] {
        json.isEmpty ? [] : Array(filled(with: try JSONText.value(json)).utf8)
    }

    private static func filled(_ parts: [Part], _ value: JSONValue) -> String {
        parts.map { part in
            switch part {
            case .text(let text): text
            case .value(let path): path.values(in: value).map(\.plainText).joined(separator: " ")
            case .range(let path, let inner): path.values(in: value).map { filled(inner, $0) }.joined()
            }
        }.joined()
    }
}
