// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

/// A resource or a CRD from a user's file, with the names that address it.
package struct ResourceManifest: Hashable, Codable, Sendable {
    /// With its group, such as `Widget.example.com`.
    package var kind: String
    package var name: String
    package var namespace: String?
    package var document: JSONValue

    package var isDefinition: Bool { document["kind"]?.text == DefinitionDraft.crdKind }

    package init(_ document: JSONValue) throws(Problem) {
        let top: Fields = try Fields(document, path: "")
        let metadata: Fields = try top.object("metadata")
        kind = ResourceNames.qualified(kind: try top.required("kind"), apiVersion: try top.text("apiVersion") ?? "")
        name = try metadata.required("name")
        namespace = try metadata.text("namespace").flatMap { $0.isEmpty ? nil : $0 }
        self.document = document
        try ResourceNames.check(name)
    }

    /// Finds the faults that do not depend on the cluster's state.
    /// - Parameter draft: the definition of its kind.
    package func check(against draft: DefinitionDraft) throws(Problem) {
        var resource: Resource = try Resource(document)
        resource.status = nil
        try resource.checkMetadata()
        _ = try draft.compiled[try draft.definition.version(of: resource)]?.checked(resource)
    }
}

extension ResourceDefinition {
    /// The version that the resource's `apiVersion` names, or the default.
    package func version(of resource: Resource) throws(Problem) -> String {
        if let found = versions.first(where: { resource.apiVersion.isEmpty || apiVersion($0) == resource.apiVersion }) {
            return found
        }
        throw Problem(
            .invalidSpec, "\(resource.title) has the unknown apiVersion \(Validation.shown(resource.apiVersion))",
            hint: "use \(versions.map(apiVersion).joined(separator: " or "))")
    }
}
