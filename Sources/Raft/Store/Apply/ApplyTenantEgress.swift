// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A change of egress rules by a caller that is bound to the namespace. It cannot lift a rule of an administrator, which is every
/// rule that was not made by this command.
public enum TenantEgressChange: Hashable, Codable, Sendable {
    case put(policy: ObjectKey, spec: EgressPolicySpec)
    case setDefault(namespace: String, denies: Bool)
    /// A policy of either direction.
    case remove(policy: ObjectKey)
}

enum TenantEgressTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS tenant_egress_rules (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("tenant_egress_rules", "namespace, name")]
}

/// The egress rules of administrators. They are empty below feature level 6, where the author of a rule is not known.
public struct AdministratorEgress: Hashable, Sendable {
    public var policies: Set<ObjectKey> = []
    /// Namespaces that deny egress by default.
    public var defaults: Set<String> = []

    public init() {}
}

extension StateView {
    public func administratorEgress() throws -> AdministratorEgress {
        var rules = AdministratorEgress()
        guard try StateMachine.level(db) >= .level6 else { return rules }
        for row in try db.rows(
            """
            SELECT namespace, name FROM egress_policies UNION SELECT namespace, '' FROM egress_closed_namespaces
            EXCEPT SELECT namespace, name FROM tenant_egress_rules
            """)
        {
            let key = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
            if key.name.isEmpty { rules.defaults.insert(key.namespace) } else { rules.policies.insert(key) }
        }
        return rules
    }

    /// Why a tenant cannot set the address of an external service: an administrator's policy allows calls to that name.
    public func refusal(ofTenantRedirecting service: ObjectKey) throws -> Problem? {
        let protected = try administratorEgress().policies
        let policy = try egressPolicies(namespace: service.namespace).first { policy in
            protected.contains(policy.key) && policy.spec.to.contains { $0.place == .app(service.name, service: nil) }
        }
        return policy.map {
            Problem(
                .forbidden,
                "an administrator's egress policy `\($0.key.name)` allows calls to `\(service.name)`, "
                    + "so a token that is bound to namespace `\(service.namespace)` cannot set its address",
                hint: Applier.askAdministrator)
        }
    }
}

extension Applier {
    fileprivate static let askAdministrator = "ask an operator who is not bound to a namespace to change it"

    func changeTenantEgress(_ change: TenantEgressChange) throws -> Applied.Outcome {
        let level = try StateMachine.level(db)
        guard level >= .level6 else { return .refused(LevelGap(.level6, since: level, []).problem) }
        let protected = try StateView(db: db).administratorEgress()
        func refused(_ rule: String, _ action: String) -> Applied.Outcome {
            .refused(
                Problem(
                    .forbidden,
                    "an administrator set \(rule), so a token that is bound to the namespace cannot \(action)",
                    hint: Self.askAdministrator))
        }
        switch change {
        case .remove(let key):
            if protected.policies.contains(key) { return refused("egress policy `\(key)`", "delete it") }
            return try removeNetworkPolicy(NetworkPolicyChange(policy: key))
        case .setDefault(let namespace, let denies):
            if !denies, protected.defaults.contains(namespace) {
                return refused("the egress default of namespace `\(namespace)`", "lift it")
            }
            let outcome = try setEgressDefault(namespace, denies)
            if case .done(.changed) = outcome { try markEgressRule(namespace, "", isTenants: denies) }
            return outcome
        case .put(let key, let spec):
            let policies = try StateView(db: db).egressPolicies(namespace: key.namespace)
            if let known = policies.first(where: { $0.key == key }) {
                if known.spec == spec { return .done(.unchanged) }
                if protected.policies.contains(key) { return refused("egress policy `\(key)`", "replace it") }
            }
            let covering = policies.filter { protected.policies.contains($0.key) && $0.spec.overlaps(spec) }
            if !covering.isEmpty || protected.defaults.contains(key.namespace),
                let goal = spec.to.first(where: { goal in !covering.contains { $0.spec.allows(goal) } })
            {
                let rule = covering.first.map { "egress policy `\($0.key)`" }
                return refused(
                    rule ?? "the egress default of namespace `\(key.namespace)`",
                    "allow `\(spec.from)` to call `\(goal)`")
            }
            let outcome = try putEgressPolicy(key, spec)
            if case .done(.created) = outcome { try markEgressRule(key.namespace, key.name, isTenants: true) }
            return outcome
        }
    }

    /// Records who made an egress rule. Does nothing below feature level 6.
    /// - Parameter name: of the policy; empty for the namespace's default.
    /// - Returns: whether the record changed.
    @discardableResult
    func markEgressRule(_ namespace: String, _ name: String, isTenants: Bool) throws -> Bool {
        guard try StateMachine.level(db) >= .level6 else { return false }
        try db.run(
            isTenants
                ? "INSERT OR IGNORE INTO tenant_egress_rules VALUES (?, ?)"
                : "DELETE FROM tenant_egress_rules WHERE namespace = ? AND name = ?", [namespace, name])
        guard db.changesCount > 0 else { return false }
        touched.policies = true
        return true
    }
}

extension EgressPolicySpec {
    /// Both apply to at least one service.
    fileprivate func overlaps(_ other: Self) -> Bool {
        from.app == other.from.app
            && (from.service == nil || other.from.service == nil || from.service == other.from.service)
    }

    fileprivate func allows(_ goal: PolicyGoal) -> Bool {
        to.contains { own in
            guard own.port == nil || own.port == goal.port else { return false }
            switch (own.place, goal.place) {
            case (.clients(let wide), .clients(let narrow)):
                return wide.prefix <= narrow.prefix && wide.contains(narrow.network)
            case (.app(let app, nil), .app(let other, _)): return app == other
            default: return own.place == goal.place
            }
        }
    }
}
