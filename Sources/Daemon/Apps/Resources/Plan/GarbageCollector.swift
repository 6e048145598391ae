// SPDX-License-Identifier: Apache-2.0
package import Model
package import ResourceAPI
package import Store

/// Decides what to delete after an owner or a definition was deleted.
///
/// It keeps no progress: each step follows from the state and is conditional on what it changes. So a new leader
/// continues the work, and a step of an old leader is either still right or rejected.
package struct GarbageCollector: Sendable {
    package struct Step: Sendable {
        package var change: Change
        /// The audit record, if the step deletes something.
        package var act: Act?
    }

    private enum OwnerState { case alive, orphaning, waiting, gone }

    /// For each namespace in one call, so that a large deletion does not delay those of other namespaces.
    private static let stepsMax: Int = 64
    private var graph: OwnerGraph = OwnerGraph()

    package init() {}

    /// Whether these writes may have changed the steps.
    package static func isAffected(by touched: Touched, _ view: StateView) throws -> Bool {
        let kinds = [ResourceRecords.definitions.kind, ResourceRecords.resources.kind, ResourceRecords.apps.kind]
        return try touched.records.contains { kinds.contains($0.kind) }
            || touched.events.contains { event in
                try event.kind == .app
                    && view.version(ResourceRecords.apps, ObjectKey(namespace: event.namespace, name: event.name))
                        != nil
            }
    }

    /// - Parameters:
    ///   - id: unique for each call.
    ///   - mayDelete: whether the caller that gave an app its owner may still delete it. If not, only the ownership ends.
    package mutating func steps(
        _ view: StateView, now: Timestamp, id: String, mayDelete: (OwnedApp) throws -> Bool = { _ in true }
    ) throws -> [Step] {
        try graph.update(view)
        let planner: ResourcePlanner = ResourcePlanner(view, now: now, id: id)
        let apps: [(app: OwnedApp, version: UInt64)] = try view.ownedApps(namespace: nil)
        let deleted: [String] = try view.resourceDefinitions().filter(\.deleting).map(\.name)
        let owning: Set<String> = Set(graph.nodes.flatMap(\.owners) + apps.map(\.app.ownerUid))
        var states: [String: OwnerState] = [:]
        for node in graph.nodes {
            states[node.uid] = node.cascade == .orphan ? .orphaning : node.cascade == .foreground ? .waiting : .alive
        }
        func act(_ kind: String, _ namespace: String?, _ name: String) -> Act {
            Act(at: now, actor: "garbage-collector", what: "delete", kind: kind, namespace: namespace ?? "", name: name)
        }

        var steps: [Step] = []
        var counts: [String?: Int] = [:]
        for node in graph.nodes where counts[node.key.namespace, default: 0] < Self.stepsMax {
            let owners: [OwnerState] = node.owners.map { states[$0] ?? .gone }
            let isKept: Bool = owners.isEmpty || owners.contains(.alive) || owners.contains(.orphaning)
            let isDue: Bool = !node.isDeleted && (!isKept || deleted.contains(node.key.definition))
            let losesOwners: Bool = isKept && owners.contains { $0 != .alive }
            let isReleased: Bool = node.cascade != nil && !owning.contains(node.uid)
            guard isDue || losesOwners || isReleased, let stored = try view.resource(node.key) else { continue }
            var next: StoredResource = stored
            if losesOwners { next.resource.owners.removeAll { states[$0.uid] != .alive } }
            if isReleased { next.resource.finalizers.removeAll { $0 == node.cascade?.finalizer } }
            let decision: Decision<Resource> =
                try isDue
                ? planner.markDeleted(stored, cascade: owners.contains(.waiting) ? .foreground : .background)
                : planner.store(next, replacing: stored.resource)
            guard let change = decision.change else { continue }
            counts[node.key.namespace, default: 0] += 1
            steps.append(
                Step(
                    change: .changeRecords(change),
                    act: isDue ? act("resource", node.key.namespace, node.key.title) : nil))
        }
        for (app, version) in apps where counts[app.namespace, default: 0] < Self.stepsMax {
            let owner: OwnerState = states[app.ownerUid] ?? .gone
            guard let row = try view.row(of: app), owner != .orphaning,
                try owner == .alive || row.deleting || mayDelete(app)
            else {
                counts[app.namespace, default: 0] += 1
                steps.append(
                    Step(
                        change: .changeRecords(
                            ChangeRecords([ResourceRecords.apps.delete(app.key, if: .version(version))]))))
                continue
            }
            guard owner != .alive, !row.deleting else { continue }
            counts[app.namespace, default: 0] += 1
            let change: AppChange = AppChange(app: app.key, condition: .version(row.version))
            steps.append(Step(change: .deleteApp(change), act: act("app", app.namespace, app.name)))
        }
        for name in deleted where !graph.nodes.contains(where: { $0.key.definition == name }) {
            if let change = try planner.undefine(name, cascades: true).change {
                steps.append(Step(change: .changeRecords(change)))
            }
        }
        return steps
    }
}
