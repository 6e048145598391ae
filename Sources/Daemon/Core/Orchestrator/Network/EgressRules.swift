// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Whom services may call, as far as that is said of the callers. Whether they are let in there is another question. Pure.
///
/// A service calls itself. Once a policy names it or its app, or its namespace denies by default, it calls whom the policies
/// name, and the rest of its app unless a policy names the service itself: the mirror image of who is let in.
struct EgressRules: Sendable {
    /// By the apps and jobs that they are for.
    private let policies: [ObjectKey: [EgressPolicyRow]]
    private let closedNamespaces: Set<String>
    private let externals: [ObjectKey: IPAddress]
    private let administrator: AdministratorPolicies

    init(_ rules: Reachability.Rules) {
        policies = Dictionary(grouping: rules.egressPolicies) {
            $0.key.sibling($0.spec.from.app)
        }
        closedNamespaces = rules.egressClosedNamespaces
        externals = rules.externals
        administrator = rules.administratorPolicies
    }

    /// Those that say something about a service, by name.
    /// - Parameter job: whose run it is; nil for an app.
    func policies(for caller: Reachability.Member, as job: ObjectKey?) -> [EgressPolicyRow] {
        if policies.isEmpty { return [] }
        let all = (policies[caller.app] ?? []) + (job.flatMap { policies[$0] } ?? [])
        let own = all.filter { ($0.spec.from.service ?? caller.service) == caller.service }
        // Policies add up, so a tenant's policy would widen an administrator's rule. It may be older than that rule.
        let protected = own.filter { administrator.policies.contains($0.key) }
        return protected.isEmpty && !administrator.egressDefaults.contains(caller.app.namespace) ? own : protected
    }

    func isLimited(_ caller: Reachability.Member, _ policies: [EgressPolicyRow]) -> Bool {
        !policies.isEmpty || closedNamespaces.contains(caller.app.namespace)
    }

    func passage(
        from caller: Reachability.Member, as job: ObjectKey?, to callee: Reachability.Member
    ) -> Reachability.Passage {
        let policies = policies(for: caller, as: job)
        guard isLimited(caller, policies) else { return .open }
        if caller.app == callee.app,
            caller.service == callee.service || policies.allSatisfy({ $0.spec.from.service == nil })
        {
            return .open
        }
        var ports: Set<HostPort> = []
        for policy in policies {
            for goal in policy.spec.to where goal.place.names(callee, in: policy.key.namespace) {
                guard let port = goal.port else { return .open }
                ports.insert(port)
            }
        }
        return ports.isEmpty ? .refused : .ports(ports.sorted())
    }

    /// Outside of the cluster, also by names of external services that are addresses; none holds another one of the same port.
    func ranges(_ policies: [EgressPolicyRow]) -> [OutsideRange] {
        var all: [OutsideRange] = []
        for policy in policies {
            for goal in policy.spec.to {
                switch goal.place {
                case .clients(let range): all.append(OutsideRange(range: range, port: goal.port))
                case .app(let name, nil):
                    let key = policy.key.sibling(name)
                    guard let address = externals[key] else { continue }
                    all.append(OutsideRange(range: IPSubnet(address), port: goal.port))
                case .app, .namespace: continue
                }
            }
        }
        return OutsideRange.widest(all)
    }

    /// What keeps a service from all others, in words: `policy out`.
    func refusals(of caller: Reachability.Member, as job: ObjectKey?) -> [String] {
        let policies = policies(for: caller, as: job)
        if !policies.isEmpty { return policies.map { "policy `\($0.key.name)`" } }
        guard isLimited(caller, policies) else { return [] }
        return ["the default egress policy of namespace `\(caller.app.namespace)`"]
    }
}

extension PolicyCaller {
    /// - Parameter namespace: of the policy.
    fileprivate func names(_ member: Reachability.Member, in namespace: String) -> Bool {
        switch self {
        case .app(let app, let service):
            member.app == ObjectKey(namespace: namespace, name: app) && (service ?? member.service) == member.service
        case .allNamespaces: true
        case .namespace(let name): member.app.namespace == name
        case .clients: false
        }
    }
}

extension OutsideRange {
    /// Without those that lie in others of the same port, the widest first.
    static func widest(_ all: [OutsideRange]) -> [OutsideRange] {
        var kept: [OutsideRange] = []
        for item in all.sorted(by: { ($0.range.prefix, $0.range.network) < ($1.range.prefix, $1.range.network) })
        where !kept.contains(where: { $0.port == item.port && $0.range.contains(item.range.network) }) {
            kept.append(item)
        }
        return kept
    }
}
