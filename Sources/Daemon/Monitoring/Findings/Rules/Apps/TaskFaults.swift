// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Model
internal import Orchestrator
package import Store

/// A task crashes, cannot start or is unhealthy, and no other rule knows more. Replicas with the same cause share a
/// finding.
package enum TaskFaults {
    package static let code: String = "task_failing"
    // Finding `task_failed_earlier`: a task that runs again failed within the last hour.
    package static let earlierCode: String = "task_failed_earlier"
    /// How long the failure of a task that runs again is still shown.
    private static let earlierMilliseconds: Int64 = 3_600_000

    /// When tasks share a cause, the most severe one describes it.
    private enum Phase: Comparable { case past, current, crashLoop }

    private struct Fault {
        var task: TaskRow
        /// Without restart counts and delays, which differ between replicas.
        var root: Reason
        var reason: Reason
        var phase: Phase
        var isCrash: Bool
        var at: Timestamp?
    }

    static func find(_ facts: Facts) throws -> [Finding] {
        guard !facts.apps.isEmpty else { return [] }
        let incidents: [TaskID: [TaskIncident]] = try facts.state.incidents()
        var findings: [Finding] = []
        for (app, _, tasks) in facts.services where app.job?.state.isEnded != true {
            var groups: [[Fault]] = []
            // The state of a task on a silent node is unknown, and that node has a finding.
            for task in tasks where !task.hasEndedWell && app.silent[task.node] == nil {
                for fault in faults(of: task, incidents[task.id]?.first, in: app, now: facts.now) {
                    let known: Int? = groups.firstIndex { $0[0].root == fault.root }
                    if let known { groups[known].append(fault) } else { groups.append([fault]) }
                }
            }
            for group in groups { findings.append(finding(group, in: app, facts)) }
        }
        return findings
    }

    private static func faults(of task: TaskRow, _ incident: TaskIncident?, in app: AppPicture, now: Timestamp)
        -> [Fault]
    {
        let current: Reason? = task.status.ready ? nil : task.status.reason ?? unfinishedHook(of: task)
        // Display only: the reason of a task that waits for a restart is that of its incident, followed by the delay.
        let exit: TaskIncident? = incident.flatMap {
            current?.code == $0.reason.code && current?.message.hasPrefix($0.reason.message) == true ? $0 : nil
        }
        var faults: [Fault] = []
        if CrashLoop(task, in: app, now: now) != nil {
            let last: Reason? = current?.code == .completed ? nil : incident?.reason
            let root: Reason = last ?? Reason(.completed, "exited with code 0")
            var reason: Reason = explained((exit == nil ? nil : current) ?? root, of: task)
            reason.code = .crashLoop
            reason.message = "crash loop after \(task.status.restarts) restarts: \(reason.message)"
            faults.append(Fault(task: task, root: root, reason: reason, phase: .crashLoop, isCrash: true))
        } else if let current {
            let isCrash: Bool = exit?.exitCode != nil || [.exited, .killed, .outOfMemory].contains(current.code)
            faults.append(
                Fault(
                    task: task, root: exit?.reason ?? current, reason: explained(current, of: task), phase: .current,
                    isCrash: isCrash))
        }
        guard let incident else { return faults }
        // Many apps exit a few times while their database starts.
        let stableAt: Timestamp? = app.rollout?.state == .succeeded ? app.rollout?.endedAt : nil
        let isOld: Bool = now - incident.at > earlierMilliseconds
        let isFromStart: Bool = incident.reason.code == .exited && incident.at < (stableAt ?? incident.at)
        guard current != nil || !isOld && !isFromStart else { return faults }
        let reason: Reason = explained(incident.reason, of: task)
        return faults + [
            Fault(task: task, root: incident.reason, reason: reason, phase: .past, isCrash: false, at: incident.at)
        ]
    }

    /// A task stays in `starting`, without a reason, until its hooks have finished.
    private static func unfinishedHook(of task: TaskRow) -> Reason? {
        guard task.status.state == .starting, let options: ContainerOptions = task.spec.options,
            options.postStart != nil || options.postStartHooks != nil
        else { return nil }
        return Reason(
            .waiting, "waiting for a post_start hook to finish",
            hint: "check that the hook exits; the task gets no traffic until then")
    }

    private static func finding(_ group: [Fault], in app: AppPicture, _ facts: Facts) -> Finding {
        let fault: Fault = group.max { $0.phase < $1.phase } ?? group[0]
        let ids: Set<TaskID> = Set(group.map(\.task.id))
        let task: TaskRow = fault.task
        let isStarting: Bool = app.rollout?.state == .running || app.job != nil || facts.now - task.createdAt < 30_000
        let isExpected: Bool = fault.reason.code == .paused || fault.reason.code == .waiting && isStarting
        var finding = Finding(
            fault.reason, app.object(service: task.service), code: fault.phase == .past ? earlierCode : code,
            severity: fault.phase == .past || isExpected ? .note : .error)
        if fault.phase == .past { finding.at = group.compactMap(\.at).max() }
        if app.job == nil { finding.replicas = ids.count }
        if fault.reason.code == .mountSourceMissing {
            finding.evidence.append("the task is on node `\(facts.nodeName(task.node))`")
        }
        if let rollout = app.rollout, rollout.state == .failed, let failed = rollout.failedTask, ids.contains(failed) {
            finding.failedRelease = fault.phase == .past ? nil : rollout.release
        }
        // Without an exit code the program did not fail: a reboot or a lost container ended it.
        if fault.reason.code == .killed, task.status.state == .failed, task.status.exitCode == nil,
            task.spec.restart == .no, app.job == nil
        {
            finding.evidence.append("its restart policy is `no`, which is the default in Compose files")
            finding.setFix("deploy it again with `restart: always`, or with the flag `--restart always`")
            return finding
        }
        return fault.isCrash ? crash(finding, of: task, in: app, facts) : finding
    }

    /// Adds the end of the task's log, and a general fix if the finding has none.
    static func crash(_ original: Finding, of task: TaskRow, in app: AppPicture, _ facts: Facts) -> Finding {
        var finding: Finding = original.showingCrash(facts.log(of: task), of: task)
        guard finding.advice == nil else { return finding }
        let empty: [String] = EmptyVariableRule.emptyVariables(of: task.spec)
        if !empty.isEmpty { finding.evidence.append(EmptyVariableRule.statement(empty, of: task.spec)) }
        var fix: Hint = "correct the error and \(app.job == nil ? "deploy" : "run the job") again"
        if app.job == nil, app.app.release > 1, app.rollout?.state == .succeeded {
            fix.append(", or run `\(FixAction(.appRollback, task.app))`")
        }
        let previous: String = task.status.restarts > 0 ? " --previous" : ""
        let logs: Hint =
            app.job == nil
            ? "hivemind logs \(task.app.name)/\(task.service)\(previous)\(task.app.namespaceFlag)"
            : "\(FixAction(.jobLogs, task.app))"
        if facts.observed.nodes[task.node]?.logs[task.id]?.isEmpty == true {
            finding.evidence.append("the container wrote no log line")
        } else {
            fix.append(". For the full log, run: \(logs)")
        }
        finding.setFix(fix)
        return finding
    }

    /// Adds the memory limit that a task met, and the command for a higher one.
    package static func explained(_ reason: Reason, of task: TaskRow) -> Reason {
        // In a pod the limit may be that of another container.
        guard reason.code == .outOfMemory, task.spec.otherContainers.isEmpty,
            let limit = task.spec.resources.memoryBytes
        else { return reason }
        let mebibytes: Int64 = max(1, limit >> 20)
        let update = FixAction(
            .appUpdate, task.app, options: [("service", task.service), ("memory", "\(mebibytes * 2)m")])
        let advice: Hint = "fix the memory leak or raise the limit: \(update)"
        return Reason(
            reason.code, "\(reason.message) (the limit is \(mebibytes) MiB)",
            advice: task.spec.modelMemoryFix.map { Hint(text: $0) } ?? advice)
    }
}
