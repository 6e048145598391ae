// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Logging
internal import Model
internal import Store
internal import Synchronization
internal import VolumeDelta

/// Where a backup reads the files of one volume.
struct VolumeSource: Sendable {
    let key: ObjectKey
    /// Nil to read the volume itself.
    var snapshot: VolumeSnapshot?
    var consistency: CopyConsistency
    /// Without a snapshot, for a volume that was not in use: the containers that had used it. A new one spoils the copy.
    fileprivate var idle: Set<ContainerID>?
}

/// One volume's part of what a `SnapshotWorker` holds.
final class VolumeSnapshot: Sendable {
    /// Its volumes take turns.
    fileprivate final class Shared: Sendable {
        let worker: Mutex<SnapshotWorker>

        init(_ worker: SnapshotWorker) { self.worker = Mutex(worker) }
    }

    /// The root of its `SnapshotMount`.
    let root: String
    let contents: TreeSnapshot.Pass
    fileprivate let scratch: ObjectKey
    fileprivate let position: Int
    /// Nil once it is discarded.
    fileprivate let shared: Mutex<Shared?>

    fileprivate init(root: String, contents: TreeSnapshot.Pass, scratch: ObjectKey, position: Int, _ shared: Shared) {
        (self.root, self.contents, self.scratch, self.position) = (root, contents, scratch, position)
        self.shared = Mutex(shared)
    }
}

/// Gives backups, clones and exports the files of running apps as they were at one instant, as after a power failure.
///
/// It lists the files and copies those that are open for writing, freezes the app, repeats that for what has changed,
/// and thaws it. Any other file is copied only if the app opens it for writing before it has been read.
package struct VolumeSnapshots: Sendable {
    struct Request: Sendable {
        var key: ObjectKey
        var freeze: Bool?
        /// See `BackupBaselines`.
        var baseline: Int = 0
    }

    /// For each volume, the inodes that have spoiled its snapshots. The next ones copy them ahead of the freeze.
    private static let busyFiles: Mutex<[ObjectKey: Set<UInt>]> = Mutex([:])
    private static let passesMax: Int = 4
    private static let attemptsMax: Int = 4

    var reading: VolumeReading
    let alerts: SnapshotAlerts
    let freezer: any VolumeFreezing
    let log: Logger

    /// The same for the directories of a `HostDirectoryCall`.
    var ofHostDirectories: VolumeSnapshots {
        var snapshots = self
        snapshots.reading.isOfHost = true
        return snapshots
    }

    /// The volumes get their snapshots at the same instant. Pass each source to `discard` afterwards.
    func take(_ requests: [Request]) async -> [ObjectKey: Result<VolumeSource, any Error>] {
        var results: [ObjectKey: Result<VolumeSource, any Error>] = [:]
        var plans: [SnapshotPlan] = []
        for request in requests {
            do {
                try await reading.check(request.key)
                let tasks: [TaskRow] = try await writers(of: request.key)
                let plan: SnapshotPlan = plan(request.key, tasks.filter { !$0.status.state.isTerminal }, requests)
                guard request.freeze == false || !freezer.hasProcesses else {
                    plans.append(plan)
                    continue
                }
                let idle: Set<ContainerID>? = plan.writer == nil ? Set(tasks.compactMap(\.status.container)) : nil
                results[request.key] = .success(VolumeSource(key: request.key, consistency: plan.unfrozen, idle: idle))
            } catch { results[request.key] = .failure(error) }
        }
        guard !plans.isEmpty else { return results }
        let scratch: [ObjectKey] = plans.map { _ in ScratchVolumes.newKey(for: .snapshot) }
        do {
            for source in try await snapshot(plans, in: scratch) { results[source.key] = .success(source) }
        } catch {
            for key in scratch { await ScratchVolumes(volumes: reading.volumes, log: log).remove(key) }
            for plan in plans {
                let failure: Problem = SnapshotPlan.failure(of: plan.key, VolumeCopy.fault(error))
                results[plan.key] = Task.isCancelled ? .failure(CancellationError()) : .failure(failure)
                if !Task.isCancelled { await alerts.record(failure, of: plan.key) }
            }
        }
        return results
    }

    func take(_ request: Request) async throws -> VolumeSource {
        guard let result = await take([request])[request.key] else { throw CancellationError() }
        return try result.get()
    }

    func open(_ source: VolumeSource) async throws -> any ContainerSession {
        // A single file is read with the directory around it.
        let copy: String? = source.snapshot.map {
            $0.contents.directories == 0 ? $0.root : "\($0.root)/\(SnapshotMount.entry)"
        }
        return try await reading.open(source.key, .read, copy: copy)
    }

    /// Call it when the reader has ended, also if it has failed.
    /// - Throws: if the snapshot has lost a file, which explains the reader's failure.
    func review(_ source: VolumeSource) async throws -> CopyConsistency {
        if let snapshot = source.snapshot, let shared = snapshot.shared.withLock({ $0 }) {
            let losses = try await Self.blocking { _ in try shared.worker.withLock { try $0.losses() } }
            guard let loss = losses[snapshot.position] else {
                await alerts.record(nil, of: source.key)
                return source.consistency
            }
            Self.busyFiles.withLock { $0[source.key] = Set(($0[source.key] ?? []).prefix(63) + [loss.inodeNumber]) }
            let failure: Problem = SnapshotPlan.failure(of: source.key, loss.reason)
            await alerts.record(failure, of: source.key)
            throw failure
        }
        guard let containers = source.idle else { return source.consistency }
        let started: [TaskRow] = try await writers(of: source.key).filter { task in
            !task.status.state.isTerminal || task.status.container.map { !containers.contains($0) } ?? false
        }
        return plan(source.key, started, []).unfrozen
    }

    func discard(_ source: VolumeSource) async {
        guard let snapshot = source.snapshot else { return }
        snapshot.shared.withLock { $0 = nil }
        await ScratchVolumes(volumes: reading.volumes, log: log).remove(snapshot.scratch)
    }

    /// The files of a volume as a tar stream. Its last error output is a `CopyConsistency`, if it succeeds.
    func stream(_ key: ObjectKey, freeze: Bool?) async throws -> any ContainerSession {
        guard freezer.hasProcesses else { return try await reading.open(key, .read) }
        try await reading.check(key)
        return SnapshotSession(Request(key: key, freeze: freeze), self)
    }

    // MARK: - The plan

    /// Includes tasks that have ended.
    private func writers(of key: ObjectKey) async throws -> [TaskRow] {
        guard freezer.hasProcesses else { return [] }
        return try await reading.state.read { [node = reading.node] view in
            try view.tasks(namespace: key.namespace).filter {
                $0.node == node && ($0.writableVolumes.contains(key) || $0.writes(toHostDirectory: key))
            }
        }
    }

    private func plan(_ key: ObjectKey, _ tasks: [TaskRow], _ all: [Request]) -> SnapshotPlan {
        let others: Set<ObjectKey> = key.isHostDirectory ? [] : Set(tasks.flatMap(\.writableVolumes))
        return SnapshotPlan(
            key: key,
            writer: tasks.first.map { $0.app.name == $0.service ? $0.service : "\($0.app.name)/\($0.service)" },
            isManaged: tasks.contains { $0.spec.operatorName != nil },
            separate: others.subtracting(all.map(\.key)).min(), baseline: all.first { $0.key == key }?.baseline ?? 0)
    }

    // MARK: - The snapshot

    private func snapshot(_ plans: [SnapshotPlan], in scratch: [ObjectKey]) async throws -> [VolumeSource] {
        var volumes: [SnapshotWorker.Volume] = []
        for (plan, key) in zip(plans, scratch) {
            let (source, target) = (try await reading.path(of: plan.key), try await reading.volumes.ensure(key).path)
            let busy: Set<UInt> = Self.busyFiles.withLock { $0[plan.key] ?? [] }
            volumes.append(.init(source: source, directory: target, busy: busy, baseline: plan.baseline))
        }
        let worker = try await Self.blocking { [volumes, share = plans.first?.key.namespace] _ in
            try SnapshotWorker(volumes, share: share)
        }
        let (passes, frozen) = try await capture(plans, worker)
        // A volume that was deleted meanwhile looks like one with fewer files.
        for plan in plans { try await reading.check(plan.key) }
        let roots: [String] = try await Self.blocking { _ in try worker.mount() }
        let shared: VolumeSnapshot.Shared = VolumeSnapshot.Shared(worker)
        return plans.indices.map { index in
            VolumeSource(
                key: plans[index].key,
                snapshot: VolumeSnapshot(
                    root: roots[index], contents: passes[index], scratch: scratch[index], position: index, shared),
                consistency: plans[index].consistent(frozenMilliseconds: frozen))
        }
    }

    /// - Returns: the last passes, and the length of the freeze; nil if none was needed.
    private func capture(_ plans: [SnapshotPlan], _ worker: SnapshotWorker) async throws -> (
        [TreeSnapshot.Pass], Int64?
    ) {
        let limit: Duration = plans.map(\.freezeLimit).min() ?? .zero
        let tooSlow: Problem = Problem(
            .timeout, "the files that are in use cannot be read within a freeze of \(limit.components.seconds) s",
            hint: "put the data directory on XFS or Btrfs, which copy large files instantly")
        var passes: [TreeSnapshot.Pass] = try await Self.update(worker, until: nil, tooSlow)
        var (attempt, hasTimedOut): (Int, Bool) = (1, false)
        while true {
            // Each pass leaves less for the freeze, and shows how long it would take.
            var best: Duration = .seconds(Int32.max)
            for _ in 1...Self.passesMax {
                passes = try await Self.update(worker, until: nil, tooSlow)
                guard passes.contains(where: \.hasChanges) else { return (passes, nil) }
                let work: Duration = passes.map(\.work).reduce(.zero, +)
                defer { best = min(best, work) }
                if work < .milliseconds(700) || work > best * 0.75 { break }
            }
            guard best < limit * 2 else { throw tooSlow }
            do {
                let frozen: Int64 = try await freezer.freezing(plans.map(\.key), within: limit) { end in
                    passes = try await Self.update(worker, until: end, tooSlow)
                    guard passes.contains(where: \.isDisturbed) else { return }
                    throw Problem(
                        .busy, "a program outside its containers is changing its files", hint: "stop that program")
                }
                return (passes, plans.contains { $0.writer != nil } ? frozen : nil)
            } catch let problem as Problem where attempt < Self.attemptsMax {
                // A container that restarts, or one burst of writes, must not cost the whole copy.
                guard problem.code == .busy || problem.code == .timeout && !hasTimedOut else { throw problem }
                hasTimedOut = hasTimedOut || problem.code == .timeout
                try await Task.sleep(for: problem.code == .busy ? .seconds(attempt) : limit)
                attempt += 1
            }
        }
    }

    /// - Parameter end: when the freeze is over; nil if the apps are running.
    private static func update(
        _ worker: SnapshotWorker, until end: ContinuousClock.Instant?, _ tooSlow: Problem
    ) async throws -> [TreeSnapshot.Pass] {
        try await blocking { cancellation in
            let passes = try worker.update(until: end) {
                if cancellation.isRequested.load(ordering: .relaxed) { throw CancellationError() }
            }
            guard let passes else { throw tooSlow }
            return passes
        }
    }

    private final class Cancellation: Sendable { let isRequested: Atomic<Bool> = Atomic(false) }

    private static func blocking<Value: Sendable>(
        _ work: @escaping @Sendable (Cancellation) throws -> Value
    ) async throws -> Value {
        let cancellation: Cancellation = Cancellation()
        return try await withTaskCancellationHandler {
            try await DaemonSupport.Thread.value { Result { try work(cancellation) } }.get()
        } onCancel: {
            cancellation.isRequested.store(true, ordering: .relaxed)
        }
    }
}
