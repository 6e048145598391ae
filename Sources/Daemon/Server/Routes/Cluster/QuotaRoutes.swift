// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import Model
internal import Store

/// How much namespaces may have. The name of the path is that of the namespace.
package enum QuotaRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let quotas = Quotas(backend)
        return [
            .list(QuotaAPI.list) { try await quotas.quotas(namespace: $0.namespaceFilter()) },
            .get(QuotaAPI.get) { try await quotas.quota(of: $0.quotaNamespace()) },
            .put(QuotaAPI.put) { request in
                let namespace = try request.quotaNamespace()
                let limits = try request.json(for: QuotaAPI.put)
                try limits.validate()
                return try await quotas.putQuota(namespace, limits)
            },
            .delete(QuotaAPI.delete) {
                try await backend.write(.removeQuota(QuotaChange(namespace: $0.quotaNamespace()))).index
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
