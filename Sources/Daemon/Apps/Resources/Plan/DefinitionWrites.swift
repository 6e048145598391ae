// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model
package import ResourceAPI
package import Store

/// Changes of definitions. Every stored resource has a definition and matches its schema, before and after each of them.
extension ResourcePlanner {
    private static let definitionsMax: Int = ResourceRecords.definitions.limits.perNamespace

    package func define(_ draft: DefinitionDraft, if condition: Precondition = .none) throws -> Decision<
        ResourceDefinition
    > {
        var next: ResourceDefinition = draft.definition
        let key: ResourceKey = ResourceKey(definition: next.name, namespace: nil, name: "")
        let all: [ResourceDefinition] = try view.resourceDefinitions()
        let old: ResourceDefinition? = try view.get(ResourceRecords.definitions, next.name).map(StateView.definition)
        try check(condition, old?.version, of: "definition `\(next.name)`")
        try checkNames(of: next, among: all.filter { $0.name != next.name })
        let schemas: String = draft.schemas.jsonText
        if let old {
            guard !old.deleting else {
                throw Problem(
                    .conflict, "kind \(old.kind) is being deleted",
                    hint: "run `hivemind resource ls \(old.name) -o wide` to see the finalizers that delay it")
            }
            next.version = old.version
            if next == old, try view.get(ResourceRecords.schemas, next.name)?.text == schemas {
                return Decision(old, .unchanged, key: key)
            }
            try checkResources(of: old, against: draft)
            next.version = 0
        }
        let items: [ChangeRecords.Item] = [
            try ResourceRecords.definitions.put(next.name, next, if: .unchanged(old?.version)),
            try ResourceRecords.schemas.put(next.name, draft.schemas),
        ]
        var decision: Decision<ResourceDefinition> = Decision(
            next, old == nil ? .created : .updated, key: key, items: items)
        decision.require(try noResourceWrites(next))
        decision.require(ResourceRecords.definitions.noWrites(after: try view.meta().appliedIndex))
        return decision
    }

    /// - Parameter cascades: also deletes its resources. The definition stays until the last of them is gone.
    package func undefine(_ name: String, cascades: Bool, if condition: Precondition = .none) throws -> Decision<
        ResourceDefinition
    > {
        var definition: ResourceDefinition = try view.resourceDefinition(name)
        try check(condition, definition.version, of: "definition `\(definition.name)`")
        let key: ResourceKey = ResourceKey(definition: definition.name, namespace: nil, name: "")
        let count: Int = try view.keys(ResourceRecords.resources, prefix: ResourceKey.prefix(definition.name, nil))
            .count
        guard count > 0 else {
            let items: [ChangeRecords.Item] = [
                ResourceRecords.definitions.delete(definition.name, if: .version(definition.version)),
                ResourceRecords.schemas.delete(definition.name),
            ]
            var decision: Decision<ResourceDefinition> = Decision(definition, .deleted, key: key, items: items)
            decision.require(try noResourceWrites(definition))
            return decision
        }
        if definition.deleting { return Decision(definition, .unchanged, key: key) }
        guard cascades else {
            throw Problem(
                .conflict, "kind \(definition.kind) still has \(plural(count, "resource"))",
                hint: "delete them first, or add --cascade to delete them with their dependents")
        }
        definition.deleting = true
        let item: ChangeRecords.Item = try ResourceRecords.definitions.put(
            definition.name, definition, if: .version(definition.version))
        return Decision(definition, .updated, key: key, items: [item])
    }

    private func noResourceWrites(_ definition: ResourceDefinition) throws -> ChangeRecords.Requirement {
        ResourceRecords.resources.noWrites(
            prefix: ResourceKey.prefix(definition.name, nil),
            after: try view.meta().appliedIndex)
    }

    private func checkNames(of definition: ResourceDefinition, among others: [ResourceDefinition]) throws(Problem) {
        guard others.count < Self.definitionsMax else {
            throw Problem(
                .conflict, "limit of \(Self.definitionsMax) resource kinds reached",
                hint: "delete one: hivemind resource kind rm KIND")
        }
        for other in others where other.group == definition.group {
            guard let name = ([definition.kind, definition.plural] + definition.shortNames).first(where: other.isNamed)
            else { continue }
            throw Problem(
                .conflict, "`\(name)` is already a name of `\(other.name)`",
                hint: "choose another name or another group")
        }
    }

    private func checkResources(of old: ResourceDefinition, against draft: DefinitionDraft) throws {
        let next: ResourceDefinition = draft.definition
        let stored: [StoredResource] = try view.list(
            ResourceRecords.resources, prefix: ResourceKey.prefix(old.name, nil)
        ).complete().map(StoredResource.init)
        guard stored.isEmpty || (next.scope == old.scope && next.kind == old.kind) else {
            throw Problem(
                .conflict,
                "cannot change the kind or scope of `\(old.name)`: it has \(plural(stored.count, "resource"))",
                hint: "keep the kind \(old.kind) and the scope \(old.scope.rawValue), or delete the resources first")
        }
        for resource in stored.map(\.resource) {
            do throws(Problem) { _ = try draft.compiled[try next.version(of: resource)]?.checked(resource) } catch {
                let place: String = resource.namespace.map { " in namespace `\($0)`" } ?? ""
                throw Problem(
                    .conflict,
                    "the new definition of \(old.kind) does not fit an existing resource\(place): \(error.detail)",
                    hint:
                        "first define a schema that accepts both forms and update the resources, or give a new field a default"
                )
            }
        }
    }
}
