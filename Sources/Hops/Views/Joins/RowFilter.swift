// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// `FEATURE OPERATOR VALUE`, repeated with `AND` or `OR`. It is read from left to right, so `AND` does not bind first.
struct RowFilter {
    struct Comparison {
        /// Joins this comparison to all earlier ones.
        var connective: String
        var feature: String
        var relation: String
        /// Nil for the word `null`.
        var value: String?
    }

    private enum Token: Equatable { case word(String), quoted(String), relation(String) }

    private static let relations = [
        "=": "=", "==": "=", "!=": "<>", "<>": "<>", "<": "<", "<=": "<=", ">": ">", ">=": ">=",
    ]

    private(set) var comparisons: [Comparison] = []

    init(parsing text: String) throws(HopsError) {
        let invalid = HopsError(
            .invalid, "invalid filter `\(text.prefix(200))`",
            hint: "write it as \"amount > 10 AND city == 'New York'\", without parentheses; "
                + "the operators are ==, !=, <, <=, > and >=")
        guard var rest = Self.tokens(text)?[...] else { throw invalid }
        var connective = "AND"
        while true {
            guard case .word(let feature)? = rest.popFirst(), case .relation(let symbol)? = rest.popFirst(),
                let relation = Self.relations[symbol]
            else { throw invalid }
            var words: [String] = []
            while case .word(let word)? = rest.first, !["AND", "OR"].contains(word.uppercased()) {
                words.append(word)
                rest.removeFirst()
            }
            var value: String? = words.joined(separator: " ")
            if words.isEmpty {
                guard case .quoted(let quoted)? = rest.popFirst() else { throw invalid }
                value = quoted
            } else if value?.lowercased() == "null" {
                value = nil
            }
            comparisons.append(
                Comparison(connective: connective, feature: Name.folded(feature), relation: relation, value: value))
            guard comparisons.count <= 200 else { throw HopsError(.invalid, "a filter has at most 200 comparisons") }
            guard let next = rest.popFirst() else { return }
            guard case .word(let word) = next, ["AND", "OR"].contains(word.uppercased()) else { throw invalid }
            connective = word.uppercased()
        }
    }

    /// - Parameter column: returns the column that holds a feature.
    func sql(nanIsNull: Bool = true, column: (String) throws -> Field) throws -> String {
        var condition = "true"
        for comparison in comparisons {
            let field = try column(comparison.feature)
            let test: String
            if let value = comparison.value {
                guard let literal = Self.literal(value, of: field.type) else {
                    throw HopsError(
                        .invalid,
                        "invalid filter: cannot compare `\(comparison.feature)` (\(field.type)) with `\(value)`")
                }
                test = "\(comparison.relation) \(literal)"
            } else {
                guard ["=", "<>"].contains(comparison.relation) else {
                    throw HopsError(.invalid, "invalid filter: only == and != can compare with null")
                }
                test = comparison.relation == "=" ? "IS NULL" : "IS NOT NULL"
            }
            condition =
                "(\(condition) \(comparison.connective) \(nanIsNull ? field.presentSQL : field.name.sqlName) \(test))"
        }
        return condition
    }

    private static func literal(_ text: String, of type: FeatureType) -> String? {
        switch type {
        case .string: return text.sqlText
        case .binary: return "CAST(\(text.sqlText) AS BLOB)"
        case .boolean: return type.keyText(.text(text))
        case .date, .timestamp: return Timestamp(parsing: text)?.sql
        case .array, .structure: return nil
        default:
            guard text.utf8.allSatisfy("0123456789+-.eE".utf8.contains), Double(text)?.isFinite == true else {
                return nil
            }
            return type == .float || type == .double ? "CAST(\(text.sqlText) AS \(type.sql))" : "(\(text))"
        }
    }

    /// Inside quotes, a doubled quote stands for one. Returns nil for an open quote or a parenthesis.
    private static func tokens(_ text: String) -> [Token]? {
        var rest = Array(text.utf8)[...]
        var tokens: [Token] = []
        func take(while test: (UInt8) -> Bool) -> String {
            let bytes = rest.prefix(while: test)
            rest = rest.dropFirst(bytes.count)
            return String(decoding: bytes, as: UTF8.self)
        }
        while let first = rest.first {
            if first <= 32 {
                rest.removeFirst()
            } else if "()".utf8.contains(first) {
                return nil
            } else if "=!<>".utf8.contains(first) {
                tokens.append(.relation(take(while: "=!<>".utf8.contains)))
            } else if "'\"".utf8.contains(first) {
                var parts: [String] = []
                while rest.first == first {
                    rest.removeFirst()
                    parts.append(take { $0 != first })
                    guard rest.popFirst() != nil else { return nil }
                }
                tokens.append(.quoted(parts.joined(separator: String(Unicode.Scalar(first)))))
            } else {
                tokens.append(.word(take { $0 > 32 && !"=!<>()".utf8.contains($0) }))
            }
        }
        return tokens
    }
}
