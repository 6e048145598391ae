// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Store

/// Effects of a network policy that its author may not expect.
enum PolicyEffect {
    /// Named callers that share no network with any service of the target. A policy cannot admit them.
    static func blocked(by row: NetworkPolicyRow, _ reachability: Reachability, _ state: StateView) throws -> [String] {
        let targets: [Reachability.Member] = reachability.targets(of: row)
        guard row.spec.exception == nil, !targets.isEmpty,
            targets.allSatisfy({ $0.networks != nil && reachability.exceptions(for: $0).isEmpty })
        else { return [] }
        let networks: Set<String> = Set(targets.flatMap { $0.networks ?? [] })
        let namespace: String = row.key.namespace
        return try row.spec.from.filter { caller in
            switch caller {
            case .namespace(let name): return name != namespace
            case .app(let name, let service):
                let key = ObjectKey(namespace: namespace, name: name)
                var joined: [[String]] = reachability.members
                    .filter { $0.app == key && (service ?? $0.service) == $0.service }.map(\.joinedNetworks)
                if let cron = try state.cron(key) {
                    joined.append(cron.spec.service.joinedNetworks ?? [])
                } else if let job = try state.jobs(namespace: namespace, name: name, limit: 1).first {
                    joined += reachability.members.filter { $0.app == job.key }.map(\.joinedNetworks)
                }
                return !joined.isEmpty && joined.allSatisfy(networks.isDisjoint(with:))
            default: return false
            }
        }.map(\.description)
    }

    /// Services of the policy's namespace that could connect to its target before, and cannot now.
    static func shutOut(by row: NetworkPolicyRow, before: Reachability, after: Reachability, jobs: Set<ObjectKey>)
        -> [String]
    {
        let targets: [Reachability.Member] = after.targets(of: row)
        return after.members.filter { caller in
            caller.app.namespace == row.key.namespace && !jobs.contains(caller.app)
                && targets.contains { target in
                    before.passage(from: caller, to: target) != .refused
                        && after.passage(from: caller, to: target) == .refused
                }
        }.map { $0.app.name == $0.service ? $0.service : "\($0.app.name)/\($0.service)" }
    }
}
