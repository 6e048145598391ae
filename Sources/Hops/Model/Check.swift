// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// A rule that the rows of an insert must satisfy.
public struct Check: Codable, Hashable, Sendable {
    public enum Action: String, Codable, CaseIterable, Sendable { case reject, warn }

    /// As `CheckRule` parses it.
    public var rule: String
    public var action: Action

    public init(_ rule: String, _ action: Action) { (self.rule, self.action) = (rule.trimmed, action) }
}

/// `FEATURE not null`, `FEATURE between A and B`, `FEATURE >= A` (also `>`, `<=`, `<`) or `FEATURE in (A, B)`.
///
/// A null value fails only `not null`. NaN counts as null.
public struct CheckRule: Sendable {
    public let feature: Feature
    /// A SQL condition that is true for the rows that break the rule.
    public let failureSQL: String

    private struct Token {
        var text: String
        var isQuoted = false
    }

    public init(parsing text: String, for group: FeatureGroup) throws(HopsError) {
        let invalid = HopsError(
            .invalid, "invalid check `\(text.prefix(200))`",
            hint: #"write "age not null", "age between 0 and 120", "age >= 0" or "city in (Oslo, 'New York')""#)
        guard let tokens = Self.tokens(of: text), tokens.count >= 3 else { throw invalid }
        let feature = try group.feature(tokens[0].text)
        let (column, rest) = (feature.name.sqlName, Array(tokens.dropFirst()))
        let words = rest.map { $0.isQuoted ? "" : $0.text.lowercased() }
        let isReal = feature.type == .float || feature.type == .double
        let isMissing = "(\(column) IS NULL" + (isReal ? " OR isnan(\(column)))" : ")")
        self.feature = feature
        if words == ["not", "null"] || words == ["is", "not", "null"] {
            failureSQL = isMissing
            return
        }
        let (values, isRange): ([Token], Bool)
        if words.count == 2, ["<", "<=", ">", ">="].contains(words[0]) {
            (values, isRange) = ([rest[1]], true)
        } else if words.count == 4, words[0] == "between", words[2] == "and" {
            (values, isRange) = ([rest[1], rest[3]], true)
        } else {
            let isEnclosed = words[1] == "(" && words.last == ")"
            let list = isEnclosed ? 2..<max(2, words.count - 1) : 1..<words.count
            guard words[0] == "in", list.count % 2 == 1,
                list.allSatisfy({ (words[$0] == ",") == (($0 - list.lowerBound) % 2 == 1) })
            else { throw invalid }
            (values, isRange) = (list.filter { words[$0] != "," }.map { rest[$0] }, false)
        }
        let isOrdered = feature.type.isNumeric || feature.type == .date || feature.type == .timestamp
        guard isOrdered || (!isRange && !feature.type.isNested && feature.type != .binary) else {
            throw HopsError(.invalid, "the check `\(text.prefix(200))` does not apply to the type \(feature.type)")
        }
        var literals: [String] = []
        for value in values {
            guard value.isQuoted || !"(),<>=".utf8.contains(value.text.utf8.first ?? 0) else { throw invalid }
            guard let literal = Self.literal(value.text, of: feature.type) else {
                throw HopsError(
                    .invalid, "check `\(text.prefix(200))`: `\(value.text.prefix(100))` is not a valid \(feature.type)")
            }
            literals.append(literal)
        }
        let test =
            isRange
            ? "\(words[0]) " + literals.joined(separator: " AND ") : "IN (\(literals.joined(separator: ", ")))"
        failureSQL = "(NOT \(isMissing) AND NOT (\(column) \(test)))"
    }

    private static func literal(_ text: String, of type: FeatureType) -> String? {
        if type == .string { return text.sqlText }
        if text.lowercased() == "now", type == .date || type == .timestamp { return "now()::TIMESTAMP" }
        guard let plain = type.keyText(.text(text)) else { return nil }
        switch type {
        case .date, .timestamp: return "make_timestamp(\(plain)::BIGINT)"
        case .float, .double: return plain.containsBytes("nan") ? nil : "'\(plain)'::\(type.sql)"
        default: return plain
        }
    }

    /// Nil if a quote is not closed. In quoted text, two quotes stand for one.
    private static func tokens(of text: String) -> [Token]? {
        var (rest, tokens) = (Array(text.utf8)[...], [Token]())
        while let first = rest.popFirst() {
            if first.isSpace { continue }
            var bytes = [first]
            let isQuoted = first == 39 || first == 34
            if isQuoted {
                bytes = []
                while true {
                    guard let byte = rest.popFirst() else { return nil }
                    if byte == first, rest.first != first { break }
                    if byte == first { rest.removeFirst() }
                    bytes.append(byte)
                }
            } else if "<>=".utf8.contains(first) {
                if rest.first == 61 { bytes.append(rest.removeFirst()) }
            } else if !"(),".utf8.contains(first) {
                bytes += rest.prefix { !$0.isSpace && !"(),<>=".utf8.contains($0) }
                rest = rest.dropFirst(bytes.count - 1)
            }
            tokens.append(Token(text: String(decoding: bytes, as: UTF8.self), isQuoted: isQuoted))
        }
        return tokens
    }
}
