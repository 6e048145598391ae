// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import Model

/// Who may call whom, and whom apps may call.
package enum PolicyRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let policies = NetworkPolicies(backend)
        return [
            .list(NetworkPolicyAPI.list) {
                try await policies.networkPolicies(namespace: $0.namespaceFilter(), isBound: $0.caller.namespace != nil)
            },
            .put(NetworkPolicyAPI.put, version: \.version) { request in
                let key = try request.key("policy")
                let wanted = try request.json(for: NetworkPolicyAPI.put)
                let spec: NetworkPolicySpec = try NetworkPolicySpec(
                    to: wanted.to, from: wanted.from, isException: wanted.exception == true)
                return try await policies.putNetworkPolicy(key, spec, isBound: request.caller.namespace != nil)
            },
            .delete(NetworkPolicyAPI.delete) { request in
                try await policies.removeNetworkPolicy(request.key("policy"), isBound: request.caller.namespace != nil)
            },
            .list(NetworkPolicyAPI.listEgress) { try await policies.egressPolicies(namespace: $0.namespaceFilter()) },
            .put(NetworkPolicyAPI.putEgress, version: \.version) { request in
                let key = try request.key("policy")
                let wanted = try request.json(for: NetworkPolicyAPI.putEgress)
                return try await policies.putEgressPolicy(
                    key, EgressPolicySpec(from: wanted.from, to: wanted.to), isBound: request.caller.namespace != nil)
            },
            .get(NetworkPolicyAPI.matrix, reads: .local) { request in
                let matrix = try await policies.networkMatrix(
                    namespace: try request.namespaceFilter(), isBound: request.caller.namespace != nil)
                return matrix.hiding { !request.isVisible($0) }
            },
            Route(NetworkPolicyAPI.putDefault, dryRun: .supported) { request in
                let wanted = try request.json(for: NetworkPolicyAPI.putDefault)
                let namespace = try request.namespace()
                let index: UInt64
                if wanted.egress == true {
                    guard wanted.default != .private else {
                        throw Problem(
                            .badRequest, "`private` applies only to incoming connections",
                            hint: "use `allow` or `deny` for outgoing connections"
                        ).at("default")
                    }
                    index = try await policies.setEgressDefault(
                        namespace, denies: wanted.default == .deny, isBound: request.caller.namespace != nil)
                } else {
                    index = try await policies.setNetworkDefault(
                        namespace, to: wanted.default, isBound: request.caller.namespace != nil)
                }
                return try .json(wanted, index: index)
            },
        ]
    }
}

extension NetworkMatrixView {
    /// Whoever is bound to a namespace can let another one in, and learns nothing by that of what runs there.
    func hiding(_ isHidden: (_ namespace: String) -> Bool) -> Self {
        func hidden(_ callers: [Caller]?) -> [Caller]? {
            var seen: Set<Caller> = []
            return callers?.map { caller in
                guard isHidden(caller.namespace) else { return caller }
                return Caller(namespace: caller.namespace, app: "*", service: "*", ports: caller.ports)
            }.filter { seen.insert($0).inserted }
        }
        var matrix = self
        for index in items.indices {
            matrix.items[index].callers = hidden(items[index].callers)
            matrix.items[index].calls = hidden(items[index].calls)
        }
        return matrix
    }
}
