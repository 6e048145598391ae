// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
internal import Orchestrator
package import Replication
internal import ServiceLifecycle
package import Store
internal import Synchronization

/// Makes the regular backups of this node's volumes when they are due, tests them, and deletes those whose time is over.
package struct VolumeBackupMaker: Service {
    private static let interval = Duration.seconds(2)
    private static let deadline = Duration.seconds(10)
    /// Each backup reads a whole volume, so few run at a time. Hooks and buckets can take long, so a namespace that has no
    /// backup running does not wait for those of others.
    private let backups: Running = Running(SharedLimit(unreserved: 2, total: 16))
    /// Each test needs as much free space as its volume uses.
    private let tests: Running = Running(SharedLimit(unreserved: 1, total: 2))

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    package let runtime: any Runtime
    package let volumes: any VolumeDriver
    package let places: BackupPlaces
    private let snapshots: VolumeSnapshots
    package let log: Logger
    /// Throws if the grant of a schedule does not allow its backup now.
    private let permit: @Sendable (VolumeBackupRow) async throws -> Void

    package init(
        node: NodeID, core: CoreOwner, state: StateMachine, runtime: any Runtime, volumes: any VolumeDriver,
        places: BackupPlaces, snapshots: VolumeSnapshots, log: Logger,
        permit: @escaping @Sendable (VolumeBackupRow) async throws -> Void
    ) {
        self.node = node
        self.core = core
        self.state = state
        self.runtime = runtime
        self.volumes = volumes
        self.places = places
        self.snapshots = snapshots
        self.log = log
        self.permit = permit
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                group.addTask { await ScratchVolumes(volumes: volumes, log: log).removeLeftovers(unknownTo: state) }
                await Pace.state(every: Self.interval, core.proposals).run(onError: report) {
                    try await startDueWork(in: &group)
                }
                group.cancelAll()
            }
        }
    }

    private func report(_ error: any Error) {
        log.debug("cannot check for due backups", metadata: ["reason": "\(error)"])
    }

    private func startDueWork(in group: inout DiscardingTaskGroup) async throws -> Wake {
        // A backup that runs now may delete files that the state still lists.
        let busy = backups.volumes
        let work = try await due()
        for (row, files) in work.tests where !busy.contains(row.volume) && tests.begin([row.volume], reading: files) {
            group.addTask {
                await test(row, files)
                tests.end(row.volume)
            }
        }
        for rows in work.backups
        where rows.allSatisfy({ !busy.contains($0.volume) }) && backups.begin(rows.map(\.volume)) {
            let shared = SharedSnapshot(of: rows.map(\.volume), snapshots)
            for row in rows {
                group.addTask {
                    await make(row, shared)
                    await shared.leave(row.volume)
                    backups.end(row.volume)
                }
            }
        }
        return work.mayBecomeDue ? .onTimer : .onWrite
    }

    /// The volumes that have work of one kind, with the backups that this work reads.
    private final class Running: Sendable {
        private let limit: SharedLimit
        private let files = Mutex<[ObjectKey: [VolumeBackupFile]]>([:])

        init(_ limit: SharedLimit) { self.limit = limit }

        var volumes: Set<ObjectKey> { files.withLock { Set($0.keys) } }

        func begin(_ keys: [ObjectKey], reading read: [VolumeBackupFile] = []) -> Bool {
            files.withLock { files in
                guard let first = keys.first, keys.allSatisfy({ files[$0] == nil }),
                    limit.allowsAnother(for: first.namespace, among: files.keys.map(\.namespace))
                else { return false }
                for key in keys { files[key] = read }
                return true
            }
        }
        func end(_ key: ObjectKey) { files.withLock { $0[key] = nil } }
        func paths(of key: ObjectKey) -> [String] { files.withLock { $0[key] ?? [] }.map(\.path) }
    }

    private struct Work: Sendable {
        /// Each group shares a snapshot.
        var backups: [[VolumeBackupRow]] = []
        var tests: [(VolumeBackupRow, [VolumeBackupFile])] = []
        /// False if no volume has a schedule.
        var mayBecomeDue: Bool = true
    }

    private func due() async throws -> Work {
        // The volume may have been restored elsewhere meanwhile. A backup of the old copy would then become the latest one.
        guard core.isConfirmed.withLock({ $0 }) else { return Work() }
        let now = Clock.now()
        return try await state.read { view in
            var rows = try view.volumeBackups()
            // A restore imports the cluster's rules before it owns their target.
            if rows.contains(where: \.rule.isOfCluster),
                try view.list(StoredTarget.records).allSatisfy({ $0.value.readers != nil })
            {
                rows.removeAll(where: \.rule.isOfCluster)
            }
            guard !rows.isEmpty else { return Work(mayBecomeDue: false) }
            // While one is copied to another node, its tasks may stop at any moment.
            let busy = Set(try view.volumeMoves().filter { !$0.phase.isOver }.flatMap(\.keys))
            let own = VolumeBackupPlan.due(
                rows.filter { !busy.contains($0.volume) }, on: node, homes: try view.volumeHomes(),
                now: Timestamp(milliseconds: .max))
            var work = Work()
            let due = own.filter { $0.nextAt.map { $0 <= now } ?? false }
            if !due.isEmpty {
                let tasks = try view.livingTasks(node: node).map(\.writableVolumes)
                work.backups = SnapshotPlan.groups(of: due, others: own.filter { !due.contains($0) }, tasks: tasks)
            }
            guard own.contains(where: { $0.rule.testSchedule != nil }), let name = try view.node(node)?.name else {
                return work
            }
            work.tests = try BackupTestPlan.due(view, on: node, now: now).filter(own.contains).map {
                ($0, BackupTestPlan.files(of: $0, on: name))
            }
            return work
        }
    }

    private func test(_ row: VolumeBackupRow, _ files: [VolumeBackupFile]) async {
        do {
            try await permit(row)
            guard let name = try await state.read({ try $0.node(node) })?.name else { return }
            let restore = TestRestore(runtime: runtime, volumes: volumes, log: log)
            try await ScheduledTest(node: name, core: core, state: state, restore: restore, places: places, log: log)
                .run(
                    row, files)
        } catch { log.debug("cannot test a backup", metadata: ["reason": "\(failureText(error))"]) }
    }

    private func make(_ row: VolumeBackupRow, _ shared: SharedSnapshot) async {
        guard let due = row.nextAt else { return }
        let (at, _) = JobQueue.times(row.rule.schedule, zone: row.zoneRule, due: due, now: Clock.now())
        var end = RecordVolumeBackup.End(at: at, next: nil, files: row.files, reason: nil)
        var retryAt: Timestamp?
        // Only so that people see it: without a leader it is made all the same.
        do { try await propose(nil, of: row, due: due) } catch {
            log.debug("cannot record the start of a backup", metadata: ["reason": "\(failureText(error))"])
        }
        do {
            guard let own = try await state.read({ try $0.node(node) }) else { return }
            let run = VolumeBackupRun(
                node: own, state: state, runtime: runtime, volumes: volumes, places: places, shared: shared, log: log,
                permit: { try await permit(row) })
            let outcome = try await run.make(row.volume, row.rule.order, at: at)
            end.reason = outcome.reason
            let sorted = VolumeBackupPlan.sort(row.files, new: outcome.file, keep: row.rule.retention)
            let spared = tests.paths(of: row.volume)
            // What stays against our will is tried again after the next one.
            let removed = await places.remove(sorted.go.filter { !spared.contains($0.path) }, of: row.volume)
            let left = removed.left + sorted.go.filter { spared.contains($0.path) }
            end.files = sorted.stay + left.sorted { ($0.at, $0.path) > ($1.at, $1.path) }
            if let fault = removed.fault { end.reason = VolumeCopy.fault(fault) }
            log.info("volume backed up", metadata: ["volume": "\(row.volume)", "file": "\(outcome.file.path)"])
        } catch {
            // Told to stop: it is begun anew when the node is back.
            if Task.isCancelled { return }
            // The other backups of its group must not wait while the failure is recorded.
            await shared.leave(row.volume)
            end.reason = VolumeCopy.fault(error)
            retryAt = Clock.now() + Self.retryDelay(at: at, previousFailure: row.reason == nil ? nil : row.lastAt)
            log.warning(
                "backup failed", metadata: ["volume": "\(row.volume)", "reason": "\(end.reason?.message ?? "")"])
        }
        await record(end, of: row, due: due, retryAt: retryAt)
    }

    /// In milliseconds: 30 s after the first failure, then twice the time between the last two attempts, up to an hour.
    static func retryDelay(at: Timestamp, previousFailure: Timestamp?) -> Int64 {
        min(max(2 * (at - (previousFailure ?? at)), 30_000), 3_600_000)
    }

    /// Until the cluster knows of it: else it would be made again. The next time is that of the schedule as it is by then.
    private func record(_ end: RecordVolumeBackup.End, of made: VolumeBackupRow, due: Timestamp, retryAt: Timestamp?)
        async
    {
        while !Task.isCancelled {
            do {
                let row = try await state.read { try $0.volumeBackup(of: made.volume, to: made.rule.directory) }
                guard let row else { return }
                var end = end
                end.next = JobQueue.times(row.rule.schedule, zone: row.zoneRule, due: due, now: Clock.now()).next
                    .map { min($0, retryAt ?? $0) }
                end.schedule = row.schedule
                return try await propose(end, of: row, due: due)
            } catch {
                log.debug("cannot record the result of a backup yet", metadata: ["reason": "\(failureText(error))"])
            }
            try? await Task.sleep(for: Self.interval)
        }
    }

    private func propose(_ end: RecordVolumeBackup.End?, of row: VolumeBackupRow, due: Timestamp) async throws {
        let change = RecordVolumeBackup(volume: row.volume, due: due, end: end, place: row.rule.directory)
        try await core.propose(.recordVolumeBackup(change), as: .duty("volume backups"), deadline: Self.deadline)
    }
}
