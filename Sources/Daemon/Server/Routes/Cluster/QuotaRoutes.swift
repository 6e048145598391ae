// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import Model

/// How much namespaces may have. The name of the path is that of the namespace.
package enum QuotaRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(QuotaAPI.list, reads: .local) { request in
                let list = try await backend.quotas(namespace: try request.namespaceFilter())
                return try .json(list, index: list.index)
            },
            Route(QuotaAPI.get, reads: .linearizable) { request in
                let namespace = try request.quotaNamespace()
                let index = await backend.appliedIndex()
                return try .json(try await backend.quota(of: namespace), index: index)
            },
            Route(QuotaAPI.put, dryRun: .supported) { request in
                let namespace = try request.quotaNamespace()
                let limits = try request.json(for: QuotaAPI.put)
                try limits.validate()
                let written = try await backend.putQuota(namespace, limits)
                return try .json(written.value, written.created ? .created : .ok, index: written.index)
            },
            Route(QuotaAPI.delete, dryRun: .supported) { request in
                APIReply(.noContent, index: try await backend.removeQuota(of: try request.quotaNamespace()))
            },
        ]
    }
}

extension APIRequest {
    /// Whoever is bound to a namespace sees the quota of that one.
    fileprivate func quotaNamespace() throws(Problem) -> String {
        try Problem.at("name", Validation.name(name, kind: "namespace"))
        guard isVisible(name) else {
            throw Problem(
                .forbidden,
                "\(caller) is limited to another namespace and may not access the quota of "
                    + "\(Validation.shown(name))",
                hint: "request the quota of your own namespace")
        }
        return name
    }
}
