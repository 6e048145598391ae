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
            .list(RegistryAPI.list) { request in
                let scope = try ImageScope(request, backend)
                var list = try await registries.registryLogins()
                if scope.isExact { list.items.removeAll { $0.namespace != scope.owner } }
                return list
            },
            // The name takes the rest of the path, as an address of a registry may contain slashes.
            .perform(RegistryAPI.put) { request in
                let scope = try ImageScope(request, backend)
                let registry = scope.audited(try scope.stored(RegistryName.named(request.name), of: scope.owner))
                return try await request.caller.storingImages {
                    try await registries.putRegistryLogin(registry, request.json(for: RegistryAPI.put))
                }
            },
            .delete(RegistryAPI.delete) { request in
                let scope = try ImageScope(request, backend), name = try RegistryName.named(request.name)
                try await backend.catchUp()
                let isOwn = try await scope.hasLogin(for: name) || scope.isExact
                return try await registries.removeRegistryLogin(
                    scope.audited(try scope.stored(name, of: isOwn ? scope.owner : nil)))
            },
        ]
    }
}
