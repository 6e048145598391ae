// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Commands that run before a release gets its tasks. Until all have ended well the app is what it was, and made up for.
///
/// Each runs as a job does, once: where nobody can tell whether it ended, it is not begun again, and the release fails.
extension Rollout {
    /// Some command has yet to end well. Of a first release that failed it stays so, and nothing of it begins.
    var isPreparing: Bool { !picture.openCommands.isEmpty }

    func prepare(_ step: inout Step) {
        for service in picture.services where !isStopped(service) {
            if let former = standIn(for: service) {
                converge(former, &step)
            } else if !service.removed, isUnchanged(service) || isNeeded(service) && !isWaiting(service) {
                converge(service, &step)
            }
        }
        runCommand(&step)
    }

    private func isUnchanged(_ service: ServiceRow) -> Bool {
        picture.former[service.name]?.generation == service.generation
    }

    /// A service as the release before has it, where the one that is coming in changes it or leaves it out. Nil also for one
    /// that cannot be made up for in between: whose tasks belong to nodes in one of both releases alone.
    func standIn(for service: ServiceRow) -> ServiceRow? {
        guard let former = picture.former[service.name], service.removed || former.generation != service.generation
        else { return nil }
        if service.removed { return former.spec.isGlobal ? nil : former }
        let isAlike =
            former.spec.isGlobal == service.spec.isGlobal
            && former.spec.hasReplicaVolumes == service.spec.hasReplicaVolumes
        return isAlike ? former : nil
    }

    /// New in the app, and something whose command is to run depends on it, as on a database.
    private func isNeeded(_ service: ServiceRow) -> Bool {
        guard !picture.openCommands.contains(service.name) else { return false }
        var reached = picture.openCommands, next = Array(reached)
        while let name = next.popLast() {
            for other in picture.services.first(where: { $0.name == name })?.spec.dependsOn ?? []
            where reached.insert(other.service).inserted { next.append(other.service) }
        }
        return reached.contains(service.name)
    }

    // MARK: - One command

    /// The service whose command runs, or is next: they run one after the other.
    private var nextInTurn: ServiceRow? {
        let open = picture.services.filter { !$0.removed && picture.openCommands.contains($0.name) }
        return open.first { task(of: $0) != nil } ?? open.first(where: mayRun)
    }

    /// The one that runs its command, or did.
    func task(of service: ServiceRow) -> TaskRow? {
        let name = ReleaseCommand.taskName(of: service.name)
        return picture.tasks.first { $0.service == name && $0.generation == service.generation && $0.goal == .run }
    }

    /// What it depends on answers. Of a service that was there before, the old tasks will do.
    private func mayRun(_ service: ServiceRow) -> Bool {
        (service.spec.dependsOn ?? []).allSatisfy { dependency in
            guard picture.former[dependency.service] == nil,
                let other = picture.services.first(where: { $0.name == dependency.service && !$0.removed }),
                !isStopped(other)
            else { return true }
            return isMet(dependency, byAnswer: true)
        }
    }

    /// A command is under way: it has a deadline of its own.
    var isCommandRunning: Bool {
        picture.services.contains { picture.openCommands.contains($0.name) && task(of: $0) != nil }
    }

    private func runCommand(_ step: inout Step) {
        guard let rollout = runningRollout, !isPaused, let service = nextInTurn, let row = service.releaseTask else {
            return
        }
        let mine = picture.tasks.filter { $0.service == row.name && $0.generation == row.generation }
        if let lost = mine.first(where: { $0.goal == .stop && $0.status.reason?.code == .nodeLost }),
            lost.createdAt >= rollout.startedAt
        {
            return step.changes.append(failure(of: service, lost, lost.status.reason, rollout))
        }
        let task = task(of: service)
        // One of another release, or that was ended, goes first.
        let isFree = !picture.tasks.contains {
            ReleaseCommand.service(ofTask: $0.service) != nil && !$0.status.state.isTerminal && $0.id != task?.id
        }
        guard task != nil || isFree else { return }

        var view = picture
        (view.services, view.tasks) = ([row], task.map { [$0] } ?? [])
        // Whatever becomes of its node, no other runs it a second time.
        (view.down, view.drained) = ([], [])
        var limit = service.spec.beforeRelease?.limitMilliseconds ?? ReleaseCommand.timeoutStandard
        if let task { limit += Self.pullTime(of: task, in: rollout) }
        let job = JobRow(
            key: picture.app.key, name: row.name, state: .running,
            spec: JobSpec(service: row.spec, deadlineMilliseconds: limit), createdAt: rollout.startedAt,
            startedAt: task?.createdAt)
        let run = JobRun.next(view, job, now: now)
        step.create += run.create
        step.wakeAt = run.wakeAt
        for change in run.changes {
            guard case .endJob(let end) = change, let task else {
                step.changes.append(change)
                continue
            }
            step.changes.append(
                end.state == .completed
                    ? .passReleaseCommand(
                        PassReleaseCommand(app: picture.app.key, service: service.name, task: task.id))
                    : failure(of: service, task, end.reason, rollout))
        }
    }

    /// The command's timeout leaves out a long wait for its image, as far as the pull has made progress.
    private static func pullTime(of task: TaskRow, in rollout: RolloutRow) -> Int64 {
        let waited = (task.status.startedAt ?? rollout.progressAt) - task.createdAt
        return waited >= PullWait.reportMilliseconds ? waited : 0
    }

    private func failure(
        of service: ServiceRow, _ task: TaskRow, _ reason: Reason?, _ rollout: RolloutRow
    ) -> Change {
        let command = service.spec.beforeRelease
        let name =
            "`\(command?.text ?? "")`, which runs before release \(rollout.release) of service `\(service.name)`,"
        var message = "\(name) failed: \(reason?.message ?? "its exit status is unknown")"
        var hint = "fix the command and deploy again to rerun it"
        if reason?.code == .deadlineExceeded {
            let limit = DurationText.text(milliseconds: command?.limitMilliseconds ?? 0)
            let silence = picture.silent[task.node].map { ", and its node `\($0)` is not responding" } ?? ""
            message = "\(name) did not finish within \(limit)\(silence)"
            hint = "allow more time with --before-release-timeout"
        } else if task.status.exitCode == nil, reason?.code == .killed || reason?.code == .nodeLost {
            message += "; its progress is unknown"
            hint = "check which changes the command made, then deploy again to rerun it"
        }
        return .endRollout(
            EndRollout(
                id: rollout.id,
                outcome: .failed(Reason(reason?.code ?? .exited, message, hint: hint), task: task.id)))
    }

    /// Tasks of commands whose release went on, or does not come.
    func endCommands(_ step: inout Step) {
        let over = picture.tasks.filter { task in
            guard task.goal == .run, let name = ReleaseCommand.service(ofTask: task.service) else { return false }
            guard runningRollout.map({ !$0.rollingBack }) ?? false, picture.openCommands.contains(name) else {
                return true
            }
            return !picture.services.contains { $0.name == name && $0.generation == task.generation && !$0.removed }
        }
        guard !over.isEmpty else { return }
        let reason = Reason(.stopped, "its release was abandoned or no longer has this --before-release command")
        step.changes.append(.stopTasks(StopTasks(tasks: over.map(\.id), reason: reason)))
    }
}
