// SPDX-License-Identifier: Apache-2.0

/// Labels that something must have to be meant.
struct KubeSelector: Sendable, CustomStringConvertible {
    private struct Rule: Sendable {
        var key: String
        var sign: String
        var values: [String]
    }

    private static let nameKey: String = "kubernetes.io/metadata.name"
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

    /// Whether it lists namespaces by their names.
    var isNamed: Bool { rules.allSatisfy { $0.key == Self.nameKey } && rules.contains { $0.sign == "In" } }

    /// The namespaces that it selects for certain.
    /// - Parameter known: the labels of the Namespace objects in the files, by name.
    func namespaces(among known: [String: [String: String]]) -> [String] {
        let named: [String] = isNamed ? rules.flatMap(\.values) : []
        return Set(known.keys).union(named).sorted().filter {
            selects((known[$0] ?? [:]).merging([Self.nameKey: $0]) { $1 })
        }
    }

    /// Why a policy cannot use it.
    var fault: String? {
        let ofOnePod: [String] = ["pod-name", "pod-index", "pod-template-hash", "controller-revision-hash"]
        for rule in rules {
            if ofOnePod.contains(where: rule.key.hasSuffix) {
                return "a policy covers all replicas of an app; select them by a label of the pod template"
            }
            guard (rule.values.isEmpty ? ["Exists", "DoesNotExist"] : ["In", "NotIn"]).contains(rule.sign) else {
                return "use the operator In or NotIn with values, or Exists or DoesNotExist without"
            }
        }
        return nil
    }

    var description: String {
        rules.map { rule in
            rule.sign == "In" && rule.values.count == 1
                ? "\(rule.key)=\(rule.values[0])"
                : ([rule.key, rule.sign] + rule.values).joined(separator: " ")
        }.joined(separator: ", ")
    }
}
