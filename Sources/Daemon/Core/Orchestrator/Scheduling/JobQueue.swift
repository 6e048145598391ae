// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Which jobs start now, and which schedules have come due.
///
/// Pure: the same state and time give the same step on any node. Whatever it asks for takes effect once, however often and by
/// whichever leader it is asked for.
public enum JobQueue {
    /// Returns why a due schedule must skip its run, or nil. It reads only the given state.
    public typealias ScheduleGuard = @Sendable (ObjectKey, StateView) throws -> String?

    struct Step {
        var changes: [Change] = []
        /// The next schedule; nothing happens before unless something changes.
        var wakeAt: Timestamp?
        /// More could run, but many that have begun find no node: `nextWithNode` says who follows. The highest priority of those.
        var stuckPriority: Int?
    }

    /// Jobs at the same time, for each node that takes tasks.
    public static let runningPerNode = 8
    /// While all slots are in use, a namespace may still run this many jobs, so the long jobs of others do not block it.
    static let reservedPerNamespace: Int = 2
    /// The jobs that run beyond the slots, in all.
    static let reservedMax: Int = 32
    /// More wait for the next step.
    static let changesMax = 50
    /// Apps may make room without anything happening to a job.
    static let quotaMilliseconds: Int64 = 5_000
    /// Jobs that are compared with all nodes at once, and when the next ones are.
    static let comparedMax = 20
    static let comparedMilliseconds: Int64 = 200

    /// - Parameter unplaced: running jobs for which there was no node when the leader last looked.
    static func next(
        _ state: StateView, nodes: [NodeRow], now: Timestamp, unplaced: Set<ObjectKey> = [],
        denial: ScheduleGuard? = nil
    ) throws -> Step {
        var step = Step()
        for cron in try state.nextCrons(limit: changesMax) {
            guard cron.nextAt <= now else {
                step.wakeAt = cron.nextAt
                break
            }
            var run = fire(cron, now: now)
            run.denial = try denial?(cron.key, state)
            step.changes.append(.fireCron(run))
        }
        // One that no node takes has no place that others could want.
        let stuck = unplaced.isEmpty ? [] : try state.jobsWithoutTask().filter { unplaced.contains($0.job) }
        let most = slots(nodes)
        let free = most - (try state.runningJobCount() - stuck.count)
        if free > 0, let first = stuck.first, stuck.count >= min(most, changesMax) {
            step.stuckPriority = first.priority
        } else if free > -reservedMax {
            let busy: Set<String> = free > 0 ? [] : try state.namespaces(runningJobsAtLeast: reservedPerNamespace)
            let (jobs, isHeldBack) = try nextJobs(state, limit: min(max(free, 1), changesMax), without: busy)
            step.changes += jobs.map { .startJob(JobChange(job: $0)) }
            if isHeldBack {
                let look = now + quotaMilliseconds
                step.wakeAt = min(step.wakeAt ?? look, look)
            }
        }
        return step
    }

    /// Those whose turn it is and that the quotas of their namespaces have room for. Within a namespace none overtakes another, so
    /// that a large one gets its turn; other namespaces go on. Only one that has no room even alone, as a quota became smaller since,
    /// is left where it is.
    /// - Returns: also whether some wait for room.
    private static func nextJobs(_ state: StateView, limit: Int, without busy: Set<String> = []) throws -> (
        jobs: [ObjectKey], isHeldBack: Bool
    ) {
        let quotas = Dictionary(try state.quotas().map { ($0.namespace, $0.limits) }, uniquingKeysWith: { $1 })
        guard !quotas.isEmpty else { return (try state.nextJobs(limit: limit, without: busy), false) }
        var chosen: [ObjectKey] = [], closed: Set<String> = [], uses: [String: NamespaceUse] = [:]
        var stuck: Set<ObjectKey> = []
        while chosen.count < limit {
            let known = closed.count + stuck.count
            for key in try state.nextJobs(limit: limit + stuck.count, without: closed.union(busy))
            where !chosen.contains(key) && !stuck.contains(key) {
                guard chosen.count < limit else { break }
                let namespace = key.namespace
                if let quota = quotas[namespace] {
                    guard !closed.contains(namespace), let job = try state.job(key) else { continue }
                    let before = try uses[namespace] ?? state.use(of: namespace)
                    let after = before.adding(job.spec, id: key.name)
                    guard quota.refusal(in: namespace, before: before, after: after) == nil else {
                        let alone = NamespaceUse().adding(job.spec, id: key.name)
                        let hasRoomEver = quota.refusal(in: namespace, before: NamespaceUse(), after: alone) == nil
                        if hasRoomEver || stuck.count >= changesMax {
                            closed.insert(namespace)
                        } else {
                            stuck.insert(key)
                        }
                        continue
                    }
                    uses[namespace] = after
                }
                chosen.append(key)
            }
            // What was left out made room for others in the list.
            if closed.count + stuck.count == known { break }
        }
        return (chosen, !closed.isEmpty)
    }

    /// The one that begins next while many that have begun find no node: who comes before all of these, else who finds a node now.
    /// - Parameter passed: so many of the queue found none lately. It is gone through part by part, so that nobody waits for ever
    ///   behind jobs that fit nowhere.
    static func nextWithNode(
        _ state: StateView, _ scheduler: Scheduler, before priority: Int, passed: inout Int
    ) throws -> ObjectKey? {
        if let first = try nextJobs(state, limit: 1).jobs.first, let job = try state.job(first),
            job.spec.priority > priority
        {
            return first
        }
        let keys = try state.queuedJobs(after: passed, limit: comparedMax)
        for key in keys {
            guard let job = try state.job(key) else { continue }
            let spec = job.spec.service
            let service = ServiceRow(app: key, name: spec.name, replicas: 1, generation: 1, spec: spec)
            var hasNode = scheduler.hasRoom(for: service)
            if !hasNode, job.spec.borrow == true { hasNode = try DeviceBorrowing.helps(service, scheduler, state) }
            if hasNode, try mayBegin(job, state) { return key }
        }
        passed = keys.count < comparedMax ? 0 : passed + keys.count
        return nil
    }

    /// Whether the quota of its namespace has room for it, and no earlier run of its schedule is ending.
    private static func mayBegin(_ job: JobRow, _ state: StateView) throws -> Bool {
        let namespace = job.key.namespace
        if let cron = job.cron, try state.endingRun(of: ObjectKey(namespace: namespace, name: cron)) != nil {
            return false
        }
        guard let quota = try state.quota(of: namespace) else { return true }
        let before = try state.use(of: namespace)
        let after = before.adding(job.spec, id: job.key.name)
        return quota.limits.refusal(in: namespace, before: before, after: after) == nil
    }

    /// How many run at once.
    public static func slots(_ nodes: [NodeRow]) -> Int {
        runningPerNode * max(1, nodes.count { $0.availability == .active && $0.liveness == .ready })
    }

    /// Of several times that have passed, the last one counts.
    private static func fire(_ cron: DueCron, now: Timestamp) -> FireCron {
        let due = cron.nextAt
        let (at, next) = times(cron.schedule, zone: cron.zoneRule, due: due, now: now)
        let isLate = cron.windowMilliseconds.map { now - at > $0 } ?? false
        return FireCron(cron: cron.key, due: due, at: at, next: next, isLate: isLate)
    }

    /// The last time that has passed, and the one after it.
    /// - Parameter due: has passed.
    public static func times(
        _ schedule: String, zone: String, due: Timestamp, now: Timestamp
    ) -> (at: Timestamp, next: Timestamp?) {
        guard let schedule = try? Schedule(schedule), let zone = ZoneRule(zone) else { return (due, nil) }
        var at = due, next = schedule.next(after: due, in: zone)
        guard let second = next, second <= now else { return (at, next) }
        // From shortly before now on, so that a year of minutes is not gone through one by one.
        var begin = now, span: Int64 = 120_000
        for _ in 0..<24 {
            begin = max(due, now + -span)
            if begin == due || schedule.next(after: begin, in: zone).map({ $0 <= now }) ?? false { break }
            span *= 2
        }
        next = schedule.next(after: begin, in: zone)
        while let time = next, time <= now {
            at = time
            next = schedule.next(after: time, in: zone)
        }
        return (at, next)
    }
}
