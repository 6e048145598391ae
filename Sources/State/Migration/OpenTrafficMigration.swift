// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Level 9 isolates Compose projects and namespaces, and closes the ports of services on internal networks.
extension Applier {
    /// Stores an exception for each of these that was open, so that running apps keep their traffic.
    func keepOpenTraffic() throws {
        let view: StateView = StateView(db: db)
        let (jobs, closed): (Set<ObjectKey>, [String]) = (try view.jobKeys(), try view.closedNamespaces())
        let policies: [NetworkPolicyRow] = try view.networkPolicies()
        let guarded: [ObjectKey: [NetworkPolicyRow]] = Dictionary(grouping: policies) {
            $0.key.sibling($0.spec.to.app)
        }
        var opened: Set<ObjectKey> = []
        let callers: [PolicyCaller] = try namespacesInUse()

        func keep(_ target: PolicyTarget, from callers: [PolicyCaller], as name: String, in namespace: String) throws {
            let key: ObjectKey = try view.freePolicyKey(name, in: namespace)
            try insertNetworkPolicy(key, NetworkPolicySpec(to: target, from: callers, exception: .upgrade))
            // The team of a namespace may close it.
            try markPolicy(namespace, key.name, isTenants: true)
        }

        for service in try view.services() where service.spec.isInCluster && !jobs.contains(service.app) {
            let (app, namespace): (String, String) = (service.app.name, service.app.namespace)
            if service.spec.confined == true, !service.spec.ports.isEmpty {
                try keep(
                    PolicyTarget(app: app, service: service.name), from: IPSubnet.everywhere.map { .clients($0) },
                    as: "ports-\(app)-\(service.name)", in: namespace)
            }
            let hasPolicy: Bool = guarded[service.app, default: []].contains {
                ($0.spec.to.service ?? service.name) == service.name
            }
            let hasNetworks: Bool = service.spec.networks != nil || service.spec.standalone?.isOpen == false
            if hasPolicy || hasNetworks || closed.contains(namespace) || RunOf(service.spec) != nil { continue }
            let isProject: Bool = service.spec.projectNetwork != nil
            let target: PolicyTarget = isProject ? PolicyTarget(app: app) : .wholeNamespace
            // Other apps stay open to their own namespace.
            if !isProject, callers == [.namespace(namespace)] { continue }
            guard opened.insert(ObjectKey(namespace: namespace, name: target.app)).inserted else { continue }
            try keep(target, from: callers, as: isProject ? "open-\(app)" : "open-namespace", in: namespace)
        }
        // The level itself changes the rules of every node.
        touched.policies = true
    }

    /// Namespaces that come later had no traffic to keep.
    private func namespacesInUse() throws -> [PolicyCaller] {
        let sql: String =
            "SELECT namespace FROM apps UNION SELECT namespace FROM crons UNION SELECT namespace FROM jobs"
        let names: [String] = try db.rows(sql).map { $0.text("namespace") }
        return names.count > NetworkPolicySpec.callersMax ? [.allNamespaces] : names.map { .namespace($0) }
    }
}
