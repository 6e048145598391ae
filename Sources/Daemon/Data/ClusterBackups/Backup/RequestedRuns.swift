// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import Control
internal import DaemonSupport
internal import Databases
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store
internal import VolumeData

/// Takes the volumes and databases through a backup or test that a user has requested. `StateBackupMaker` then ends the
/// run, so that the state lists these backups. A new leader continues from the status.
struct RequestedRuns: Controller {
    struct Memory: Sendable {
        var startedAt: Timestamp?
        /// By database: the number of its backup or verification.
        var tickets: [ObjectKey: Int] = [:]
        /// By volume.
        var tests: [ObjectKey: ClusterBackupPiece] = [:]
    }

    static let name: String = "cluster_backup_runs"
    private static let limitMilliseconds: Int64 = 86_400_000
    /// How long a database that is starting or failing over may refuse the request.
    private static let patienceMilliseconds: Int64 = 120_000

    let backend: NodeBackend
    let transfers: VolumeTransfers

    var limits: WorkLimits { WorkLimits(deadline: .milliseconds(Self.limitMilliseconds)) }

    func allKeys(in state: StateView) throws -> [WholeCluster] { try BackupSetup.keys(state) }

    func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        BackupSetup.isTouched(by: touched) ? [WholeCluster()] : []
    }

    func makeMemory() -> Memory { Memory() }

    func reconcile(_ key: WholeCluster, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard let setup = try await backend.state.read(BackupSetup.init), let run = setup.status.run,
            run.finishedAt == nil, setup.status.dataDoneFor != run.startedAt
        else { return .done }
        if memory.startedAt != run.startedAt { memory = Memory(startedAt: run.startedAt) }
        let (databases, volumes): ([DatabaseSummary], [ProtectedVolume]) = try await backend.state.read { view in
            let databases: [DatabaseSummary] = try view.protectedDatabases()
            return (databases, try view.protectedVolumes(setup.rule.target, databases))
        }
        var pieces: [ClusterBackupPiece] = []
        for database in databases where setup.hasOwnPiece(database) {
            pieces.append(try await piece(of: database, run, setup, &memory))
        }
        for volume in volumes {
            guard let piece = setup.piece(of: volume, since: run.isTest ? nil : run.startedAt) else { continue }
            guard run.isTest, piece.status != .skipped else {
                pieces.append(piece)
                continue
            }
            if memory.tests[volume.key] == nil { memory.tests[volume.key] = try await test(volume, piece) }
            pieces.append(memory.tests[volume.key] ?? piece)
        }
        if Clock.now() - run.startedAt < Self.limitMilliseconds, pieces.contains(where: { $0.status == .pending }) {
            return .after(.milliseconds(500))
        }
        for index in pieces.indices where pieces[index].status == .pending {
            pieces[index] = pieces[index].failed(Reason(.deadlineExceeded, "it did not finish within a day"))
        }
        try await setup.updateStatus(backend) { status in
            guard status.run == run else { return }
            status.run?.pieces = pieces
            status.dataDoneFor = run.startedAt
        }
        return .done
    }

    private func test(_ volume: ProtectedVolume, _ piece: ClusterBackupPiece) async throws -> ClusterBackupPiece {
        guard let file = volume.newest else { return piece.failed(Reason(.volumeFailed, "it has no backup")) }
        // A test would give a lost volume a new node.
        guard !volume.isLost else { return piece }
        var piece: ClusterBackupPiece = piece
        (piece.status, piece.reason) = (.done, nil)
        let start: Timestamp = Clock.now()
        do {
            let request: VolumeRestoreRequest = VolumeRestoreRequest(from: file.path, bucket: nil, test: true)
            let (session, _) = try await transfers.restoreVolume(volume.key, request)
            let outcome: VolumeStream.Outcome = try await session.closing {
                try await VolumeStream.outcome(of: session)
            }
            guard outcome.code == 0 else { throw Problem(.conflict, outcome.text) }
            let proof: VolumeProof? = try await backend.state.read { try $0.volumeProof(of: volume.key) }
            guard let proof, proof.path == file.path, start - proof.at < Self.patienceMilliseconds else {
                throw Problem(.conflict, "the result of the test was not recorded", hint: "try again")
            }
            return proof.reason.map(piece.failed) ?? piece
        } catch {
            try Task.checkCancellation()
            return piece.failed(VolumeCopy.fault(error))
        }
    }

    private func piece(
        of database: DatabaseSummary, _ run: ClusterBackupRun, _ setup: BackupSetup, _ memory: inout Memory
    ) async throws -> ClusterBackupPiece {
        var piece: ClusterBackupPiece = setup.piece(of: database)
        let isPatient: Bool = Clock.now() - run.startedAt < Self.patienceMilliseconds
        if piece.status == .failed { return piece }
        if run.isTest, setup.rule.schedule == nil {
            (piece.status, piece.reason) = (.skipped, Reason(.stopped, "only scheduled backups of it can be tested"))
            return piece
        }
        guard !database.isStopped, database.hasData || isPatient && !run.isTest else {
            // Without a rule since before it stopped, its last commits are in no backup.
            guard !database.hasData || piece.status == .done && setup.rule.schedule != nil else {
                return piece.failed(Reason(.stopped, "it is stopped", advice: "\(FixAction(.appStart, database.app))"))
            }
            piece.status = .skipped
            piece.reason = Reason(.stopped, database.hasData ? "it is stopped" : "it has no data yet")
            return piece
        }
        if database.isUnreachable {
            let hint = "hivemind database info \(database.key.argument)"
            return piece.failed(Reason(.nodeDown, "the nodes of all its replicas are down", hint: hint))
        }
        (piece.status, piece.reason) = (.pending, nil)
        guard database.hasData else { return piece }
        let control: DatabaseControl = DatabaseControl(backend)
        do {
            guard let ticket = memory.tickets[database.key] else {
                // `ClusterRuleKeeper` may not have set the rule yet.
                guard database.clusterRule?.repository.url == setup.place(of: database) else {
                    throw Problem(.conflict, "it has no backup rule for `\(setup.rule.target)`")
                }
                memory.tickets[database.key] =
                    try await run.isTest
                    ? control.startVerification(of: database.key) : control.startClusterBackup(of: database.key)
                return piece
            }
            switch try await run.isTest
                ? control.verification(ticket, of: database.key) : control.clusterBackup(ticket, of: database.key)
            {
            case .running: return piece
            case .failed(let text):
                return piece.failed(
                    Reason(.volumeFailed, text, hint: "hivemind database info \(database.key.argument)"))
            case .done:
                piece.status = .done
                return piece
            }
        } catch let problem as Problem {
            return isPatient ? piece : piece.failed(VolumeCopy.fault(problem))
        }
    }
}

extension ClusterBackupPiece {
    func failed(_ reason: Reason) -> ClusterBackupPiece {
        var piece: ClusterBackupPiece = self
        (piece.status, piece.reason) = (.failed, reason)
        return piece
    }
}

extension BackupSetup {
    func piece(of volume: ProtectedVolume, since: Timestamp?) -> ClusterBackupPiece? {
        let namespace: String = volume.key.namespace
        return volume.piece(
            in: rule.target.volumesPlace(namespace), since: since,
            obstacle: status.takeover ?? status.failure(of: .rules(namespace: namespace)))
    }

    /// False if the piece of the primary's volume stands for the database.
    func hasOwnPiece(_ database: DatabaseSummary) -> Bool { rule.target.takes(database) || !database.hasData }

    func place(of database: DatabaseSummary) -> String {
        rule.target.databasePlace(database.key.namespace, id: database.id)
    }

    /// The newest base backup.
    func piece(of database: DatabaseSummary) -> ClusterBackupPiece {
        let isCurrent: Bool = database.clusterRule?.repository.url == place(of: database)
        let file: DatabaseBackupFile? = isCurrent ? database.clusterBackups.last : nil
        let piece: ClusterBackupPiece = ClusterBackupPiece(
            .database, "\(database.key)", file == nil ? .pending : .done, at: file?.finishedAt, bytes: file?.sizeBytes)
        let lost: Reason = Reason(
            .volumeFailed, "its data is lost", hint: "hivemind database info \(database.key.argument)")
        return (database.isLost ? lost : status.takeover).map(piece.failed) ?? piece
    }
}
