// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
package import ClusterAdmin
internal import Control
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// Nodes, and this one in particular.
package enum NodeRoutes {
    package static func routes(_ backend: NodeBackend, status: NodeStatus, why: Why) -> [Route] {
        let nodes = Nodes(backend)
        return [
            .list(NodeAPI.list) { try await nodes.nodes(visibleIn: $0.caller.namespace) },
            .get(NodeAPI.get) { try await nodes.node($0.names["id"] ?? "", visibleIn: $0.caller.namespace) },
            .perform(NodeAPI.patch, dryRun: .supported) { request in
                let patch = try request.json(for: NodeAPI.patch)
                // Choosing who votes takes more rights than moving tasks.
                if patch.role != nil { try request.permit(.write, .membership) }
                return try await nodes.patchNode(request.names["id"] ?? "", patch)
            },
            Route(NodeAPI.planRebalance, reads: .linearizable) { request in
                try await rebalance(request, backend, begins: false)
            },
            Route(NodeAPI.rebalance, dryRun: .supported) { request in
                try await rebalance(request, backend, begins: true)
            },
            .list(SystemAPI.controllerFailures) { request in
                let index = backend.appliedIndex
                let namespace = try request.caller.namespace ?? request.namespaceFilter()
                let failures = try await backend.controllers.failures(in: namespace, asking: backend.calls)
                return ItemList(items: failures, index: index)
            },
            .get(SystemAPI.why, reads: .local) { request in
                let kind = request.names["kind"] ?? ""
                if kind == "node" { try permitAllNamespaces(request) }
                let key = ObjectKey(
                    namespace: try request.namespace(),
                    name: request.names["id"] ?? "")
                return try await why.why(kind: kind, key, for: request.caller)
            },
            .delete(NodeAPI.delete) { try await nodes.removeNode($0.names["id"] ?? "") },
            Route(SystemAPI.status, reads: .local) { try await reply($0, status) },
            Route(ManagerAPI.systemInfo, reads: .local) { try await reply($0, status) },
        ]
    }

    private static func reply(_ request: APIRequest, _ node: NodeStatus) async throws -> JSONReply<StatusView> {
        let status = try await node.status(visibleIn: request.caller.namespace)
        return try .json(status, index: status.appliedIndex)
    }

    /// For answers that tell about the tasks of all namespaces.
    private static func permitAllNamespaces(_ request: APIRequest) throws(Problem) {
        guard let own = request.caller.namespace else { return }
        throw Problem(
            .forbidden,
            "\(request.caller) is limited to namespace `\(own)`, but this request covers the tasks of all "
                + "namespaces",
            hint: "use a token that was created without --namespace")
    }

    private static func rebalance(_ request: APIRequest, _ backend: NodeBackend, begins: Bool) async throws
        -> JSONReply<RebalanceView>
    {
        if begins { try request.permit(.write, .node) }
        try permitAllNamespaces(request)
        let view = try await Tasks(backend).rebalance(
            namespace: try request.namespaceFilter(), app: try request.app(), begins: begins)
        return try .json(view, begins ? .accepted : .ok, index: backend.appliedIndex)
    }
}
