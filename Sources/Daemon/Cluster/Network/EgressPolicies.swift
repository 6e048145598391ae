// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
package import Model
internal import Orchestrator
internal import Store

/// Whom apps may call.
extension NetworkPolicies {
    package func egressPolicies(namespace: String?) async throws -> ItemList<EgressPolicyView> {
        try await backend.list { view in
            let reachability = try Reachability(view)
            return try view.egressPolicies(namespace: namespace).map { try Self.view($0, reachability, view) }
        }
    }

    /// - Parameter isBound: the caller is bound to the namespace.
    /// - Throws: `conflict` when there is one of this name that says something else; `forbidden` when it would widen an
    ///   administrator's rule.
    package func putEgressPolicy(_ key: ObjectKey, _ spec: EgressPolicySpec, isBound: Bool) async throws -> Written<
        EgressPolicyView
    > {
        if let open = try await serviceOfNode(spec.from, in: key.namespace) {
            throw Problem(
                .conflict,
                "service `\(open)` of app `\(spec.from.app)` uses the host network, so an egress policy cannot "
                    + "restrict it",
                hint: "deploy it without --network host")
        }
        let named: ExternalServiceRow? = try await backend.state.read { view in
            for case .app(let name, nil) in spec.to.map(\.place) {
                let external = try view.externalService(key.sibling(name))
                if case .name? = external?.place.host { return external }
            }
            return nil
        }
        if let named {
            throw Problem(
                .conflict,
                "external service `\(named.key.name)` points to the host name \(named.place), whose "
                    + "addresses can change",
                hint: "specify its address range instead, for example --to 192.0.2.0/24:443")
        }
        let (index, effect) = try await writePolicy(
            .changeEgress(.put(policy: key, spec: spec)), asTenant: isBound ? .putEgress(policy: key, spec: spec) : nil)
        let view = try await backend.state.read { view -> EgressPolicyView? in
            guard let row = try view.egressPolicies(namespace: key.namespace).first(where: { $0.key == key }) else {
                return nil
            }
            return try Self.view(row, try Reachability(view), view)
        }
        guard let view else {
            throw Problem(.notFound, "network policy `\(key)` was deleted by another request", hint: "create it again")
        }
        return Written(value: view, created: effect == .created, index: index)
    }

    package func setEgressDefault(_ namespace: String, denies: Bool, isBound: Bool) async throws -> UInt64 {
        try await writePolicy(
            .changeEgress(.setDefault(namespace: namespace, denies: denies)),
            asTenant: isBound ? .setEgressDefault(namespace: namespace, denies: denies) : nil
        ).index
    }

    func writePolicy(
        _ change: Change, asTenant tenants: TenantPolicyChange?
    ) async throws -> (index: UInt64, effect: Applied.Effect) {
        try await backend.write(tenants.map { Change.changeTenantPolicy($0) } ?? change)
    }

    /// Policies are about containers with addresses of their own.
    /// - Returns: a service that has none, among those that a policy means.
    func serviceOfNode(_ target: PolicyTarget, in namespace: String) async throws -> String? {
        try await backend.state.read { try $0.services(namespace: namespace, app: target.app) }.first {
            !$0.removed && $0.spec.options?.network == .host && (target.service ?? $0.name) == $0.name
        }?.name
    }

    private static func view(
        _ row: EgressPolicyRow, _ reachability: Reachability, _ state: StateView
    ) throws -> EgressPolicyView {
        let namespace = row.key.namespace
        let absent: [String] = try row.spec.to.filter { goal in
            if case .app(let name, nil) = goal.place,
                case .address? = try state.externalService(ObjectKey(namespace: namespace, name: name))?.place.host
            {
                return false
            }
            return try !isThere(goal.place, in: namespace, reachability.members, state)
        }.map(\.description)
        return EgressPolicyView(
            name: row.key.name, namespace: namespace, from: row.spec.from.description,
            to: row.spec.to.map(\.description),
            services: reachability.members.count { member in
                member.app.namespace == namespace && reachability.egressPolicies(for: member).contains(row)
            }, absent: absent.isEmpty ? nil : absent, createdAt: row.createdAt, version: row.version)
    }
}

extension OutsideRange {
    /// `10.0.0.0/8`, `10.0.0.0/8 to 80/tcp`
    package var text: String { port.map { "\(range) to \($0)" } ?? "\(range)" }
}
