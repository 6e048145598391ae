// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// A label selector of Kubernetes: `tier=web,env!=test,zone in (a,b),!legacy`.
package struct LabelSelector: Sendable {
    private struct Term: Sendable {
        var key: String
        /// Nil asks only whether the label exists.
        var values: Set<String>?
        var isNegated: Bool
    }

    private var terms: [Term] = []

    /// An empty text selects everything.
    package init(_ text: String) throws(Problem) {
        guard !Self.trimmed(text[...]).isEmpty else { return }
        var isInList: Bool = false
        var parts: [String] = [""]
        for character in text {
            if character == "(" || character == ")" { isInList = character == "(" }
            if character == ",", !isInList { parts.append("") } else { parts[parts.count - 1].append(character) }
        }
        for part in parts {
            guard let term = Self.term(Self.trimmed(part[...])), ResourceNames.isKey(term.key),
                (term.values ?? []).allSatisfy({ ResourceNames.isValue($0) })
            else {
                throw Problem(
                    .badRequest, "invalid label selector \(Validation.shown(part))",
                    hint: "use KEY=VALUE, KEY!=VALUE, KEY, !KEY, `KEY in (A,B)` or `KEY notin (A,B)`, joined by commas")
            }
            terms.append(term)
        }
    }

    package func matches(_ labels: [String: String]) -> Bool {
        terms.allSatisfy { term in
            (labels[term.key].map { term.values?.contains($0) ?? true } ?? false) != term.isNegated
        }
    }

    private static func term(_ text: String) -> Term? {
        if let open = text.firstIndex(of: "(") {
            let words: [Substring] = text[..<open].split(separator: " ")
            guard words.count == 2, words[1] == "in" || words[1] == "notin", text.hasSuffix(")") else { return nil }
            let values: [Substring] = text[open...].dropFirst().dropLast().parts(between: ",")
            return Term(key: String(words[0]), values: Set(values.map(trimmed)), isNegated: words[1] == "notin")
        }
        guard let sign = text.firstIndex(of: "=") else {
            let isNegated: Bool = text.hasPrefix("!")
            return Term(key: trimmed(text.dropFirst(isNegated ? 1 : 0)), values: nil, isNegated: isNegated)
        }
        let isNegated: Bool = text[..<sign].hasSuffix("!")
        let value: Substring = text[sign...].dropFirst(!isNegated && text[sign...].hasPrefix("==") ? 2 : 1)
        return Term(
            key: trimmed(text[..<sign].dropLast(isNegated ? 1 : 0)), values: [trimmed(value)], isNegated: isNegated)
    }

    private static func trimmed(_ text: Substring) -> String {
        String(text.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
    }
}
