// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Idioms
package import Model
internal import Orchestrator
internal import Store

/// Network policies, and who may call whom.
package struct NetworkPolicies: Sendable {
    private static let allowAll: NetworkPolicySpec = NetworkPolicySpec(
        to: .wholeNamespace, from: [.allNamespaces], exception: .user)

    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func networkPolicies(namespace: String?, isBound: Bool = false) async throws -> ItemList<NetworkPolicyView>
    {
        try await backend.list { view in
            let reachability = try Reachability(view)
            return try view.networkPolicies(namespace: namespace).map { row in
                var policy: NetworkPolicyView = try Self.view(row, reachability, view)
                policy.from = Self.callers(of: row, isBound: isBound).map(\.description)
                return policy
            }
        }
    }

    /// - Throws: `conflict` when there is one of this name that says something else.
    package func putNetworkPolicy(
        _ key: ObjectKey, _ spec: NetworkPolicySpec, isBound: Bool
    ) async throws -> Written<NetworkPolicyView> {
        if spec.exception == nil, let open = try await serviceOfNode(spec.to, in: key.namespace) {
            throw Problem(
                .conflict,
                "service `\(open)` of app `\(spec.to.app)` uses the host network, so a network policy cannot protect "
                    + "it",
                hint: "deploy it without --network host, or protect its port with the node's firewall")
        }
        let before: Reachability = try await backend.state.read { try Reachability($0) }
        let (index, effect) = try await writePolicy(
            .putNetworkPolicy(PutNetworkPolicy(policy: key, spec: spec)),
            asTenant: isBound ? .putIngress(policy: key, spec: spec) : nil)
        let view = try await backend.state.read { view -> NetworkPolicyView? in
            guard let row = try view.networkPolicies(namespace: key.namespace).first(where: { $0.key == key }) else {
                return nil
            }
            let after = try Reachability(view)
            var policy = try Self.view(row, after, view)
            guard spec.exception == nil else { return policy }
            let lost: [String] = PolicyEffect.shutOut(
                by: row, before: before, after: after, jobs: Set(try view.jobKeys()))
            policy.shutOut = lost.nilIfEmpty
            return policy
        }
        guard let view else {
            throw Problem(.notFound, "network policy `\(key)` was deleted by another request", hint: "create it again")
        }
        return Written(value: view, created: effect == .created, index: index)
    }

    /// Also one for calls of an app.
    package func removeNetworkPolicy(_ key: ObjectKey, isBound: Bool) async throws -> UInt64 {
        try await writePolicy(
            .removeNetworkPolicy(NetworkPolicyChange(policy: key)), asTenant: isBound ? .remove(policy: key) : nil
        ).index
    }

    /// `allow` is stored as an exception for the whole namespace, and `private` removes every such exception.
    package func setNetworkDefault(
        _ namespace: String, to rule: NetworkDefaultRequest.Default, isBound: Bool
    ) async throws -> UInt64 {
        // The previous release isolates no namespaces.
        if rule == .private { try await backend.core.require(.level9) }
        let (level, policies): (FeatureLevel, [NetworkPolicyRow]) = try await backend.state.read {
            (try $0.meta().level, try $0.networkPolicies(namespace: namespace))
        }
        for row in policies where rule == .private && row.spec.to == .wholeNamespace {
            _ = try await removeNetworkPolicy(row.key, isBound: isBound)
        }
        let index: UInt64 = try await writePolicy(
            .setNetworkDefault(SetNetworkDefault(namespace: namespace, denies: rule == .deny)),
            asTenant: isBound ? .setIngressDefault(namespace: namespace, denies: rule == .deny) : nil
        ).index
        guard rule == .allow, level >= .level9, !policies.contains(where: { $0.spec == Self.allowAll }) else {
            return index
        }
        let key: ObjectKey = try await backend.state.read { try $0.freePolicyKey("default-allow", in: namespace) }
        return try await writePolicy(
            .putNetworkPolicy(PutNetworkPolicy(policy: key, spec: Self.allowAll)),
            asTenant: isBound ? .putIngress(policy: key, spec: Self.allowAll) : nil
        ).index
    }

    package func networkMatrix(namespace: String?, isBound: Bool = false) async throws -> NetworkMatrixView {
        try await backend.state.read { view in
            let reachability = try Reachability(view)
            // Nobody calls a job, and there are many that ended.
            let jobs = try view.jobKeys()
            let egressClosed = try view.egressClosedNamespaces().filter { namespace == nil || $0 == namespace }
            var matrix: NetworkMatrixView = NetworkMatrixView(
                closedNamespaces: try view.closedNamespaces().filter { namespace == nil || $0 == namespace },
                egressClosedNamespaces: egressClosed.nilIfEmpty,
                items: reachability.members.filter {
                    (namespace == nil || $0.app.namespace == namespace) && !jobs.contains($0.app)
                }.map { Self.item($0, reachability, isBound: isBound) })
            let open: [String] = try view.networkPolicies(namespace: namespace)
                .filter { $0.spec == Self.allowAll }.map(\.key.namespace)
            matrix.openNamespaces = open.isEmpty ? nil : Set(open).subtracting(matrix.closedNamespaces).sorted()
            return matrix
        }
    }

    /// Callers that are no app, service, job or schedule now: perhaps they are yet to come, perhaps misspelt.
    static func absentCallers(
        of row: NetworkPolicyRow, _ members: [Reachability.Member], _ state: StateView
    ) throws -> [String] {
        try row.spec.from.filter { try !isThere($0, in: row.key.namespace, members, state) }.map(\.description)
    }

    /// Whether anybody is meant now by what a policy names.
    static func isThere(
        _ place: PolicyCaller, in namespace: String, _ members: [Reachability.Member], _ state: StateView
    ) throws -> Bool {
        switch place {
        case .clients, .allNamespaces: return true
        case .namespace(let name): return members.contains { $0.app.namespace == name }
        case .app(let name, let service):
            let key = ObjectKey(namespace: namespace, name: name)
            if members.contains(where: { $0.app == key && (service ?? $0.service) == $0.service }) { return true }
            if try state.cron(key) != nil { return true }
            return try !state.jobs(namespace: namespace, name: name, limit: 1).isEmpty
        }
    }

    private static func view(
        _ row: NetworkPolicyRow, _ reachability: Reachability, _ state: StateView
    ) throws -> NetworkPolicyView {
        let absent: [String] =
            row.spec.exception == .upgrade ? [] : try absentCallers(of: row, reachability.members, state)
        let blocked: [String] = try PolicyEffect.blocked(by: row, reachability, state)
        var view = NetworkPolicyView(
            name: row.key.name, namespace: row.key.namespace, to: row.spec.to.description,
            from: row.spec.from.map(\.description),
            services: reachability.targets(of: row).count, absent: absent.nilIfEmpty,
            createdAt: row.createdAt, version: row.version)
        view.exception = row.spec.exception
        view.blocked = blocked.nilIfEmpty
        return view
    }

    /// An upgrade's exception lists other namespaces, whose names a token of one namespace must not learn.
    private static func callers(of row: NetworkPolicyRow, isBound: Bool) -> [PolicyCaller] {
        let isHidden: Bool =
            isBound && row.spec.exception == .upgrade
            && row.spec.from.contains { !$0.isOutside && !$0.isWithin(row.key.namespace) }
        return isHidden ? [.allNamespaces] : row.spec.from
    }

    /// The namespaces that a service without policies accepts as a whole.
    private static func namespaces(calling callee: Reachability.Member, _ reachability: Reachability, isBound: Bool)
        -> [NetworkMatrixView.Caller]
    {
        if reachability.isRestricted(callee) { return [] }
        func whole(_ namespace: String, _ port: HostPort?) -> NetworkMatrixView.Caller {
            NetworkMatrixView.Caller(namespace: namespace, app: "*", service: "*", ports: port.map { [$0.description] })
        }
        let isPlain: Bool = callee.networks == nil && callee.projectNetwork == nil
        var found: [NetworkMatrixView.Caller] = isPlain ? [whole(callee.app.namespace, nil)] : []
        for row in reachability.exceptions(for: callee) {
            for case .namespace(let name) in callers(of: row, isBound: isBound) {
                found.append(whole(name, row.spec.to.port))
            }
        }
        return found
    }

    private static func item(_ callee: Reachability.Member, _ reachability: Reachability, isBound: Bool)
        -> NetworkMatrixView.Item
    {
        let limits = reachability.egressRefusals(of: callee)
        let namespaces: [NetworkMatrixView.Caller] = namespaces(calling: callee, reachability, isBound: isBound)
        return NetworkMatrixView.Item(
            namespace: callee.app.namespace, app: callee.app.name, service: callee.service,
            callers: reachability.callers(of: callee).map { callers in
                let whole: Set<String> = Set(namespaces.filter { $0.ports == nil }.map(\.namespace))
                let rest = callers.filter { !whole.contains($0.caller.app.namespace) }
                return namespaces + others(rest.map { ($0.caller, $0.passage) }, than: callee)
            },
            clients: reachability.clients(of: callee)?.map(\.text), refusedBy: reachability.refusals(of: callee),
            calls: reachability.goals(of: callee).map { others($0.map { ($0.callee, $0.passage) }, than: callee) },
            reaches: reachability.ranges(of: callee)?.map(\.text), limitedBy: limits.isEmpty ? nil : limits)
    }

    private static func others(
        _ members: [(member: Reachability.Member, passage: Reachability.Passage)], than own: Reachability.Member
    ) -> [NetworkMatrixView.Caller] {
        members.filter { $0.member.app != own.app || $0.member.service != own.service }.map { member, passage in
            var ports: [String]?
            if case .ports(let list) = passage { ports = list.map(\.description) }
            return NetworkMatrixView.Caller(
                namespace: member.app.namespace, app: member.app.name, service: member.service, ports: ports)
        }
    }
}
