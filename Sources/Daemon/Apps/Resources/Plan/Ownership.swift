// SPDX-License-Identifier: Apache-2.0
package import Model
package import ResourceAPI
package import Store

/// Owners and deletion.
///
/// Deleting an owner deletes the apps below it, so a restricted caller must be allowed to delete those apps: when it
/// deletes the owner or removes its last finalizer, and when it puts them below an owner. The record
/// `resource_ownership` orders these writes.
extension ResourcePlanner {
    package func delete(_ target: Target, cascade: Cascade, if condition: Precondition = .none) throws -> Decision<
        Resource
    > {
        let stored: StoredResource = try existing(target)
        try check(condition, stored.resource.version, of: stored.resource.title)
        guard stored.resource.deletedAt == nil else { return Decision(stored.resource, .unchanged, key: stored.key) }
        var decision: Decision<Resource> = try markDeleted(stored, cascade: cascade)
        if cascade != .orphan { try guardDeletion(&decision) }
        return decision
    }

    func guardDeletion(_ decision: inout Decision<Resource>) throws {
        guard rights.isRestricted else { return }
        decision.apps += try apps(below: decision.value)
        decision.require(
            ResourceRecords.ownership.requirement(NoKey(), try ownershipCondition()))
    }

    /// Makes an existing app a dependent of a resource.
    package func own(app name: String, by target: Target, grant: StoredGrant? = nil) throws -> Decision<OwnedApp> {
        let owner: StoredResource = try existing(target)
        try Self.checkAlive(owner.resource)
        let key: ObjectKey = ObjectKey(namespace: target.namespace, name: name)
        guard let row = try view.app(key), !row.deleting else {
            throw Problem(.notFound, "no app `\(key)`", hint: "deploy the app first, in the namespace of its owner")
        }
        let owned: OwnedApp = OwnedApp(
            key, createdAt: row.createdAt, owner: owner.key.title, ownerUid: owner.resource.uid)
        let known: (app: OwnedApp, version: UInt64)? = try view.ownedApps(namespace: key.namespace).first {
            $0.app.key == key
        }
        if known?.app.withoutGrant == owned { return Decision(owned, .unchanged, key: owner.key) }
        if let other = known?.app, other.createdAt == row.createdAt {
            throw Problem(
                .conflict, "app `\(key)` already has another owner",
                hint: "end that ownership first: hivemind resource own KIND NAME --app \(key.argument) --remove")
        }
        var stored: OwnedApp = owned
        stored.grant = grant
        let items: [ChangeRecords.Item] = [
            try ResourceRecords.apps.put(key, stored, if: .unchanged(known?.version)),
            try ResourceRecords.ownership.put(NoKey(), NoValue()),
        ]
        var decision: Decision<OwnedApp> = Decision(owned, .updated, key: owner.key, items: items)
        decision.require(Self.unchanged(owner))
        if rights.isRestricted { decision.apps = [key] }
        return decision
    }

    package func disown(app name: String, by target: Target) throws -> Decision<OwnedApp> {
        let owner: StoredResource = try existing(target)
        let all: [(app: OwnedApp, version: UInt64)] = try view.ownedApps(namespace: target.namespace)
        guard let known = all.first(where: { $0.app.name == name && $0.app.ownerUid == owner.resource.uid }) else {
            throw Problem(
                .notFound, "\(owner.resource.title) does not own an app \(Validation.shown(name))",
                hint: "run `hivemind resource own \(owner.key.definition) \(owner.key.name)` to list its apps")
        }
        return Decision(
            known.app, .updated, key: owner.key,
            items: [ResourceRecords.apps.delete(known.app.key, if: .version(known.version))])
    }

    func markDeleted(_ stored: StoredResource, cascade: Cascade) throws -> Decision<Resource> {
        var next: StoredResource = stored
        next.resource.deletedAt = now
        next.resource.generation += 1
        if let finalizer = cascade.finalizer { next.resource.finalizers.append(finalizer) }
        return try store(next, replacing: stored.resource)
    }

    /// Fills in the UIDs. A new owner must exist in the same namespace, or have cluster scope.
    func resolvedOwners(of resource: Resource, old: Resource?) throws -> (all: [OwnerReference], new: [StoredResource])
    {
        var all: [OwnerReference] = []
        var new: [StoredResource] = []
        for var reference in resource.owners {
            let known: OwnerReference? = old?.owners.first { other in
                other.name == reference.name && other.kind.lowercased() == reference.kind.lowercased()
                    && [other.apiVersion, ""].contains(reference.apiVersion) && [other.uid, ""].contains(reference.uid)
            }
            if let known {
                (reference.apiVersion, reference.kind, reference.uid) = (known.apiVersion, known.kind, known.uid)
            } else {
                let owner: StoredResource = try owner(reference, of: resource)
                (reference.apiVersion, reference.kind) = (owner.resource.apiVersion, owner.resource.kind)
                reference.uid = owner.resource.uid
                new.append(owner)
            }
            if !all.contains(where: { $0.uid == reference.uid }) { all.append(reference) }
        }
        return (all, new)
    }

    func guardOwnership(_ decision: inout Decision<Resource>, newOwners: [StoredResource], of old: Resource?) throws {
        for owner in newOwners { decision.require(Self.unchanged(owner)) }
        // A new resource has no dependents.
        guard let old, !newOwners.isEmpty else { return }
        var graph: OwnerGraph = OwnerGraph()
        try graph.update(view, namespace: old.namespace)
        let below: Set<String> = graph.subtree(of: old.uid)
        if let owner = newOwners.first(where: { below.contains($0.resource.uid) }) {
            throw Problem(
                .invalidSpec, "\(owner.resource.title) cannot own \(old.title): ownership would form a cycle",
                hint: "remove one of the owner references")
        }
        if rights.isRestricted { decision.apps = try apps(below: old) }
        let condition: Precondition = try ownershipCondition()
        decision.change?.items.append(try ResourceRecords.ownership.put(NoKey(), NoValue(), if: condition))
    }

    private func owner(_ reference: OwnerReference, of resource: Resource) throws -> StoredResource {
        let kind: String = ResourceNames.qualified(kind: reference.kind, apiVersion: reference.apiVersion)
        let owner: StoredResource
        do {
            guard try resource.namespace != nil || definition(kind).scope == .cluster else {
                throw Problem(
                    .invalidSpec, "\(resource.title) has cluster scope, so its owners must have cluster scope too",
                    hint: "remove the owner reference")
            }
            owner = try existing(Target(kind: kind, namespace: resource.namespace ?? "", name: reference.name))
        } catch let problem as Problem where problem.code == .notFound {
            throw Problem(
                .notFound, "an owner of \(resource.title) does not exist: \(problem.detail)",
                hint: "create the owner first; it must be a custom resource in the same namespace or with cluster scope"
            )
        }
        guard reference.uid.isEmpty || reference.uid == owner.resource.uid else {
            throw Problem(
                .conflict, "the owner \(owner.resource.title) has another uid than the reference: it was created again",
                hint: "leave out `uid` to refer to the current one")
        }
        try Self.checkAlive(owner.resource)
        return owner
    }

    private func apps(below resource: Resource) throws -> [ObjectKey] {
        let owned: [OwnedApp] = try view.ownedApps(namespace: resource.namespace).map(\.app)
        guard !owned.isEmpty else { return [] }
        var graph: OwnerGraph = OwnerGraph()
        try graph.update(view, namespace: resource.namespace)
        let below: Set<String> = graph.subtree(of: resource.uid)
        return try owned.filter { try below.contains($0.ownerUid) && view.row(of: $0) != nil }.map(\.key)
    }

    private func ownershipCondition() throws -> Precondition {
        .unchanged(try view.version(ResourceRecords.ownership, NoKey()))
    }

    private static func unchanged(_ owner: StoredResource) -> ChangeRecords.Requirement {
        ResourceRecords.resources.requirement(owner.key, .version(owner.resource.version))
    }

    private static func checkAlive(_ owner: Resource) throws(Problem) {
        guard owner.deletedAt != nil else { return }
        throw Problem(
            .conflict, "\(owner.title) is being deleted and cannot get new dependents", hint: "choose another owner")
    }
}

/// The owners of all resources. An update parses only the resources that have changed.
struct OwnerGraph: Sendable {
    struct Node: Sendable {
        var key: ResourceKey
        var version: UInt64
        var uid: String
        var owners: [String]
        var isDeleted: Bool
        /// Set while the finalizer of this policy is on it.
        var cascade: Cascade?
    }

    /// Oldest write first.
    private(set) var nodes: [Node] = []

    /// - Parameter namespace: nil for all resources.
    mutating func update(_ view: StateView, namespace: String? = nil) throws {
        let known: [UInt64: Node] = Dictionary(nodes.map { ($0.version, $0) }, uniquingKeysWith: { $1 })
        nodes = try view.versions(ResourceRecords.resources).compactMap { (key, version) -> Node? in
            if let node = known[version], node.key == key { return node }
            guard namespace == nil || key.namespace == namespace, let resource = try view.resource(key)?.resource else {
                return nil
            }
            return Node(
                key: key, version: version, uid: resource.uid, owners: resource.owners.map(\.uid),
                isDeleted: resource.deletedAt != nil,
                cascade: Cascade.allCases.first { cascade in resource.finalizers.contains { $0 == cascade.finalizer } })
        }
    }

    /// The UIDs of a resource and of its direct and indirect dependents.
    func subtree(of uid: String) -> Set<String> {
        var dependents: [String: [String]] = [:]
        for node in nodes { for owner in node.owners { dependents[owner, default: []].append(node.uid) } }
        var found: Set<String> = []
        var open: [String] = [uid]
        while let next = open.popLast() { if found.insert(next).inserted { open += dependents[next] ?? [] } }
        return found
    }
}
