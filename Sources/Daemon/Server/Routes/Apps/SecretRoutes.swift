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
            .list(SecretAPI.list) { try await SecretStore(backend).secrets(namespace: $0.namespaceFilter()) },
            .get(SecretAPI.get, version: \.version) { try await SecretStore(backend).secret($0.secretKey()) },
            .put(SecretAPI.put, version: \.version) { request in
                let key = try request.secretKey()
                let body: PutSecretRequest = try request.json(for: SecretAPI.put)
                var data: SecretBytes = try body.content()
                if body.encoding == .passwords { data = try await PasswordHashes.file(of: data) }
                return try await SecretStore(backend).putSecret(key, data)
            },
            .delete(SecretAPI.delete) { try await SecretStore(backend).deleteSecret($0.secretKey()) },
        ]
    }
}
