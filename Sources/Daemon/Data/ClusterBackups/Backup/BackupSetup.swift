// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Control
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store
internal import VolumeData

/// The rule of the cluster's backups with its status and its keys, as one read of the state has them.
struct BackupSetup: Sendable {
    var rule: ClusterBackupRule
    var status: ClusterBackupStatus
    var stored: StoredRecord<String, StoredTarget>
    var clusterID: String
    /// The ID before `cluster recover` or `admin restore`.
    var formerClusterID: String

    /// Nil if the cluster has never had backups.
    init?(_ view: StateView) throws {
        guard let rule = try view.get(ClusterBackupRule.records)?.value,
            let stored = try view.get(StoredTarget.records, StoredTarget.key(of: rule.target))
        else { return nil }
        (self.rule, self.stored, clusterID) = (rule, stored, try view.meta().clusterID)
        formerClusterID = try view.meta().previousClusterID
        status = try view.get(ClusterBackupStatus.records)?.value ?? ClusterBackupStatus()
    }

    /// The key of a controller, if there is a rule.
    static func keys(_ view: StateView) throws -> [WholeCluster] {
        try view.version(ClusterBackupRule.records, NoKey()) == nil ? [] : [WholeCluster()]
    }

    /// Whether writes have changed the rule, the keys or the status.
    static func isTouched(by touched: Touched) -> Bool {
        let kinds: [String] = [
            ClusterBackupRule.records.kind, ClusterBackupStatus.records.kind, StoredTarget.records.kind,
        ]
        return touched.records.contains { kinds.contains($0.kind) }
    }

    /// The next time of the schedule.
    func next(after time: Timestamp) throws -> Timestamp? {
        guard let text = rule.schedule else { return nil }
        return try Schedule(text).next(after: time, in: try ZoneFile.rule(named: rule.zone))
    }
}

/// The target with its decrypted keys. Only a voter can open it.
struct OpenTarget: Sendable {
    let key: ClusterKey
    let keys: TargetKeys
    let connection: TargetConnection

    init(_ setup: BackupSetup, _ backend: NodeBackend) async throws {
        key = try await BackupSecrets(backend).backupKey()
        keys = try TargetKeys(sealed: setup.stored.sealed, key: key)
        connection = TargetConnection(
            setup.rule.target, credentials: keys.credentials, secret: setup.stored.value.secret)
    }

    func volumes(of namespace: String) throws(Problem) -> ResticRepository {
        let path: String = ClusterTarget.volumesPath(namespace)
        return try connection.repository(path, password: keys.password(of: path))
    }
}

extension BackupSetup {
    /// Changes nothing if the rule has got another target since this setup was read.
    func updateStatus(_ backend: NodeBackend, _ change: (inout ClusterBackupStatus) -> Void) async throws {
        try await backend.updateRecords(of: "the status of the cluster's backups") { () -> (ChangeRecords?, Void) in
            let (rule, old) = try await backend.state.read {
                (try $0.get(ClusterBackupRule.records)?.value, try $0.get(ClusterBackupStatus.records))
            }
            var status: ClusterBackupStatus = old?.value ?? ClusterBackupStatus()
            change(&status)
            guard rule?.target.url == self.rule.target.url, status != old?.value else { return (nil, ()) }
            return (ChangeRecords([try ClusterBackupStatus.records.put(NoKey(), status, over: old)]), ())
        }
    }

    /// Stores why a task has failed for a repository, or that it has succeeded.
    func record(_ failure: Reason?, of task: ClusterBackupStatus.Work, _ backend: NodeBackend) async throws {
        guard failure != status.failure(of: task) else { return }
        try await updateStatus(backend) { status in
            status.taskFailures.removeAll { $0.task == task }
            if let failure { status.taskFailures.append(ClusterBackupStatus.TaskFailure(task: task, reason: failure)) }
        }
    }
}
