// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model

package enum RegistryRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(RegistryAPI.list, reads: .local) { request in
                let list = try await backend.registryLogins(of: try await ImageScope(request, backend).owner)
                return try .json(list, index: list.index)
            },
            // The name takes the rest of the path, as an address of a registry may contain slashes.
            Route(RegistryAPI.put) { request in
                let registry = try await ImageScope(request, backend).stored(try RegistryName.named(request.name))
                let login = try await backend.putRegistryLogin(
                    registry, try request.json(for: RegistryAPI.put))
                return try .json(login, index: await backend.appliedIndex())
            },
            Route(RegistryAPI.delete, dryRun: .supported) { request in
                let registry = try await ImageScope(request, backend).stored(try RegistryName.named(request.name))
                return APIReply(.noContent, index: try await backend.removeRegistryLogin(registry))
            },
        ]
    }
}
