// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Brings the tasks of one app to what its services ask for, one step at a time.
///
/// Pure: the same picture and time give the same step on any node. Run again after each change, it ends where nothing
/// is left to do.
public struct Rollout: Sendable {
    /// What the leader is to do next for an app.
    public struct Step: Hashable, Sendable {
        public var changes: [Change] = []
        /// Tasks to place, per service.
        public var create: [Creation] = []
        /// Nothing will happen before this time unless something changes; nil when only a change can help.
        public var wakeAt: Timestamp?

        public var isEmpty: Bool { changes.isEmpty && create.isEmpty }
    }

    public struct Creation: Hashable, Sendable {
        public var service: ServiceRow
        public var count: Int
        /// One on each of these; nil for any node.
        public var nodes: Set<NodeID>?
        /// Come before other nodes, where they fit.
        public var near: Set<NodeID> = []
        /// Which ones, where each has volumes of its own or copies of a job still leave; else empty.
        public var replicas: [Int] = []
    }

    /// The next step of a rollout waits until a task answers and its container has run this long: a command that fails at once
    /// is caught by it.
    public static let monitorMilliseconds: Int64 = 1500
    /// So long every task of a release must have answered before the release counts.
    public static let minHealthyMillisecondsStandard: Int64 = 10_000
    /// Clocks of nodes, and those of leaders one after the other, may differ by so much.
    static let clockDifferenceMilliseconds: Int64 = 5_000
    private static let proxyReloadMilliseconds: Int64 = 2_000
    /// So many restarts of one task during a rollout are a crash loop.
    public static let restartsUntilCrashLoop = 4
    /// Ended tasks kept per service, with their logs, to explain what happened.
    public static let endedTasksKept = 5
    /// Beside them those that did their work, as a migration does: who goes back to their release does not do it again.
    public static let finishedTasksKept = 10

    let picture: AppPicture
    let now: Timestamp
    /// Oldest first.
    private let tasksByService: [String: [TaskRow]]
    /// Tasks whose failure the rules of their service put up with: the release goes on as if they were well.
    var forgiven: Set<TaskID> = []

    init(picture: AppPicture, now: Timestamp) {
        var seen = picture
        if !picture.quiet.isEmpty, !picture.app.deleting, !picture.isStopped {
            seen.tasks = picture.tasks.filter { !picture.isKept($0, at: now) }
        }
        self.picture = seen
        self.now = now
        tasksByService = Dictionary(grouping: seen.tasks, by: \.service)
    }

    public static func next(_ picture: AppPicture, now: Timestamp) -> Step {
        var rollout = Rollout(picture: picture, now: now)
        let judgement = rollout.judgement()
        rollout.forgiven = judgement.forgiven
        return rollout.step(judgement)
    }

    private func step(_ judgement: Judgement) -> Step {
        if picture.app.deleting { return deletion() }
        if picture.services.first?.spec.standalone != nil { return Step() }
        if let job = picture.job { return JobRun.next(picture, job, now: now) }
        if isToBeRemoved { return Step(changes: [.deleteApp(AppChange(app: picture.app.key))]) }
        if picture.isStopped { return standstill() }
        if let change = judgement.change { return Step(changes: [change]) }
        var step = Step()
        endStoppedServices(&step)
        let retryAt = retryMissingMounts(&step)
        endCommands(&step)
        if isPreparing { prepare(&step) } else { proceed(&step) }
        prune(&step)
        step.create = picture.keepingTogether(step.create).flatMap(returningToFiles)
        step.wakeAt = [step.wakeAt, nextWake(), keptEnd, retryAt].compactMap(\.self).min()
        return step
    }

    /// Brings the tasks of the release in.
    private func proceed(_ step: inout Step) {
        for service in picture.services
        where !service.removed && !isStopped(service) && (!isWaiting(service) || isPausedBetween(service)) {
            converge(service, &step)
        }
        // What leaves serves until the rest stands, unless it came with a failed release or holds a volume the rest waits for.
        let isReplaced = picture.services.allSatisfy { $0.removed || hasConverged($0) }
        for service in picture.services where service.removed {
            // Nor does it end while some replicas have the release before, which may need it.
            let isFree: Bool = isReplaced && (routesMovedAt(from: service).map { now >= $0 } ?? true)
            if (isFree || service.spec.hasWritableVolume) && !isHeld || runningRollout?.rollingBack ?? true {
                converge(service, &step)
            } else if isHeld, !isStopped(service), let former = standIn(for: service) {
                // As long as it is needed, it is made up for.
                converge(former, &step)
            }
        }
        // A global service waits for no node without room; that it is wanted there stays said.
        let isWaiting = step.create.allSatisfy { creation in
            if !creation.replicas.isEmpty { return isAway(creation.replicas, creation.service) }
            return creation.nodes.map { $0.isSubset(of: picture.globals[creation.service.name]?.full ?? []) } ?? false
        }
        if step.changes.isEmpty, isWaiting, let end = success() { step.changes.append(end) }
    }

    /// When the proxies have had time to load the routes that left a removed service; nil if it had none.
    /// Its address stops answering sooner than a proxy reloads.
    private func routesMovedAt(from service: ServiceRow) -> Timestamp? {
        guard service.removed, service.spec.routes != nil, let rollout = runningRollout else { return nil }
        let times: [Timestamp] = picture.tasks.filter { $0.goal == .run }.compactMap(since) + [rollout.startedAt]
        return times.filter { !isAhead($0) }.max().map { $0 + Self.proxyReloadMilliseconds }
    }

    // MARK: - What is there

    func tasks(of service: ServiceRow) -> [TaskRow] { tasksByService[service.name] ?? [] }

    func isStable(_ task: TaskRow) -> Bool {
        if task.isCompleted || isRestingWell(task) || forgiven.contains(task.id) { return true }
        guard task.status.state == .running, task.status.ready, let started = task.runsSince else {
            return false
        }
        return isAhead(started) || now - started >= monitorMilliseconds(task.spec)
    }

    /// A paused one is as good as it was: one that never answered has yet to.
    private func isRestingWell(_ task: TaskRow) -> Bool {
        task.isPaused && !task.status.state.isTerminal && picture.health[task.id]?.state != .starting
    }

    /// Of a clock that was set back since, or that is wrong. Who waited for that time would wait for hours: it counts as long past.
    private func isAhead(_ time: Timestamp) -> Bool { time - now > Self.clockDifferenceMilliseconds }

    /// Since when a task is in the state it has told of. The log's time comes first: it is one for all nodes.
    func since(_ task: TaskRow) -> Timestamp? {
        let told = [picture.health[task.id]?.since, task.status.startedAt].compactMap { $0 }.first { !isAhead($0) }
        guard let reloaded = task.reload?.doneAt ?? task.reload?.askedAt, !isAhead(reloaded) else { return told }
        return max(told ?? reloaded, reloaded)
    }

    /// It has answered for long enough to tell that the release is good.
    func hasProved(_ task: TaskRow) -> Bool {
        if task.isCompleted || isRestingWell(task) || forgiven.contains(task.id) { return true }
        return isStable(task) && provedAt(task).map { now >= $0 } ?? false
    }

    /// Nil for one that does not answer. Going back is to what was good before.
    func provedAt(_ task: TaskRow) -> Timestamp? {
        guard task.status.ready, let started = task.status.startedAt else { return nil }
        if runningRollout?.rollingBack ?? true { return isAhead(started) ? now : started }
        return since(task).map { $0 + picture.minHealthyMilliseconds } ?? now
    }

    /// As many good tasks of the current generation as wanted, and no others.
    private func hasConverged(_ service: ServiceRow) -> Bool {
        if isStopped(service) { return tasks(of: service).allSatisfy { $0.goal == .stop } }
        if service.removed, isHeld { return true }
        if picture.isComing(service) { return hasConvergedBeside(service) }
        if let share = share(of: service) { return hasConverged(service, at: share) }
        if let nodes = picture.globals[service.name] { return hasConverged(service, on: nodes) }
        if service.spec.hasReplicaVolumes, !service.removed { return hasConvergedByNumber(service) }
        let serving = tasks(of: service).filter { $0.goal == .run }
        return serving.count == (service.removed ? 0 : service.replicas)
            && serving.allSatisfy { $0.generation == service.generation && isStable($0) }
    }

    /// A service that left the app still runs on a volume this one would write.
    func isHeldBack(_ service: ServiceRow) -> Bool {
        let leaving = picture.services.filter(\.removed).flatMap { tasks(of: $0) }
            // What a node that is down has of it, no other can mount.
            .filter { !$0.status.state.isTerminal && !picture.down.contains($0.node) }
        guard !leaving.isEmpty else { return false }
        var numbers: [Int] = service.spec.hasReplicaVolumes ? Array(ReplicaVolumes.numbers(of: service.replicas)) : [1]
        if service.spec.hasNodeVolumes { numbers = leaving.map { $0.replica ?? 1 } }
        let mine = Set(numbers.flatMap { service.spec.replica($0).writableSources })
        return leaving.contains { !mine.isDisjoint(with: $0.ownSpec.writableSources) }
    }

    // MARK: - Steps

    private func deletion() -> Step {
        let wanted = picture.tasks.filter { $0.goal == .run }.map(\.id)
        if !wanted.isEmpty {
            return Step(changes: [.stopTasks(StopTasks(tasks: wanted, reason: Reason(.stopped, "the app was deleted")))]
            )
        }
        // A node that is down finds out when it comes back: what has no row is removed there.
        guard picture.tasks.allSatisfy({ $0.status.state.isTerminal || picture.down.contains($0.node) }) else {
            return Step()
        }
        return Step(changes: [.removeApp(AppChange(app: picture.app.key))])
    }

    /// Everything ends, each task with its own signal and time. What it writes is kept.
    private func standstill() -> Step {
        var step = Step()
        let wanted = picture.tasks.filter { $0.goal == .run }.map(\.id)
        if !wanted.isEmpty {
            step.changes.append(.stopTasks(StopTasks(tasks: wanted, reason: Reason(.stopped, "the app was stopped"))))
        }
        prune(&step)
        return step
    }

    func isStopped(_ service: ServiceRow) -> Bool { picture.stoppedServices.contains(service.name) }

    private func endStoppedServices(_ step: inout Step) {
        let wanted = picture.tasks.filter { $0.goal == .run && picture.stoppedServices.contains($0.service) }.map(\.id)
        guard !wanted.isEmpty else { return }
        step.changes.append(.stopTasks(StopTasks(tasks: wanted, reason: Reason(.stopped, "its service was stopped"))))
    }

    func converge(_ service: ServiceRow, _ step: inout Step) {
        if picture.isComing(service) { return runBeside(service, &step) }
        let waiting = reloadable(service)
        if !waiting.isEmpty { return reload(waiting, of: service, &step) }
        if let nodes = picture.globals[service.name] { return converge(service, on: nodes, &step) }
        if service.spec.hasReplicaVolumes, !service.removed { return convergeByNumber(service, &step) }
        // Lost with their node, unless they write a volume there: it is where they are, and they come back with it.
        let lost = tasks(of: service).filter {
            $0.goal == .run && picture.down.contains($0.node) && !$0.spec.hasWritableVolume && !$0.isOver
        }
        if !lost.isEmpty {
            step.changes.append(
                .stopTasks(StopTasks(tasks: lost.map(\.id), reason: Reason(.nodeDown, "its node is not responding"))))
        }
        if service.replicas > 0, let share = share(of: service) {
            return hold(service, at: share, without: Set(lost.map(\.id)), &step)
        }
        switch nextMove(Replicas(of: service, in: self, without: Set(lost.map(\.id)))) {
        case .stop(let tasks, let reason):
            if !tasks.isEmpty { step.changes.append(.stopTasks(StopTasks(tasks: tasks.map(\.id), reason: reason))) }
        case .create(let count):
            if count > 0, !isHeldBack(service) { step.create.append(Creation(service: service, count: count)) }
        case .wait: break
        }
    }

    /// What happens next with the replicas of one service.
    private enum Move {
        case stop([TaskRow], Reason)
        case create(Int)
        case wait
    }

    /// The tasks of a service, by what a rollout makes of them.
    private struct Replicas {
        let service: ServiceRow
        let wanted: Int
        /// Of the present release, on nodes where they may stay.
        let current: [TaskRow]
        /// Others are to take their place.
        let old: [TaskRow]
        /// Those of `old` that are of the present release.
        let moving: Set<TaskID>
        /// How many are ending that new ones may have to wait for.
        let leaving: Int
        /// Old ones end first, though both could write what they write.
        let stopsFirst: Bool

        init(of service: ServiceRow, in rollout: Rollout, without lost: Set<TaskID>) {
            let mine = rollout.tasks(of: service).filter { !lost.contains($0.id) }
            let exclusive = service.spec.hasWritableVolume
            let fresh = mine.filter { $0.goal == .run && $0.generation == service.generation && !service.removed }
            let moving = exclusive ? [] : rollout.replaceable(among: fresh, of: service)
            let current = fresh.filter { !moving.contains($0.id) }
            let currentIDs = Set(current.map(\.id))
            self.service = service
            stopsFirst = rollout.stopsFirst(service)
            wanted = service.removed ? 0 : service.replicas
            self.moving = moving
            self.current = current
            old = mine.filter { $0.goal == .run && !currentIDs.contains($0.id) }
            // On a node that is down they keep nothing from those of another, unless they may write there.
            leaving =
                mine.filter {
                    $0.goal == .stop && !$0.status.state.isTerminal
                        && (exclusive || !rollout.picture.down.contains($0.node))
                }.count
        }

        var total: Int { current.count + old.count }
        /// Two must not write the same volume where one release hands over to the next.
        var isExclusive: Bool { service.spec.hasWritableVolume }
        var takesPorts: Bool { !service.spec.hostPorts.isEmpty }
        /// A new task can start only once an old one has ended. What moves finds its port on another node; a release follows the
        /// other on the same ones.
        var handsOver: Bool { isExclusive || (takesPorts || stopsFirst) && moving.count < old.count }
        /// Numbers of `old` that a current task has taken over.
        var followed: Set<Int> { Set(current.compactMap(\.replica)) }
    }

    private func nextMove(_ replicas: Replicas) -> Move {
        let (wanted, current, old) = (replicas.wanted, replicas.current, replicas.old)
        let scaledDown = Reason.scaledDown
        if wanted == 0 { return .stop(current + old, replicas.service.removed ? replaced(replicas) : scaledDown) }
        if old.isEmpty {
            if current.count > wanted { return .stop(leastUseful(current, current.count - wanted), scaledDown) }
            return .create(
                wanted - current.count
                    - (replicas.isExclusive || replicas.takesPorts || replicas.stopsFirst ? replicas.leaving : 0))
        }
        if isHalted, replicas.moving.count < old.count { return moveAfterFailure(replicas) }
        // What is missing waits neither for what moves nor for what has yet to prove itself.
        if !replicas.handsOver, replicas.total < wanted { return .create(wanted - replicas.total) }
        // One by one: the next step waits until what was started has proved itself.
        // One that is over, and was not tried again, has nothing left to prove once the release is settled.
        guard current.allSatisfy({ isStable($0) || $0.isOver && runningRollout == nil }) else { return .wait }
        return replicas.handsOver ? handOver(replicas) : replace(replicas)
    }

    /// A release that failed goes no further; only a new deploy or going back does. What its tasks and those before lose with a
    /// node is made up for, as the app asks for it now: elsewhere first.
    private func moveAfterFailure(_ replicas: Replicas) -> Move {
        let (wanted, total) = (replicas.wanted, replicas.total)
        if replicas.isExclusive { return .wait }
        if total < wanted { return .create(wanted - total) }
        let forced = replicas.old.filter { picture.mustLeave($0) || replicas.moving.contains($0.id) }
        guard !forced.isEmpty, replicas.current.allSatisfy(isStable) else { return .wait }
        guard total > wanted else { return .create(1) }
        return .stop(leastUseful(forced, total - wanted, replicas.followed), movedAway(replicas))
    }

    /// First an old task ends, then a new one starts.
    private func handOver(_ replicas: Replicas) -> Move {
        let (wanted, total) = (replicas.wanted, replicas.total)
        guard replicas.leaving == 0 else { return .wait }
        guard total >= wanted else { return .create(wanted - total) }
        guard total > wanted || pauseEnd(replicas.service) == nil else { return .wait }
        // Numbers go over from the lowest on: the youngest task has the highest one again.
        let next = leastUseful(
            replicas.old, max(batch(replicas.service), total - wanted), replicas.followed, lowestFirst: true)
        return .stop(next, replaced(replicas))
    }

    /// First a new task starts, then an old one ends.
    private func replace(_ replicas: Replicas) -> Move {
        let (wanted, total, old) = (replicas.wanted, replicas.total, replicas.old)
        if replicas.current.count >= wanted { return .stop(old, replaced(replicas)) }
        if total > wanted {
            return .stop(leastUseful(old, total - wanted, replicas.followed), replaced(replicas))
        }
        // Tasks of a good release move a tenth at a time, a new release goes one by one unless its rules say otherwise.
        if replicas.moving.count == old.count { return .create(max(1, min(old.count, wanted / 10), wanted - total)) }
        guard pauseEnd(replicas.service) == nil else { return .wait }
        return .create(max(min(batch(replicas.service), wanted - replicas.current.count), wanted - total))
    }

    private func replaced(_ replicas: Replicas) -> Reason {
        replicas.moving.isEmpty
            ? Reason.replaced(byRelease: picture.app.release) : movedAway(replicas)
    }

    private func movedAway(_ replicas: Replicas) -> Reason {
        if replicas.old.contains(where: { picture.drained.contains($0.node) }) {
            return Reason(.nodeDrained, "moved to another node because its node was drained")
        }
        if let host = replicas.service.spec.options?.hostService, !picture.apart(replicas.service).isEmpty {
            return Reason(
                .replaced, "moved to the node of `\(host)`, whose \(replicas.service.spec.sharedPart) it shares")
        }
        return replicas.old.contains { picture.moving.contains($0.id) }
            ? Reason(.replaced, "moved to another node to spread the service more evenly")
            : Reason(.replaced, "replaced by another task with the same replica number")
    }

    /// Tasks of the present release that others are to take the place of: on nodes that are to be empty, on worse ones than
    /// there are, and of two with one number the less useful. They are replaced like those of an earlier release.
    private func replaceable(among fresh: [TaskRow], of service: ServiceRow) -> Set<TaskID> {
        let apart = fresh.isEmpty ? [] : picture.apart(service)
        let isMoving = { (task: TaskRow) in
            (picture.mustLeave(task) || picture.moving.contains(task.id) || apart.contains(task.id)) && !task.isOver
        }
        let moving = Set(fresh.filter(isMoving).map(\.id))
        let staying = fresh.filter { !moving.contains($0.id) }
        guard hasDoubles(staying) else { return moving }
        var numbers: Set<Int> = []
        let doubles = leastUseful(staying, staying.count).reversed().filter { task in
            task.replica.map { !numbers.insert($0).inserted } ?? false
        }
        return moving.union(doubles.map(\.id))
    }

    /// Two have one number, as when a node is to be empty and then is not.
    private func hasDoubles(_ tasks: [TaskRow]) -> Bool {
        let numbers = tasks.compactMap(\.replica)
        return Set(numbers).count < numbers.count
    }

    /// Those that serve least go first: ended ones, then such as are not ready, then those whose number another has, then the
    /// highest numbers, then the youngest.
    func leastUseful(
        _ tasks: [TaskRow], _ count: Int, _ followed: Set<Int> = [], lowestFirst: Bool = false
    ) -> [TaskRow] {
        func rank(_ task: TaskRow) -> (Int, Int, Int) {
            let use = task.status.state.isTerminal || task.isQuiet ? 0 : task.status.ready ? 2 : 1
            let number = task.replica ?? 0
            return (use, followed.contains(number) ? 0 : 1, lowestFirst ? number : -number)
        }
        let sorted = tasks.sorted { one, other in
            let (first, second) = (rank(one), rank(other))
            return first == second ? (other.sequence, one.id) < (one.sequence, other.id) : first < second
        }
        return Array(sorted.prefix(count))
    }

    private func prune(_ step: inout Step) {
        var gone: [TaskID] = []
        for (name, tasks) in tasksByService.sorted(by: { $0.key < $1.key }) {
            let service = ReleaseCommand.service(ofTask: name) ?? name
            let isRemoved = picture.services.first { $0.name == service }?.removed ?? true
            let ended = tasks.filter {
                $0.goal == .stop && $0.status.state.isTerminal && $0.id != picture.rollout?.failedTask
                    && $0.files == nil
            }
            let others = ended.dropLast(isRemoved ? 0 : Self.endedTasksKept)
            let finished = others.filter { !isRemoved && $0.status.reason?.code == .completed }
            let kept = Set(finished.suffix(Self.finishedTasksKept).map(\.id))
            gone += others.filter { !kept.contains($0.id) && (isRemoved || !$0.isLending(among: tasks)) }.map(\.id)
        }
        if !gone.isEmpty { step.changes.append(.removeTasks(RemoveTasks(tasks: gone))) }
    }

    // MARK: - How a rollout ends

    var runningRollout: RolloutRow? {
        picture.rollout.flatMap { $0.state == .running ? $0 : nil }
    }

    private func success() -> Change? {
        guard let rollout = runningRollout, !isPaused else { return nil }
        // What the release before still runs says nothing of a canary.
        let judged = isHeld ? picture.services.flatMap(fresh) : picture.tasks
        guard picture.services.allSatisfy(hasConverged),
            judged.allSatisfy({
                $0.goal == .stop || picture.down.contains($0.node) || hasProved($0)
                    // The release had no part in it.
                    || picture.closed[$0.node] != nil && $0.renewedAt < rollout.startedAt
            })
        else { return nil }
        if isSwitching { return .switchTraffic(SwitchTraffic(app: picture.app.key, rollout: rollout.id)) }
        if isHeld {
            guard picture.guide?.stoodAt == nil else { return nil }
            return .guideRollout(GuideRollout(app: picture.app.key, step: .stand, rollout: rollout.id))
        }
        return .endRollout(EndRollout(id: rollout.id, outcome: rollout.rollingBack ? .rolledBack : .succeeded))
    }

    /// When tasks that are kept to go back to are to end.
    private var keptEnd: Timestamp? {
        picture.quiet.compactMap(\.keptUntil).filter { $0 > now }.min().map { $0 + 1 }
    }

    private func nextWake() -> Timestamp? {
        let isMoving = picture.services.contains { service in
            let wanted = tasks(of: service).filter { $0.goal == .run }
            return hasDoubles(wanted) || !picture.apart(service).isEmpty
                || wanted.contains { task in
                    picture.mustLeave(task) || picture.moving.contains(task.id)
                        || (service.spec.isGlobal || service.spec.hasReplicaVolumes)
                            && service.generation != task.generation
                }
        }
        guard runningRollout != nil || isMoving else { return nil }
        var wakes: [Timestamp] = []
        if let rollout = runningRollout, hasDeadline {
            wakes.append(progressAt(of: rollout) + (deadline(of: rollout) + 1))
        }
        wakes += picture.services.compactMap(pauseEnd)
        wakes += picture.services.compactMap(routesMovedAt).filter { $0 > now }
        for task in picture.tasks where task.goal == .run {
            guard let started = task.runsSince else { continue }
            if task.status.ready, !isStable(task) {
                wakes.append(started + monitorMilliseconds(task.spec))
            } else if task.status.ready, runningRollout != nil, let at = provedAt(task), at > now {
                wakes.append(at)
            } else if !task.status.ready, !task.isPaused, let patience = task.spec.patienceMilliseconds {
                let end = (since(task) ?? now) + (patience + 1)
                if end > now { wakes.append(end) }
            }
        }
        return wakes.min()
    }
}

extension ServiceSpec {
    fileprivate var writableSources: [MountSpec.Source] {
        mounts.filter(\.writesToNode).map(\.source)
    }
}
