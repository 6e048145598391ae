// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import BaseText
package import Compose
internal import FoundationEssentials
internal import Kubernetes
internal import Model
package import ResourceAPI

/// Writes CRDs and resources, for `resource apply` and for `import kube`.
package struct ResourceApplier: Sendable {
    package struct Applied: Sendable {
        /// Such as `website/blog`.
        package var name: String
        /// `created`, `configured` or `unchanged`.
        package var outcome: String
        package var json: JSONValue
        package var warnings: [String]

        package init(name: String, outcome: String, json: JSONValue, warnings: [String] = []) {
            (self.name, self.outcome, self.json, self.warnings) = (name, outcome, json, warnings)
        }
    }

    private let client: @Sendable (_ namespace: String?) -> Client

    package init(client: @escaping @Sendable (_ namespace: String?) -> Client) { self.client = client }

    /// The cluster's kinds, if the documents may have objects of them.
    package static func definitions(for documents: [Value], _ client: Client) async throws -> [ResourceDefinition] {
        guard KubeResources.needsDefinitions(documents) else { return [] }
        return try await client.call(ResourceAPI.definitions, query: [("consistency", "linearizable")]).value.items
    }

    /// Rejects the manifests before the first write if one of them would fail.
    package func check(_ manifests: [ResourceManifest]) async throws {
        let dryRun: Client.Query = DryRun.current == nil ? [("dry_run", "true")] : []
        var drafts: [DefinitionDraft] = []
        for manifest in manifests where manifest.isDefinition {
            let draft: DefinitionDraft = try Self.draft(manifest.document)
            drafts.append(draft)
            _ = try await client(nil).send(
                ResourceAPI.define, draft.definition.name, query: dryRun, body: .bytes(manifest.document.bytes))
        }
        var earlier: Set<String> = []
        var created: Set<DryRunView.Item> = []
        for manifest in manifests where !manifest.isDefinition {
            defer { earlier.insert(manifest.name) }
            let draft: DefinitionDraft? = drafts.last { $0.definition.isNamed(manifest.kind) }
            if let draft {
                do throws(Problem) { try manifest.check(against: draft) } catch { throw CLIError.local(error) }
            }
            let owners: [JSONValue] = manifest.document.member(["metadata", "ownerReferences"]).elements
            do {
                let reply: APIReply = try await send(manifest, dryRun)
                let view: DryRunView? = try? JSON.decode(DryRunView.self, from: Data(reply.body))
                created.formUnion((view?.changes ?? []).filter { $0.change == "created" })
            } catch let error as CLIError {
                // Its kind, its schema or its owner may come with these files.
                let awaitsOwner: Bool = owners.contains { earlier.contains($0["name"]?.text ?? "") }
                let awaitsKind: Bool = draft != nil && (error.exit == .notFound || error.exit == .usage)
                guard awaitsKind || (awaitsOwner && error.exit == .notFound) else { throw error }
                // The first resources of a new kind count too.
                guard error.exit == .notFound, owners.isEmpty, draft?.definition.scope == .namespaced else { continue }
                let namespace: String = client(manifest.namespace).namespace ?? ObjectKey.defaultNamespace
                created.insert(
                    DryRunView.Item(kind: manifest.kind, namespace: namespace, name: manifest.name, change: "created"))
            }
        }
        try await checkQuotas(for: created)
    }

    /// Each dry run counts only its own resource.
    private func checkQuotas(for created: Set<DryRunView.Item>) async throws {
        for namespace in Set(created.compactMap(\.namespace)).sorted() {
            let count: Int64 = Int64(created.count(where: { $0.namespace == namespace }))
            guard count > 1 else { continue }
            let quota: QuotaView = try await client(namespace).call(QuotaAPI.get, namespace).value
            guard let row = quota.stored?.first(where: { $0.kind == StoredKind.resources.rawValue }),
                let limit = row.limit, row.used + count > limit
            else { continue }
            throw CLIError(
                .conflict,
                "the quota of namespace `\(namespace)` for custom resources is \(limit): it uses \(row.used), and the "
                    + "documents need \(count) more; nothing was applied",
                hint: "delete some, or ask an admin to raise the limit: "
                    + "hivemind quota set \(namespace) --resources \(row.used + count)")
        }
    }

    package func apply(_ manifest: ResourceManifest) async throws -> Applied {
        if manifest.isDefinition { return try await define(manifest.document) }
        let reply: APIReply = try await send(manifest, [])
        let json: JSONValue = try reply.document()
        return Applied(name: json.reference, outcome: reply.outcome, json: json)
    }

    /// - Throws: `DryRun.Ended` in a dry run.
    package func define(_ document: JSONValue) async throws -> Applied {
        let definition: ResourceDefinition = try Self.draft(document).definition
        let reply: APIReply = try await client(nil).send(
            ResourceAPI.define, definition.name, body: .bytes(document.bytes))
        if reply == DryRun.reply { throw DryRun.Ended() }
        return Applied(
            name: "definition/\(definition.name)", outcome: reply.outcome, json: try reply.document(),
            warnings: definition.warnings)
    }

    package static func draft(_ document: JSONValue) throws(CLIError) -> DefinitionDraft {
        do throws(Problem) { return try DefinitionDraft(document) } catch { throw CLIError.local(error) }
    }

    private func send(_ manifest: ResourceManifest, _ query: Client.Query) async throws -> APIReply {
        try await client(manifest.namespace).send(
            ResourceAPI.put, manifest.kind, manifest.name, query: [("apply", "true")] + query,
            body: .bytes(manifest.document.bytes))
    }
}

extension APIReply {
    package func document() throws(CLIError) -> JSONValue {
        guard let json = JSONValue(parsing: String(utf8: body)) else {
            throw CLIError(
                .general, "the daemon's response is not JSON", hint: "compare versions with `hivemind version`")
        }
        return json
    }

    /// What a write did, in the words of kubectl.
    package var outcome: String {
        let change: String = headers[ResourceAPI.changeHeader] ?? "updated"
        return change == "updated" ? "configured" : change
    }
}

extension JSONValue {
    package var bytes: [UInt8] { Array(jsonText.utf8) }

    /// `website/blog`, for a resource.
    package var reference: String {
        "\((self["kind"]?.text ?? "").lowercased())/\(member(["metadata", "name"]).plainText)"
    }
}
