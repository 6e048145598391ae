// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Control
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import Logging
internal import Model
internal import Replication
internal import Store
internal import Synchronization
internal import VolumeData

/// Backs up and tests the state, the images and the directories: on the schedule, after changes, and as the last step of a requested run.
/// It is the only writer of the repository `cluster`.
final class StateBackupMaker: Controller {
    struct Memory: Sendable {
        var failedAt: Timestamp?
        var hasStarted: Bool = false
    }

    static let name: String = "cluster_backup_state"

    private let backend: NodeBackend
    private let transfers: VolumeTransfers
    /// The first change that no backup has.
    private let changedAt: Mutex<Timestamp?> = Mutex(nil)

    init(backend: NodeBackend, transfers: VolumeTransfers) {
        self.backend = backend
        self.transfers = transfers
    }

    /// Images may take hours. Restic is stopped when it makes no progress.
    var limits: WorkLimits { WorkLimits(deadline: nil) }

    func allKeys(in state: StateView) throws -> [WholeCluster] { try BackupSetup.keys(state) }

    func keys(for touched: Touched, in state: StateView) throws -> [WholeCluster] {
        let isFirst: Bool =
            (touched.changes.contains(where: StateBackupPlan.matters) || !touched.keys(DatabaseState.records).isEmpty)
            && changedAt.withLock { time in
                defer { time = time ?? Clock.now() }
                return time == nil
            }
        return isFirst || BackupSetup.isTouched(by: touched) ? try BackupSetup.keys(state) : []
    }

    func makeMemory() -> Memory { Memory() }

    func reconcile(_ key: WholeCluster, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard let setup = try await backend.state.read(BackupSetup.init) else { return .done }
        let (status, now): (ClusterBackupStatus, Timestamp) = (setup.status, Clock.now())
        // The previous leader may have left changes.
        if !memory.hasStarted { changedAt.withLock { $0 = $0 ?? now } }
        memory.hasStarted = true
        if let run = status.run, run.finishedAt == nil, status.dataDoneFor == run.startedAt {
            let pieces: [ClusterBackupPiece] =
                try await run.isTest ? test(setup) : backUp(.manual, setup, &memory)
            try await setup.updateStatus(backend) { status in
                guard status.run == run else { return }
                status.run?.pieces = pieces + run.pieces
                status.run?.finishedAt = Clock.now()
            }
            return .after(.zero)
        }
        guard setup.rule.schedule != nil, status.takeover == nil else { return .done }
        // A later time is from a clock that was ahead.
        if let next = try setup.next(after: now), status.nextAt.map({ $0 > next }) ?? true {
            try await setup.updateStatus(backend) { $0.nextAt = next }
            return .after(.zero)
        }
        // The first backup of a requested run follows its volumes, unless these take long.
        if status.backups.isEmpty, let start = status.requestedAt, now - start < 60_000 {
            return .after(.seconds(5))
        }
        let zone: String = try ZoneFile.rule(named: setup.rule.zone).description
        let changed: Timestamp? = changedAt.withLock { $0 }
        switch StateBackupPlan.step(status, zone: zone, changedAt: changed, failedAt: memory.failedAt, now: now) {
        case .wait(let milliseconds): return .after(.milliseconds(milliseconds))
        case .backUp(let kind): _ = try await backUp(kind, setup, &memory)
        case .test: _ = try await test(setup)
        }
        return .after(.zero)
    }

    private func backUp(_ kind: ClusterBackupEntry.Kind, _ setup: BackupSetup, _ memory: inout Memory) async throws
        -> [ClusterBackupPiece]
    {
        changedAt.withLock { $0 = nil }
        // A backup that is incomplete is repeated, so it also covers the changes.
        defer { memory.failedAt = memory.failedAt.map { _ in Clock.now() } }
        memory.failedAt = Clock.now()
        let outcome: StateBackup.Outcome
        do { outcome = try await StateBackup(backend: backend, transfers: transfers, setup: setup).make(kind) } catch {
            try Task.checkCancellation()
            let failure: Reason = VolumeCopy.fault(error)
            backend.log.warning("cannot back up the cluster's state", metadata: ["reason": "\(failure.message)"])
            try await setup.updateStatus(backend) { $0.failure = failure }
            return [ClusterBackupPiece(.state, "cluster", .failed, at: setup.status.backups.first?.at, reason: failure)]
        }
        let next: Timestamp? = try setup.next(after: Clock.now())
        var stored: ClusterBackupStatus = setup.status
        try await setup.updateStatus(backend) { status in
            (status.backups, status.stateBytes, status.failure) = (outcome.backups, outcome.bytes, nil)
            (status.images, status.missingImages) = (outcome.images, outcome.missingImages)
            status.directories = outcome.directories.nilIfEmpty
            status.missingPath = outcome.hostPaths.pieces([]).first { $0.status == .failed }
            status.apps = outcome.apps
            if kind == .scheduled, status.nextAt == setup.status.nextAt { status.nextAt = next }
            stored = status
        }
        try await setup.record(outcome.expiryFailure, of: .stateExpiry, backend)
        if !outcome.missingImages.contains(where: { $0.status == .failed }) { memory.failedAt = nil }
        backend.log.info("cluster state backed up", metadata: ["backup": "\(outcome.entry.id)", "kind": "\(kind)"])
        return stored.pieces + outcome.hostPaths.pieces(outcome.directories)
    }

    private func test(_ setup: BackupSetup) async throws -> [ClusterBackupPiece] {
        let (backup, pieces) = try await StateBackup(backend: backend, transfers: transfers, setup: setup).test()
        let failure: Reason? = pieces.lazy.compactMap(\.reason).first
        try await setup.updateStatus(backend) {
            $0.test = ClusterBackupStatus.Test(at: Clock.now(), backup: backup, failure: failure)
        }
        return pieces
    }
}
