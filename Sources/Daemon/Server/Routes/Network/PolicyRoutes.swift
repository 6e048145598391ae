// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import Model

/// Who may call whom, and whom apps may call.
package enum PolicyRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(NetworkPolicyAPI.list, reads: .local) { request in
                let list = try await backend.networkPolicies(namespace: try request.namespaceFilter())
                return try .json(list, index: list.index)
            },
            Route(NetworkPolicyAPI.put, dryRun: .supported) { request in
                let key = try request.key("policy")
                let wanted = try request.json(for: NetworkPolicyAPI.put)
                let written = try await backend.putNetworkPolicy(
                    key, try NetworkPolicySpec(to: wanted.to, from: wanted.from),
                    isBound: request.caller.namespace != nil)
                return try .json(
                    written.value, written.created ? .created : .ok, index: written.index,
                    version: written.value.version)
            },
            Route(NetworkPolicyAPI.delete, dryRun: .supported) { request in
                APIReply(
                    .noContent,
                    index: try await backend.removeNetworkPolicy(
                        try request.key("policy"), isBound: request.caller.namespace != nil))
            },
            Route(NetworkPolicyAPI.listEgress, reads: .local) { request in
                let list = try await backend.egressPolicies(namespace: try request.namespaceFilter())
                return try .json(list, index: list.index)
            },
            Route(NetworkPolicyAPI.putEgress, dryRun: .supported) { request in
                let key = try request.key("policy")
                let wanted = try request.json(for: NetworkPolicyAPI.putEgress)
                let written = try await backend.putEgressPolicy(
                    key, try EgressPolicySpec(from: wanted.from, to: wanted.to),
                    isBound: request.caller.namespace != nil)
                return try .json(
                    written.value, written.created ? .created : .ok, index: written.index,
                    version: written.value.version)
            },
            Route(NetworkPolicyAPI.matrix, reads: .local) { request in
                let matrix = try await backend.networkMatrix(namespace: try request.namespaceFilter())
                return try .json(
                    matrix.hiding { !request.isVisible($0) }, index: await backend.appliedIndex())
            },
            Route(NetworkPolicyAPI.putDefault, dryRun: .supported) { request in
                let wanted = try request.json(for: NetworkPolicyAPI.putDefault)
                let namespace = try request.namespaceFilter() ?? ObjectKey.defaultNamespace
                let denies = wanted.default == .deny
                let index: UInt64
                if wanted.egress == true {
                    index = try await backend.setEgressDefault(
                        namespace, denies: denies, isBound: request.caller.namespace != nil)
                } else {
                    index = try await backend.setNetworkDefault(
                        namespace, denies: denies, isBound: request.caller.namespace != nil)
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
