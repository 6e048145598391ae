// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Which tasks of models end for a job that borrows, once it has found all devices taken that would do.
enum DeviceBorrowing {
    /// A job that has just begun waits so long for devices of another one whose containers are being removed.
    static let removalMilliseconds: Int64 = 10_000

    /// One copy gets devices this way: the others follow it on them, or find free ones.
    /// - Parameter scheduler: has just found no node for the job.
    static func next(_ picture: AppPicture, _ scheduler: Scheduler, _ state: StateView) throws -> StopTasks? {
        guard let job = picture.job, job.state == .running, job.spec.borrow == true,
            let service = picture.services.first
        else { return nil }
        let isServed =
            picture.tasks.contains { !$0.status.state.isTerminal && !picture.down.contains($0.node) }
            || scheduler.loans.contains { $0.isEnding && $0.job == job.key && !picture.down.contains($0.node) }
        guard !isServed else { return nil }
        if let begun = job.startedAt, scheduler.now - begun < removalMilliseconds,
            try state.heldDevices().contains(where: { try state.task($0.task)?.hasEnded == true })
        {
            return nil
        }
        let tasks = scheduler.fewest(of: try lenders(in: job.key.namespace, state), for: service)
        return tasks.isEmpty ? nil : StopTasks(tasks: tasks.map(\.id), reason: DeviceLoan.reason(job.key))
    }

    /// Whether tasks could end so that a job which has yet to begin finds a node.
    static func helps(_ service: ServiceRow, _ scheduler: Scheduler, _ state: StateView) throws -> Bool {
        let lenders = try lenders(in: service.app.namespace, state)
        return !scheduler.fewest(of: lenders, for: service).isEmpty
    }

    /// Tasks of models that answer: what has yet to load lends nothing, so that every model gets its turn between two jobs. Those
    /// come first whose model has most other replicas.
    private static func lenders(in namespace: String, _ state: StateView) throws -> [TaskRow] {
        let apps = Set(try state.heldDevices().map(\.app)).filter { $0.namespace == namespace }
        var found: [(task: TaskRow, others: Int)] = []
        for key in apps.sorted() {
            // A release under way needs what it has.
            guard let app = try state.app(key), !app.deleting, try state.job(key) == nil,
                try state.rollout(app: key)?.state != .running
            else { continue }
            let ready = try state.tasks(app: key).filter { $0.goal == .run && $0.status.ready && !$0.isQuiet }
            for task in ready
            where !task.devices.isEmpty && !task.spec.isGlobal && ServedModelLabel(task.spec) != nil {
                found.append((task, ready.count { $0.service == task.service } - 1))
            }
        }
        return found.sorted { ($1.others, $0.task.id) < ($0.others, $1.task.id) }.map { $0.task }
    }
}

extension Scheduler {
    /// The fewest tasks on one node without which it takes one of `service`.
    /// - Parameter lenders: of several choices the one with the earlier ones is made.
    /// - Returns: none where that does not help, or is not needed.
    func fewest(of lenders: [TaskRow], for service: ServiceRow) -> [TaskRow] {
        let want = want(of: service)
        guard !nodes.indices.contains(where: { obstacle(of: $0, want) == nil }) else { return [] }
        var best: (tasks: [TaskRow], last: Int)?
        for position in Set(lenders.compactMap { positions[$0.node] }).sorted() {
            let there = lenders.enumerated().filter { positions[$0.element.node] == position }
            let chosen = fewest(of: there.map { $0.element }, on: position, want)
            let ids = Set(chosen.map(\.id))
            guard let last = there.last(where: { ids.contains($0.element.id) })?.offset else { continue }
            if best.map({ (chosen.count, last) < ($0.tasks.count, $0.last) }) ?? true { best = (chosen, last) }
        }
        return best?.tasks ?? []
    }

    private func fewest(of lenders: [TaskRow], on position: Int, _ want: Want) -> [TaskRow] {
        func without(_ tasks: [TaskRow]) -> Scheduler {
            var scheduler = self
            for task in tasks { scheduler.free(task) }
            return scheduler
        }
        func lacksDevices(without tasks: [TaskRow]) -> Bool {
            without(tasks).choice(position, want).lack(among: want.devices) != nil
        }
        // Those with most of what is wanted first: so few are enough.
        let useful = lenders.enumerated().map { (offset: $0.offset, task: $0.element, use: use(of: $0.element, want)) }
            .filter { $0.use > 0 }.sorted { ($1.use, $0.offset) < ($0.use, $1.offset) }.map { $0.task }
        var chosen: [TaskRow] = []
        for task in useful where lacksDevices(without: chosen) { chosen.append(task) }
        // Of several kinds one task may have what two others were chosen for.
        for task in chosen {
            let others = chosen.filter { $0.id != task.id }
            if !lacksDevices(without: others) { chosen = others }
        }
        return without(chosen).obstacle(of: position, want) == nil ? chosen : []
    }

    /// How many devices a task has that are among those wanted.
    private func use(of task: TaskRow, _ want: Want) -> Int {
        guard let position = positions[task.node] else { return 0 }
        return devices[position].count { device in
            task.devices.contains(device.name)
                && want.devices.contains { wanted in
                    wanted.kind == device.kind
                        && wanted.names?.contains { device.names.contains("\(wanted.kind)=\($0)") } ?? true
                }
        }
    }
}
