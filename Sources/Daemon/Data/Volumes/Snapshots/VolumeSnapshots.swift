// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
package import Logging
package import Model
package import Store
internal import Synchronization
internal import VolumeDelta

/// Where a backup reads the files of one volume.
struct VolumeSource: Sendable {
    let key: ObjectKey
    /// The scratch volume and the directory of a snapshot; nil to read the volume itself.
    var snapshot: (volume: ObjectKey, path: String)?
    var consistency: CopyConsistency = CopyConsistency(isConsistent: true)
    /// A consistent copy is needed and impossible.
    var fault: Reason?
    /// For a volume that was not in use: the containers that had used it. A new one spoils the copy.
    fileprivate var idle: (containers: Set<ContainerID>, request: VolumeSnapshots.Request)?
}

/// Gives backups the files of running apps as they were at one instant, as after a power failure.
///
/// It copies a volume to a scratch volume while the app runs, freezes the app, copies the last changes and thaws it.
/// The backup then reads the copy, however slow its target is.
package struct VolumeSnapshots: Sendable {
    struct Request: Sendable {
        var key: ObjectKey
        var freeze: Bool?
        var hasHook: Bool = false
    }

    private static let passesMax: Int = 4
    private static let attemptsMax: Int = 4

    private(set) var reading: VolumeReading
    private let freezer: any VolumeFreezing
    private let log: Logger

    package init(
        node: NodeID, state: StateMachine, runtime: any Runtime, volumes: any VolumeDriver, freezer: any VolumeFreezing,
        log: Logger
    ) {
        reading = VolumeReading(node: node, state: state, runtime: runtime, volumes: volumes)
        self.freezer = freezer
        self.log = log
    }

    /// The same for the directories of a `HostDirectoryCall`.
    var ofHostDirectories: VolumeSnapshots {
        var snapshots = self
        snapshots.reading.isOfHost = true
        return snapshots
    }

    /// The volumes that need a snapshot get it at the same instant. Pass each source to `discard` afterwards.
    /// - Returns: a failure for a volume that cannot be read at all.
    func take(_ requests: [Request]) async -> [ObjectKey: Result<VolumeSource, any Error>] {
        var results: [ObjectKey: Result<VolumeSource, any Error>] = [:]
        var plans: [SnapshotPlan] = []
        for request in requests {
            var source: VolumeSource = VolumeSource(key: request.key)
            do {
                try await reading.check(request.key)
                let tasks: [TaskRow] = try await writers(of: request.key)
                let running: [TaskRow] = tasks.filter { !$0.status.state.isTerminal }
                if running.isEmpty {
                    source.idle = (Set(tasks.compactMap(\.status.container)), request)
                } else {
                    let plan: SnapshotPlan = try await plan(request, running, among: requests)
                    if plan.wantsSnapshot { plans.append(plan) }
                    (source.consistency, source.fault) = plan.inconsistent(nil)
                }
                results[request.key] = .success(source)
            } catch { results[request.key] = .failure(error) }
        }
        guard !plans.isEmpty else { return results }
        let scratch: [ObjectKey] = plans.map { _ in ScratchVolumes.newKey(for: .snapshot) }
        do {
            for source in try await copy(plans, to: scratch) { results[source.key] = .success(source) }
        } catch {
            for key in scratch { await ScratchVolumes(volumes: reading.volumes, log: log).remove(key) }
            for plan in plans {
                var source: VolumeSource = VolumeSource(key: plan.key)
                (source.consistency, source.fault) = plan.inconsistent(VolumeCopy.fault(error))
                results[plan.key] = Task.isCancelled ? .failure(CancellationError()) : .success(source)
            }
        }
        return results
    }

    func open(_ source: VolumeSource) async throws -> any ContainerSession {
        try await reading.open(source.key, .read, copy: source.snapshot?.path)
    }

    /// Call it after the last byte was read.
    /// - Returns: the source with its final verdict.
    func review(_ source: VolumeSource) async throws -> VolumeSource {
        guard let (containers, request) = source.idle else { return source }
        let started: [TaskRow] = try await writers(of: source.key).filter { task in
            !task.status.state.isTerminal || task.status.container.map { !containers.contains($0) } ?? false
        }
        guard !started.isEmpty else { return source }
        var source: VolumeSource = source
        (source.consistency, source.fault) = try await plan(request, started, among: [request])
            .inconsistent(Reason(.volumeFailed, "its app started during the backup", hint: "back it up again"))
        return source
    }

    func discard(_ source: VolumeSource) async {
        guard let snapshot = source.snapshot else { return }
        await ScratchVolumes(volumes: reading.volumes, log: log).remove(snapshot.volume)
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

    /// - Parameter tasks: not empty.
    private func plan(_ request: Request, _ tasks: [TaskRow], among all: [Request]) async throws -> SnapshotPlan {
        let (app, service): (String, String) = (tasks[0].app.name, tasks[0].service)
        var plan: SnapshotPlan = SnapshotPlan(
            key: request.key, writer: app == service ? app : "\(app)/\(service)", freeze: request.freeze,
            hasHook: request.hasHook, isManaged: tasks.contains { $0.spec.operatorName != nil })
        guard request.freeze != false else { return plan }
        plan.database = try await database(in: request.key)
        // A hook may have locked the app, and its backup has had a turn before the hook.
        plan.bytes = try? await reading.usedBytes(request.key, inTurn: !all.contains(where: \.hasHook))
        // Each file of Redis is complete by itself.
        guard let database = plan.database, ![.redis, .redisSnapshot].contains(database) else { return plan }
        let others = tasks.flatMap { reading.isOfHost ? $0.hostDirectories(besides: request.key) : $0.writableVolumes }
        for other in Set(others).subtracting(all.map(\.key)).sorted() {
            // Another volume that cannot be read is no reason to give up this backup.
            if (try? await self.database(in: other)) == database { plan.separate = other }
        }
        return plan
    }

    private func database(in key: ObjectKey) async throws -> DatabaseFiles? {
        let path: String = try await reading.path(of: key)
        return try await Self.blocking { _ in try DatabaseFiles.find(in: path) }
    }

    // MARK: - The copy

    private func copy(_ plans: [SnapshotPlan], to scratch: [ObjectKey]) async throws -> [VolumeSource] {
        var volumes: [(source: String, directory: String, bytes: Int)] = []
        for (plan, key) in zip(plans, scratch) {
            let (source, target) = (try await reading.path(of: plan.key), try await reading.volumes.ensure(key).path)
            volumes.append((source, target, Int(plan.bytes ?? 0)))
        }
        let mirrors = try await Self.blocking { [volumes, share = plans.first?.key.namespace] _ in
            try MirrorWorker(volumes, share: share)
        }
        let limits: [Duration] = plans.map(\.freezeLimit)
        let limit: Duration = (plans.contains(where: \.isManaged) ? limits.min() : limits.max()) ?? .zero
        let frozen: Int64? = try await capture(plans.map(\.key), mirrors, within: limit)
        // A volume that was deleted meanwhile looks like one with fewer files.
        for plan in plans { try await reading.check(plan.key) }
        return plans.indices.map { index in
            VolumeSource(
                key: plans[index].key, snapshot: (scratch[index], mirrors.paths[index]),
                consistency: plans[index].consistent(frozenMilliseconds: frozen))
        }
    }

    /// - Returns: the length of the freeze; nil if the files were at rest, so that none was needed.
    private func capture(_ keys: [ObjectKey], _ mirrors: MirrorWorker, within limit: Duration) async throws -> Int64? {
        let tooSlow: Problem = Problem(
            .timeout, "the files that are in use cannot be read within a freeze of \(limit.components.seconds) s",
            hint: "put the data directory on XFS or Btrfs, which copy large files instantly")
        _ = try await Self.update(mirrors, until: nil, tooSlow)
        var (attempt, hasTimedOut): (Int, Bool) = (1, false)
        while true {
            // Each pass leaves less for the freeze, and shows how long it would take.
            var best: Duration = .seconds(Int32.max)
            for _ in 1...Self.passesMax {
                let passes: [TreeMirror.Pass] = try await Self.update(mirrors, until: nil, tooSlow)
                guard passes.contains(where: \.hasChanges) else { return nil }
                let work: Duration = passes.map(\.work).reduce(.zero, +)
                defer { best = min(best, work) }
                if work < .milliseconds(300) || work > best * 0.75 { break }
            }
            guard best < limit * 2 else { throw tooSlow }
            do {
                return try await freezer.freezing(keys, within: limit) { end in
                    _ = try await Self.update(mirrors, until: end, tooSlow)
                }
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
        _ mirrors: MirrorWorker, until end: ContinuousClock.Instant?, _ tooSlow: Problem
    ) async throws -> [TreeMirror.Pass] {
        try await blocking { cancellation in
            let passes = try mirrors.update(until: end) {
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
