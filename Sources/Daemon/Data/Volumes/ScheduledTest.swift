// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
internal import Model
internal import Orchestrator
internal import Replication
internal import Store

/// One test restore of a backup schedule: it restores the newest backup, and checks that the others are still there.
struct ScheduledTest: Sendable {
    private static let pause: Duration = .seconds(5)

    /// The name of this node.
    let node: String
    let core: CoreOwner
    let state: StateMachine
    let restore: TestRestore
    let places: BackupPlaces
    let log: Logger

    /// - Parameter files: newest first. This node expires none of them during the test.
    func run(_ row: VolumeBackupRow, _ files: [VolumeBackupFile]) async throws {
        guard let newest = files.first else { return }
        var proof: VolumeProof = await prove(newest, among: files, of: row)
        if proof.reason != nil {
            // A brief outage is no reason for an alert, nor is a backup that the leader has just expired.
            try await Task.sleep(for: Self.pause)
            let current: VolumeBackupRow? = try await state.read {
                try $0.volumeBackup(of: row.volume, to: row.rule.directory)
            }
            guard let current, case let files = BackupTestPlan.files(of: current, on: node), let newest = files.first
            else { return }
            proof = await prove(newest, among: files, of: current)
        }
        if let reason = proof.reason {
            log.warning("test restore failed", metadata: ["volume": "\(row.volume)", "reason": "\(reason.message)"])
        }
        // Until the cluster has the result, because the test would otherwise run again.
        while true {
            try Task.checkCancellation()
            do { return try await record(proof, of: row) } catch {
                log.debug("cannot record a test restore yet", metadata: ["reason": "\(failureText(error))"])
            }
            try await Task.sleep(for: Self.pause)
        }
    }

    /// A test that cannot run proves nothing, so it fails too.
    private func prove(_ file: VolumeBackupFile, among files: [VolumeBackupFile], of row: VolumeBackupRow) async
        -> VolumeProof
    {
        let (key, rule): (ObjectKey, VolumeBackupRule) = (row.volume, row.rule)
        do {
            let found: [VolumeBackupFile] = try await places.files(
                of: key, in: rule.directory, rule.bucket, start: "\(key.namespace).")
            let present: Set<String> = Set(found.map(\.path))
            let missing: [VolumeBackupFile] = files.filter { !present.contains($0.path) }
            if let first = missing.first {
                throw Problem(
                    .notFound,
                    "\(missing.count) of \(plural(files.count, "backup")) \(missing.count == 1 ? "is" : "are") missing "
                        + "from the target, such as `\(first.path)`",
                    hint:
                        "check what deletes them, such as a lifecycle rule; the test passes again when the schedule has "
                        + "replaced them")
            }
            return try await restore.prove(file, of: key, count: { _ in }) {
                try await places.open(file.path, of: key, rule.bucket)
            }
        } catch { return VolumeProof(at: Clock.now(), path: file.path, reason: VolumeCopy.fault(error)) }
    }

    private func record(_ proof: VolumeProof, of row: VolumeBackupRow) async throws {
        let change: Change? = try await state.read { view in
            try view.volume(row.volume)?.deleting == false ? try BackupTestPlan.change(proof, of: row, view) : nil
        }
        guard let change else { return }
        for change in [.putVolumeProof(PutVolumeProof(volume: row.volume, proof: proof)), change] {
            try await core.propose(change, as: .duty("volume backups"), deadline: .seconds(10))
        }
    }
}
