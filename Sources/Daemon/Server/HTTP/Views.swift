// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Model
package import Orchestrator
package import Store

/// Rows as the API shows them. Lists convert thousands of rows, so this is in an optimised module.
package enum Views {
    package static func app(_ picture: AppPicture, placement: Reason?, now: Timestamp = Clock.now()) -> AppView {
        let views = services(picture, placement: placement, now: now)
        let replicas = views.map(\.replicas).reduce(ReplicaCounts(desired: 0, running: 0, ready: 0), +)
        let loop = views.compactMap(\.reason).first { $0.code == .crashLoop }
        let (status, reason) = status(picture, replicas, loop: loop, placement: placement)
        // The app is known by the service named like it, else by its first.
        let main = views.first { $0.name == picture.app.key.name } ?? views.first
        return AppView(
            name: picture.app.key.name, namespace: picture.app.key.namespace, version: picture.app.version,
            release: picture.app.release, image: main?.image ?? "", status: status, reason: reason, replicas: replicas,
            vip: main?.vip, ports: views.flatMap(\.ports), services: views,
            rollout: picture.rollout.map { rollout($0, picture) }, createdAt: picture.app.createdAt,
            updatedAt: picture.app.updatedAt)
    }

    private static func status(
        _ picture: AppPicture, _ replicas: ReplicaCounts, loop: Reason?, placement: Reason?
    ) -> (AppView.Status, Reason?) {
        if picture.app.deleting {
            // Why it takes so long, when a task cannot be removed.
            let stuck = picture.tasks.first {
                !$0.status.state.isTerminal && $0.status.reason?.has(.removalFailed) == true
            }
            return (.deleting, stuck?.status.reason)
        }
        if picture.isStopped {
            let living = picture.tasks.filter { !$0.status.state.isTerminal }
            let lost = living.compactMap { silence(of: $0, picture.silent) }
            return (.stopped, ending(living.count - lost.count) ?? lost.first)
        }
        if replicas.desired == 0, picture.rollout?.state != .running,
            let sleeper = picture.asleep.values.min(by: { $0.service < $1.service })
        {
            return (.asleep, sleeper.reason)
        }
        let wanted = picture.tasks.filter { $0.goal == .run }
        // Until it has ended nobody looks for a node for the next one.
        let lent = picture.tasks.first { $0.status.reason?.code == .deviceLent && !$0.status.state.isTerminal }
        let failure: Reason? = wanted.first { $0.status.state == .failed }?.status.reason ?? loop
        let trouble =
            failure
            ?? wanted.lazy.compactMap { silence(of: $0, picture.silent) }.first
            ?? wanted.first { !$0.status.ready && !$0.status.state.isTerminal && $0.status.reason != nil }?.status
            .reason
            ?? placement ?? lent?.status.reason
        if let rollout = picture.rollout {
            switch rollout.state {
            // What rests is as it is to be until somebody decides.
            case .running where picture.guide?.rest == nil:
                return (.deploying, rollout.rollingBack ? rollout.reason : trouble)
            case .failed where replicas.ready < replicas.desired: return (.failed, rollout.reason)
            default: break
            }
        }
        if !wanted.isEmpty, wanted.allSatisfy({ $0.status.state == .stopped }) { return (.completed, nil) }
        let completed = wanted.count {
            $0.status.state == .stopped && !$0.isQuiet && ReleaseCommand.service(ofTask: $0.service) == nil
        }
        let stopped = picture.services.filter { !$0.removed && picture.stoppedServices.contains($0.name) }
            .reduce(0) { $0 + $1.replicas }
        return replicas.ready + completed >= replicas.desired - stopped ? (.running, nil) : (.degraded, trouble)
    }

    private static func ending(_ count: Int) -> Reason? {
        count == 0
            ? nil : Reason(.waiting, count == 1 ? "1 task is still stopping" : "\(count) tasks are still stopping")
    }

    package static func services(_ picture: AppPicture, placement: Reason?, now: Timestamp = Clock.now())
        -> [ServiceView]
    {
        let tasks = Dictionary(grouping: picture.tasks, by: \.service)
        return picture.services.filter { !$0.removed }.map {
            service($0, tasks[$0.name] ?? [], picture, placement: placement, now: now)
        }
    }

    private static func service(
        _ row: ServiceRow, _ own: [TaskRow], _ picture: AppPicture, placement: Reason?, now: Timestamp
    )
        -> ServiceView
    {
        let tasks = own.filter { $0.goal == .run && !$0.isQuiet }
        let serving = tasks.filter { $0.status.ready && picture.silent[$0.node] == nil }
        let loops = tasks.compactMap { CrashLoop($0, in: picture, now: now) }
        let looping = Set(loops.map(\.task.id))
        let ready = serving.filter { !looping.contains($0.id) }
        let fault: Reason? = tasks.lazy.compactMap { silence(of: $0, picture.silent) }.first ?? loops.first?.reason
        let isStopped = picture.stoppedServices.contains(row.name)
        let reason =
            isStopped
            ? Reason(
                .stopped, "the service was stopped",
                advice: "\(FixAction(.appStart, ["\(row.app.name)/\(row.name)"], namespace: row.app.namespace))")
            : ready.count >= row.replicas
                ? picture.asleep[row.name]?.reason
                : fault ?? tasks.first { !$0.status.ready && $0.status.reason != nil }?.status.reason ?? placement
        var view = ServiceView(
            name: row.name, app: row.app.name, namespace: row.app.namespace, version: row.version,
            image: row.spec.image, imageDigest: row.spec.imageDigest ?? "",
            replicas: ReplicaCounts(
                desired: row.replicas,
                running: tasks.filter {
                    $0.status.state == .running && $0.status.pid != nil && picture.silent[$0.node] == nil
                }.count, ready: ready.count,
                completed: min(tasks.count(where: \.isCompleted), row.replicas - ready.count)),
            vip: row.spec.endpointMode == .vip && row.spec.isInCluster ? row.vip : nil,
            endpointMode: row.spec.endpointMode,
            endpoints: serving.map(\.address).sorted(),
            ports: row.spec.ports.map {
                PortView(
                    hostPort: $0.hostPort, containerPort: $0.containerPort, protocol: $0.protocol, mode: $0.mode,
                    service: row.name, hostAddress: $0.hostAddress)
            }, reason: reason, spec: row.spec)
        if isStopped { view.stopped = true }
        return view
    }

    package static func rollout(_ row: RolloutRow, _ picture: AppPicture) -> RolloutView {
        var updated = 0
        var total = 0
        let tasks = Dictionary(grouping: picture.tasks, by: \.service)
        for service in picture.services where !service.removed {
            total += service.replicas
            updated +=
                tasks[service.name, default: []].filter {
                    $0.goal == .run && $0.generation == service.generation
                        && ($0.status.ready || $0.status.state == .stopped)
                }.count
        }
        let guide = picture.guide.flatMap { $0.rollout == row.id ? $0 : nil }
        var view = RolloutView(
            id: row.id, state: row.state, release: row.release, updated: min(updated, total), total: total,
            reason: row.reason ?? guide?.reason, failedTask: row.failedTask, startedAt: row.startedAt,
            endedAt: row.endedAt, canary: guide?.canary?.description, rest: guide?.rest)
        // Of an earlier one there is nothing more to say.
        guard row.id == picture.rollout?.id else { return view }
        view.waitsFor = Rollout.awaited(picture)
        view.keptUntil = picture.keptUntil
        return view
    }

    /// Of one node: those that are there, then those that are gone while a task has them.
    package static func devices(_ devices: [NodeDevice], _ held: [HeldDevice]) -> [DeviceView] {
        let names = Set(devices.flatMap(\.names))
        return devices.map { device in
            DeviceView(
                name: device.name, aliases: device.aliases, model: device.model, memoryBytes: device.memoryBytes,
                task: held.first { device.names.contains($0.device) }?.task)
        }
            + held.filter { !names.contains($0.device) }.map {
                DeviceView(name: $0.device, task: $0.task, gone: true)
            }
    }

    /// Why nobody knows what a task does; nil when its node answers, or the task has ended.
    package static func silence(of task: TaskRow, _ silent: [NodeID: String]) -> Reason? {
        guard !task.status.state.isTerminal, let node = silent[task.node] else { return nil }
        var message = "node `\(node)` is not responding, so the state of the task is unknown"
        if let replica = task.replica, task.spec.hasReplicaVolumes {
            let volumes = task.spec.volumes(of: [replica]).quotedList
            message += "; replica \(replica) is waiting for that node, which has its data (\(volumes))"
        }
        return Reason(.nodeDown, message, hint: "run `hivemind why node \(node)` to see the cause")
    }

    /// Nil for a task that goes on. Its node says when its processes are frozen.
    private static func pauseState(of row: TaskRow) -> String? {
        guard row.goal == .run, row.status.state == .running else { return nil }
        return row.status.reason?.code == .paused ? "paused" : row.isPaused ? "pausing" : nil
    }

    /// - Parameters:
    ///   - health: nil where its node has not said anything of it.
    ///   - incidents: newest first.
    ///   - silent: names of the nodes that do not answer.
    package static func task(
        _ row: TaskRow, health: TaskHealth?, incidents: [TaskIncident]?, node: String, silent: [NodeID: String]
    ) -> TaskView {
        let isDown = row.status.state == .running && row.status.pid == nil && row.goal == .run
        let silence = silence(of: row, silent)
        var view = TaskView(
            id: row.id, app: row.app.name, namespace: row.app.namespace, service: row.service, node: node,
            state: silence != nil
                ? "unknown" : isDown ? "restarting" : pauseState(of: row) ?? row.status.state.rawValue,
            ready: row.status.ready && silence == nil,
            address: row.spec.isInCluster && row.address.value != 0 ? row.address : nil,
            containerId: row.status.container,
            pid: row.status.pid, restarts: row.status.restarts, exitCode: row.status.exitCode,
            reason: silence ?? row.status.reason, image: row.image, release: row.release,
            startedAt: row.status.startedAt, createdAt: row.createdAt)
        view.replica = row.replica
        view.incidents = incidents
        view.containers = row.spec.otherContainers.isEmpty ? nil : row.spec.containerNames
        view.devices = row.devices.nilIfEmpty
        let isAwaited = row.goal == .run && row.status.state <= .running
        view.health = !isAwaited ? TaskHealth.none : health ?? (row.status.ready ? TaskHealth.none : .starting)
        return view
    }
}
