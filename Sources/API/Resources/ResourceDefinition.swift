// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// A kind of custom resource, without its schemas.
package struct ResourceDefinition: Hashable, Codable, Sendable {
    package enum Scope: String, Codable, Sendable, CaseIterable { case namespaced, cluster }

    /// A column of `resource ls`.
    package struct Column: Hashable, Codable, Sendable {
        package var name: String
        package var jsonPath: String
        /// Shown only with `-o wide`.
        package var wide: Bool
    }

    /// The plural with the group, such as `widgets.example.com`.
    package var name: String
    package var kind: String
    package var group: String?
    package var plural: String
    package var shortNames: [String]
    package var scope: Scope
    /// The API versions, such as `v1`. The first is the default.
    package var versions: [String]
    package var columns: [Column]
    /// The parts of the definition that are not checked or have no effect.
    package var warnings: [String]
    /// Its resources are being deleted, and it will be deleted after them.
    package var deleting: Bool = false
    /// The index of the last write.
    package var version: UInt64 = 0

    package func apiVersion(_ version: String) -> String { group.map { "\($0)/\(version)" } ?? version }

    /// Whether a text is one of its names, with or without the group, in any case.
    package func isNamed(_ text: String) -> Bool {
        let parts: [Substring] = text.lowercased().parts(between: ".", maxSplits: 1)
        return ([kind.lowercased(), plural] + shortNames).contains(String(parts[0]))
            && (parts.count == 1 || String(parts[1]) == group)
    }

    /// - Throws: `notFound`, or `badRequest` if several groups have the name.
    package static func find(_ text: String, in all: [ResourceDefinition]) throws(Problem) -> ResourceDefinition {
        var found: [ResourceDefinition] = all.filter { $0.isNamed(text) }
        // A kind without a group has no longer name to tell it from the others.
        if found.contains(where: { $0.group == nil }) { found.removeAll { $0.group != nil } }
        guard let first = found.first else {
            let near: ResourceDefinition? = all.first { $0.isNamed(String(text.prefix { $0 != "." })) }
            throw Problem(
                .notFound, "no resource kind \(Validation.shown(text))",
                hint: near.map { "kind \($0.kind) has the apiVersion \($0.apiVersion($0.versions[0]))" }
                    ?? "run `hivemind resource kind ls` to list the kinds, or `hivemind resource kind create` to add one"
            )
        }
        guard found.count == 1 else {
            throw Problem(
                .badRequest, "resource kind \(Validation.shown(text)) is ambiguous",
                hint: "use one of \(found.map(\.name).joined(separator: ", "))")
        }
        return first
    }
}
