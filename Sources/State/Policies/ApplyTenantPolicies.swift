// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A change of network policies or defaults by a caller that is bound to the namespace. It cannot lift a rule of an administrator,
/// which is every rule that was not made by this command.
public enum TenantPolicyChange: Hashable, Codable, Sendable {
    case putIngress(policy: ObjectKey, spec: NetworkPolicySpec)
    case putEgress(policy: ObjectKey, spec: EgressPolicySpec)
    case setIngressDefault(namespace: String, denies: Bool)
    case setEgressDefault(namespace: String, denies: Bool)
    case remove(policy: ObjectKey)
}

enum TenantPolicyTable {
    static let statements = """
        -- Policies that a namespace token created.
        CREATE TABLE IF NOT EXISTS tenant_policies (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("tenant_policies", "namespace, name")]

    // Names for the defaults. No policy can have them.
    static let ingressDefault = "ingress default"
    static let egressDefault = "egress default"
}

/// The rules of administrators.
public struct AdministratorPolicies: Hashable, Sendable {
    /// Ingress and egress policies.
    public var policies: Set<ObjectKey> = []
    /// Namespaces that deny by default.
    public var ingressDefaults: Set<String> = []
    public var egressDefaults: Set<String> = []

    public init() {}
}

extension PolicyCaller {
    /// Whether it names only apps of this namespace.
    public func isWithin(_ namespace: String) -> Bool {
        switch self {
        case .app: true
        case .namespace(let name): name == namespace
        case .clients: false
        }
    }

    fileprivate func contains(_ other: Self) -> Bool {
        switch (self, other) {
        case (.clients(let wide), .clients(let narrow)): wide.prefix <= narrow.prefix && wide.contains(narrow.network)
        case (.app(let app, nil), .app(let name, _)): app == name
        case (.namespace, .namespace): self == other || self == .allNamespaces
        case (.clients, _), (.app, _), (.namespace, _): self == other
        }
    }
}

extension StateView {
    public func administratorPolicies() throws -> AdministratorPolicies {
        var rules = AdministratorPolicies()
        for row in try db.rows(
            """
            SELECT namespace, name FROM network_policies UNION SELECT namespace, name FROM egress_policies
            UNION SELECT namespace, ? FROM closed_namespaces UNION SELECT namespace, ? FROM egress_closed_namespaces
            EXCEPT SELECT namespace, name FROM tenant_policies
            """, [TenantPolicyTable.ingressDefault, TenantPolicyTable.egressDefault])
        {
            let key = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
            switch key.name {
            case TenantPolicyTable.ingressDefault: rules.ingressDefaults.insert(key.namespace)
            case TenantPolicyTable.egressDefault: rules.egressDefaults.insert(key.namespace)
            default: rules.policies.insert(key)
            }
        }
        return rules
    }

    /// Why a tenant cannot set the address of an external service: an administrator's policy allows calls to that name.
    public func refusal(ofTenantRedirecting service: ObjectKey) throws -> Problem? {
        let protected = try administratorPolicies().policies
        let policy = try egressPolicies(namespace: service.namespace).first { policy in
            protected.contains(policy.key) && policy.spec.to.contains { $0.place == .app(service.name, service: nil) }
        }
        return policy.map {
            Problem(
                .forbidden,
                "an administrator's egress policy `\($0.key.name)` allows calls to `\(service.name)`, so a token "
                    + "that is limited to namespace `\(service.namespace)` cannot set its address",
                hint: Applier.askAdministrator)
        }
    }
}

extension Applier {
    fileprivate static let askAdministrator = "ask an operator who is not limited to a namespace to change it"

    func changeTenantPolicy(_ change: TenantPolicyChange) throws -> Applied.Outcome {
        let protected = try StateView(db: db).administratorPolicies()
        switch change {
        case .remove(let key):
            if protected.policies.contains(key) { return Self.refused("policy `\(key)`", "delete it") }
            return try removeNetworkPolicy(NetworkPolicyChange(policy: key))
        case .setIngressDefault(let namespace, let denies):
            if !denies, protected.ingressDefaults.contains(namespace) {
                return Self.refused("the default policy of namespace `\(namespace)`", "remove it")
            }
            let outcome = try setNetworkDefault(SetNetworkDefault(namespace: namespace, denies: denies))
            if case .done(.changed) = outcome {
                try markPolicy(namespace, TenantPolicyTable.ingressDefault, isTenants: denies)
            }
            return outcome
        case .setEgressDefault(let namespace, let denies):
            if !denies, protected.egressDefaults.contains(namespace) {
                return Self.refused("the default egress policy of namespace `\(namespace)`", "remove it")
            }
            let outcome = try setEgressDefault(namespace, denies)
            if case .done(.changed) = outcome {
                try markPolicy(namespace, TenantPolicyTable.egressDefault, isTenants: denies)
            }
            return outcome
        case .putIngress(let key, let spec): return try putTenants(key, spec, beside: protected)
        case .putEgress(let key, let spec): return try putTenants(key, spec, beside: protected)
        }
    }

    /// Under an administrator's default, a tenant may still connect the apps of its namespace: that lets no outsider in.
    private func putTenants(
        _ key: ObjectKey, _ spec: NetworkPolicySpec, beside protected: AdministratorPolicies
    ) throws -> Applied.Outcome {
        let policies = try StateView(db: db).networkPolicies(namespace: key.namespace)
        if policies.contains(where: { $0.key == key && $0.spec == spec }) { return .done(.unchanged) }
        if protected.policies.contains(key) { return Self.refused("policy `\(key)`", "replace it") }
        let covering = policies.filter {
            protected.policies.contains($0.key) && $0.spec.exception == nil && $0.spec.to.overlaps(spec.to)
        }
        for caller in spec.from {
            let action = "allow `\(caller)` to call `\(spec.to)`"
            let isAllowed = covering.contains { policy in
                (policy.spec.to.port == nil || policy.spec.to.port == spec.to.port)
                    && policy.spec.from.contains { $0.contains(caller) }
            }
            if isAllowed { continue }
            if let policy = covering.first { return Self.refused("policy `\(policy.key)`", action) }
            if protected.ingressDefaults.contains(key.namespace), !caller.isWithin(key.namespace) {
                return Self.refused("the default policy of namespace `\(key.namespace)`", action)
            }
        }
        let outcome = try putNetworkPolicy(PutNetworkPolicy(policy: key, spec: spec))
        if case .done(.created) = outcome { try markPolicy(key.namespace, key.name, isTenants: true) }
        return outcome
    }

    private func putTenants(
        _ key: ObjectKey, _ spec: EgressPolicySpec, beside protected: AdministratorPolicies
    ) throws -> Applied.Outcome {
        let policies = try StateView(db: db).egressPolicies(namespace: key.namespace)
        if policies.contains(where: { $0.key == key && $0.spec == spec }) { return .done(.unchanged) }
        if protected.policies.contains(key) { return Self.refused("policy `\(key)`", "replace it") }
        let covering = policies.filter { protected.policies.contains($0.key) && $0.spec.from.overlaps(spec.from) }
        let allowed = covering.flatMap(\.spec.to)
        if !covering.isEmpty || protected.egressDefaults.contains(key.namespace) {
            for goal in spec.to
            where !allowed.contains(where: { ($0.port == nil || $0.port == goal.port) && $0.place.contains(goal.place) }
            ) {
                let rule = covering.first.map { "egress policy `\($0.key)`" }
                return Self.refused(
                    rule ?? "the default egress policy of namespace `\(key.namespace)`",
                    "allow `\(spec.from)` to call `\(goal)`")
            }
        }
        let outcome = try putEgressPolicy(key, spec)
        if case .done(.created) = outcome { try markPolicy(key.namespace, key.name, isTenants: true) }
        return outcome
    }

    private static func refused(_ rule: String, _ action: String) -> Applied.Outcome {
        .refused(
            Problem(
                .forbidden,
                "an administrator set \(rule), so a token that is limited to the namespace cannot \(action)",
                hint: askAdministrator))
    }

    /// An administrator who repeats a tenant's rule takes it over.
    /// - Parameter outcome: of the administrator's command.
    func takeOver(_ namespace: String, _ name: String, after outcome: Applied.Outcome) throws -> Applied.Outcome {
        guard case .done = outcome, try markPolicy(namespace, name, isTenants: false) else { return outcome }
        return .done(.changed)
    }

    /// Records who made a policy or default.
    /// - Returns: whether the record changed.
    @discardableResult
    func markPolicy(_ namespace: String, _ name: String, isTenants: Bool) throws -> Bool {
        try db.run(
            isTenants
                ? "INSERT OR IGNORE INTO tenant_policies VALUES (?, ?)"
                : "DELETE FROM tenant_policies WHERE namespace = ? AND name = ?", [namespace, name])
        guard db.changesCount > 0 else { return false }
        touched.policies = true
        return true
    }
}

extension PolicyTarget {
    /// At least one service belongs to both.
    fileprivate func overlaps(_ other: Self) -> Bool {
        app == other.app && (service == nil || other.service == nil || service == other.service)
    }
}
