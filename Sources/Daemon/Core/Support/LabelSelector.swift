// SPDX-License-Identifier: Apache-2.0
package import Model

/// A Kubernetes label selector, such as `tier=web,zone!=b,env in (prod,staging),!canary`. Every requirement must hold.
package struct LabelSelector: Hashable, Codable, Sendable {
    private struct Requirement: Hashable, Codable, Sendable {
        var key: String
        /// Nil matches any value.
        var values: [String]?
        var isNegated: Bool
    }

    private static let bytesMax: Int = 2_048

    private var requirements: [Requirement] = []

    /// An empty text selects everything.
    /// - Throws: `badRequest`.
    package init(_ text: String) throws(Problem) {
        let invalid: Problem = Problem(
            .badRequest, "invalid selector \(Validation.shown(text))",
            hint: "use KEY=VALUE, KEY!=VALUE, KEY, !KEY, `KEY in (A,B)` or `KEY notin (A,B)`, separated by commas")
        guard text.utf8.count <= Self.bytesMax else { throw invalid }
        guard !text.isEmpty else { return }
        var terms: [String] = [""]
        var isInList: Bool = false
        for character in text {
            if character == "(" || character == ")" { isInList = character == "(" }
            if character == ",", !isInList { terms.append("") } else { terms[terms.count - 1].append(character) }
        }
        for term in terms {
            guard let requirement = Self.requirement(Self.trimmed(term[...])) else { throw invalid }
            requirements.append(requirement)
        }
    }

    package var keys: [String] { requirements.map(\.key) }

    package func matches(_ labels: [String: String]) -> Bool {
        requirements.allSatisfy { requirement in
            guard let value = labels[requirement.key] else { return requirement.isNegated }
            return (requirement.values?.contains(value) ?? true) != requirement.isNegated
        }
    }

    /// The labels that a selector sees on a task: those of its service, and `app` and `service` unless it sets them.
    package static func labels(app: String, service: ServiceSpec) -> [String: String] {
        service.labels.merging(["app": app, "service": service.name]) { own, _ in own }
    }

    private static func requirement(_ term: Substring) -> Requirement? {
        let isAbsent: Bool = term.hasPrefix("!")
        let named: Substring = term.dropFirst(isAbsent ? 1 : 0)
        let key: String = String(named.prefix { !" =!()<>".contains($0) })
        let rest: Substring = trimmed(named.dropFirst(key.count))
        guard !key.isEmpty else { return nil }
        if rest.isEmpty { return Requirement(key: key, values: nil, isNegated: isAbsent) }
        guard !isAbsent else { return nil }
        for sign in ["!=", "==", "="] where rest.hasPrefix(sign) {
            let value: String = String(trimmed(rest.dropFirst(sign.count)))
            guard !value.hasPrefix("="), !value.contains("(") else { return nil }
            return Requirement(key: key, values: [value], isNegated: sign == "!=")
        }
        for word in ["in", "notin"] where rest.hasPrefix(word) {
            let list: Substring = trimmed(rest.dropFirst(word.count))
            guard list.hasPrefix("("), list.hasSuffix(")"), list.count > 2 else { return nil }
            let values: [String] = list.dropFirst().dropLast().split(separator: ",").map { String(trimmed($0)) }
            return Requirement(key: key, values: values, isNegated: word == "notin")
        }
        return nil
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text: Substring = text.drop { $0 == " " }
        while text.last == " " { text.removeLast() }
        return text
    }
}
