// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import Model
internal import Store

/// Names that lead out of the cluster.
package enum ExternalServiceRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let services = ExternalServices(backend)
        return [
            .list(ExternalServiceAPI.list) { try await services.externalServices(namespace: $0.namespaceFilter()) },
            .put(ExternalServiceAPI.put, version: \.version) { request in
                let key = try request.key("service")
                let wanted = try request.json(for: ExternalServiceAPI.put)
                return try await services.putExternalService(
                    key, Problem.at("external", ExternalPlace(wanted.external)),
                    isBound: request.caller.namespace != nil)
            },
            .delete(ExternalServiceAPI.delete) { request in
                try await backend.write(.removeExternalService(ExternalServiceChange(service: request.key("service"))))
                    .index
            },
        ]
    }
}
