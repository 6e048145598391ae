// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import HTTPTypes
internal import Model

package enum RegistryRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let registries = Registries(backend)
        return [
            .list(RegistryAPI.list) { try await registries.registryLogins(of: ImageScope($0, backend).owner) },
            // The name takes the rest of the path, as an address of a registry may contain slashes.
            .perform(RegistryAPI.put) { request in
                let registry = try await ImageScope(request, backend).stored(try RegistryName.named(request.name))
                return try await registries.putRegistryLogin(registry, request.json(for: RegistryAPI.put))
            },
            .delete(RegistryAPI.delete) { request in
                let registry = try await ImageScope(request, backend).stored(try RegistryName.named(request.name))
                return try await registries.removeRegistryLogin(registry)
            },
        ]
    }
}
