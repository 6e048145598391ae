// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

// Whom apps may call. Policies stay when their app goes, as those for its callers do.
extension Applier {
    func changeEgress(_ change: EgressChange) throws -> Applied.Outcome {
        switch change {
        case .put(let key, let spec): try takeOver(key.namespace, key.name, after: try putEgressPolicy(key, spec))
        case .setDefault(let namespace, let denies):
            try takeOver(namespace, TenantPolicyTable.egressDefault, after: try setEgressDefault(namespace, denies))
        }
    }

    func putEgressPolicy(_ key: ObjectKey, _ spec: EgressPolicySpec) throws -> Applied.Outcome {
        if let problem = try refusal(ofRanges: spec.to.map(\.place)) { return .refused(problem) }
        let policies = try StateView(db: db).egressPolicies()
        if let known = policies.first(where: { $0.key == key }) {
            return known.spec == spec ? .done(.unchanged) : .refused(Self.otherPolicy(key))
        }
        let others = try StateView(db: db).networkPolicies(namespace: key.namespace)
        guard !others.contains(where: { $0.key == key }) else { return .refused(Self.otherPolicy(key)) }
        let own: Int = policies.count { $0.key.namespace == key.namespace }
        guard try allowsAnother(.egressPolicies, used: policies.count, own: { own }) else {
            return .refused(
                Problem(
                    .conflict,
                    "limit of \(policies.count) egress policies reached",
                    hint: "delete a policy, or list several destinations in one policy: --to db cache"))
        }
        try db.run(
            "INSERT INTO egress_policies VALUES (?, ?, ?, ?, ?)",
            [
                key.namespace, key.name, String(decoding: try JSON.encodeExact(spec), as: UTF8.self), version,
                now.milliseconds,
            ])
        touched.policies = true
        return .done(.created)
    }

    func setEgressDefault(_ namespace: String, _ denies: Bool) throws -> Applied.Outcome {
        let closed = try StateView(db: db).egressClosedNamespaces()
        guard closed.contains(namespace) != denies else { return .done(.unchanged) }
        if denies {
            guard closed.count < Self.closedNamespacesMax else {
                return .refused(Self.tooManyClosed(closed.count, flag: " --egress"))
            }
            try db.run("INSERT INTO egress_closed_namespaces VALUES (?, ?)", [namespace, version])
        } else {
            try db.run("DELETE FROM egress_closed_namespaces WHERE namespace = ?", [namespace])
        }
        touched.policies = true
        return .done(.changed)
    }

    // MARK: What both kinds of policies are refused for

    /// Addresses of containers are given anew all the time, and those of services are never seen on the way.
    func refusal(ofRanges places: [PolicyCaller]) throws -> Problem? {
        let ranges = try StateMachine.meta(db).ranges
        for case .clients(.v4(let range)) in places {
            for own in [ranges.containers, ranges.virtual]
            where own.contains(range.network) && range.prefix >= own.prefix {
                return Problem(
                    .invalidSpec,
                    "a policy cannot use \(range): these are container addresses, which change",
                    hint: "specify the app, or namespace:NAME, instead")
            }
        }
        return nil
    }

    static func otherPolicy(_ key: ObjectKey) -> Problem {
        Problem(
            .conflict,
            "policy `\(key)` already exists with different rules",
            hint: "choose another name (policies are additive), or delete the existing policy: "
                + "hivemind network policy delete \(key.argument)")
    }

    /// Anybody may name a namespace that has nothing yet.
    static func tooManyClosed(_ count: Int, flag: String = "") -> Problem {
        Problem(
            .conflict,
            "limit of \(count) default-deny namespaces reached",
            hint: "reset the default of an unused namespace: hivemind network policy default "
                + "allow\(flag) --namespace NAME")
    }
}
