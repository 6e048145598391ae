// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Holds back new tasks while tasks that have not ended fill the quota of their namespace.
///
/// A quota admits a spec once. Without this gate, every restart or update would add tasks beside those that are slow to stop.
enum QuotaGate {
    /// Removes the tasks that must wait from `creations`.
    /// - Returns: the reason, when a service cannot start any task.
    static func trim(_ creations: inout [Rollout.Creation], of app: ObjectKey, _ state: StateView) throws -> Reason? {
        guard !creations.isEmpty, let quota = try state.storageLimits(of: app.namespace), quota.limitsTasks else {
            return nil
        }
        var use = try state.use(of: app.namespace)
        var reason: Reason?
        var kept: [Rollout.Creation] = []
        for var creation in creations {
            let name = ReleaseCommand.service(ofTask: creation.service.name) ?? creation.service.name
            guard let index = use.services.firstIndex(where: { $0.app == app.name && $0.name == name }) else {
                kept.append(creation)
                continue
            }
            var group = NamespaceUse.Group(tasks: creation.count, of: creation.service.spec)
            let count = quota.startable(group, for: index, in: use)
            guard count > 0 else {
                reason = Reason(
                    .waiting,
                    "the quota of namespace `\(app.namespace)` is full: new tasks of service `\(name)` "
                        + "start when its old tasks have stopped",
                    hint: "hivemind quota info \(app.namespace)")
                continue
            }
            // Tasks for given nodes or volumes are not cut to a number: the first ones might never find a place.
            if creation.nodes == nil, creation.replicas.isEmpty { creation.count = count }
            group.tasks = creation.count
            use.services[index].running.append(group)
            kept.append(creation)
        }
        creations = kept
        return reason
    }
}
