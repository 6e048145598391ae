// SPDX-License-Identifier: Apache-2.0
package import Model
internal import ResourceAPI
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

    private static let stepsMax: Int = 64
    private var graph: OwnerGraph = OwnerGraph()

    package init() {}

    /// - Parameter id: unique for each call.
    package mutating func steps(_ view: StateView, now: Timestamp, id: String) throws -> [Step] {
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
        for node in graph.nodes where steps.count < Self.stepsMax {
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
            steps.append(
                Step(
                    change: .changeRecords(change),
                    act: isDue ? act("resource", node.key.namespace, node.key.title) : nil))
        }
        for (app, version) in apps where steps.count < Self.stepsMax {
            let owner: OwnerState = states[app.ownerUid] ?? .gone
            guard let row = try view.row(of: app), owner != .orphaning else {
                steps.append(
                    Step(
                        change: .changeRecords(
                            ChangeRecords([ResourceRecords.apps.delete(app.key, if: .version(version))]))))
                continue
            }
            guard owner != .alive, !row.deleting else { continue }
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
