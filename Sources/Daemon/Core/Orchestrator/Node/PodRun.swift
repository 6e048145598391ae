// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// How far a task with several containers has come on its node.
///
/// The reconciler runs each further container as a `Local` of its own, a member, so that restarts, checks and adoption work as for
/// any container. The functions here only decide when each may start and must stop, and join their states into one report. After a
/// restart of the daemon this value is rebuilt from the containers that exist.
struct PodRun: Hashable, Sendable {
    /// Why a pod ends although the cluster still wants it to run.
    struct End: Hashable, Sendable {
        var state: TaskState
        var exitCode: Int?
        var reason: Reason?
        var at: Timestamp?
    }

    /// The number of init containers and sidecars, in their order, that have completed or started.
    var stepsDone = 0
    var end: End?
}

extension NodeReconciler {
    private struct Member {
        var id: TaskID
        var role: PodContainer.Role
        var name: String
        var local: Local

        /// The same reason, with the container's name in front.
        func named(_ reason: Reason) -> Reason {
            let kind = role == .initial ? "init container" : "container"
            return Reason(
                reason.code, "\(kind) `\(name)`: \(reason.message)", advice: reason.advice,
                cause: reason.cause == .pulling ? .pulling : role == .initial ? .initContainer : nil
            ).quoting(reason)
        }
    }

    private func members(of main: Local) -> [Member] {
        main.row.spec.otherContainers.enumerated().compactMap { index, other in
            let id = main.row.id.member(index)
            return locals[id].map { Member(id: id, role: other.role, name: other.spec.name, local: $0) }
        }
    }

    // MARK: - Members

    /// Creates the members of a task that was just added to `locals`.
    mutating func addMembers(of id: TaskID) {
        guard let main = locals[id], !main.row.spec.otherContainers.isEmpty else { return }
        locals[id]?.pod = PodRun()
        for (index, other) in main.row.spec.otherContainers.enumerated() {
            var row = main.row
            row.id = id.member(index)
            // No service can have this name, so a member is never taken for a replica.
            row.service += "/\(other.spec.name)"
            row.spec = main.row.spec.container(other)
            switch other.role {
            case .initial: row.spec.restart = row.spec.restart == .no ? .no : .onFailure
            case .sidecar: row.spec.restart = .always
            case .regular: break
            }
            (row.goal, row.devices, row.reload) = (.run, [], nil)
            row.status = TaskStatus(state: .pending, ready: main.row.status.ready)
            var local = Local(row: row, phase: main.phase, attempt: 0, status: TaskStatus(state: .pending))
            if row.spec.isInCluster { local.host = NetworkHost(task: id, address: row.address) }
            locals[row.id] = local
        }
    }

    /// Forgets the members of a task.
    /// - Returns: their containers.
    @discardableResult
    mutating func removeMembers(of id: TaskID) -> [ContainerID] {
        let members = locals[id].map(members) ?? []
        for member in members { locals[member.id] = nil }
        return members.flatMap { $0.local.leftovers + [$0.local.container] }
    }

    /// A container that runs or has exited proves that the steps before it were done. After a restart of the machine there is none, and
    /// the init containers run again.
    mutating func adoptPod(_ id: TaskID, _ containers: [TaskID: [ObservedContainer]]) {
        guard let main = locals[id], main.pod != nil else { return }
        func hasStarted(_ id: TaskID) -> Bool { containers[id]?.contains { $0.state != .created } ?? false }
        let members = members(of: main)
        let steps = members.filter { $0.role != .regular }
        let isPastSteps = hasStarted(id) || members.contains { $0.role == .regular && hasStarted($0.id) }
        locals[id]?.pod?.stepsDone = isPastSteps ? steps.count : steps.lastIndex { hasStarted($0.id) } ?? 0
        guard case .cleaning(let final, _) = main.phase, main.row.status.state >= .stopping else { return }
        let recorded = main.row.status
        locals[id]?.pod?.end = PodRun.End(state: final, exitCode: recorded.exitCode, reason: recorded.reason)
    }

    // MARK: - Order

    /// Sets the goal of every container of a pod. Call it before they advance.
    mutating func steerPod(_ id: TaskID) {
        guard var main = locals[id], var pod = main.pod else { return }
        let members = members(of: main)
        let steps = members.filter { $0.role != .regular }
        while pod.stepsDone < steps.count, Self.isDone(steps[pod.stepsDone]) { pod.stepsDone += 1 }
        if main.row.goal == .run, pod.end == nil { pod.end = Self.end(of: main, members) }
        // Only this copy of the row says so: the containers then stop as those of any task do.
        if pod.end != nil { main.row.goal = .stop }
        let stops = main.row.goal == .stop
        if !stops { main.status.state = max(main.status.state, .preparing) }
        main.pod = pod
        locals[id] = main

        // Sidecars stop last, in reverse order.
        var isNeeded = !main.hasStopped || members.contains { $0.role != .sidecar && !$0.local.hasStopped }
        for member in members.reversed() {
            var local = member.local
            let isOver: Bool
            switch member.role {
            // Until the main container runs, the exited init container is the proof that it ran.
            case .initial: isOver = stops || main.isRunning
            case .regular: isOver = stops
            case .sidecar:
                isOver = stops && !isNeeded
                isNeeded = isNeeded || !local.hasStopped
            }
            if isOver, local.row.goal == .run {
                local.row.goal = .stop
                // Its version says which rules must be in force first. Those of a sidecar have been for long.
                local.row.version = member.role == .regular ? main.row.version : 0
            }
            let isPaused = main.row.isPaused && !stops
            if local.row.isPaused != isPaused {
                local.row.isPaused = isPaused
                if local.isRunning, local.replacing == nil { local.showHealth() }
            }
            locals[member.id] = local
        }
    }

    private static func isDone(_ step: Member) -> Bool {
        guard step.role == .initial else { return step.local.isRunning && step.local.health?.hasStarted == true }
        guard case .cleaning(.stopped, _) = step.local.phase else { return false }
        return step.local.row.goal == .run
    }

    /// A pod fails when an init container fails for good or a container can never start. Otherwise it ends with the last of its
    /// regular containers, and with the first failure among them.
    private static func end(of main: Local, _ members: [Member]) -> PodRun.End? {
        func end(_ local: Local, _ member: Member?) -> PodRun.End? {
            guard local.row.goal == .run, case .cleaning(let final, _) = local.phase else { return nil }
            return PodRun.End(
                state: final, exitCode: local.status.exitCode,
                reason: local.status.reason.map { member?.named($0) ?? $0 }, at: local.exitedAt)
        }
        let all = [(PodContainer.Role.regular, end(main, nil))] + members.map { ($0.role, end($0.local, $0)) }
        for case (let role, let end?) in all where end.state == .failed && (role == .initial || end.at == nil) {
            return end
        }
        let regular = all.filter { $0.0 == .regular }.map(\.1)
        let ends = regular.compactMap(\.self)
        guard ends.count == regular.count, var result = ends.first(where: { $0.state == .failed }) ?? ends.first
        else { return nil }
        result.at = ends.compactMap(\.at).max()
        return result
    }

    /// Whether it is this container's turn. Containers of a pod start one at a time, because each start prepares the shared network.
    func mayStart(_ local: Local) -> Bool {
        guard let main = locals[local.row.id.pod], let pod = main.pod else { return true }
        let members = members(of: main)
        guard main.row.goal == .run, main.phase != .starting, !members.contains(where: { $0.local.phase == .starting })
        else { return false }
        let steps = members.filter { $0.role != .regular }
        guard let step = steps.firstIndex(where: { $0.id == local.row.id }) else { return pod.stepsDone == steps.count }
        return steps[step].role == .initial ? step == pod.stepsDone : step <= pod.stepsDone
    }

    /// The network and the empty directories go with the main container, so it is removed last. No container is removed before the log
    /// has recorded how the pod ended, or a crash in between would start it again.
    func mayClean(_ local: Local) -> Bool {
        guard let main = locals[local.row.id.pod], let pod = main.pod else { return true }
        if pod.end != nil, main.row.status.state < .stopping { return false }
        return local.row.id != main.row.id || members(of: main).allSatisfy { $0.local.phase == .ended }
    }

    // MARK: - Report

    /// The state of all containers as that of one task.
    func report(ofPod main: Local) -> TaskReport {
        let members = members(of: main)
        let lasting = members.filter { $0.role != .initial }
        var report = TaskReport(task: main.row.id, status: main.status, health: main.taskHealth)
        let incidents = members.compactMap { member in
            member.local.incident.map {
                TaskIncident(at: $0.at, exitCode: $0.exitCode, reason: member.named($0.reason))
            }
        }
        report.incident = ([main.incident].compactMap(\.self) + incidents).max { $0.at < $1.at }
        report.status.restarts += lasting.reduce(0) { $0 + $1.local.status.restarts }
        if let own = main.status.startedAt {
            report.status.startedAt = lasting.compactMap(\.local.status.startedAt).reduce(own, max)
        }
        if let end = main.pod?.end {
            report.status.state = main.phase == .ended ? end.state : .stopping
            (report.status.ready, report.status.exitCode, report.status.reason) = (false, end.exitCode, end.reason)
            (report.health, report.exitedAt) = (nil, end.at)
            return report
        }
        guard main.row.goal == .run else { return report }
        if main.status.state >= .stopping {
            // The main container has exited, and others still run.
            (report.status.state, report.status.exitCode) = (.running, nil)
            report.status.reason = Reason(.waiting, "its main container has exited; waiting for the other containers")
            return report
        }
        let steps = members.filter { $0.role != .regular }
        if let step = steps.dropFirst(main.pod?.stepsDone ?? 0).first {
            // As in kubectl, the restarts of an init container count only until it has completed.
            if step.role == .initial { report.status.restarts += step.local.status.restarts }
            var reason = step.named(Self.progress(of: step))
            if reason.hint == nil, step.local.status.restarts > 0 {
                let app = main.row.app
                let scope = ObjectKey.flag(namespace: app.namespace)
                reason.hint = "check its logs: hivemind logs \(app.name)/\(step.name)\(scope)"
            }
            report.status.reason = reason
        } else if let other = lasting.first(where: { !$0.local.status.ready && !$0.local.hasStopped }) {
            report.status.reason = main.status.reason ?? other.local.status.reason.map(other.named)
            if report.status.ready { report.health = other.local.taskHealth ?? .starting }
            report.status.ready = false
        }
        return report
    }

    private static func progress(of step: Member) -> Reason {
        let status = step.local.status
        guard step.role == .initial, step.local.isRunning else { return status.reason ?? Reason(.waiting, "starting") }
        let before = status.exitCode.map { "; the previous attempt exited with code \($0)" } ?? ""
        return Reason(.waiting, "running\(before)")
    }
}

extension NodeReconciler.Local {
    fileprivate var isRunning: Bool { if case .up = phase { true } else { false } }

    /// No process of it runs, and none will start.
    fileprivate var hasStopped: Bool {
        switch phase {
        case .cleaning, .ended: true
        case .waiting: row.goal == .stop
        default: false
        }
    }
}

extension Rollout {
    /// Failures of an init container until its release fails; the pauses between them add up to about a minute.
    static let initRestartsMax = 9
    /// The time that init containers may take in a release, as in Kubernetes.
    static let initMilliseconds: Int64 = 600_000
}

extension ServiceSpec {
    var hasInitContainers: Bool { otherContainers.contains { $0.role == .initial } }

    /// The longest time that one of its containers may take to pass its health check; nil when none has a check.
    var patienceMilliseconds: Int64? {
        ([health] + otherContainers.map(\.spec.health)).compactMap { $0?.patienceMilliseconds }.max()
    }
}
