// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import FeatureAPI
package import Kubernetes
internal import Model
internal import Projects

/// Who comes to apps, whom they call, and how many replicas that takes. What is there already is left alone.
package struct KubeWays: Sendable {
    let output: StatusOutput
    let client: @Sendable (_ namespace: String?) -> Client

    private static let othersMax = 10

    /// The names of the network policies that the plan gives other rules.
    package func replacedPolicies(_ plan: KubePlan) async throws -> [String] {
        var others: [String] = []
        for namespace in Set(plan.policies.map(\.namespace)) {
            let known = try await policies(namespace, plan)
            others += plan.policies.filter { policy in
                policy.namespace == namespace && known.contains { $0.name == policy.name && !Self.isSame($0, policy) }
            }.map(\.name)
        }
        return others
    }

    // MARK: - Routes

    func put(_ routes: [KubePlan.Route]) async throws {
        for route in routes {
            let answer: Answer<WebRouteView>
            // The final dot keeps the cluster domain from being added to the host.
            let rest: Substring = route.address.description.dropFirst(route.address.domain.count)
            let name: String = route.address.domain + (route.address.isShort ? "." : "") + rest
            do {
                answer = try await client(route.namespace).call(RouteAPI.put, name, body: route.spec)
            } catch var error as CLIError {
                error.message = "cannot route `\(route.address)` to `\(route.spec.app)`: \(error.message)"
                throw error
            }
            output.tell("\(answer.value.url) routes to \(answer.value.spec.targetText)")
            if let reason = answer.value.reason { output.note("note: \(reason.message)") }
            if let warning = answer.value.certificateWarning {
                output.note("note: \(warning.message); \(warning.hint ?? "")")
            }
        }
    }

    // MARK: - Autoscalers

    func putAutoscalers(_ plan: KubePlan) async throws {
        for scaler in plan.autoscalers {
            let answer = try await client(scaler.namespace).call(AppAPI.putAutoscale, scaler.app, body: scaler.rule)
            output.tell(
                "`\(scaler.app)` autoscales between \(answer.value.min) and "
                    + "\(plural(answer.value.max, "replica"))")
        }
        for sizer in plan.autosizers {
            _ = try await client(sizer.namespace).call(SizingAPI.put, sizer.app, body: sizer.rule)
            output.tell("`\(sizer.app)` is sized automatically: \(sizer.rule.summary)")
        }
    }

    // MARK: - Policies

    private func policies(_ namespace: String?, _ plan: KubePlan) async throws -> [NetworkPolicyView] {
        let there = try await client(namespace).call(NetworkPolicyAPI.list)
        return there.value.items.filter { $0.namespace == namespace ?? plan.namespace }
    }

    private static func isSame(_ known: NetworkPolicyView, _ policy: KubePlan.Policy) -> Bool {
        known.to == policy.spec.to.description && known.from == policy.spec.from.map(\.description)
    }

    func putPolicies(_ plan: KubePlan) async throws {
        for namespace in Set(plan.policies.map(\.namespace)).sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            let known = try await policies(namespace, plan), wanted = plan.policies.filter { $0.namespace == namespace }
            let names = Set((known.map(\.name)) + wanted.map(\.name))
            for policy in wanted {
                guard let old = known.first(where: { $0.name == policy.name }) else {
                    try await put(policy, as: policy.name)
                    output.tell("network policy `\(policy.name)` created")
                    continue
                }
                guard !Self.isSame(old, policy) else {
                    output.tell("network policy `\(policy.name)` is up to date")
                    continue
                }
                // Its name is free only once it is gone: another one keeps the app guarded meanwhile.
                let keeper = ObjectName.make("\(policy.name)-next", besides: names)
                try await put(policy, as: keeper)
                try await remove(policy.name, namespace)
                try await put(policy, as: policy.name)
                try await remove(keeper, namespace)
                output.tell("network policy `\(policy.name)` updated")
            }
            let apps = Set(wanted.map(\.spec.to.app))
            for other in known.filter({ other in
                !wanted.contains { $0.name == other.name }
                    && apps.contains(String(other.to.prefix { $0 != "/" && $0 != ":" }))
            }).prefix(Self.othersMax) {
                output.note(
                    "note: policy `\(other.name)` also allows connections to `\(other.to)`; to delete that policy: "
                        + "hivemind network policy rm \(other.name)\(ObjectKey.flag(namespace: namespace ?? plan.namespace))"
                )
            }
        }
        for namespace in plan.closed {
            _ = try await client(namespace).call(
                NetworkPolicyAPI.putDefault, body: NetworkDefaultRequest(default: .deny))
            output.tell(
                "namespace `\(namespace ?? plan.namespace)` denies incoming connections unless a policy allows "
                    + "them")
        }
    }

    /// Whom apps may call.
    func putLimits(_ plan: KubePlan) async throws {
        for namespace in Set(plan.limits.map(\.namespace)).sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            let there = try await client(namespace).call(NetworkPolicyAPI.listEgress)
            let known = there.value.items.filter { $0.namespace == namespace ?? plan.namespace }
            let wanted = plan.limits.filter { $0.namespace == namespace }
            let names = Set(known.map(\.name) + wanted.map(\.name))
            for limit in wanted {
                guard let old = known.first(where: { $0.name == limit.name }) else {
                    try await put(limit, as: limit.name)
                    output.tell("network policy `\(limit.name)` created")
                    continue
                }
                guard old.from != limit.spec.from.description || old.to != limit.spec.to.map(\.description) else {
                    output.tell("network policy `\(limit.name)` is up to date")
                    continue
                }
                // As with those for callers.
                let keeper = ObjectName.make("\(limit.name)-next", besides: names)
                try await put(limit, as: keeper)
                try await remove(limit.name, namespace)
                try await put(limit, as: limit.name)
                try await remove(keeper, namespace)
                output.tell("network policy `\(limit.name)` updated")
            }
        }
        for namespace in plan.egressClosed {
            _ = try await client(namespace).call(
                NetworkPolicyAPI.putDefault, body: NetworkDefaultRequest(default: .deny, egress: true))
            output.tell(
                "namespace `\(namespace ?? plan.namespace)` denies outgoing connections unless a policy allows "
                    + "them")
        }
    }

    /// Lifts a default deny where the files allow everything for the whole namespace.
    func open(_ plan: KubePlan) async throws {
        for (namespaces, isEgress) in [(plan.opened, false), (plan.egressOpened, true)] {
            for namespace in namespaces {
                let name = namespace ?? plan.namespace
                let matrix = try await client(namespace).call(NetworkPolicyAPI.matrix).value
                guard (isEgress ? matrix.egressClosedNamespaces ?? [] : matrix.closedNamespaces).contains(name) else {
                    continue
                }
                _ = try await client(namespace).call(
                    NetworkPolicyAPI.putDefault,
                    body: NetworkDefaultRequest(default: isEgress ? .allow : .private, egress: isEgress ? true : nil))
                output.tell("namespace `\(name)` \(isEgress ? "allows egress" : "is private") by default")
            }
        }
    }

    // MARK: - Names of what is outside

    func putExternals(_ plan: KubePlan) async throws {
        for external in plan.externals {
            let answer = try await client(external.namespace).call(
                ExternalServiceAPI.put, external.name,
                body: ExternalServiceRequest(external: external.place.description))
            output.tell("`\(external.name)` points to \(answer.value.external)")
        }
    }

    private func put(_ policy: KubePlan.Policy, as name: String) async throws {
        _ = try await client(policy.namespace).send(
            NetworkPolicyAPI.put, name,
            body: NetworkPolicyRequest(to: policy.spec.to.description, from: policy.spec.from.map(\.description)))
    }

    private func put(_ policy: KubePlan.Limit, as name: String) async throws {
        _ = try await client(policy.namespace).send(
            NetworkPolicyAPI.putEgress, name,
            body: EgressPolicyRequest(from: policy.spec.from.description, to: policy.spec.to.map(\.description)))
    }

    private func remove(_ name: String, _ namespace: String?) async throws {
        _ = try await client(namespace).send(NetworkPolicyAPI.delete, name)
    }
}
