// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import Crypto
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import OfflineTools
internal import Replication
internal import Secrets
internal import Store

/// An admin has entered the recovery code, so it exists outside the cluster.
struct RecoveryConfirmation: Hashable, Codable, Sendable {
    static let records: RecordType<NoKey, RecoveryConfirmation> = RecordType(
        "recovery_confirmation", coding: .snakeCase)

    var at: Timestamp
    var by: String
    var fingerprint: String

    static func fingerprint(of key: ClusterKey) -> String {
        Hexadecimal.text(Array(SHA256.hash(data: Array("confirmation \(key.recoveryCode)".utf8)).prefix(16)))
    }

    /// `admin restore --new-authority` keeps the record, but replaces the key.
    /// - Parameter key: nil on a node that does not have it.
    static func current(in view: StateView, key: ClusterKey?) throws -> RecoveryConfirmation? {
        guard let stored = try view.get(records)?.value else { return nil }
        return key.map(fingerprint) ?? stored.fingerprint == stored.fingerprint ? stored : nil
    }
}

/// Shows and confirms the recovery code, which is the cluster key.
struct RecoveryCodeRoutes: Sendable {
    let backend: NodeBackend

    var routes: [Route] {
        [
            Route(RecoveryCodeAPI.get, reads: .linearizable) { _ in try .json(try await view()) },
            Route(RecoveryCodeAPI.show) { request in
                request.audit(action: "show-recovery-code")
                try Authorization.require(.secret, of: request.caller, to: "see the recovery code")
                guard request.caller.session == nil else {
                    throw Problem(
                        .forbidden, "a single sign-on session may not see the recovery code, which would outlast it",
                        hint: "run `hivemind cluster recovery-code show` on a voter, or with an admin token")
                }
                let code: String = try await key().recoveryCode
                var view: RecoveryCodeView = try await view()
                view.recoveryCode = code
                return try .json(view)
            },
            Route(RecoveryCodeAPI.confirm) { request in
                request.audit(action: "confirm-recovery-code")
                try await confirm(try request.json(for: RecoveryCodeAPI.confirm).recoveryCode, by: request.caller)
                return try .json(try await view())
            },
        ]
    }

    private func view() async throws -> RecoveryCodeView {
        let key: ClusterKey? = backend.seal.files.clusterKey()
        let found: RecoveryConfirmation? = try await backend.state.read {
            try RecoveryConfirmation.current(in: $0, key: key)
        }
        return RecoveryCodeView(confirmedAt: found?.at, confirmedBy: found?.by)
    }

    private func confirm(_ code: Secret, by caller: Caller) async throws {
        let given: ClusterKey = try Problem.at("recovery_code", ClusterKey.parse(recoveryCode: code.text))
        let fingerprint: String = RecoveryConfirmation.fingerprint(of: try await key())
        guard RecoveryConfirmation.fingerprint(of: given) == fingerprint else {
            throw Problem(
                .conflict, "this is not the recovery code of this cluster",
                advice: "run `\(FixAction(.showRecoveryCode))`, and store the code that it prints"
            ).at("recovery_code")
        }
        let record = RecoveryConfirmation(at: Clock.now(), by: caller.name, fingerprint: fingerprint)
        try await backend.write(.records([try RecoveryConfirmation.records.put(NoKey(), record)]))
    }

    /// The key never travels to a node that is not a voter.
    private func key() async throws -> ClusterKey {
        let voters: [NodeRow] = try await backend.state.read { try $0.nodes().filter { $0.role == .voter } }
        guard voters.contains(where: { $0.id == backend.identity.id }) else {
            throw Problem(
                .conflict, "node `\(backend.identity.name)` is not a voter, and only voters have the recovery code",
                hint: "run the command on \(voters.map(\.name).sorted().joined(separator: " or "))")
        }
        return try await BackupSecrets(backend).backupKey()
    }
}
