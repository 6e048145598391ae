// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Control
internal import DaemonSupport
internal import DatabasePlan
internal import Databases
internal import FeatureAPI
internal import GitSources
internal import Model
internal import Replication
internal import Store
internal import VolumeData

/// Gives each volume and database the cluster's backup rule, and removes it again.
struct ClusterRuleKeeper: Controller {
    static let name: String = "cluster_backup_rules"
    /// A requested backup without a schedule needs rules while it runs. They are removed before this time comes.
    private static let distantSchedule: String = "0 0 29 2 *"

    let backend: NodeBackend

    var limits: WorkLimits { WorkLimits(deadline: .seconds(1_800), pause: .milliseconds(500)) }

    func allKeys(in state: StateView) throws -> [WholeCluster] { try BackupSetup.keys(state) }

    func keys(for touched: Touched, in state: StateView) throws -> [WholeCluster] {
        let changesApps: Bool = touched.changes.contains(where: StateBackupPlan.matters)
        let isRelevant: Bool =
            changesApps || !touched.volumes.isEmpty || touched.nodes || BackupSetup.isTouched(by: touched)
            || !touched.keys(ClusterBackupRule.exclusions).isEmpty || !touched.keys(DatabaseState.records).isEmpty
        return isRelevant ? try BackupSetup.keys(state) : []
    }

    func reconcile(_ key: WholeCluster, _ memory: inout Void, as leader: Authority) async throws -> NextRun {
        guard let setup = try await backend.state.read(BackupSetup.init) else { return .done }
        let (rule, now): (ClusterBackupRule, Timestamp) = (setup.rule, Clock.now())
        let (databases, volumes): ([DatabaseSummary], [ProtectedVolume]) = try await backend.state.read { view in
            (try DatabaseSummary.all(view), try view.protectedVolumes(rule.target, view.protectedDatabases()))
        }
        let schedule: String? = rule.schedule ?? setup.status.requestedAt.map { _ in Self.distantSchedule }
        let zone: String = try ZoneFile.rule(named: rule.zone).description
        let next: Timestamp = try setup.next(after: now) ?? now
        let previews: Set<String> = try await backend.state.read { try $0.previewNamespaces() }
        var failures: [String: Reason] = [:]
        for database in databases {
            do {
                try await keep(database, schedule: previews.contains(database.key.namespace) ? nil : schedule, setup)
            } catch {
                try Task.checkCancellation()
                // One that was deleted meanwhile needs no rule.
                if !error.hasCode(.notFound) { failures[database.key.namespace] = VolumeCopy.fault(error) }
            }
        }
        for (namespace, volumes) in Dictionary(grouping: volumes, by: \.key.namespace).sorted(on: \.key) {
            var wanted: VolumeBackupRule? = schedule.map {
                VolumeBackupRule(
                    schedule: $0, zone: rule.zone, keep: rule.keep, directory: rule.target.volumesPlace(namespace),
                    bucket: .ofCluster)
            }
            wanted?.keepOnly = rule.keepOnly
            wanted?.testSchedule = rule.schedule.map { _ in VolumeBackupRule.defaultTestSchedule }
            let changes: [PutVolumeBackup] = volumes.flatMap {
                $0.changes(
                    wanted: wanted, zone: zone, next: next, requestedAt: setup.status.requestedAt,
                    ownedSince: setup.status.ownedSince, now: now)
            }
            do { try await apply(changes, in: namespace, setup, as: leader) } catch {
                try Task.checkCancellation()
                failures[namespace] = VolumeCopy.fault(error)
            }
        }
        var namespaces: Set<String> = Set(failures.keys)
        for case .rules(let namespace) in setup.status.taskFailures.map(\.task) { namespaces.insert(namespace) }
        for namespace in namespaces {
            try await setup.record(failures[namespace], of: .rules(namespace: namespace), backend)
        }
        return failures.isEmpty ? .done : .after(.seconds(30))
    }

    private func apply(_ changes: [PutVolumeBackup], in namespace: String, _ setup: BackupSetup, as leader: Authority)
        async throws
    {
        func propose(_ change: PutVolumeBackup) async throws {
            do {
                _ = try await backend.core.propose(.putVolumeBackup(change), as: leader, deadline: .seconds(10))
            } catch  where error.hasCode(.notFound) {
                // The volume or its rule was deleted meanwhile.
            }
        }
        for change in changes where change.rule == nil { try await propose(change) }
        guard changes.contains(where: { $0.rule != nil }) else { return }
        // Only the leader creates a repository: two nodes that do so at the same time would damage it.
        let target: OpenTarget = try await OpenTarget(setup, backend)
        try await target.connection.requireOwner(setup.clusterID)
        let path: String = ClusterTarget.volumesPath(namespace)
        try await target.connection.ensureRepository(path, password: target.keys.password(of: path))
        for change in changes where change.rule != nil { try await propose(change) }
    }

    private func keep(_ database: DatabaseSummary, schedule: String?, _ setup: BackupSetup) async throws {
        let rule: ClusterBackupRule = setup.rule
        var wanted: DatabaseBackupRule?
        // After a takeover, the WAL would wait for the target until the disk is full.
        if let schedule, rule.target.takes(database), setup.status.takeover == nil {
            let url: String = rule.target.databasePlace(database.key.namespace, id: database.id)
            wanted = DatabaseBackupRule(
                repository: DatabaseRepository(url: url, bucket: .ofCluster, authority: nil), schedule: schedule,
                zone: rule.zone, keep: rule.keep)
            wanted?.keepOnly = rule.keepOnly
            if rule.schedule == nil { wanted?.testSchedule = DatabaseBackupRule.noTests }
        }
        guard wanted != database.clusterRule else { return }
        try await DatabaseControl(backend).setClusterBackup(wanted, of: database.key)
    }
}
