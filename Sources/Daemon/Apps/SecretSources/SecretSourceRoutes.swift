// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// The routes for secrets that come from an external store.
package enum SecretSourceRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let links = SecretLinks(backend: backend)
        return [
            Route(SecretSourceAPI.link) { request in
                request.audit(action: "link")
                let key: ObjectKey = try request.secretKey()
                let source = try SecretSource(try request.json(for: SecretSourceAPI.link), by: request.caller)
                let (secret, isNew): (SecretView, Bool) = try await links.link(key, to: source)
                return try .json(secret, isNew ? .created : .ok, version: secret.version)
            },
            Route(SecretSourceAPI.unlink) { request in
                request.audit(action: "unlink")
                try await SecretStore(backend).unlinkSecret(try request.secretKey())
                return APIReply(.noContent)
            },
            Route(SecretSourceAPI.refresh) { request in
                let secret: SecretView = try await links.requestRefresh(try request.secretKey())
                return try .json(secret, version: secret.version)
            },
        ]
    }
}
