// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model
package import ResourceAPI
package import Store

package enum ResourceWrite: Sendable {
    /// Replaces the resource. Finalizers and owners stay unless the document lists them.
    case put
    /// Like `kubectl apply`: fields that others have set stay.
    case apply
    case patch
    case putStatus
    case patchStatus
}

/// The admission of a write of a resource.
extension ResourcePlanner {
    package func write(
        _ mode: ResourceWrite, _ body: JSONValue, to target: Target, if condition: Precondition = .none
    ) throws -> Decision<Resource> {
        let definition: ResourceDefinition = try definition(target.kind)
        let key: ResourceKey = try key(target, definition)
        let stored: StoredResource? = try view.resource(key)
        let old: Resource? = stored?.resource
        let title: String = "\(definition.kind) \(Validation.shown(key.name))"
        guard old != nil || mode == .put || mode == .apply else { throw missing(target, definition) }
        try check(condition, old?.version, of: title)
        guard old != nil || !definition.deleting else {
            throw Problem(
                .conflict, "cannot create \(title): its kind is being deleted",
                hint: "wait until `hivemind resource kind ls` no longer lists it, and define it again")
        }
        let document: JSONValue = try Self.bounded(body, title)
        var given: Resource = try Resource(Self.combined(mode, document, with: stored))
        try checkIdentity(of: given, key, definition, old, title)
        (given.kind, given.name, given.namespace) = (definition.kind, key.name, key.namespace)
        if given.apiVersion.isEmpty {
            given.apiVersion = old?.apiVersion ?? definition.apiVersion(definition.versions[0])
        }

        var next: Resource
        var newOwners: [StoredResource] = []
        if let old, mode == .putStatus || mode == .patchStatus {
            guard document["status"] != nil else {
                throw Problem(.invalidSpec, "the document has no `status`", hint: #"send {"status": {…}}"#)
            }
            next = old
            next.status = given.status
            next.status = try schema(for: next, definition).checked(next).status
        } else {
            next = try revised(old, to: given, definition)
            (next.owners, newOwners) = try resolvedOwners(of: next, old: old)
        }
        next = try Resource(try Self.bounded(next.json, title))
        // A deletion must be able to finish, although its timestamp has made the resource larger.
        let isShrinking: Bool = old.map { next.bytes <= $0.bytes } ?? false
        guard isShrinking || next.bytes <= Resource.bytesMax else { throw Self.tooLarge(title) }

        let applied: JSONValue? = mode == .apply ? AppliedFields.names(of: document) : stored?.applied
        // A document can name fields that are not stored, such as nulls.
        guard mode != .apply || applied?.storedBytes ?? 0 <= Resource.bytesMax else { throw Self.tooLarge(title) }
        if next == old, applied == stored?.applied { return Decision(next, .unchanged, key: key) }
        var decision: Decision<Resource> = try store(
            StoredResource(key: key, resource: next, applied: applied), replacing: old)
        decision.change?.quotaNamespace = key.namespace
        decision.require(
            ResourceRecords.definitions.requirement(definition.name, .version(definition.version)))
        try guardOwnership(&decision, newOwners: newOwners, of: old)
        // Its apps may have changed since the deletion was checked, and this write decides when they go.
        if decision.effect == .deleted { try guardDeletion(&decision) }
        return decision
    }

    /// The document that the write asks for.
    private static func combined(_ mode: ResourceWrite, _ document: JSONValue, with stored: StoredResource?)
        -> JSONValue
    {
        guard let stored, document.members != nil else { return document }
        let current: JSONValue = stored.resource.json
        switch mode {
        case .apply: return AppliedFields.merge(document, into: current, previous: stored.applied)
        case .patch, .patchStatus: return current.patched(by: document)
        case .putStatus: return document
        case .put:
            guard var members = document.members, var metadata = (document["metadata"] ?? .object([:])).members else {
                return document
            }
            for key in ["finalizers", "ownerReferences"] where metadata[key] == nil {
                metadata[key] = current["metadata"]?[key]
            }
            members["metadata"] = .object(metadata)
            return .object(members)
        }
    }

    private func checkIdentity(
        of given: Resource, _ key: ResourceKey, _ definition: ResourceDefinition, _ old: Resource?, _ title: String
    ) throws(Problem) {
        let mismatches: [(field: String, given: String, isWrong: Bool)] = [
            ("kind", given.kind, !given.kind.isEmpty && !definition.isNamed(given.kind)),
            ("metadata.name", given.name, !given.name.isEmpty && given.name != key.name),
            (
                "metadata.namespace", given.namespace ?? "",
                key.namespace != nil && (given.namespace ?? key.namespace) != key.namespace
            ),
        ]
        if let wrong = mismatches.first(where: \.isWrong) {
            throw Problem(
                .invalidSpec,
                "`\(wrong.field)` is \(Validation.shown(wrong.given)), which differs from the request for \(title)",
                hint: "use the same kind, name and namespace in the request and in the document; they cannot be changed"
            )
        }
        guard let old else {
            guard given.version > 0 else { return }
            throw Problem(
                .conflict, "\(title) does not exist, but the document has a resourceVersion",
                hint: "remove `metadata.resourceVersion` to create it")
        }
        if given.version > 0, given.version != old.version {
            throw Problem(
                .conflict, "\(title) has been modified: its resourceVersion is \(old.version), not \(given.version)",
                hint: "read the current version and apply your change to it")
        }
        if !given.uid.isEmpty, given.uid != old.uid {
            throw Problem(
                .conflict, "\(title) has another uid than the document: it was deleted and created again",
                hint: "read the current version and apply your change to it")
        }
    }

    /// Takes the fields that users set from `given`, and the others from `old`.
    private func revised(_ old: Resource?, to given: Resource, _ definition: ResourceDefinition) throws -> Resource {
        var next: Resource = given
        (next.uid, next.version, next.status) = (old?.uid ?? id, old?.version ?? 0, old?.status)
        (next.createdAt, next.deletedAt) = (old?.createdAt ?? now, old?.deletedAt)
        // Removing `orphan` by hand would delete dependents that no one has checked.
        let reserved: [String] = Cascade.allCases.compactMap(\.finalizer)
        let before: [String] = old?.finalizers ?? []
        for added in given.finalizers where !before.contains(added) {
            guard !reserved.contains(added) else {
                throw Problem(
                    .invalidSpec, "only the cluster sets the finalizer `\(added)`",
                    hint: "use `hivemind resource delete --cascade`")
            }
            guard next.deletedAt == nil else {
                throw Problem(
                    .conflict, "cannot add the finalizer \(Validation.shown(added)): \(next.title) is being deleted",
                    hint: "add finalizers before the deletion")
            }
        }
        var seen: Set<String> = []
        next.finalizers = (given.finalizers + before.filter { reserved.contains($0) }).filter {
            seen.insert($0).inserted
        }
        try next.checkMetadata()
        next = try schema(for: next, definition).checked(next)
        next.generation = (old?.generation ?? 0) + (next.content == old?.content ? 0 : 1)
        return next
    }

    private func schema(for resource: Resource, _ definition: ResourceDefinition) throws -> ResourceSchema {
        let version: String = try definition.version(of: resource)
        let stored: (document: JSONValue, isCRD: Bool) = try view.resourceSchema(of: definition, version: version)
        return try ResourceSchema(stored.document, isCRD: stored.isCRD)
    }

    private static func bounded(_ json: JSONValue, _ title: String) throws(Problem) -> JSONValue {
        do { return try json.normalized(depthMax: Resource.depthMax) } catch {
            throw Problem(.invalidSpec, "\(title) is invalid: \(error)", hint: "store such a value as a string")
        }
    }

    package static func tooLarge(_ title: String) -> Problem {
        Problem(
            .invalidSpec, "\(title) is larger than \(Resource.bytesMax >> 10) KiB",
            hint: "keep large data in a config or a volume, and name that in the resource")
    }
}

/// The three-way merge of `kubectl apply`.
enum AppliedFields {
    /// The tree of the field names that a user sets; 0 stands for any value that is not an object.
    static func names(of document: JSONValue) -> JSONValue {
        func tree(_ value: JSONValue) -> JSONValue {
            value.members.map { JSONValue.object($0.mapValues(tree)) } ?? .integer(0)
        }
        var members: [String: JSONValue] = tree(document).members ?? [:]
        let metadata: [String: JSONValue] = members["metadata"]?.members ?? [:]
        members["metadata"] = .object(
            metadata.filter { ["labels", "annotations", "finalizers", "ownerReferences"].contains($0.key) })
        return .object(members.filter { !["apiVersion", "kind", "status"].contains($0.key) })
    }

    static func merge(_ document: JSONValue, into current: JSONValue, previous: JSONValue?) -> JSONValue {
        // A document without labels removes only the labels that were applied, not those of an operator.
        let maps: JSONValue = ["metadata": ["labels": [:], "annotations": [:]]]
        return merged(merged(document, maps, nil), current, previous)
    }

    private static func merged(_ new: JSONValue, _ current: JSONValue?, _ previous: JSONValue?) -> JSONValue {
        guard let members = new.members, var result = current?.members else { return new }
        for name in (previous?.members ?? [:]).keys where members[name] == nil { result[name] = nil }
        for (name, value) in members { result[name] = merged(value, result[name], previous?[name]) }
        return .object(result)
    }
}
