// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// Which metrics, of what, and whether they are added up: names with commas, or a small part of PromQL:
/// `NAME{label="x",label=~"re"}` and `sum by (app) (…)`.
package struct MetricExpression: Hashable, Codable, Sendable {
    struct Matcher: Hashable, Codable, Sendable {
        var label: String
        /// Nil where `pattern` counts.
        var text: String?
        /// Of the whole value.
        var pattern: LinePattern?
        var isNot: Bool
    }

    enum Operation: String, Hashable, Codable, CaseIterable, Sendable { case sum, avg, max, min, count }

    struct Grouping: Hashable, Codable, Sendable {
        var operation: Operation
        /// Labels that stay.
        var labels: [String]
    }

    package var metrics: [Metric]
    var matchers: [Matcher] = []
    var grouping: Grouping?

    private static let charactersMax = 2_000
    private static let matchersMax = 20

    /// - Throws: `badRequest`, saying what is not understood.
    package init(_ text: String) throws(Problem) {
        guard text.utf8.count <= Self.charactersMax else {
            throw Problem(.badRequest, "`name` is longer than \(Self.charactersMax) characters")
        }
        guard text.contains(where: { "({".contains($0) }) else {
            metrics = []
            for name in text.parts(between: ",") {
                for metric in try Self.metrics(String(name.filter { $0 != " " })) where !metrics.contains(metric) {
                    metrics.append(metric)
                }
            }
            return
        }
        var scanner = Scanner(text)
        let word = scanner.word()
        if let operation = Operation(rawValue: word), scanner.next != "{" {
            var labels = try scanner.takesWord("by") ? scanner.labels() : nil
            try scanner.expect("(")
            metrics = try Self.metrics(scanner.word())
            matchers = try scanner.matchers()
            try scanner.expect(")")
            if labels == nil, scanner.takesWord("by") { labels = try scanner.labels() }
            grouping = Grouping(operation: operation, labels: labels ?? [])
        } else {
            metrics = try Self.metrics(word)
            matchers = try scanner.matchers()
        }
        guard scanner.next == nil else { throw scanner.fault() }
        guard matchers.count <= Self.matchersMax else {
            throw Problem(.badRequest, "too many label matchers: \(matchers.count), the limit is \(Self.matchersMax)")
        }
    }

    private static func metrics(_ name: String) throws(Problem) -> [Metric] {
        if let metric = Metric(rawValue: name) { return [metric] }
        let found = Metric.allCases.filter { $0.shortName == name }
        guard found.isEmpty else { return found }
        throw Problem(
            .badRequest, name.isEmpty ? "the metric name is missing" : "no metric \(Validation.shown(name))",
            hint: "use one of \(Metric.allCases.map(\.rawValue).joined(separator: ", "))")
    }

    /// Reads a text from left to right, past blanks.
    private struct Scanner {
        private let text: String
        private var rest: Substring

        init(_ text: String) {
            self.text = text
            rest = text[...]
        }

        var next: Character? {
            mutating get {
                rest = rest.drop { $0.isWhitespace }
                return rest.first
            }
        }

        func fault() -> Problem {
            let place = rest.isEmpty ? "at the end" : "at \(Validation.shown(String(rest)))"
            return Problem(
                .badRequest, "invalid metric expression \(Validation.shown(text)): syntax error \(place)",
                hint:
                    "use NAME, NAME{app=\"web\",service=~\"a.*\"} or sum by (app) (NAME); the functions are sum, "
                    + "avg, max, min and count"
            )
        }

        mutating func word() -> String {
            _ = next
            let word = rest.prefix { $0.isASCIIAlphanumeric(or: "_") }
            rest = rest.dropFirst(word.count)
            return String(word)
        }

        mutating func takesWord(_ word: String) -> Bool {
            let before = rest
            if self.word() == word { return true }
            rest = before
            return false
        }

        mutating func takes(_ text: String) -> Bool {
            _ = next
            guard rest.hasPrefix(text) else { return false }
            rest = rest.dropFirst(text.count)
            return true
        }

        mutating func expect(_ text: String) throws(Problem) { if !takes(text) { throw fault() } }

        private mutating func label() throws(Problem) -> String {
            let label = word()
            guard !label.isEmpty else { throw fault() }
            guard MetricSubject.labelNames.contains(label) else {
                throw Problem(
                    .badRequest, "unknown label \(Validation.shown(label))",
                    hint: "use one of \(MetricSubject.labelNames.joined(separator: ", "))")
            }
            return label
        }

        /// `(app, node)`
        mutating func labels() throws(Problem) -> [String] {
            var labels: [String] = []
            try expect("(")
            while !takes(")") {
                labels.append(try label())
                if !takes(","), next != ")" { throw fault() }
            }
            return labels
        }

        /// `{app="web"}`, or nothing.
        mutating func matchers() throws(Problem) -> [Matcher] {
            var matchers: [Matcher] = []
            guard takes("{") else { return [] }
            while !takes("}") {
                let label = try label()
                var matcher = Matcher(label: label, isNot: false)
                let isPattern: Bool
                if takes("=~") {
                    isPattern = true
                } else if takes("!~") {
                    (isPattern, matcher.isNot) = (true, true)
                } else if takes("!=") {
                    (isPattern, matcher.isNot) = (false, true)
                } else {
                    try expect("=")
                    isPattern = false
                }
                let value = try quoted()
                if isPattern {
                    do throws(LinePattern.Flaw) { matcher.pattern = try LinePattern("^(?:\(value))$") } catch {
                        throw Problem(
                            .badRequest, "\(label)=~\(Validation.shown(value)): \(error.message)", hint: error.hint)
                    }
                } else {
                    matcher.text = value
                }
                matchers.append(matcher)
                if !takes(","), next != "}" { throw fault() }
            }
            return matchers
        }

        private mutating func quoted() throws(Problem) -> String {
            guard let quote = next, quote == "\"" || quote == "'" else { throw fault() }
            rest = rest.dropFirst()
            var value = ""
            while let character = rest.popFirst() {
                if character == quote { return value }
                guard character == "\\" else {
                    value.append(character)
                    continue
                }
                switch rest.popFirst() {
                case "n": value.append("\n")
                case "\\": value.append("\\")
                case let other? where other == quote: value.append(other)
                default: throw fault()
                }
            }
            throw fault()
        }
    }
}

extension MetricExpression {
    /// A missing label counts as empty.
    func selects(_ labels: [String: String]) -> Bool {
        matchers.allSatisfy { matcher in
            let value: String = labels[matcher.label] ?? ""
            return (matcher.pattern?.matches(value) ?? (value == matcher.text)) != matcher.isNot
        }
    }
}
