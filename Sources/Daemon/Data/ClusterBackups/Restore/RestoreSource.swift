// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterMembership
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import OfflineTools
internal import Orchestrator
internal import Replication
internal import Secrets
internal import Store
internal import VolumeData

/// The keys with which the leader reads a cluster backup. They are stored only in the sealed part of a `RestoreRecord`.
struct RestoreSource: Codable, Sendable {
    var connection: TargetConnection
    var recoveryCode: Secret

    /// A cache would keep a damaged object after the target has been repaired.
    func open() async throws -> ClusterRepository {
        try await ClusterRepository(
            connection, key: try ClusterKey.parse(recoveryCode: recoveryCode.text), usesCache: false)
    }

    func sealed(_ backend: NodeBackend) async throws -> String {
        try await BackupSecrets(backend).backupKey().seal(String(utf8: try JSON.encode(self)))
    }
}

extension RestoreSource {
    init(_ record: StoredRecord<String, RestoreRecord>, _ backend: NodeBackend) async throws {
        self = try JSON.decode(
            Self.self, from: Data(try await BackupSecrets(backend).backupKey().open(record.sealed ?? "").utf8))
    }

    /// Without credentials, a request for this cluster's own target uses the stored ones. A request for one app
    /// defaults to that target, and to this cluster's recovery code.
    /// - Parameter namespace: where to look for the secret, before the default namespace.
    init(_ request: ClusterRestoreRequest, namespace: String, _ backend: NodeBackend) async throws {
        guard request.app != nil || request.from != nil && request.recoveryCode != nil else {
            throw Problem(
                .badRequest, "the target and the recovery code are required to restore a cluster",
                hint: "add --from TARGET --recovery-code-file FILE, or restore a deleted app with --app NAME"
            ).at(request.from == nil ? "from" : "recovery_code")
        }
        let own: ClusterTarget? = try await backend.state.read { try $0.get(ClusterBackupRule.records)?.value.target }
        guard let url = request.from ?? own?.url else {
            throw Problem(
                .notFound, "the cluster has no backups",
                hint: "to restore from those of another cluster, add --from, --recovery-code-file and --into-namespace")
        }
        let target: ClusterTarget = try ClusterTarget(url: url, endpoint: request.endpoint, region: request.region)
            .validated()
        var code: Secret = request.recoveryCode ?? Secret("")
        if request.recoveryCode == nil { code = Secret(try await BackupSecrets(backend).backupKey().recoveryCode) }
        self.init(
            connection: TargetConnection(
                target, credentials: request.keys.map { SecretBytes(Array($0.text.utf8)) }, secret: nil),
            recoveryCode: code)
        let known = try await backend.state.read { try $0.get(StoredTarget.records, StoredTarget.key(of: target)) }
        if let known, target.endpoint == nil { connection.target = known.value.target }
        if let name = request.credentials {
            (connection.secret, connection.credentials) = try await Self.secret(name, in: namespace, backend)
        } else if request.keys == nil, let known, known.value.target == connection.target {
            connection.credentials = try TargetKeys(
                sealed: known.sealed, key: try await BackupSecrets(backend).backupKey()
            )
            .credentials
        }
        if target.isBucket, connection.credentials == nil {
            throw Problem(
                .badRequest, "the keys of `\(target)` are required",
                hint: "add --credentials-file FILE or --credentials SECRET"
            ).at("keys")
        }
    }

    private static func secret(_ name: String, in namespace: String, _ backend: NodeBackend) async throws
        -> (ObjectKey?, SecretBytes?)
    {
        try Problem.at("credentials", Validation.secretName(name))
        for key in [ObjectKey(namespace: namespace, name: name), ObjectKey(name: name)] {
            let row: SecretVersionRow? = try await backend.state.read { try $0.newestSecret(key) }
            if let row { return (key, try SecretResponder(state: backend.state, files: backend.seal.files).open(row)) }
        }
        let create: FixAction = FixAction(.secretSet, [name], namespace: namespace)
        throw Problem(
            .notFound, "this cluster has no secret `\(name)`",
            advice: "pass the keys with --credentials-file FILE, or create it: \(create)")
    }
}

typealias NewestBackups = [DataID: BackupSource]

extension TargetConnection {
    func newestBackups(in namespace: String, password: Secret, until limit: Timestamp?) async throws -> NewestBackups {
        var newest: NewestBackups = [:]
        do {
            var restic: ResticRepository = try repository(ClusterTarget.volumesPath(namespace), password: password)
            restic.usesCache = false
            for snapshot in try await restic.snapshots() {
                let path: String = "\(target.volumesPlace(namespace))/\(snapshot.name)"
                guard let file = VolumeBackupPlan.file(at: path, bytes: snapshot.bytes)?.file, let id = file.dataId,
                    file.at <= limit ?? file.at, file.at >= newest[id]?.file.at ?? file.at
                else { continue }
                newest[id] = BackupSource(file: file)
                newest[id]?.snapshot = snapshot.id
                newest[id]?.hasFiles = snapshot.hasFiles
            }
        } catch  where error.hasCode(.notFound) { return [:] }
        return newest
    }
}

extension Reason {
    /// - Parameter advice: replaces that of the error.
    init(restoreFailure error: any Error, advice: Hint? = nil) {
        let own: Hint? = (error as? Problem)?.advice ?? (error as? any ReasonError)?.reason.advice
        self.init(.volumeFailed, String(failureText(error).prefix(1_000)), advice: advice ?? own)
    }
}
