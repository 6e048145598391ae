// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

extension RestorePlan {
    /// A replica reads its backup from the bucket itself, so the database of a copy may call the outside until it has
    /// its data. Pure.
    /// - Returns: the changes that add or delete these exceptions.
    func databaseEgress(among policies: Set<ObjectKey>) -> [Change] {
        parts.compactMap { part in
            guard record.app != nil, let database = part.database, !database.isVolumeCopy else { return nil }
            let namespace: String = part.key.namespace
            let key = ObjectKey(namespace: namespace, name: ImportDraft.policyName("load", part.key.name))
            let limit = ObjectKey(namespace: namespace, name: ImportDraft.policyName("copy", database.app))
            let isWanted: Bool =
                switch facts[part.id] {
                case .lost?, .restoring?: policies.contains(limit)
                default: false
                }
            guard isWanted != policies.contains(key) else { return nil }
            guard isWanted else { return .removeNetworkPolicy(NetworkPolicyChange(policy: key)) }
            let places: [PolicyCaller] = [.allNamespaces] + IPSubnet.everywhere.map { .clients($0) }
            let replicas: PolicyTarget = PolicyTarget(app: database.app, service: database.service)
            return .changeEgress(
                .put(policy: key, spec: EgressPolicySpec(from: replicas, to: places.map { PolicyGoal($0) })))
        }
    }
}
