// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Whether the tasks of a release fail, and what the rules of their services want then.
extension Rollout {
    struct Judgement {
        /// How the rollout ends, or goes no further.
        var change: Change?
        /// Failed tasks that the release goes past.
        var forgiven: Set<TaskID> = []
    }

    private struct Failure {
        var reason: Reason
        var task: TaskRow
    }

    /// Nothing fails by itself while somebody has the release rest.
    func judgement() -> Judgement {
        var judgement = Judgement(forgiven: failedOptionalTasks)
        guard let rollout = runningRollout, !isPaused else { return judgement }
        if !rollout.rollingBack {
            for service in picture.services {
                var failures = fresh(service).compactMap(failure) + inherited(service).compactMap(crashLoop)
                if let retryAt = picture.guide?.retryAt {
                    let earlier = failures.filter { $0.task.renewedAt < retryAt }
                    if !earlier.isEmpty {
                        judgement.change = .stopTasks(
                            StopTasks(tasks: earlier.map(\.task.id), reason: Reason(.replaced, "replaced by a retry")))
                        return judgement
                    }
                }
                failures.removeAll { judgement.forgiven.contains($0.task.id) }
                let rules = service.spec.update
                let tolerated = (rules?.maxFailurePermille ?? 0) * service.replicas / 1000
                if failures.count <= tolerated || rules?.failureAction == .continue {
                    judgement.forgiven.formUnion(failures.map(\.task.id))
                    failures = []
                }
                if let first = failures.first {
                    judgement.change = end(rollout, first.reason, first.task)
                    return judgement
                }
            }
        }
        if now - progressAt(of: rollout) > deadline(of: rollout), hasDeadline {
            func isStuck(_ task: TaskRow) -> Bool { !judgement.forgiven.contains(task.id) && !isStable(task) }
            let stuck =
                picture.services.flatMap(fresh).first(where: isStuck)
                ?? picture.services.flatMap(inherited).first(where: isStuck)
            let cause = stuck?.status.reason ?? picture.refusal ?? closedNode
            var detail = cause.map { ": \($0.message)" } ?? ""
            if let stuck, picture.services.count > 1 { detail = ": service `\(stuck.service)` is not ready\(detail)" }
            let seconds = deadline(of: rollout) / 1000
            let reason = Reason(.deadlineExceeded, "no progress for \(seconds) s\(detail)", advice: cause?.advice)
            judgement.change = end(rollout, reason.quoting(cause), stuck)
        }
        return judgement
    }

    /// Its tasks that this release began.
    func fresh(_ service: ServiceRow) -> [TaskRow] {
        // What it leaves out is the release before's, also where that is made up for.
        guard let rollout = runningRollout, !service.removed else { return [] }
        // A canary that another one follows is judged as long as it is out.
        let isCanary = share(of: service) != nil
        return tasks(of: service).filter {
            $0.generation == service.generation && $0.goal == .run && (isCanary || $0.renewedAt >= rollout.startedAt)
        }
    }

    /// The tasks that this release leaves running. It cannot succeed while one of them keeps exiting.
    private func inherited(_ service: ServiceRow) -> [TaskRow] {
        guard let rollout = runningRollout, !service.removed, !isHeld, share(of: service) == nil else { return [] }
        return tasks(of: service).filter {
            $0.generation == service.generation && $0.goal == .run && $0.renewedAt < rollout.startedAt
        }
    }

    /// An inherited task fails the release once a run that began after the other services were ready has ended early too.
    private func crashLoop(_ task: TaskRow) -> Failure? {
        guard let rollout = runningRollout, task.status.pid == nil, let started = task.status.startedAt,
            started > rollout.startedAt, task.status.restarts >= Self.restartsUntilCrashLoop,
            let loop = CrashLoop(task, in: picture, now: now), !lacksCompany(task, isInherited: true)
        else { return nil }
        let ran = picture.incidents[task.id]?.first.map { $0.at - started } ?? 0
        return ran < picture.minHealthyMilliseconds ? Failure(reason: loop.reason, task: task) : nil
    }

    /// What becomes of a release that failed, as the rules of the service want it.
    func end(_ rollout: RolloutRow, _ reason: Reason, _ task: TaskRow?) -> Change {
        // What found no node has no task to tell its service by.
        let wantsPause = picture.services.contains { service in
            !service.removed && service.name == task?.service ?? service.name
                && service.spec.update?.failureAction == .pause
        }
        // Without a release before there is nothing to rest beside.
        if !rollout.rollingBack, rollout.previousRelease != nil, wantsPause {
            return .guideRollout(GuideRollout(app: picture.app.key, step: .rest(reason), rollout: rollout.id))
        }
        return .endRollout(EndRollout(id: rollout.id, outcome: .failed(reason, task: task?.id)))
    }

    func hasFailed(_ task: TaskRow) -> Bool { failure(task) != nil }

    private func failure(_ task: TaskRow) -> Failure? {
        if let reason = reloadFault(task) { return Failure(reason: reason, task: task) }
        if !task.isPaused, let patience = task.spec.patienceMilliseconds, !task.status.ready,
            task.status.pid != nil, picture.health[task.id]?.state ?? .starting == .starting,
            let started = since(task), now - max(started, picture.ledSince ?? started) > patience
        {
            let cause = task.status.reason?.message ?? HealthCheck.unansweredText
            return Failure(
                reason: Reason(
                    .deadlineExceeded,
                    "task \(task.id) of \(task.owner) did not become healthy within \(patience / 1000) s: \(cause)",
                    hint: "allow more time with --health-start-period (`start_period` in a Compose file), or check "
                        + "its logs: hivemind app logs \(picture.app.key.argument) --task \(task.id)"
                ).quoting(task.status.reason), task: task)
        }
        if task.status.state == .failed {
            var reason = task.status.reason ?? Reason(.startFailed, "task \(task.id) of app `\(task.app.name)` failed")
            // Of several services the cause says which one it was.
            if picture.services.count > 1 { reason.message = "service `\(task.service)`: \(reason.message)" }
            return Failure(reason: reason, task: task)
        }
        let restarts = task.status.restarts - (task.reload?.restarts ?? 0)
        // Init containers often wait for another app by failing, so they get about a minute.
        let isInitializing = task.spec.hasInitContainers && task.status.state < .running
        guard !task.isPaused, restarts >= (isInitializing ? Self.initRestartsMax : Self.restartsUntilCrashLoop),
            !hasProved(task), isInitializing || !CrashLoop.isRoutine(task, in: picture),
            !lacksCompany(task)
        else { return nil }
        let last: Reason? = task.status.reason ?? picture.incidents[task.id]?.first?.reason
        let cause: String = last?.message ?? "it exited repeatedly"
        return Failure(
            reason: Reason(
                .crashLoop, "task \(task.id) of \(task.owner) keeps crashing: \(cause)",
                advice: task.status.reason?.code == .outOfMemory
                    ? task.status.reason?.advice
                    : "check its logs: hivemind app logs \(picture.app.key.argument) --task \(task.id)"
            ).quoting(last), task: task)
    }

    // MARK: - Time

    /// Without progress it fails. What rests, or waits for a program to end, makes none.
    var hasDeadline: Bool {
        !isPaused && picture.guide?.stoodAt == nil && !isAwaitingEnd && !isCommandRunning && !isAwaitingDevices
    }

    /// It has done what it can until a job gives devices back.
    private var isAwaitingDevices: Bool {
        !picture.lent.isEmpty && picture.services.lazy.flatMap(fresh).allSatisfy(isStable)
    }

    /// The deadline counts from here. A rollout cannot continue while its devices are lent, or while the cluster has no leader.
    func progressAt(of rollout: RolloutRow) -> Timestamp {
        let begun = picture.services.lazy.flatMap(fresh).map(\.renewedAt).max()
        return [rollout.progressAt, picture.lentUntil, begun, picture.ledSince].compactMap(\.self).max()
            ?? rollout.progressAt
    }

    /// Who gives a service more time to get well, or between its replicas, gives it to its rollout.
    func deadline(of rollout: RolloutRow) -> Int64 {
        let services = picture.services.filter { !$0.removed }
        let patience = services.compactMap { $0.spec.patienceMilliseconds }.max() ?? 0
        let startPeriod = services.compactMap { $0.spec.options?.healthTiming?.startPeriodMilliseconds }.max() ?? 0
        let pauses = services.map { service in
            let rules = rules(of: service)
            return (rules?.delayMilliseconds ?? 0) + (rules?.monitorMilliseconds ?? 0)
        }
        let initializing = services.contains(where: \.spec.hasInitContainers) ? Self.initMilliseconds : 0
        return max(rollout.progressDeadlineMilliseconds, max(patience, startPeriod) + 10_000, initializing)
            + (pauses.max() ?? 0)
    }
}

extension TaskRow {
    /// The task's app for a message, with its service if that has another name.
    var owner: String {
        service == app.name ? "app `\(app.name)`" : "service `\(service)` of app `\(app.name)`"
    }
}
