// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

// Who may call whom. Policies stay when their app goes: it is guarded when it comes back.
extension Applier {
    static let closedNamespacesMax = 1_000

    func putNetworkPolicy(_ change: PutNetworkPolicy) throws -> Applied.Outcome {
        let level = try StateMachine.level(db)
        let needed: FeatureLevel = change.spec.exception == nil ? .previous : .level9
        guard level >= needed else { return .refused(LevelGap(needed, since: level, []).problem) }
        if let problem = try refusal(ofRanges: change.spec.from) { return .refused(problem) }
        let policies = try StateView(db: db).networkPolicies()
        if let known = policies.first(where: { $0.key == change.policy }) {
            return known.spec == change.spec ? .done(.unchanged) : .refused(Self.otherPolicy(change.policy))
        }
        let others = try StateView(db: db).egressPolicies(namespace: change.policy.namespace)
        guard !others.contains(where: { $0.key == change.policy }) else {
            return .refused(Self.otherPolicy(change.policy))
        }
        let counted: [NetworkPolicyRow] = policies.filter { $0.spec.exception != .upgrade }
        let own: Int = counted.count { $0.key.namespace == change.policy.namespace }
        guard try allowsAnother(.networkPolicies, used: counted.count, own: { own }) else {
            return .refused(
                Problem(
                    .conflict,
                    "limit of \(counted.count) network policies reached",
                    hint: "delete a policy, or list several callers in one policy: --from web api"))
        }
        try insertNetworkPolicy(change.policy, change.spec)
        return .done(.created)
    }

    func insertNetworkPolicy(_ key: ObjectKey, _ spec: NetworkPolicySpec) throws {
        let text: String = String(decoding: try JSON.encodeExact(spec), as: UTF8.self)
        try db.run(
            "INSERT INTO network_policies VALUES (?, ?, ?, ?, ?)",
            [key.namespace, key.name, text, version, now.milliseconds])
        touched.policies = true
    }

    /// Of either kind: no two have one name.
    func removeNetworkPolicy(_ change: NetworkPolicyChange) throws -> Applied.Outcome {
        var isFound = false
        for table in ["network_policies", "egress_policies"] {
            try db.run(
                "DELETE FROM \(table) WHERE namespace = ? AND name = ?", [change.policy.namespace, change.policy.name])
            isFound = isFound || db.changesCount > 0
        }
        guard isFound else {
            return .refused(
                Problem(
                    .notFound, "no network policy `\(change.policy)`",
                    hint: "run `hivemind network policy ls\(change.policy.namespaceFlag)` to list the policies"))
        }
        try markPolicy(change.policy.namespace, change.policy.name, isTenants: false)
        touched.policies = true
        return .done(.changed)
    }

    func setNetworkDefault(_ change: SetNetworkDefault) throws -> Applied.Outcome {
        if change.denies {
            let closed = try StateView(db: db).closedNamespaces()
            if closed.contains(change.namespace) { return .done(.unchanged) }
            guard closed.count < Self.closedNamespacesMax else { return .refused(Self.tooManyClosed(closed.count)) }
            try db.run("INSERT INTO closed_namespaces VALUES (?, ?)", [change.namespace, version])
        } else {
            try db.run("DELETE FROM closed_namespaces WHERE namespace = ?", [change.namespace])
            guard db.changesCount > 0 else { return .done(.unchanged) }
        }
        touched.policies = true
        return .done(.changed)
    }
}
