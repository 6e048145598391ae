// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Starts and ends the runs of standalone containers. A start is the only change that takes a task out of a terminal state.
extension Applier {
    /// Short-lived containers can use up a subnet within the usual rest. This one still outlasts DNS answers.
    private static let shortRestMilliseconds: Int64 = 10_000

    /// - Returns: nil for an ordinary app.
    func changeRun(_ action: ServiceAction, _ change: AppChange, of app: AppRow) throws -> Applied.Outcome? {
        guard let task = try standaloneTask(of: app.key) else { return nil }
        if let problem = check(change.condition ?? .none, version: app.version, what: "app `\(app.key)`") {
            return .refused(problem)
        }
        if task.status.state.isTerminal { return action == .stop ? .done(.unchanged) : try beginRun(task) }
        if action == .start, task.goal == .run, task.status.state < .stopping { return .done(.unchanged) }
        if action != .stop, try activeNode(of: task) == nil { return .refused(Self.inactiveNode(task)) }
        var stop: StandaloneSpec.Stop = change.stop ?? StandaloneSpec.Stop()
        stop.restarts = action == .stop ? nil : true
        try endRun(task, stop)
        return .done(.changed)
    }

    /// Continues the deletion of an app, if it is a standalone container.
    func deleteStandalone(_ change: AppChange) throws {
        guard let task = try standaloneTask(of: change.app) else { return }
        if task.status.state.isTerminal { return try removeStandalone(task) }
        try endRun(task, change.stop ?? StandaloneSpec.Stop())
    }

    private func endRun(_ task: TaskRow, _ stop: StandaloneSpec.Stop) throws {
        var spec: ServiceSpec = task.spec
        spec.standalone?.stop = stop
        try rewriteSpec(of: task, spec)
        if stop.restarts == true { _ = try forgetStop(of: task.app) } else { try markStopped(task.app) }
        _ = try stopTasks(StopTasks(tasks: [task.id], reason: Reason(.stopped, "the container was stopped")))
    }

    private func beginRun(_ task: TaskRow) throws -> Applied.Outcome {
        guard let node = try activeNode(of: task) else { return .refused(Self.inactiveNode(task)) }
        if let problem = try networkConflict(of: task) { return .refused(problem) }
        if let problem = try claimVolumes(of: task.spec, in: task.app.namespace, for: task.node) {
            return .refused(problem)
        }
        guard let address = try nextAddress(for: task, in: node.subnet) else {
            return .refused(
                Problem(.busy, "node `\(node.name)` has no free IP address", hint: "stop some of its containers"))
        }
        try take(address, kind: "task", owner: "task/\(task.id)")
        try forgetLife(of: task.id)
        try recordReplica(1, of: task.id)
        try db.run(
            """
            UPDATE tasks SET goal = 'run', state = 'pending', ready = 0, address = ?, container_id = NULL, pid = NULL,
                restarts = 0, reason_code = NULL, reason_message = NULL, reason_hint = NULL, exit_code = NULL,
                ended_at = NULL WHERE id = ?
            """, [address.description, task.id.raw])
        try recordCause(of: nil, inTask: task.id)
        var spec: ServiceSpec = task.spec
        spec.standalone?.run = task.spec.standalone?.run.map { $0 + task.status.restarts + 1 } ?? 0
        spec.standalone?.stop = nil
        try rewriteSpec(of: task, spec)
        _ = try forgetStop(of: task.app)
        return .done(.changed)
    }

    private func activeNode(of task: TaskRow) throws -> NodeRow? {
        try StateView(db: db).node(task.node).flatMap { $0.availability == .active && $0.liveness != .down ? $0 : nil }
    }

    private static func inactiveNode(_ task: TaskRow) -> Problem {
        Problem(
            .conflict, "the node of container `\(task.app)` is cordoned, drained, down or removed",
            hint: "run `hivemind node ls` to check the node")
    }

    private func networkConflict(of task: TaskRow) throws -> Problem? {
        let view: StateView = StateView(db: db)
        if let name = task.spec.options?.networkOf {
            guard let host = try view.task(TaskID(name)), host.node == task.node, host.status.pid != nil,
                host.app.namespace == task.app.namespace, host.spec.standalone != nil, host.spec.isInCluster
            else {
                return Problem(
                    .conflict, "cannot join the network of task \(Validation.shown(name))",
                    hint: "start that container first; it must be on the same node and have its own network")
            }
        }
        for port in task.spec.hostPorts {
            let holder: Row? = try db.row(
                """
                SELECT 1 FROM host_ports p
                JOIN tasks t ON t.namespace = p.namespace AND t.app = p.app AND t.service = p.service
                WHERE p.protocol = ? AND p.host_port = ? AND t.node = ? AND t.state NOT IN ('stopped', 'failed')
                """, [port.protocol.rawValue, Int(port.hostPort), task.node.raw])
            guard holder != nil else { continue }
            return Problem(
                .portConflict, "cannot publish \(port.hostPort)/\(port.protocol.rawValue): port is already allocated",
                hint: "stop the container that publishes it, or choose another host port")
        }
        return nil
    }

    /// Prefers the address of the last run, unless another task has had it since.
    private func nextAddress(for task: TaskRow, in subnet: IPv4Subnet) throws -> IPv4Address? {
        let (used, released) = try StateView(db: db).addresses(in: subnet)
        if let at = released[task.address], at == task.endedAt { return task.address }
        return AddressPool.next(
            in: subnet, usable: AddressPool.containerOffsets(of: subnet), used: used, released: released,
            now: now + (AddressPool.restMilliseconds - Self.shortRestMilliseconds))
    }

    /// Whether a report was delayed until after the next start.
    func isOfEarlierRun(_ report: TaskReport) throws -> Bool {
        guard let run = report.run else { return false }
        return try StateView(db: db).task(report.task)?.spec.standalone?.run != run
    }

    /// Restarts or removes a standalone container whose run has ended, in the command that reports the end.
    func finishRun(after report: TaskReport, of key: ObjectKey) throws {
        guard report.status.state >= .stopping, let task = try standaloneTask(of: key), let own = task.spec.standalone
        else { return }
        // After an exit of its own, the process is gone. The node cleans up the rest also when the row is gone.
        guard task.status.state.isTerminal || task.goal == .run && own.removesAtExit == true else { return }
        if let container = task.status.container {
            try recordExit(
                ContainerExit(container: container, code: task.status.exitCode ?? 255, at: now), in: key.namespace)
        }
        try db.run("UPDATE tasks SET pid = NULL WHERE id = ?", [task.id.raw])
        try db.run("DELETE FROM paused_tasks WHERE task = ?", [task.id.raw])
        if try appRow(key)?.deleting == true { return try removeStandalone(task) }
        if own.stop?.restarts == true, report.run != nil, case .done = try beginRun(task) { return }
        if own.removesAtExit == true { return try removeStandalone(task) }
        try markStopped(key)
    }

    private func removeStandalone(_ task: TaskRow) throws {
        try db.run("UPDATE tasks SET state = 'stopped' WHERE id = ?", [task.id.raw])
        try releaseAddress(owner: "task/\(task.id)")
        guard try appRow(task.app)?.deleting == true else {
            // This also deletes its web routes, and comes back here.
            _ = try deleteApp(AppChange(app: task.app))
            return
        }
        _ = try removeApp(AppChange(app: task.app))
        guard let own = task.spec.standalone, own.removesAtExit == true else { return }
        for name in own.anonymousVolumes ?? [] {
            // A volume that another container mounts is refused, and stays.
            _ = try deleteVolume(VolumeChange(volume: task.app.sibling(name)))
        }
    }
}
