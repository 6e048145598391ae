// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import Model

/// Names that lead out of the cluster.
package enum ExternalServiceRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ExternalServiceAPI.list, reads: .local) { request in
                let list = try await backend.externalServices(namespace: try request.namespaceFilter())
                return try .json(list, index: list.index)
            },
            Route(ExternalServiceAPI.put, dryRun: .supported) { request in
                let key = try request.key("service")
                let wanted = try request.json(for: ExternalServiceAPI.put)
                let written = try await backend.putExternalService(
                    key, try Problem.at("external", ExternalPlace(wanted.external)),
                    isBound: request.caller.namespace != nil)
                return try .json(
                    written.value, written.created ? .created : .ok, index: written.index,
                    version: written.value.version)
            },
            Route(ExternalServiceAPI.delete, dryRun: .supported) { request in
                APIReply(.noContent, index: try await backend.removeExternalService(try request.key("service")))
            },
        ]
    }
}
