// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft
internal import Store

/// Brings a job to its end: copies are started, tried again when they fail, each as often as `retries` says, and counted.
///
/// Pure, as a rollout is. A copy that was lost with its node counts as failed, since nobody knows how far it got: it is
/// begun again only where the job may be tried again. A copy has ended when its process has and the state knows how: only
/// one that comes in its place waits until its container is removed.
enum JobRun {
    /// A copy counts as failed when its node has not begun with it for so long, or says for so long that it cannot start it, as when
    /// its image cannot be had. One that is on its way may take longer.
    static let startMillisecondsMax: Int64 = 600_000
    /// So long nodes have to tell a new leader what became of copies, before it holds the clock against these.
    static let reportMilliseconds: Int64 = 15_000
    /// Tries of all copies together that may fail: each of them is kept as long as its job is.
    static let failuresMax: Int = 1_000

    static func next(_ picture: AppPicture, _ job: JobRow, now: Timestamp) -> Rollout.Step {
        var step = Rollout.Step()
        func stop(_ tasks: [TaskRow], _ reason: Reason) {
            if !tasks.isEmpty { step.changes.append(.stopTasks(StopTasks(tasks: tasks.map(\.id), reason: reason))) }
        }
        func end(_ state: JobState, exitCode: Int? = nil, _ reason: Reason? = nil) -> Rollout.Step {
            Rollout.Step(
                changes: [.endJob(EndJob(job: job.key, state: state, exitCode: exitCode, reason: reason))])
        }
        let wanted = picture.tasks.filter { $0.goal == .run }
        let living = wanted.filter { !$0.hasEnded }
        guard !job.state.isEnded else {
            stop(
                living,
                Reason(.stopped, job.state == .cancelled ? "the job was cancelled" : "the job has finished"))
            return step
        }
        guard let service = picture.services.first, job.state == .running else { return step }

        let completed = wanted.filter(\.hasEndedWell)
        if completed.count >= service.replicas { return end(.completed, exitCode: 0) }

        // What writes a volume is where that is, and nowhere else: it is waited for.
        var lost = living.filter { picture.down.contains($0.node) && !$0.spec.isBoundToNodes }
        for task in living where task.status.state < .running && picture.silent[task.node] == nil {
            let since = task.status.state == .pending ? task.createdAt : picture.startFaults[task.id]
            guard let since else { continue }
            let end = lapse(of: startMillisecondsMax, from: since, picture)
            if end <= now { lost.append(task) } else { step.wakeAt = min(step.wakeAt ?? end, end) }
        }
        let failed = wanted.filter { $0.hasEnded && !$0.hasEndedWell }
        let before =
            Planted.isActive(.triesForgotten)
            ? [] : picture.tasks.filter { $0.goal == .stop && !hasMoved($0, job, picture) }
        let tries: [TaskRow] = before + lost + failed
        var counts: [Int: Int] = [:]
        for task in tries { counts[task.replica ?? 1, default: 0] += 1 }
        func failures(of task: TaskRow) -> Int { counts[task.replica ?? 1] ?? 0 }
        if let last = tries.last(where: { failures(of: $0) > job.spec.retries }) {
            var why: Reason = reason(of: last, picture)
            let times: Int = failures(of: last)
            let who: String = service.replicas > 1 ? "copy \(last.replica ?? 1)" : "it"
            if times > 1 { why.message += "; \(who) was attempted \(times) times" }
            return end(.failed, exitCode: last.status.exitCode, why)
        }
        if tries.count > failuresMax, let last = tries.last {
            var why: Reason = reason(of: last, picture)
            why.message += "; its copies failed more than \(plural(failuresMax, "time")) in total"
            return end(.failed, exitCode: last.status.exitCode, why)
        }
        // What it waits for a node is not its time.
        if let limit = job.spec.deadlineMilliseconds, let started = picture.tasks.first?.createdAt {
            let overdue = lapse(of: limit + 1, from: started, picture)
            if overdue <= now {
                let text = DurationText.text(milliseconds: limit)
                return end(
                    .failed,
                    Reason(
                        .deadlineExceeded, "the job did not finish within \(text)",
                        hint: "allow more time with --deadline"))
            }
            step.wakeAt = min(step.wakeAt ?? overdue, overdue)
        }

        var again = lost
        for task in failed where task.status.state.isTerminal {
            let at = (task.endedAt ?? now) + job.spec.pauseMilliseconds(afterFailures: failures(of: task))
            if at <= now { again.append(task) } else { step.wakeAt = min(step.wakeAt ?? at, at) }
        }
        stop(again, Reason(.replaced, "replaced by a retry"))
        // What has begun is not begun again unless the job may be tried again: it goes on to its end, and the node waits.
        let moved = living.filter { task in
            picture.drained.contains(task.node) && !task.spec.isBoundToNodes
                && (job.spec.retries > 0 || task.status.state < .starting)
        }
        stop(moved, Reason(.nodeDrained, "restarted on another node because its node was drained"))

        let gone = Set((again + moved).map(\.id))
        let stay = wanted.filter { !gone.contains($0.id) }
        let running = stay.filter { !$0.status.state.isTerminal }.count
        // One that is told to stop works on until it has ended: never two copies do the same.
        let leaving: [TaskRow] = picture.tasks.filter { task in
            (task.goal == .stop || gone.contains(task.id)) && !task.status.state.isTerminal
                && !picture.down.contains(task.node)
        }
        let room: Int = min(service.replicas - stay.count, (job.spec.parallel ?? service.replicas) - running)
        let count: Int = room - leaving.count
        guard count > 0 else { return step }
        var creation = Rollout.Creation(service: service, count: count)
        // The copies of a job are meant to spread over the nodes.
        if service.replicas > 1 { creation.service.spec.labels[ServiceSpec.sharedHostPathsLabel] = "true" }
        if !leaving.isEmpty {
            // The state would give the smallest number that no wanted task has, which may be that of one that leaves.
            let busy: [TaskRow] = stay + leaving
            let taken: Set<Int> = Set(busy.map { $0.replica ?? 1 })
            let free: [Int] = (1...service.replicas).filter { !taken.contains($0) }
            creation.replicas = Array(free.prefix(count))
        }
        step.create.append(creation)
        return step
    }

    /// When a time counts as over. What began before this leader did may have ended in time while nobody listened.
    private static func lapse(of milliseconds: Int64, from begin: Timestamp, _ picture: AppPicture) -> Timestamp {
        guard let led = picture.ledSince, begin < led else { return begin + milliseconds }
        return max(begin + milliseconds, led + reportMilliseconds)
    }

    /// It left a drained node, and does not count as tried. What the leader takes for waiting may have begun a moment before its node
    /// heard of that: where a job runs once, such a copy was its only try, and so was one whose node will not say.
    private static func hasMoved(_ task: TaskRow, _ job: JobRow, _ picture: AppPicture) -> Bool {
        guard task.status.reason?.code == .nodeDrained else { return false }
        guard job.spec.retries == 0 else { return true }
        guard task.status.state.isTerminal else { return !picture.down.contains(task.node) }
        return task.status.startedAt == nil && task.status.exitCode == nil
    }

    private static func reason(of task: TaskRow, _ picture: AppPicture) -> Reason {
        if task.status.reason?.code == .nodeDrained {
            return Reason(
                .nodeDrained, "it was stopped while starting because its node was drained; its progress is unknown",
                advice: "\(FixAction(.jobRetry, picture.app.key))")
        }
        let reason: Reason =
            task.hasEnded || picture.silent[task.node] == nil
            ? task.status.reason ?? Reason(.exited, "exited with code \(task.status.exitCode ?? 1)")
            : Reason(
                .nodeLost,
                "its node\(picture.silent[task.node].map { " `\($0)`" } ?? "") went down; its progress is unknown",
                advice: "\(FixAction(.jobRetry, picture.app.key))")
        return reason
    }
}
