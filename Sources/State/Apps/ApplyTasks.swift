// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    func taskHead(_ id: TaskID) throws -> TaskHead? {
        try db.row("\(TaskHead.select) WHERE id = ?", [id.raw]).map(TaskHead.init)
    }

    func assignTasks(_ change: AssignTasks) throws -> Applied.Outcome {
        var assigned = 0
        // Most tasks of one command are of one service: what is the same for all of them is read once.
        var apps: [ObjectKey: (row: AppRow, services: [ServiceRow])?] = [:]
        var nodes: [NodeID: Bool] = [:]
        var numbers: [ObjectKey: [String: ReplicaNumbers]] = [:]
        var holders: [ObjectKey: [TaskRow]] = [:]
        let moved = try StateView(db: db).movedVolumes()
        for var task in change.tasks {
            if apps[task.app] == nil {
                holders[task.app] = try StateView(db: db).endedFileHolders(of: task.app)
                let isStopped = try StateView(db: db).stopTime(of: task.app) != nil
                apps[task.app] = .some(
                    isStopped ? nil : try appRow(task.app).map { ($0, try serviceRows(task.app)) })
            }
            if nodes[task.node] == nil { nodes[task.node] = try takesTasks(task.node, change.decidedAt) }
            guard let (app, services) = apps[task.app] ?? nil, !app.deleting, services.first?.spec.standalone == nil,
                let (service, release) = try self.release(of: task, services, app)
            else { continue }
            if service.spec.hasNodeVolumes { task.replica = try nodeNumber(of: service, on: task.node) }
            guard try mayStart(task, service.spec, moved, isTaken: nodes[task.node] == true),
                try mayHave(task.devices, service.spec, on: task.node),
                try taskHead(task.id) == nil,
                try isFree(task.address)
            else { continue }
            let predecessor: TaskRow? = takePredecessor(of: task, in: service, from: &holders[task.app, default: []])
            if !service.spec.isGlobal { task.replica = task.replica ?? predecessor?.replica }
            if numbers[task.app]?[task.service] == nil {
                let present = services.first { $0.name == task.service && !$0.removed }
                numbers[task.app, default: [:]][task.service] = try replicaNumbers(of: present ?? service)
            }
            let own = task.replica.map { service.spec.volumes(of: [$0]) } ?? []
            guard try canMount(own, in: task.app.namespace, on: task.node),
                let replica = service.spec.hasNodeVolumes
                    ? task.replica : numbers[task.app]?[task.service]?.take(for: task)
            else { continue }
            try recordReplica(replica, of: task.id)
            let mounts = service.spec.hasReplicaVolumes ? service.spec.replica(replica).mounts : service.spec.mounts
            // The first task of a replica brings its volume with it.
            for name in own {
                let volume = task.app.sibling(name)
                _ = try putVolume(PutVolume(volume: volume, node: task.node))
                if service.spec.hasNodeVolumes { try use(name, by: task.app) }
            }
            try take(task.address, kind: "task", owner: "task/\(task.id)")
            if let devices = task.devices { try record(devices, of: task.id) }
            try db.run(
                """
                INSERT INTO tasks (\(TaskRow.insertedColumns))
                VALUES (?, ?, ?, ?, ?, ?, ?, 'run', 'pending', 0, ?, NULL, NULL, 0, NULL,
                    NULL, NULL, NULL, ?, ?, NULL, NULL, ?, ?, 0)
                """,
                [
                    task.id.raw, task.app.namespace, task.app.name, task.service, task.generation, release,
                    task.node.raw, task.address.description, service.spec.image, now.milliseconds,
                    version << 10 | Int64(assigned & 1023), version,
                ])
            try holdFiles(task.id, of: service, after: predecessor)
            for mount in mounts {
                guard case .volume(let name) = mount.source else { continue }
                try db.run(
                    "UPDATE volumes SET node = ?, version = ? WHERE namespace = ? AND name = ? AND node IS NULL",
                    [task.node.raw, version, task.app.namespace, name])
                guard db.changesCount > 0 else { continue }
                note(.volume, task.app.namespace, name, .updated)
                touched.volumes.insert(task.app.sibling(name))
            }
            note(.task, task.app.namespace, task.id.raw, .created)
            assigned += 1
            touched.tasks.insert(task.id)
            touched.apps.insert(task.app)
        }
        for app in apps.keys.sorted() { try dropUnusedFiles(of: app) }
        return .done(assigned == 0 ? .unchanged : .changed)
    }

    /// A task is where its volumes are, also when they moved since its node was chosen. What came back to a node runs there
    /// again, even if no others may.
    private func mayStart(
        _ task: NewTask, _ spec: ServiceSpec, _ moved: [ObjectKey: MovedVolume], isTaken: Bool
    ) throws -> Bool {
        guard !moved.isEmpty else { return isTaken }
        let mine = spec.volumes(of: task.replica.map { [$0] } ?? []).compactMap {
            moved[task.app.sibling($0)]
        }
        guard mine.allSatisfy({ !$0.isHeld && ($0.node ?? task.node) == task.node }) else { return false }
        return try isTaken || mine.contains(where: \.isBack) && StateView(db: db).node(task.node) != nil
    }

    /// What a new task is made from: the present release, or the one before while a rollout rests between both; or the command
    /// before a release.
    private func release(of task: NewTask, _ services: [ServiceRow], _ app: AppRow) throws -> (ServiceRow, Int)? {
        let prepared = ReleaseCommand.service(ofTask: task.service)
        guard let present = services.first(where: { $0.name == prepared ?? task.service }) else { return nil }
        if prepared != nil { return try releaseTask(for: task, of: present, app) }
        if !present.removed, task.generation == present.generation { return (present, app.release) }
        guard let rollout = try currentRollout(app.key), rollout.state == .running, !rollout.rollingBack,
            let release = rollout.previousRelease, try isBetweenReleases(rollout),
            let former = try StateView(db: db).formerServices(of: rollout, now: [present])[present.name],
            former.generation == task.generation
        else { return nil }
        // Of many releases only the newest specs are kept.
        try db.run(
            "INSERT INTO specs VALUES (?, ?, ?, ?, ?) ON CONFLICT DO NOTHING",
            [app.key.namespace, app.key.name, present.name, former.generation, try encodeText(former.spec)])
        return (former, release)
    }

    /// It may have been cordoned, labelled, lost or removed since it was chosen.
    private func takesTasks(_ node: NodeID, _ decidedAt: UInt64?) throws -> Bool {
        guard let row = try db.row("SELECT availability, changed_index FROM nodes WHERE id = ?", [node.raw]) else {
            return false
        }
        return row.text("availability") == NodeRow.Availability.active.rawValue
            && decidedAt.map { row.index("changed_index") <= $0 } ?? true
    }

    private func isFree(_ address: IPv4Address) throws -> Bool {
        guard let row = try db.row("SELECT released_at FROM addresses WHERE address = ?", [address.description]) else {
            return true
        }
        guard let released = row.optionalTime("released_at") else { return false }
        return now - released >= AddressPool.restMilliseconds
    }

    func stopTasks(_ change: StopTasks) throws -> Applied.Outcome {
        for id in change.tasks {
            guard let task = try taskHead(id), task.goal == .run else { continue }
            if task.status.state.isTerminal {
                // Ended by itself before: the goal changes, its own reason stays.
                try db.run("UPDATE tasks SET goal = 'stop', version = ? WHERE id = ?", [version, id.raw])
            } else {
                try db.run(
                    """
                    UPDATE tasks SET goal = 'stop', ready = 0, reason_code = ?, reason_message = ?, reason_hint = ?,
                        version = ? WHERE id = ?
                    """,
                    [change.reason.code.rawValue, change.reason.message, change.reason.hint, version, id.raw])
                try recordCause(of: change.reason, inTask: id)
            }
            note(.task, task.app.namespace, id.raw, .updated)
            touched.tasks.insert(id)
            touched.apps.insert(task.app)
        }
        return .done(.changed)
    }

    func moveTasks(_ change: MoveTasks) throws -> Applied.Outcome {
        var outcome = Applied.Outcome.done(.unchanged)
        for id in change.tasks {
            guard let task = try taskHead(id), task.goal == .run, !task.status.state.isTerminal else { continue }
            try db.run(
                "UPDATE tasks SET moving = ?, version = ? WHERE id = ? AND moving != ?",
                [change.moving, version, id.raw, change.moving])
            guard db.changesCount > 0 else { continue }
            note(.task, task.app.namespace, id.raw, .updated)
            touched.tasks.insert(id)
            touched.apps.insert(task.app)
            outcome = .done(.changed)
        }
        return outcome
    }

    func recordTasks(_ change: RecordTasks) throws -> Applied.Outcome {
        let level = try StateMachine.level(db)
        var endedApps: Set<ObjectKey> = []
        for report in change.reports {
            guard let task = try taskHead(report.task), try !isOfEarlierRun(report) else { continue }
            if let exit = report.exit { try recordExit(exit, in: task.app.namespace) }
            if let incident = report.incident, try recordIncident(incident, of: report.task) {
                try happened(
                    .task, task.app.sibling(report.task.raw),
                    incident.reason.code.rawValue,
                    app: task.app.name, detail: incident.reason.message)
            }
            // States only advance, and what has ended stays as it ended.
            if task.status.state.isTerminal || report.status.state < task.status.state { continue }
            var status = report.status
            if task.goal == .stop { status.ready = false }
            // Its node may have written this before it heard why it ends: whose its devices are is told from that.
            let keepsReason =
                task.goal == .stop && task.status.reason?.code == .deviceLent
                && status.reason?.code != .deviceLent
            if keepsReason { status.reason = task.status.reason }
            // Its node may have written this before it heard of the pause.
            if status.ready, try isPaused(report.task) { status.ready = false }
            try recordHealth(
                task.goal == .stop ? nil : report.health, of: task.id, isNew: status.container != task.status.container)
            if let asked = report.reloaded { try recordReload(asked, of: task) }
            // Members may have stored different text, so a report with a reason always counts as a change.
            if status.reason == nil, status == task.status { continue }
            if let at = report.exitedAt { try recordExit(at, inJob: task.app) }
            let ended = status.state.isTerminal
            try db.run(
                """
                UPDATE tasks SET state = ?, ready = ?, container_id = ?, pid = ?, restarts = ?, exit_code = ?,
                    reason_code = ?, reason_message = ?, reason_hint = ?, started_at = ?, ended_at = ?, version = ?
                WHERE id = ?
                """,
                [
                    status.state.rawValue, status.ready, status.container?.raw, status.pid.map { Int($0) },
                    status.restarts, status.exitCode, status.reason?.code.rawValue, status.reason?.message,
                    status.reason?.hint, status.startedAt?.milliseconds, ended ? now.milliseconds : nil, version,
                    report.task.raw,
                ])
            if !keepsReason, status.reason != nil || task.status.reason != nil {
                try recordCause(of: status.reason, inTask: report.task)
            }
            let hasStarted = task.status.startedAt == nil && status.startedAt != nil
            if level >= .level9, hasStarted || ended,
                let row = try StateView(db: db).task(report.task)
            {
                try recordHostPaths(of: row, hasStarted: hasStarted)
            }
            if ended {
                try releaseAddress(owner: "task/\(report.task)")
                endedApps.insert(task.app)
            }
            let isPulling = task.goal == .run && status.reason?.cause == .pulling
            if task.status.state < status.state || status.ready && !task.status.ready || isPulling {
                try db.run(
                    "UPDATE rollouts SET progress_at = ? WHERE namespace = ? AND app = ? AND state = 'running'",
                    [now.milliseconds, task.app.namespace, task.app.name])
            }
            note(.task, task.app.namespace, report.task.raw, .updated)
            touched.tasks.insert(report.task)
            touched.apps.insert(task.app)
            try finishRun(after: report, of: task.app)
        }
        for app in endedApps.sorted() {
            try updateVolumeUsers(app)
            try dropUnusedFiles(of: app)
        }
        return .done(.changed)
    }

    func removeTasks(_ change: RemoveTasks) throws -> Applied.Outcome {
        for id in change.tasks {
            guard let task = try taskHead(id), task.status.state.isTerminal else { continue }
            try db.run("DELETE FROM tasks WHERE id = ?", [id.raw])
            try forgetLife(of: id)
            note(.task, task.app.namespace, id.raw, .deleted)
            touched.tasks.insert(id)
            touched.apps.insert(task.app)
            try forgetUnused(task.app, service: task.service)
        }
        return .done(.changed)
    }
}
