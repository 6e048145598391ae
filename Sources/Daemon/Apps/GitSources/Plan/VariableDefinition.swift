// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Idioms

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
        let tails = written.unicodeScalars.parts(between: "$").dropFirst()
        return Set(tails.map { String($0.drop { $0 == "{" }.prefix(while: Self.isWordPart)) })
    }

    /// Quotes a value so that the Compose reader takes it literally.
    static func literal(_ name: String, _ value: String) -> VariableDefinition {
        guard value.unicodeScalars.contains(where: "'\\\n\r".unicodeScalars.contains) else {
            return VariableDefinition(name: name, written: "'\(value)'")
        }
        let escapes: [Unicode.Scalar: String] = ["\\": "\\\\", "\"": "\\\"", "$": "\\$", "\n": "\\n", "\r": "\\r"]
        let escaped: String = value.unicodeScalars.map { escapes[$0] ?? String($0) }.joined()
        return VariableDefinition(name: name, written: "\"\(escaped)\"")
    }

    /// - Returns: also the number of the first line that is invalid. Such lines are skipped.
    static func split(_ text: String) -> (definitions: [VariableDefinition], invalidLine: Int?) {
        let (found, invalidLine) = VariableFile.split(text)
        return (found.map { VariableDefinition(name: $0.name, written: $0.written) }, invalidLine)
    }

    private static func isWordPart(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.isAlphabetic || scalar.properties.numericType != nil || scalar == "_"
    }
}
