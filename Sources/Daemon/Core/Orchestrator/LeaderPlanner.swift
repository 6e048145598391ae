// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft
internal import Store

/// What the leader decides for all nodes: rollouts, placement, and whose turn it is among jobs.
///
/// Every node has one, which rests while another node leads. It remembers what the state does not show: steps that are under
/// way in the log, when to look again, and who found no node.
struct LeaderPlanner {
    enum Decision {
        /// To be agreed on, in this order.
        case change([Change], for: Step)
        /// Why tasks of an app cannot be placed now; nil when they can again.
        case placement(ObjectKey, Reason?)
    }

    /// Changes that belong together. The next step for the same begins when `ended` has heard of the last of them.
    enum Step: Hashable {
        case app(ObjectKey)
        case queue
    }

    /// After a step that changed nothing.
    static let fruitlessMilliseconds: Int64 = 500
    /// Apps and jobs without room that are looked at when a task has ended; the others are a second later.
    static let refusedAtOnce = 8
    /// Until what found no node is looked at again.
    static let roomMilliseconds: Int64 = 1_000

    private let state: StateMachine
    private var random: SplitMix64
    /// This node leads and knows everything that was acknowledged.
    private var isLeading = false
    /// When it first decided as the leader it is now.
    private var ledSince: Timestamp?
    /// So long the tasks of a new release must have been well before it counts.
    var minHealthyMilliseconds = Rollout.minHealthyMillisecondsStandard
    var scheduleGuard: JobQueue.ScheduleGuard?
    var cpuMilliseconds: @Sendable () -> Int64 = { 0 }
    private var share: PlanningShare = PlanningShare()

    /// To be looked at.
    private var dirtyApps: Set<ObjectKey> = []
    /// With a step under way.
    private var plannedApps: Set<ObjectKey> = []
    /// Of those, the ones that get tasks. The state does not show yet what these take: nothing else is placed meanwhile.
    private var placingApps: Set<ObjectKey> = []
    /// Apps that need new tasks, and wait until `placingApps` is empty.
    private var waitingApps: Set<ObjectKey> = []
    private var appWakes: [ObjectKey: Timestamp] = [:]
    private var refusals: [ObjectKey: Reason] = [:]
    /// Those of them that are jobs.
    private var unplacedJobs: Set<ObjectKey> = []
    /// Since when nodes say that they cannot start tasks, by app. Whoever leads next begins anew.
    private var startFaults: [ObjectKey: [TaskID: Timestamp]] = [:]
    /// Of the state, read again when one of them changed.
    private var nodes: [NodeRow]?
    /// While this node leads; made when a task is first placed.
    private(set) var cluster: ClusterPicture?
    /// Jobs or schedules changed, or what there is for them to run on.
    private var hasNewJobs = false
    private var isQueueMoving = false
    private var queueWake: Timestamp?
    /// Jobs in front of the queue that found no node lately.
    private var passedJobs = 0

    init(state: StateMachine, seed: UInt64) {
        self.state = state
        random = SplitMix64(seed: seed)
    }

    /// When something is to be looked at if nothing happens before.
    var wakeAt: Timestamp? {
        ([isQueueMoving ? nil : queueWake] + appWakes.values.map { $0 }).compactMap { $0 }.min()
    }

    /// What is to be changed now; nothing while another node leads.
    /// - Parameter appliedIndex: of the state, by which it is decided.
    mutating func next(appliedIndex: UInt64, now: Timestamp) throws -> [Decision] {
        guard isLeading else { return [] }
        ledSince = ledSince ?? now
        var decisions: [Decision] = []
        try plan(appliedIndex: appliedIndex, now: now, &decisions)
        try moveQueue(now: now, &decisions)
        return decisions
    }

    // MARK: - What it hears

    /// This node leads from now on, or does no more.
    mutating func lead(_ isLeading: Bool) throws -> [Decision] {
        guard isLeading != self.isLeading else { return [] }
        self.isLeading = isLeading
        if isLeading {
            // A new leader looks at all apps again, whatever the one before had begun.
            dirtyApps = Set(try state.read { try $0.apps() }.map(\.key))
            hasNewJobs = true
            return []
        }
        let placed = refusals.keys.sorted().map { Decision.placement($0, nil) }
        ledSince = nil
        queueWake = nil
        plannedApps = []
        placingApps = []
        waitingApps = []
        appWakes = [:]
        refusals = [:]
        unplacedJobs = []
        startFaults = [:]
        cluster = nil
        return placed
    }

    /// The state has changed.
    mutating func note(_ touched: Touched) throws {
        if touched.nodes { nodes = nil }
        cluster?.note(touched)
        if cluster?.isMostlyStale == true { cluster = nil }
        guard isLeading else { return }
        dirtyApps.formUnion(touched.apps)
        hasNewJobs = hasNewJobs || touched.jobs || touched.nodes
        // A task that has moved makes room for the next one to move.
        if !touched.tasks.isEmpty {
            let next = try state.read { try $0.movingTasks(limit: Rebalance.movingMax) }
            dirtyApps.formUnion(next.map(\.app))
        }
        if touched.nodes { dirtyApps.formUnion(try state.read { try $0.apps() }.map(\.key)) }
    }

    /// Now there is room: whoever found none need not wait for its next look, nor who followed what has ended.
    mutating func tasksEnded() throws {
        guard isLeading else { return }
        dirtyApps.formUnion(refusals.keys.sorted().prefix(Self.refusedAtOnce))
        dirtyApps.formUnion(try inTurn(unplacedJobs).prefix(Self.refusedAtOnce))
        hasNewJobs = true
    }

    /// The state is another one.
    mutating func forgetState() {
        nodes = nil
        cluster = nil
    }

    /// - Parameter apps: all there are.
    mutating func lookAgain(at apps: [ObjectKey]) {
        guard isLeading else { return }
        dirtyApps = Set(apps)
        hasNewJobs = true
    }

    /// - Parameter isFruitful: its last change changed something.
    mutating func ended(_ step: Step, isFruitful: Bool, now: Timestamp) {
        switch step {
        case .app(let app):
            plannedApps.remove(app)
            placingApps.remove(app)
            guard isLeading else { return }
            if isFruitful {
                dirtyApps.insert(app)
            } else {
                // Nothing came of the step: the same picture would ask for the same again at once, for ever.
                appWakes[app] = min(appWakes[app] ?? .distantFuture, now + Self.fruitlessMilliseconds)
            }
        case .queue:
            isQueueMoving = false
            if isFruitful {
                hasNewJobs = true
            } else {
                queueWake = min(queueWake ?? .distantFuture, now + Self.fruitlessMilliseconds)
            }
        }
    }

    mutating func clockWasSetBack(by milliseconds: Int64) {
        appWakes = appWakes.mapValues { $0 + -milliseconds }
        share = PlanningShare()
        ledSince = ledSince.map { $0 + -milliseconds }
        startFaults = startFaults.mapValues { $0.mapValues { $0 + -milliseconds } }
        // Schedules go by the clock: their times are where they were.
        hasNewJobs = true
    }

    // MARK: - Rollouts and placement

    private mutating func plan(appliedIndex: UInt64, now: Timestamp, _ decisions: inout [Decision]) throws {
        for (app, at) in appWakes where at <= now {
            dirtyApps.insert(app)
            appWakes[app] = nil
            // All that wait for room are looked at together, so that the first of them gets it.
            if unplacedJobs.contains(app) { dirtyApps.formUnion(unplacedJobs) }
        }
        if placingApps.isEmpty {
            dirtyApps.formUnion(waitingApps)
            waitingApps = []
        }
        // An app with a step under way is looked at again when that step is applied.
        let due = try inTurn(dirtyApps.subtracting(plannedApps))
        guard !due.isEmpty else { return }
        let nodes = try self.nodes ?? state.read { try $0.nodes() }
        self.nodes = nodes
        // One for all that is placed now: what one app gets is gone for the next.
        var scheduler: Scheduler?
        // Taken out meanwhile, so that it is changed where it is and not copied.
        var cluster = self.cluster
        self.cluster = nil
        defer { self.cluster = cluster }
        let mayAssign = placingApps.isEmpty
        for key in due {
            dirtyApps.remove(key)
            if let end = share.pauseEnd(of: key, now: now) {
                appWakes[key] = end
                continue
            }
            let began = cpuMilliseconds()
            guard var picture = try state.read({ try AppPicture($0, key, nodes: nodes, cluster: &cluster) }) else {
                appWakes[key] = nil
                startFaults[key] = nil
                note(key, nil, &decisions)
                continue
            }
            picture.refusal = refusals[key]
            picture.ledSince = ledSince
            picture.startFaults = noteStartFaults(in: picture, now: now)
            picture.minHealthyMilliseconds = minHealthyMilliseconds
            var step = Rollout.next(picture, now: now)
            appWakes[key] = step.wakeAt
            var changes = step.changes
            var refusal: Reason?
            if !step.create.isEmpty {
                refusal = try state.read { try QuotaGate.trim(&step.create, of: key, $0) }
                if refusal != nil { appWakes[key] = min(step.wakeAt ?? .distantFuture, now + Self.roomMilliseconds) }
            }
            if !step.create.isEmpty, !mayAssign {
                // It is looked at again when the step under way has been applied; until then nothing new is known of
                // it.
                refusal = refusals[key]
                if changes.isEmpty { waitingApps.insert(key) }
            } else if !step.create.isEmpty {
                let (tasks, reason) = try assign(step.create, with: &scheduler, &cluster, nodes, now: now)
                refusal = reason ?? refusal
                for first in stride(from: 0, to: tasks.count, by: AssignTasks.tasksMax) {
                    let some = tasks[first..<min(tasks.count, first + AssignTasks.tasksMax)]
                    changes.append(.assignTasks(AssignTasks(tasks: Array(some), decidedAt: appliedIndex)))
                }
                if !tasks.isEmpty { placingApps.insert(key) }
                // One after the other, so that no two jobs are lent the same.
                if tasks.isEmpty, placingApps.isEmpty, picture.job?.spec.borrow == true, let scheduler,
                    let end = try state.read({ try DeviceBorrowing.next(picture, scheduler, $0) })
                {
                    changes.append(.stopTasks(end))
                    placingApps.insert(key)
                }
                // There was a better node, and is none any more: they stay.
                if tasks.isEmpty, !picture.moving.isEmpty {
                    changes.append(.moveTasks(MoveTasks(tasks: picture.moving.sorted(), moving: false)))
                }
                if reason != nil {
                    let pause: Int64 =
                        picture.job == nil ? retryPause(services: step.create.count) : Self.roomMilliseconds
                    appWakes[key] = min(appWakes[key] ?? .distantFuture, now + pause)
                }
            }
            note(key, refusal, isJob: picture.job != nil, &decisions)
            let spent = cpuMilliseconds() - began
            if spent > PlanningShare.usualMilliseconds,
                try state.read({ try $0.storageLimits(of: key.namespace) }) != nil
            {
                share.spend(milliseconds: spent, on: key, now: now)
            }
            guard !changes.isEmpty else { continue }
            plannedApps.insert(key)
            decisions.append(.change(changes, for: .app(key)))
        }
    }

    /// Milliseconds until an app that found no node is tried again. Trying thousands of services every second would leave
    /// no time to apply the log, so the pause grows with their number, estimated from this app's `services`.
    private func retryPause(services: Int) -> Int64 {
        let waiting: Int64 = Int64((refusals.count - unplacedJobs.count) * services)
        return min(max(Self.roomMilliseconds, 2 * waiting), 30_000)
    }

    /// Apps by their names, then jobs by priority and age.
    private func inTurn(_ keys: Set<ObjectKey>) throws -> [ObjectKey] {
        guard keys.count > 1 else { return Array(keys) }
        let jobs = try state.read { try $0.runningJobs(among: keys) }
        return keys.subtracting(jobs).sorted() + jobs
    }

    private mutating func noteStartFaults(in picture: AppPicture, now: Timestamp) -> [TaskID: Timestamp] {
        let known = startFaults[picture.app.key] ?? [:]
        var found: [TaskID: Timestamp] = [:]
        for task in picture.tasks
        where task.goal == .run && task.status.state < .running && task.status.reason != nil {
            found[task.id] = known[task.id] ?? now
        }
        startFaults[picture.app.key] = found.isEmpty ? nil : found
        return found
    }

    /// Starts jobs whose turn it is, and makes those of schedules that have come due.
    private mutating func moveQueue(now: Timestamp, _ decisions: inout [Decision]) throws {
        guard !isQueueMoving, hasNewJobs || queueWake.map({ $0 <= now }) ?? false else { return }
        hasNewJobs = false
        let nodes = try self.nodes ?? state.read { try $0.nodes() }
        self.nodes = nodes
        let (unplaced, denial) = (unplacedJobs, scheduleGuard)
        let step = try state.read { try JobQueue.next($0, nodes: nodes, now: now, unplaced: unplaced, denial: denial) }
        queueWake = step.wakeAt
        var changes = step.changes
        if let priority = step.stuckPriority {
            if !placingApps.isEmpty {
                // The state does not show yet what is left of the nodes.
                hasNewJobs = true
            } else if let job = try nextWithNode(before: priority, nodes, now: now) {
                changes.append(.startJob(JobChange(job: job)))
            } else {
                let pause = passedJobs > 0 ? JobQueue.comparedMilliseconds : Self.roomMilliseconds
                queueWake = min(queueWake ?? .distantFuture, now + pause)
            }
        }
        guard !changes.isEmpty else { return }
        isQueueMoving = true
        decisions.append(.change(changes, for: .queue))
    }

    private mutating func nextWithNode(
        before priority: Int, _ nodes: [NodeRow], now: Timestamp
    ) throws -> ObjectKey? {
        // Copied and given back, as in `plan`.
        var cluster = self.cluster, passed = passedJobs
        self.cluster = nil
        defer { self.cluster = cluster }
        let job: ObjectKey? = try state.read { state in
            let scheduler = Scheduler(try ClusterPicture.current(&cluster, state, nodes: nodes), now: now)
            return try JobQueue.nextWithNode(state, scheduler, before: priority, passed: &passed)
        }
        passedJobs = passed
        return job
    }

    private mutating func assign(
        _ creations: [Rollout.Creation], with known: inout Scheduler?, _ cluster: inout ClusterPicture?,
        _ nodes: [NodeRow], now: Timestamp
    ) throws -> (tasks: [NewTask], refusal: Reason?) {
        // Copied and given back: the reads and the generator are both part of this value.
        var random = random
        let assigned: (tasks: [NewTask], refusal: Reason?) = try state.read { state in
            var scheduler =
                try known ?? Scheduler(ClusterPicture.current(&cluster, state, nodes: nodes), now: now)
            known = nil
            defer { known = scheduler }
            var tasks: [NewTask] = []
            var refusal: Reason?
            for creation in creations {
                let assigned = try scheduler.assign(creation, using: &random) { node in
                    try state.addresses(in: node.subnet)
                }
                tasks += assigned.tasks
                refusal = refusal ?? assigned.refusal
            }
            return (tasks, refusal)
        }
        self.random = random
        return assigned
    }

    private mutating func note(
        _ key: ObjectKey, _ refusal: Reason?, isJob: Bool = false, _ decisions: inout [Decision]
    ) {
        let isUnplaced = isJob && refusal != nil
        if isUnplaced != unplacedJobs.contains(key) {
            // It gives its place in the queue away, or takes it back.
            if isUnplaced { unplacedJobs.insert(key) } else { unplacedJobs.remove(key) }
            hasNewJobs = true
        }
        guard refusals[key] != refusal else { return }
        refusals[key] = refusal
        decisions.append(.placement(key, refusal))
    }
}
