// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import Logging
internal import Model
internal import StandbyPlan
internal import Store
internal import VolumeData
internal import VolumeDelta

/// Decides which containers of this node are frozen: for a copy, or because their volume's lease has expired.
actor NodeFence {
    static let freezeLimit: Duration = .seconds(10)
    /// The watchdog reads its orders well within this time.
    private static let settleMilliseconds: Int64 = 30_000
    static let expired: Reason = Reason(
        .waiting,
        "this node has no lease from a quorum or the standby node, so the apps are suspended to prevent a split brain",
        hint: "they continue when the node reaches a quorum; run `hivemind cluster status` to check it")

    /// Wakes `StandbyService`. A freeze for a backup gives it work without a write.
    nonisolated let wakes: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
        AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingOldest(1))

    private let node: NodeID
    private let state: StateMachine
    private let cache: RecordCache
    /// Nil for the simulated runtime, which has no processes.
    private let runtime: ContainerdRuntime?
    private let roots: [String]
    private let store: CopyStore
    private let log: Logger
    private(set) var book: LeaseBook = LeaseBook()
    private var leased: [TaskID: [StandbyRecord]] = [:]
    private var appliedIndex: UInt64 = 0
    /// Containers that are frozen for a copy, and when the watchdog thaws them.
    private var copying: [ContainerID: Int64] = [:]
    /// Tasks that cannot be frozen for a copy before this time, because another copy has them or they need a rest.
    private var reserved: [TaskID: Int64] = [:]
    /// Tasks that the watchdog or an earlier daemon may have frozen.
    private var watched: Set<TaskID> = []
    private var suspended: Set<TaskID> = []
    private var hasOrders: Bool
    private var orderedAt: Int64 = 0

    init(node: NodeID, state: StateMachine, cache: RecordCache, runtime: any Runtime, store: CopyStore, log: Logger) {
        let real: ContainerdRuntime? = runtime as? ContainerdRuntime
        self.node = node
        self.state = state
        self.cache = cache
        self.runtime = real
        self.store = store
        self.log = log
        roots = real?.freezerRoots ?? []
        hasOrders = store.exists
        if store.exists { watched = Set(Freezer.all(in: real?.freezerRoots ?? []).map(\.task)) }
    }

    nonisolated var hasProcesses: Bool { runtime != nil }

    /// Whether `refresh` and `release` have nothing to do until there is a standby or another freeze.
    var isIdle: Bool { runtime == nil || watched.isEmpty && !hasOrders }

    func renew(_ ids: [String], askedAt: Int64) { for id in ids { book.renew(id, askedAt: askedAt) } }

    func hasExpired(_ record: StandbyRecord) -> Bool { book.deadline(of: record) ?? .max <= Clock.monotonic() }

    private func mayRun(_ task: TaskID) -> Bool { !(leased[task] ?? []).contains { hasExpired($0) } }

    /// Reads the state and passes the leases on to the watchdog.
    func refresh() async throws {
        let (all, tasks, index): ([StoredStandby], [TaskRow], UInt64) = try await state.read { [node, cache] view in
            let all: [StoredStandby] = try cache.all(view)
            let isNeeded: Bool = all.contains { $0.home == node && $0.record.needsLease }
            return (all, isNeeded ? try view.livingTasks(node: node) : [], try view.meta().appliedIndex)
        }
        guard index >= appliedIndex else { return }
        appliedIndex = index
        book.observe(all, on: node, now: Clock.monotonic())
        leased = [:]
        for standby in all where standby.home == node && standby.record.needsLease {
            for task in tasks where task.mounts(standby.volume) { leased[task.id, default: []].append(standby.record) }
        }
        watched.formUnion(leased.keys)
        let expired: Set<TaskID> = Set(leased.keys.filter { !mayRun($0) })
        for task in expired.subtracting(suspended) {
            log.warning("waiting for a volume lease; the task is suspended without one", metadata: ["task": "\(task)"])
        }
        suspended = expired
        try publish()
    }

    /// Thaws the containers that may run again, and kills those whose volume has failed over.
    func release() async throws {
        guard let runtime, !watched.isEmpty else { return }
        let freezers: [Freezer] = Freezer.all(in: roots).filter { watched.contains($0.task) }
        // A running task stays watched for a while: the watchdog may not have read its last orders yet.
        let isSettled: Bool = !hasOrders && Clock.monotonic() - orderedAt > Self.settleMilliseconds
        watched = Set(freezers.filter { !isSettled || $0.state != .thawed }.map(\.task)).union(leased.keys)
        func isDue(_ one: Freezer) -> Bool { copying[one.container] == nil && mayRun(one.task) && one.state != .thawed }
        for freezer in freezers where isDue(freezer) {
            let row: TaskRow? = try await state.read { try $0.task(freezer.task) }
            guard let row, !row.status.state.isTerminal else {
                freezer.kill()
                continue
            }
            // A container that the user paused must be resumed through containerd.
            guard !row.isPaused,
                try await !runtime.containers().contains(where: { $0.id == freezer.container && $0.isPaused }),
                try await state.read({ try $0.task(freezer.task)?.status.state.isTerminal }) == false,
                isDue(freezer)
            else { continue }
            freezer.set(frozen: false)
            log.notice("resumed a frozen container", metadata: ["task": "\(freezer.task)"])
        }
    }

    private func publish() throws {
        let isNeeded: Bool = !leased.isEmpty || !copying.isEmpty
        guard runtime != nil, isNeeded || hasOrders else { return }
        let orders: Watchdog.Orders = Watchdog.Orders(
            roots: roots, leases: leased.map { .init(task: $0.key, until: $0.value.compactMap(book.deadline).min()) },
            thaws: copying.map { .init(container: $0.key, at: $0.value) })
        try store.create()
        try Watchdog.send(orders, through: "\(store.path)/watchdog")
        (hasOrders, orderedAt) = (isNeeded, Clock.monotonic())
    }

    /// See `VolumeFreezing`. A task is frozen for one copy at a time.
    nonisolated func freezing(
        _ volumes: [ObjectKey], within limit: Duration = freezeLimit,
        _ body: (ContinuousClock.Instant) async throws -> Void
    ) async throws -> Int64 {
        guard let runtime else {
            try await body(.now + limit)
            return 0
        }
        let tasks: [TaskRow] = try await writers(of: volumes).1
        try await reserve(tasks)
        let start: Int64 = Clock.monotonic()
        do {
            let length: Int64 = try await freezing(volumes, of: Set(tasks.map(\.id)), runtime, limit, body)
            await endReservation(of: tasks, since: start)
            return length
        } catch {
            await endReservation(of: tasks, since: start)
            throw error
        }
    }

    private func reserve(_ tasks: [TaskRow]) async throws {
        while tasks.contains(where: { reserved[$0.id] ?? .min > Clock.monotonic() }) {
            try await Task.sleep(for: .milliseconds(20))
        }
        for task in tasks { reserved[task.id] = .max }
    }

    private func endReservation(of tasks: [TaskRow], since start: Int64) {
        let now: Int64 = Clock.monotonic()
        // A managed database must renew its lease between two freezes.
        for task in tasks { reserved[task.id] = task.spec.operatorName == nil ? nil : now + 2 * (now - start) }
        reserved = reserved.filter { $0.value > now }
    }

    private nonisolated func freezing(
        _ volumes: [ObjectKey], of tasks: Set<TaskID>, _ runtime: ContainerdRuntime, _ limit: Duration,
        _ body: (ContinuousClock.Instant) async throws -> Void
    ) async throws -> Int64 {
        let (writers, known): (Set<Freezer>, [TaskRow]) = try await writers(of: volumes)
        guard known.allSatisfy({ task in task.status.pid == nil || writers.contains { $0.task == task.id } }),
            known.allSatisfy({ tasks.contains($0.id) })
        else {
            throw Problem(.busy, "a container that uses the volume is restarting or has no freezer cgroup")
        }
        return try await runtime.delayingCommands(in: Set(writers.map(\.task))) {
            let own: [Freezer] = try await announce(writers, limit)
            let (start, end): (Int64, ContinuousClock.Instant) = (Clock.monotonic(), .now + limit)
            do {
                try await Self.freeze(writers)
                try await body(end)
                guard try await self.writers(of: volumes).0 == writers, writers.allSatisfy({ $0.state == .frozen })
                else {
                    throw Problem(.busy, "a container that uses the volume started or stopped during the copy")
                }
            } catch {
                try await thaw(own)
                throw error
            }
            try await thaw(own)
            return own.isEmpty ? 0 : Clock.monotonic() - start
        }
    }

    private nonisolated func writers(of volumes: [ObjectKey]) async throws -> (Set<Freezer>, [TaskRow]) {
        let tasks: [TaskRow] = try await state.read { [node] view in
            try view.livingTasks(node: node).filter { task in
                volumes.contains { task.mounts($0) || task.writes(toHostDirectory: $0) }
            }
        }
        return (Set(Freezer.all(in: roots).filter { one in tasks.contains { $0.id == one.task } }), tasks)
    }

    /// - Returns: the containers to thaw afterwards.
    private func announce(_ writers: Set<Freezer>, _ limit: Duration) throws -> [Freezer] {
        let own: [Freezer] = writers.filter { $0.state == .thawed }
        for freezer in own {
            copying[freezer.container] = Clock.monotonic() + limit.components.seconds * 1300
        }
        do { try publish() } catch {
            for freezer in own { copying[freezer.container] = nil }
            throw error
        }
        watched.formUnion(own.map(\.task))
        wakes.continuation.yield()
        return own
    }

    private static func freeze(_ writers: Set<Freezer>) async throws {
        let end: Int64 = Clock.monotonic() + 2000
        while true {
            for freezer in writers { freezer.set(frozen: true) }
            if writers.allSatisfy({ $0.state == .frozen || $0.state == .gone }) { return }
            guard Clock.monotonic() < end else {
                throw Problem(
                    .busy, "a container did not freeze within 2 s", hint: "check the node for a slow disk or mount")
            }
            try await Task.sleep(for: .milliseconds(1))
        }
    }

    private func thaw(_ own: [Freezer]) throws {
        for freezer in own {
            if mayRun(freezer.task) { freezer.set(frozen: false) }
            copying[freezer.container] = nil
        }
        try publish()
    }
}

extension TaskRow {
    fileprivate func mounts(_ volume: ObjectKey) -> Bool {
        app.namespace == volume.namespace && ownSpec.volumes(of: [Int]()).contains(volume.name)
    }
}
