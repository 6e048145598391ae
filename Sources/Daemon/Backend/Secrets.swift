// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import HTTPAPI
package import Model
internal import Secrets
internal import Store

/// Secrets: written and never shown.
extension NodeBackend {
    /// What is known of them but their values.
    package func secrets(namespace: String?) async throws -> ItemList<SecretView> {
        try await list { try $0.secrets(namespace: namespace) }
    }

    package func secret(_ key: ObjectKey) async throws -> SecretView {
        guard let secret = try await state.read({ try $0.secrets(namespace: key.namespace, name: key.name) }).first
        else {
            throw Problem(.notFound, "no secret `\(key)`", hint: "run `hivemind secret ls` to list the secrets")
        }
        return secret
    }

    /// A new version, which the apps that use it are given one task after the other.
    package func putSecret(_ key: ObjectKey, _ data: SecretBytes) async throws -> Written<SecretView> {
        // Before a key is made for it.
        try await core.require(.level5)
        if let present = try await present(key, data) { return present }
        // Sealing may make the key of the cluster.
        let sealed = DryRun.current == nil ? try await seal.seal(data.base64) : "unsealed"
        let (index, effect) = try await write(.putSecret(PutSecret(secret: key, sealedData: sealed)))
        log.notice("secret updated", metadata: ["secret": "\(key)", "version id": "\(index)"])
        return Written(value: try await secret(key), created: effect == .created, index: index, operation: nil)
    }

    /// The secret, when it says that already: a new version would replace the tasks of its apps for nothing. A node without the
    /// cluster's key asks one that has it.
    private func present(_ key: ObjectKey, _ data: SecretBytes) async throws -> Written<SecretView>? {
        guard let newest = try await state.read({ try $0.newestSecret(key) }), try await isContent(data, of: newest)
        else { return nil }
        var view = try await secret(key)
        view.unchanged = true
        return Written(value: view, created: false, index: newest.version, operation: nil)
    }

    func isContent(_ data: SecretBytes, of row: SecretVersionRow) async throws -> Bool {
        let responder = SecretResponder(state: state, files: seal.files)
        do {
            let known: SecretBytes = try await seal.open(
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
        let index = try await write(.deleteSecret(SecretChange(secret: key))).index
        log.notice("secret deleted", metadata: ["secret": "\(key)"])
        return index
    }
}
