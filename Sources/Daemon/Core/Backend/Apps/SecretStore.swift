// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import HTTPAPI
package import Model
internal import Secrets
package import Store

/// Secrets: written and never shown.
package struct SecretStore: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// What is known of them but their values.
    package func secrets(namespace: String?) async throws -> ItemList<SecretView> {
        try await backend.list { try $0.secretsWithSources(namespace: namespace) }
    }

    package func secret(_ key: ObjectKey) async throws -> SecretView {
        let found: [SecretView] = try await backend.state.read {
            try $0.secretsWithSources(namespace: key.namespace, name: key.name)
        }
        guard let secret: SecretView = found.first else {
            throw Problem(
                .notFound, "no secret `\(key)`",
                hint: "run `hivemind secret ls\(key.namespaceFlag)` to list the secrets"
            )
            .about(Problem.Subject(kind: "secret", key))
        }
        return secret
    }

    /// A new version, which the apps that use it are given one task after the other.
    package func putSecret(_ key: ObjectKey, _ data: SecretBytes) async throws -> Written<SecretView> {
        if let present = try await present(key, data) { return present }
        return try await writeSecret(key, data, source: nil)
    }

    /// - Parameter source: see `PutSecret.source`.
    package func writeSecret(_ key: ObjectKey, _ data: SecretBytes, source: ChangeRecords?) async throws
        -> Written<SecretView>
    {
        // Sealing may make the key of the cluster.
        let sealed = DryRun.current == nil ? try await backend.seal.seal(data.base64) : "unsealed"
        var change = PutSecret(secret: key, sealedData: sealed)
        change.source = source
        let (index, effect) = try await backend.write(.putSecret(change))
        backend.log.notice("secret updated", metadata: ["secret": "\(key)", "version id": "\(index)"])
        return Written(value: try await secret(key), created: effect == .created, index: index, operation: nil)
    }

    /// The secret, when it says that already: a new version would replace the tasks of its apps for nothing. A node without the
    /// cluster's key asks one that has it.
    private func present(_ key: ObjectKey, _ data: SecretBytes) async throws -> Written<SecretView>? {
        guard try await secret(key, has: data) else { return nil }
        var view = try await secret(key)
        // A value that a user sets is never overwritten by a refresh.
        if view.source != nil { try await unlinkSecret(key) }
        (view.source, view.unchanged) = (nil, true)
        return Written(value: view, created: false, index: view.version, operation: nil)
    }

    /// Whether the newest version has this value.
    package func secret(_ key: ObjectKey, has data: SecretBytes) async throws -> Bool {
        guard let newest = try await backend.state.read({ try $0.newestSecret(key) }) else { return false }
        return try await isContent(data, of: newest)
    }

    /// Checks that the caller may give the secret a new value. Its external store decides that value too.
    package func permit(toChangeSecret key: ObjectKey) async throws {
        try await backend.permit(.putSecret(PutSecret(secret: key, sealedData: "")))
    }

    /// Stops the refreshes from an external store, if there are any.
    package func unlinkSecret(_ key: ObjectKey) async throws {
        try await backend.catchUp()
        guard try await secret(key).source != nil else { return }
        try await permit(toChangeSecret: key)
        try await backend.write(.records([SecretSourceView.records.delete(key)]))
    }

    package func isContent(_ data: SecretBytes, of row: SecretVersionRow) async throws -> Bool {
        let responder = SecretResponder(state: backend.state, files: backend.seal.files)
        do {
            let known: SecretBytes = try await backend.seal.open(
                SealCall.secret(SecretCall(secret: row.key, version: row.version, candidate: data)), result: \.secret,
                here: { try responder.open(row) })
            return known == data
        } catch is ClusterSeal.Fault {
            // Nobody opens it, as after a restore with another key: it is written anew.
            return false
        }
    }

    /// - Throws: `conflict` while an app uses it.
    package func deleteSecret(_ key: ObjectKey) async throws -> UInt64 {
        let index = try await backend.write(.deleteSecret(SecretChange(secret: key))).index
        backend.log.notice("secret deleted", metadata: ["secret": "\(key)"])
        return index
    }
}

extension StateView {
    fileprivate func secretsWithSources(namespace: String?, name: String? = nil) throws -> [SecretView] {
        let prefix = namespace.map { "\($0)/\(name ?? "")" } ?? ""
        let sources = try list(SecretSourceView.records, prefix: prefix).byKey
        return try secrets(namespace: namespace, name: name).map { plain -> SecretView in
            var secret: SecretView = plain
            let key = ObjectKey(namespace: secret.namespace, name: secret.name)
            secret.source = sources[key]?.value
            return secret
        }
    }
}
