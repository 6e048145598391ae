// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
internal import Orchestrator
package import Replication
internal import ServiceLifecycle
package import Store
internal import Synchronization

/// Makes the regular backups of this node's volumes when they are due, and deletes those whose time is over.
package struct VolumeBackupMaker: Service {
    private static let interval = Duration.seconds(2)
    private static let deadline = Duration.seconds(10)
    /// Each backup reads a whole volume, so few run at a time. Hooks and buckets can take long, so a namespace that has no
    /// backup running does not wait for those of others.
    private static let limit: SharedLimit = SharedLimit(unreserved: 2, total: 16)

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    package let runtime: any Runtime
    package let volumes: any VolumeDriver
    package let places: BackupPlaces
    package let log: Logger
    /// Throws if the grant of a schedule does not allow its backup now.
    private let permit: @Sendable (VolumeBackupRow) async throws -> Void

    package init(
        node: NodeID, core: CoreOwner, state: StateMachine, runtime: any Runtime, volumes: any VolumeDriver,
        places: BackupPlaces, log: Logger, permit: @escaping @Sendable (VolumeBackupRow) async throws -> Void
    ) {
        self.node = node
        self.core = core
        self.state = state
        self.runtime = runtime
        self.volumes = volumes
        self.places = places
        self.log = log
        self.permit = permit
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            let running = Running()
            await withDiscardingTaskGroup { group in
                group.addTask {
                    await TestRestore(runtime: runtime, volumes: volumes, log: log).removeLeftovers(unknownTo: state)
                }
                while !Task.isCancelled {
                    do {
                        for row in try await due() where running.begin(row.volume, within: Self.limit) {
                            group.addTask {
                                await make(row)
                                running.end(row.volume)
                            }
                        }
                    } catch { log.debug("cannot check for due backups", metadata: ["reason": "\(error)"]) }
                    do { try await Task.sleep(for: Self.interval) } catch { break }
                }
                group.cancelAll()
            }
        }
    }

    private final class Running: Sendable {
        private let keys = Mutex<Set<ObjectKey>>([])

        func begin(_ key: ObjectKey, within limit: SharedLimit) -> Bool {
            keys.withLock {
                limit.allowsAnother(for: key.namespace, among: $0.map(\.namespace)) && $0.insert(key).inserted
            }
        }
        func end(_ key: ObjectKey) { keys.withLock { _ = $0.remove(key) } }
    }

    private func due() async throws -> [VolumeBackupRow] {
        // The volume may have been restored elsewhere meanwhile. A backup of the old copy would then become the latest one.
        guard core.isConfirmed.withLock({ $0 }) else { return [] }
        let now = Clock.now()
        return try await state.read { view in
            let rows = try view.volumeBackups()
            guard !rows.isEmpty else { return [] }
            // While one is copied to another node, its tasks may stop at any moment.
            let busy = Set(try view.volumeMoves().filter { !$0.phase.isOver }.flatMap(\.keys))
            return VolumeBackupPlan.due(
                rows.filter { !busy.contains($0.volume) }, on: node, homes: try view.volumeHomes(), now: now)
        }
    }

    private func make(_ row: VolumeBackupRow) async {
        guard let due = row.nextAt else { return }
        let (at, _) = JobQueue.times(row.rule.schedule, zone: row.zoneRule, due: due, now: Clock.now())
        var end = RecordVolumeBackup.End(at: at, next: nil, files: row.files, reason: nil)
        // Only so that people see it: without a leader it is made all the same.
        do { try await propose(nil, of: row, due: due) } catch {
            log.debug("cannot record the start of a backup", metadata: ["reason": "\(failureText(error))"])
        }
        do {
            guard let own = try await state.read({ try $0.node(node) }) else { return }
            let run = VolumeBackupRun(
                node: own, state: state, runtime: runtime, volumes: volumes, places: places, log: log,
                permit: { try await permit(row) })
            let outcome = try await run.make(row.volume, row.rule.order, at: at)
            end.reason = outcome.reason
            let sorted = VolumeBackupPlan.sort(row.files, new: outcome.file, keep: row.rule.keep)
            // What stays against our will is tried again after the next one.
            let removed = await places.remove(sorted.go, of: row.volume)
            end.files = sorted.stay + removed.left.sorted { ($0.at, $0.path) > ($1.at, $1.path) }
            if let fault = removed.fault { end.reason = VolumeCopy.fault(fault) }
            log.info("volume backed up", metadata: ["volume": "\(row.volume)", "file": "\(outcome.file.path)"])
        } catch {
            // Told to stop: it is begun anew when the node is back.
            if Task.isCancelled { return }
            end.reason = VolumeCopy.fault(error)
            log.warning(
                "backup failed", metadata: ["volume": "\(row.volume)", "reason": "\(end.reason?.message ?? "")"])
        }
        await record(end, of: row, due: due)
    }

    /// Until the cluster knows of it: else it would be made again. The next time is that of the schedule as it is by then.
    private func record(_ end: RecordVolumeBackup.End, of made: VolumeBackupRow, due: Timestamp) async {
        while !Task.isCancelled {
            do {
                let row = try await state.read { view in
                    // Below level 6 a volume has one schedule, whose target may have changed.
                    try view.volumeBackup(
                        of: made.volume, to: try view.meta().level >= .level6 ? made.rule.directory : nil)
                }
                guard let row else { return }
                var end = end
                end.next = JobQueue.times(row.rule.schedule, zone: row.zoneRule, due: due, now: Clock.now()).next
                end.schedule = row.schedule
                return try await propose(end, of: row, due: due)
            } catch {
                log.debug("cannot record the result of a backup yet", metadata: ["reason": "\(failureText(error))"])
            }
            try? await Task.sleep(for: Self.interval)
        }
    }

    private func propose(_ end: RecordVolumeBackup.End?, of row: VolumeBackupRow, due: Timestamp) async throws {
        let place = try await state.read { try $0.meta().level >= .level6 } ? row.rule.directory : nil
        let change = RecordVolumeBackup(volume: row.volume, due: due, end: end, place: place)
        try await core.propose(.recordVolumeBackup(change), as: .duty("volume backups"), deadline: Self.deadline)
    }
}
