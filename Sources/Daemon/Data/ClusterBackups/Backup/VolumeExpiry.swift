// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Control
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Orchestrator
internal import Replication
internal import Store
internal import VolumeData

/// Deletes the expired backups of all volumes of a namespace in one step. Restic needs the repository to itself for that,
/// so volumes that expired their own backups would wait for each other. The key is a namespace.
struct VolumeExpiry: Controller {
    struct Memory: Sendable {
        var prunedAt: ContinuousClock.Instant?
    }

    static let name: String = "cluster_backup_expiry"
    /// With this many expired backups of one volume, the expiry no longer waits for a pause between the backups.
    private static let backlogMax: Int = 10
    private static let pruneInterval: Duration = .seconds(600)

    let backend: NodeBackend

    var limits: WorkLimits { WorkLimits(workers: 2, workersPerNamespace: 1, deadline: nil, pause: .seconds(2)) }

    func allKeys(in state: StateView) throws -> [String] {
        Array(Set(try state.volumeBackups().filter(\.rule.isOfCluster).map(\.volume.namespace)))
    }

    func keys(for touched: Touched, in state: StateView) throws -> [String] {
        try touched.changes.compactMap { change in
            guard case .recordVolumeBackup(let record) = change, record.end != nil,
                try state.volumeBackup(of: record.volume, to: record.place)?.rule.isOfCluster == true
            else { return nil }
            return record.volume.namespace
        }
    }

    func subject(of key: String) -> ControllerSubject { .namespace(key) }
    func makeMemory() -> Memory { Memory() }

    func reconcile(_ namespace: String, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard let setup = try await backend.state.read(BackupSetup.init) else { return .done }
        let (place, soon): (String, Timestamp) = (setup.rule.target.volumesPlace(namespace), Clock.now() + 5_000)
        let (expired, isBusy): ([ObjectKey: [VolumeBackupFile]], Bool) = try await backend.state.read { view in
            let rows: [VolumeBackupRow] = try view.volumeBackups().filter {
                $0.rule.isOfCluster && $0.rule.directory == place && $0.nextAt != nil
            }
            var (expired, isBusy): ([ObjectKey: [VolumeBackupFile]], Bool) = ([:], false)
            for row in rows {
                guard let volume = try view.volume(row.volume), let data = volume.data?.id,
                    try view.loss(of: volume) == nil
                else { continue }
                isBusy = isBusy || row.nextAt ?? soon < soon
                // After a failed or inconsistent backup, an older one may be the last good one.
                guard row.reason == nil, let own = row.files.first(where: { $0.dataId == data }) else { continue }
                let files: [VolumeBackupFile] = VolumeBackupPlan.sort(row.files, new: own, keep: row.rule.retention).go
                if !files.isEmpty { expired[row.volume] = files }
            }
            return (expired, isBusy)
        }
        guard !expired.isEmpty, setup.rule.schedule != nil, setup.status.takeover == nil else {
            try await setup.record(nil, of: .expiry(namespace: namespace), backend)
            return memory.prunedAt.map { .now - $0 < Self.pruneInterval } == true ? .after(Self.pruneInterval) : .done
        }
        if isBusy, expired.values.allSatisfy({ $0.count < Self.backlogMax }) { return .after(.seconds(5)) }
        let paths: Set<String> = Set(expired.values.joined().map(\.path))
        let prunes: Bool = memory.prunedAt.map { .now - $0 >= Self.pruneInterval } ?? true
        do {
            let target: OpenTarget = try await OpenTarget(setup, backend)
            let repository: ResticRepository = try target.volumes(of: namespace)
            let ids: [String] = try await repository.snapshots().filter { paths.contains("\(place)/\($0.name)") }
                .map(\.id)
            let leftovers: [String] = prunes ? try await repository.leftovers() : []
            try await target.connection.requireOwner(setup.clusterID)
            try await repository.forget(ids + leftovers, prunes: prunes, patience: .seconds(20))
        } catch  where error.hasCode(.busy) {
            return .after(.seconds(20))
        } catch {
            try Task.checkCancellation()
            try await setup.record(VolumeCopy.fault(error), of: .expiry(namespace: namespace), backend)
            return .after(.seconds(300))
        }
        if prunes { memory.prunedAt = .now }
        for volume in expired.keys { try await drop(paths, from: volume, in: place, as: leader) }
        return .after(.seconds(30))
    }

    /// The state machine ignores the change if another backup has ended since the row was read.
    private func drop(_ paths: Set<String>, from volume: ObjectKey, in place: String, as leader: Authority) async throws
    {
        guard let row = try await backend.state.read({ try $0.volumeBackup(of: volume, to: place) }),
            let (next, last) = row.nextAt.flatMap({ next in row.lastAt.map { (next, $0) } }), row.runningSince == nil,
            row.reason == nil
        else { return }
        let end: RecordVolumeBackup.End = RecordVolumeBackup.End(
            at: last, next: next, files: row.files.filter { !paths.contains($0.path) }, reason: nil)
        let change: RecordVolumeBackup = RecordVolumeBackup(volume: volume, due: next, end: end, place: place)
        _ = try await backend.core.propose(.recordVolumeBackup(change), as: leader, deadline: .seconds(10))
    }
}
