// SPDX-License-Identifier: Apache-2.0

/// Labels that something must have to be meant.
struct KubeSelector: Sendable, CustomStringConvertible {
    private struct Rule: Sendable {
        var key: String
        var sign: String
        var values: [String]
    }

    private let rules: [Rule]

    /// It means everything there is.
    var isEmpty: Bool { rules.isEmpty }

    init(_ node: KubeNode?) {
        let labels = (node?["matchLabels"]?.pairs ?? [:]).sorted { $0.key < $1.key }.map { label in
            Rule(key: label.key, sign: "In", values: [label.value])
        }
        rules =
            labels
            + (node?["matchExpressions"]?.items ?? []).map { rule in
                Rule(
                    key: rule["key"]?.text ?? "", sign: rule["operator"]?.text ?? "",
                    values: rule["values"]?.texts ?? [])
            }
    }

    func selects(_ labels: [String: String]) -> Bool {
        rules.allSatisfy { rule in
            let value = labels[rule.key]
            return switch rule.sign {
            case "In": value.map { rule.values.contains($0) } ?? false
            case "NotIn": !(value.map { rule.values.contains($0) } ?? false)
            case "Exists": value != nil
            case "DoesNotExist": value == nil
            default: false
            }
        }
    }

    /// The namespaces that it selects by name; nil when it uses other labels.
    var namespaces: [String]? {
        guard rules.count == 1, ["kubernetes.io/metadata.name", "name"].contains(rules[0].key), rules[0].sign == "In"
        else { return nil }
        return rules[0].values
    }

    var description: String {
        rules.map { rule in
            rule.sign == "In" && rule.values.count == 1
                ? "\(rule.key)=\(rule.values[0])"
                : ([rule.key, rule.sign] + rule.values).joined(separator: " ")
        }.joined(separator: ", ")
    }
}
