// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import Model
package import ResourceAPI
package import Store

/// Decides a write from one snapshot of the state.
///
/// The command that it returns requires that everything it has read is unchanged. If the state machine rejects the
/// command with `preconditionFailed`, the caller decides again from a newer snapshot.
package struct ResourcePlanner {
    /// The limits of the caller. Its role is checked before.
    package struct Rights: Hashable, Sendable {
        /// It is bound to the namespace of the request.
        package var isBound: Bool
        /// There may be apps in its namespace that it cannot delete.
        package var isRestricted: Bool

        package static let all: Rights = Rights(isBound: false, isRestricted: false)

        package init(isBound: Bool, isRestricted: Bool) {
            self.isBound = isBound
            self.isRestricted = isRestricted
        }
    }

    /// A resource, as a request names it.
    package struct Target: Hashable, Sendable {
        package var kind: String
        /// Ignored for a kind with cluster scope.
        package var namespace: String
        package var name: String

        package init(kind: String, namespace: String, name: String) {
            self.kind = kind
            self.namespace = namespace
            self.name = name
        }
    }

    let view: StateView
    let now: Timestamp
    /// Unique. It becomes the UID of a new resource and the name of the entry in the history.
    let id: String
    let rights: Rights

    package init(_ view: StateView, now: Timestamp, id: String, rights: Rights = .all) {
        self.view = view
        self.now = now
        self.id = id
        self.rights = rights
    }

    /// - Throws: `forbidden` if a bound caller names a kind with cluster scope.
    package func definition(_ kind: String) throws -> ResourceDefinition {
        let definition: ResourceDefinition = try view.resourceDefinition(kind)
        guard definition.scope == .cluster, rights.isBound else { return definition }
        throw Problem(
            .forbidden, "kind \(definition.kind) has cluster scope, but the caller is limited to a namespace",
            hint: "ask an admin for a token without --namespace")
    }

    package func existing(_ target: Target) throws -> StoredResource {
        let definition: ResourceDefinition = try definition(target.kind)
        guard let stored = try view.resource(try key(target, definition)) else { throw missing(target, definition) }
        return stored
    }

    func key(_ target: Target, _ definition: ResourceDefinition) throws -> ResourceKey {
        try ResourceNames.check(target.name)
        return ResourceKey(
            definition: definition.name, namespace: definition.scope == .cluster ? nil : target.namespace,
            name: target.name)
    }

    func missing(_ target: Target, _ definition: ResourceDefinition) -> Problem {
        let place: String = definition.scope == .cluster ? "" : " in namespace `\(target.namespace)`"
        return Problem(
            .notFound, "no \(definition.kind) \(Validation.shown(target.name))\(place)",
            hint: "run `hivemind resource ls \(definition.name)` to list them")
    }

    /// `If-Match` and `If-None-Match`.
    func check(_ condition: Precondition, _ version: UInt64?, of title: String) throws(Problem) {
        guard condition != .none, condition != (version.map { Precondition.version($0) } ?? .absent) else { return }
        throw Problem(
            .preconditionFailed, version.map { "\(title) exists with version \($0)" } ?? "\(title) does not exist",
            hint: "read the current version and apply your change to it")
    }

    /// Stores a resource, or removes it if its deletion has no finalizers left, and adds the change to the history.
    func store(_ next: StoredResource, replacing old: Resource?) throws -> Decision<Resource> {
        let isGone: Bool = next.resource.deletedAt != nil && next.resource.finalizers.isEmpty
        var resource: Resource = next.resource
        resource.version = 0
        var entry: [String: JSONValue] = ["object": resource.json]
        let type: WatchEvent.Kind = isGone ? .deleted : old == nil ? .added : .modified
        entry["type"] = .text(type.rawValue)
        entry["previousLabels"] = old.map { JSONValue.object($0.labels.mapValues { JSONValue.text($0) }) }
        let condition: Precondition = .unchanged(old?.version)
        let item: ChangeRecords.Item =
            try isGone
            ? ResourceRecords.resources.delete(next.key, if: condition)
            : ResourceRecords.resources.put(next.key, (resource, next.applied), if: condition)
        let history = try ResourceWatch.appending(.object(entry), as: ResourceChangeKey(resource: next.key, id: id))
        var decision: Decision<Resource> = Decision(
            resource, isGone ? .deleted : old == nil ? .created : .updated, key: next.key)
        decision.change = ChangeRecords([item] + history)
        return decision
    }
}

/// The outcome of a write, and the command that brings it about.
package struct Decision<Value: Sendable>: Sendable {
    package enum Effect: String, Sendable { case created, updated, unchanged, deleted }

    /// The object after the write. Its version is the index of the command.
    package var value: Value
    package var effect: Effect
    /// Nil if there is nothing to write.
    package var change: ChangeRecords?
    /// The apps that the write may lead to delete. The caller must be allowed to delete each of them directly.
    package var apps: [ObjectKey] = []
    /// Names the object in dry runs and in the audit log.
    package var key: ResourceKey

    init(_ value: Value, _ effect: Effect, key: ResourceKey, items: [ChangeRecords.Item] = []) {
        self.value = value
        self.effect = effect
        self.key = key
        change = items.isEmpty ? nil : ChangeRecords(items)
    }

    mutating func require(_ requirement: ChangeRecords.Requirement) {
        let known: [ChangeRecords.Requirement] = change?.requirements ?? []
        change?.requirements = known + [requirement]
    }
}
