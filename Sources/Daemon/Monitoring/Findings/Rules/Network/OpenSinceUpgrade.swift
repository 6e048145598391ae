// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports each exception that the upgrade to feature level 9 stored, while it still opens something.
enum OpenSinceUpgrade {
    static func find(_ facts: Facts) throws -> [Finding] {
        let rows: [NetworkPolicyRow] = try facts.state.networkPolicies(namespace: facts.visibleNamespace).filter {
            $0.spec.exception == .upgrade
        }
        guard !rows.isEmpty else { return [] }
        let reachability: Reachability = try Reachability(facts.state)
        return rows.compactMap { (row: NetworkPolicyRow) -> Finding? in
            let isPorts: Bool = row.spec.from.contains(where: \.isOutside)
            guard reachability.targets(of: row).contains(where: { isPorts || !reachability.isRestricted($0) }) else {
                return nil
            }
            let (fault, fix): (String, String) = words(row, isPorts: isPorts)
            return Finding(
                "open_since_upgrade", Finding.Object("policy", row.key), "\(fault), as before the upgrade to 0.6.0",
                severity: .warning, fix: "\(fix), then delete this exception",
                command: "hivemind network policy rm \(row.key.name) --namespace \(row.key.namespace) --yes")
        }
    }

    private static func words(_ row: NetworkPolicyRow, isPorts: Bool) -> (fault: String, fix: String) {
        if isPorts {
            return (
                "`\(row.spec.to)` is only on internal networks, but publishes its ports",
                "if clients need the ports, add a network that is not internal"
            )
        }
        let allow: String = "allow the calls that it needs with `network policy create --exception`"
        if row.spec.to == .wholeNamespace {
            return ("namespace `\(row.key.namespace)` accepts calls from other namespaces", allow)
        }
        return ("project `\(row.spec.to)` accepts calls from other apps", "\(allow) or a shared network")
    }
}
