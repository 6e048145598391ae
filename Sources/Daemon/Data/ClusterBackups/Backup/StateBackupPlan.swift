// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import Model
internal import Orchestrator
internal import Store

/// When the state is backed up and tested, and which results raise an alert. Pure.
enum StateBackupPlan {
    enum Step: Hashable, Sendable {
        case backUp(ClusterBackupEntry.Kind)
        case test
        case wait(milliseconds: Int64)
    }

    /// The changes of this time share one backup.
    static let changeDelayMilliseconds: Int64 = Period.milliseconds(45_000)
    static let retryMilliseconds: Int64 = Period.milliseconds(60_000)
    private static let patienceMilliseconds: Int64 = 900_000

    /// The next step of a cluster with a schedule.
    /// - Parameters:
    ///   - changedAt: the first change that no backup has.
    ///   - failedAt: the end of the last backup, if it was incomplete.
    static func step(
        _ status: ClusterBackupStatus, zone: String, changedAt: Timestamp?, failedAt: Timestamp?, now: Timestamp
    ) -> Step {
        let retryAt: Timestamp? = failedAt.map { $0 + retryMilliseconds }
        let scheduledAt: Timestamp? = status.backups.isEmpty ? now : status.nextAt
        let directoryAt: Timestamp? = status.directories?.compactMap(\.retryAt).min()
        let times: [(at: Timestamp, kind: ClusterBackupEntry.Kind)] = [
            scheduledAt.map { (max($0, status.failure == nil ? $0 : retryAt ?? $0), .scheduled) },
            (retryAt ?? changedAt.map { $0 + changeDelayMilliseconds }).map { ($0, .change) },
            directoryAt.map { (max($0, retryAt ?? $0), .change) },
        ].compactMap { $0 }
        if let due = times.first(where: { $0.at <= now }) { return .backUp(due.kind) }
        let last = status.test.map { ($0.at, $0.failure != nil, $0.backup == status.backups.first?.id) }
        if !status.backups.isEmpty,
            BackupTestPlan.isDue(VolumeBackupRule.defaultTestSchedule, zone: zone, last: last, now: now)
        {
            return .test
        }
        return .wait(milliseconds: min(times.map { $0.at - now }.min() ?? .max, 60_000))
    }

    /// Whether a restore should have the change. The audit records stand for every other request of a user.
    static func matters(_ change: Change) -> Bool {
        switch change {
        case .putApp, .deleteApp, .rollBackApp, .endRollout, .renameApp, .stopApp, .startApp, .putSecret, .deleteSecret,
            .putConfig, .deleteConfig, .putVolume, .deleteVolume, .renameVolume, .restoreVolume, .recordVolumeData,
            .putVolumeBackup, .putWebRoute, .removeWebRoute, .putWebCertificate, .putCron, .deleteCron, .recordActs,
            .changeEgress, .removeNetworkPolicy, .raiseLevel:
            true
        default: false
        }
    }

    /// The backups of volumes and databases raise their own alerts.
    static func alerts(_ rule: ClusterBackupRule, _ status: ClusterBackupStatus, now: Timestamp) -> [Alert] {
        guard rule.schedule != nil else { return [] }
        func alert(_ rule: AlertRule, _ message: String, _ advice: Hint?) -> Alert {
            Alert(
                rule: rule.rawValue, kind: "cluster", name: "cluster", message: message,
                advice: advice ?? "hivemind cluster backup ls")
        }
        if let takeover = status.takeover { return [alert(.backupFailed, takeover.message, takeover.advice)] }
        var failures: [(what: String, reason: Reason)] = status.failure.map { [("back up the state", $0)] } ?? []
        for piece in status.missingImages where piece.status == .failed {
            if let reason = piece.reason { failures.append(("back up image `\(piece.name)`", reason)) }
        }
        for backup in status.directories ?? [] {
            if let reason = backup.failure { failures.append(("back up `\(backup.path)`", reason)) }
        }
        if let piece = status.missingPath, let reason = piece.reason {
            failures.append(("back up `\(piece.name)`", reason))
        }
        failures += status.taskFailures.map { ($0.task.description, $0.reason) }
        var alerts: [Alert] = failures.prefix(1).map {
            alert(.backupFailed, "cannot \($0.what): \($0.reason.message)", $0.reason.advice)
        }
        if alerts.isEmpty, let due = status.nextAt, now - due > patienceMilliseconds {
            alerts.append(alert(.backupOverdue, "the cluster's backup was due at \(due) and has not finished", nil))
        }
        if let failure = status.test?.failure {
            let hint: Hint = "make a new backup with `\(FixAction(.clusterBackup))`, then test it with --test"
            alerts.append(alert(.backupTestFailed, "the test of the cluster's backup failed: \(failure.message)", hint))
        }
        return alerts
    }
}
