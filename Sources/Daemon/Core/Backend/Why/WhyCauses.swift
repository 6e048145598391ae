// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Groups the faults of an app's tasks, so that `hivemind why` reports each cause once. Pure.
struct WhyCauses {
    /// When tasks share a cause, the most severe one describes it.
    private enum Severity: Comparable { case past, current, crashLoop }

    private struct Group {
        /// The first of them describes the cause.
        var tasks: [TaskRow]
        /// Without restart counts and delays, which differ between replicas.
        var root: Reason
        var reason: Reason
        var severity: Severity
        var isCrash: Bool
        var at: Timestamp?
    }

    private var groups: [Group] = []
    private let canRollBack: Bool

    /// - Parameter canRollBack: the app has an earlier release, and no rollback has happened yet.
    init(canRollBack: Bool = false) { self.canRollBack = canRollBack }

    /// The task as commands accept it: `web.2` or `shop/api.1`.
    static func name(of task: TaskRow) -> String {
        let service: String = task.service == task.app.name ? task.service : "\(task.app.name)/\(task.service)"
        return task.replica.map { "\(service).\($0)" } ?? task.id.raw
    }

    /// - Parameter current: why the task is not ready; nil when it is.
    /// - Parameter incidents: the newest first.
    mutating func add(_ task: TaskRow, current: Reason?, incidents: [TaskIncident], isLooping: Bool) {
        guard !task.hasEndedWell else { return }
        // Display only: the reason of a task that waits for a restart is that of its incident, followed by the delay.
        let last: TaskIncident? = incidents.first.flatMap { incident in
            guard let current else { return isLooping ? incident : nil }
            return current.code == incident.reason.code && current.message.hasPrefix(incident.reason.message)
                ? incident : nil
        }
        let exit: TaskIncident? = last ?? (isLooping && current?.code != .completed ? incidents.first : nil)
        if isLooping {
            let root: Reason = exit?.reason ?? Reason(.completed, "exited with code 0")
            var reason: Reason = WhyApp.explained((last == nil ? nil : current) ?? root, of: task)
            reason.code = .crashLoop
            reason.message = "crash loop after \(task.status.restarts) restarts: \(reason.message)"
            add(Group(tasks: [task], root: root, reason: reason, severity: .crashLoop, isCrash: true))
        } else if let current {
            let isCrash: Bool = exit?.exitCode != nil || [.exited, .killed, .outOfMemory].contains(current.code)
            let reason: Reason = WhyApp.explained(current, of: task)
            add(
                Group(
                    tasks: [task], root: exit?.reason ?? current, reason: reason, severity: .current, isCrash: isCrash))
        }
        for incident in incidents {
            let reason: Reason = WhyApp.explained(incident.reason, of: task)
            add(
                Group(
                    tasks: [task], root: incident.reason, reason: reason, severity: .past, isCrash: false,
                    at: incident.at))
        }
    }

    private mutating func add(_ new: Group) {
        let task: TaskRow = new.tasks[0]
        guard let place = groups.firstIndex(where: { $0.tasks[0].service == task.service && $0.root == new.root })
        else { return groups.append(new) }
        let others: [TaskRow] = groups[place].tasks.filter { $0.id != task.id }
        if new.severity > groups[place].severity {
            groups[place] = new
            groups[place].tasks += others
        } else {
            if others.count == groups[place].tasks.count { groups[place].tasks.append(task) }
            if let at = new.at, let known = groups[place].at { groups[place].at = max(at, known) }
        }
    }

    /// The most severe first. A cause has a `task` when the log of that task explains it.
    /// - Parameter rollout: the last one, if it failed. It shares the cause of the replicas that made it fail.
    /// - Parameter failed: the task that made it fail.
    func causes(rollout: RolloutView? = nil, failed: TaskRow? = nil) -> [WhyView.Cause] {
        let sorted: [Group] = [Severity.crashLoop, .current, .past].flatMap { level in
            groups.filter { $0.severity == level }
        }
        var causes: [WhyView.Cause] = sorted.map(cause)
        guard let rollout else { return causes }
        let reason: Reason = rollout.reason ?? Reason(.rolledBack, "no reason was recorded")
        var release = WhyView.Cause(about: "release \(rollout.release)", reason: reason)
        release.at = rollout.endedAt
        let shared: Int? = sorted.firstIndex { group in
            group.tasks.contains { $0.service == failed?.service && $0.generation == failed?.generation }
        }
        if let shared {
            release = causes.remove(at: shared)
            // Other failures of a release, such as a timeout, add to what the task reports.
            if reason.code != .crashLoop || !sorted[shared].isCrash { release.reason = reason }
        }
        release.failedRelease = rollout.release
        if release.task == nil {
            release.task = rollout.failedTask
            release.taskName = failed.map(Self.name)
        }
        return [release] + causes
    }

    private func cause(_ group: Group) -> WhyView.Cause {
        let task: TaskRow = group.tasks[0]
        var cause = WhyView.Cause(about: "service \(task.service)", reason: group.reason)
        cause.service = task.service
        cause.replicas = group.tasks.count
        cause.at = group.at
        guard group.isCrash else { return cause }
        cause.task = task.id
        cause.taskName = Self.name(of: task)
        if cause.reason.hint == nil {
            let previous: String = task.status.restarts > 0 ? " --previous" : ""
            let logs = "hivemind logs \(task.app.name)/\(task.service)\(previous)\(WhyApp.context(of: task.app))"
            let back = ", or run `hivemind app rollback \(task.app.name)\(WhyApp.context(of: task.app))`"
            cause.reason.hint =
                "correct the error and deploy again\(canRollBack ? back : ""). For the full log, run: \(logs)"
        }
        return cause
    }
}
