// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

/// The compiled schema of one API version of a kind.
package struct ResourceSchema: Sendable {
    private let schema: JSONSchema
    /// The top-level fields that it declares; nil if it describes only `spec`.
    private let declared: Set<String>?

    /// A JSON Schema describes the whole resource if it has the property `spec`, and otherwise the spec.
    package init(_ document: JSONValue, isCRD: Bool) throws(Problem) {
        let isWhole: Bool = isCRD || document["properties"]?["spec"] != nil
        let required: [String] = (document["required"]?.array ?? []).compactMap(\.text)
        declared = isWhole ? Set((document["properties"]?.members ?? [:]).keys).union(required) : nil
        let root: JSONValue = isCRD ? document.patched(by: ["x-kubernetes-embedded-resource": true]) : document
        do { schema = try JSONSchema(root, dialect: isCRD ? .kubernetes : .standard) } catch {
            throw Problem(
                .invalidSpec, "invalid schema: \(error)",
                hint: "correct the schema; docs/guides/operators.md lists the supported keywords and the limits")
        }
    }

    var warnings: [String] { schema.warnings }

    /// The resource with the defaults filled in.
    /// - Throws: `invalidSpec` with the first faults.
    package func checked(_ resource: Resource) throws(Problem) -> Resource {
        var result: Resource = resource
        var faults: [String]
        if let declared {
            var whole: [String: JSONValue] = resource.json.members ?? [:]
            // The fields that the cluster sets must not decide whether a resource is valid.
            let metadata: [String: JSONValue] = whole["metadata"]?.members ?? [:]
            whole["metadata"] = .object(
                metadata.filter { ["name", "namespace", "labels", "annotations"].contains($0.key) })
            for key in ["apiVersion", "kind", "metadata"] where !declared.contains(key) { whole[key] = nil }
            let (value, found): (JSONValue, [JSONSchema.Fault]) = schema.check(.object(whole))
            result.content = (value.members ?? [:]).filter {
                !["apiVersion", "kind", "metadata", "status"].contains($0.key)
            }
            result.status = value["status"]
            // A schema that forbids other fields must not keep an operator from reporting a status.
            faults = found.filter { $0.path != "status" || declared.contains("status") }.map(\.description)
        } else {
            let (value, found): (JSONValue, [JSONSchema.Fault]) = schema.check(
                resource.content["spec"] ?? .object([:]), path: "spec")
            result.content = ["spec": value]
            faults = resource.content.keys.sorted().filter { $0 != "spec" }.prefix(10).map {
                "\(Validation.shown($0)) is an unknown field; put it below `spec`"
            }
            faults += found.map(\.description)
        }
        guard faults.isEmpty else {
            throw Problem(
                .invalidSpec, "\(resource.title) is invalid: \(faults.joined(separator: "; "))",
                hint: "run `hivemind resource explain \(resource.kind)` to see the schema")
        }
        return result
    }
}
