// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Model
internal import Replication
internal import Secrets
internal import Store

/// Reads the cluster key and the credentials that backups and restores need.
struct BackupSecrets: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    /// A standalone node creates its key with its first secret or backup.
    func backupKey() async throws -> ClusterKey {
        if let key = try await backend.calls.clusterKey() { return key }
        _ = try await backend.seal.seal(Secret(""))
        guard let key = backend.seal.files.clusterKey() else {
            throw Problem(.busy, "this node does not have the cluster key yet", hint: "try again in a moment")
        }
        return key
    }

    /// The newest value of a secret. Only a voter can read it.
    func credentials(in secret: ObjectKey) async throws -> SecretBytes {
        guard let row = try await backend.state.read({ try $0.newestSecret(secret) }) else {
            throw Problem(
                .notFound, "no secret `\(secret)`",
                advice: "create it with the target's keys: \(FixAction.setBucketKeys(in: secret))"
            ).about(Problem.Subject(kind: "secret", secret))
        }
        return try SecretResponder(state: backend.state, files: backend.seal.files).open(row)
    }
}
