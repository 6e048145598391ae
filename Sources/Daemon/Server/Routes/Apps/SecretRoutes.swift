// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// What is written here is never answered.
package enum SecretRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(SecretAPI.list, reads: .local) { request in
                let list = try await SecretStore(backend).secrets(namespace: try request.namespaceFilter())
                return try .json(list, index: list.index)
            },
            Route(SecretAPI.get, reads: .linearizable) { request in
                let key = try request.secretKey()
                let index = await backend.appliedIndex()
                let secret = try await SecretStore(backend).secret(key)
                return try .json(secret, index: index, version: secret.version)
            },
            Route(SecretAPI.put, dryRun: .supported) { request in
                let key = try request.secretKey()
                let body: PutSecretRequest = try request.json(for: SecretAPI.put)
                var data: SecretBytes = try body.content()
                if body.encoding == .passwords { data = try await PasswordHashes.file(of: data) }
                let written = try await SecretStore(backend).putSecret(key, data)
                return try .json(
                    written.value, written.created ? .created : .ok, index: written.index,
                    version: written.value.version)
            },
            Route(SecretAPI.delete, dryRun: .supported) { request in
                APIReply(.noContent, index: try await SecretStore(backend).deleteSecret(try request.secretKey()))
            },
        ]
    }
}
