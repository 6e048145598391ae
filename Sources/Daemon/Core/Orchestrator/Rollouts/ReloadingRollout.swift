// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Releases that differ in nothing but the content of files, of services that name a signal for it: their tasks stay, and go over
/// one after the other. Going back is the same the other way round.
extension Rollout {
    /// Tasks of other generations that need not be replaced. A canary and a release that runs beside another have tasks of their own.
    /// Guests follow the generation of their hosts, so that these are replaced, too.
    func reloadable(_ service: ServiceRow) -> [TaskRow] {
        guard service.spec.reloadSignal != nil, runningRollout != nil, !service.removed, share(of: service) == nil,
            !picture.hasGuests(service),
            picture.services.contains(where: { $0.name == service.name && $0.generation == service.generation })
        else { return [] }
        return tasks(of: service).filter { task in
            task.generation != service.generation && !picture.down.contains(task.node)
                && task.takesFiles(of: service.spec)
        }
    }

    /// The next of `waiting` get their files once those before have proved well. All else goes on as if they had them already.
    func reload(_ waiting: [TaskRow], of service: ServiceRow, _ step: inout Step) {
        let ids = Set(waiting.map(\.id))
        var view = picture
        for index in view.tasks.indices where ids.contains(view.tasks[index].id) {
            view.tasks[index].generation = service.generation
        }
        var ahead = Rollout(picture: view, now: now)
        ahead.forgiven = forgiven
        ahead.converge(service, &step)

        let isSettled = fresh(service).allSatisfy { picture.down.contains($0.node) || isStable($0) }
        guard isSettled, !isHalted, pauseEnd(service) == nil else { return }
        let next = leastUseful(waiting, batch(service)).map(\.id)
        step.changes.append(.reloadTasks(ReloadTasks(tasks: next, generation: service.generation)))
    }

    /// Why a task that was well is not with its new files. One that was ill before is judged like a new one.
    func reloadFault(_ task: TaskRow) -> Reason? {
        guard let reload = task.reload, reload.wasReady, !task.isPaused,
            let rollout = runningRollout, reload.askedAt >= rollout.startedAt
        else { return nil }
        let hasEnded = task.hasEnded || task.status.restarts > reload.restarts
        guard hasEnded || reload.doneAt != nil && picture.health[task.id]?.state == .unhealthy else { return nil }
        let what = hasEnded ? "exited" : "became unhealthy"
        let cause = task.status.reason.map { ": \($0.message)" } ?? ""
        return Reason(
            hasEnded ? .exited : .startFailed,
            "task \(task.id) of \(task.owner) \(what) after its config or secret files were updated\(cause)",
            hint: "check its logs: hivemind app logs \(picture.app.key.argument) --task \(task.id)"
        ).quoting(task.status.reason)
    }
}

extension TaskRow {
    /// Whether it goes on, and other files make it one of `wanted`.
    func takesFiles(of wanted: ServiceSpec) -> Bool {
        goal == .run && status.state < .stopping && !isQuiet && wanted.isReload(of: spec)
    }

    /// When it came to its generation.
    var renewedAt: Timestamp { reload?.askedAt ?? createdAt }

    /// Since when its container runs with the files it is to have; nil while it does not.
    var runsSince: Timestamp? {
        guard let started = status.startedAt, let reload else { return status.startedAt }
        return reload.doneAt.map { max($0, started) }
    }
}
