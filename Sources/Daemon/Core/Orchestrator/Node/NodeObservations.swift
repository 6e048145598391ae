// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Store

// What happened on the node is noted: what is to be done about it comes from `next`.
extension NodeReconciler {
    /// What is to happen after a while happens after that while: a restart, a check, the next look at what runs here.
    public mutating func clockWasSetBack(by milliseconds: Int64) {
        inventoryDue = inventoryDue.map { $0 + -milliseconds }
        locals = locals.mapValues { local in
            var local = local
            if case .waiting(let until) = local.phase { local.phase = .waiting(until: until + -milliseconds) }
            local.retryAt = local.retryAt.map { $0 + -milliseconds }
            local.releasedAt = local.releasedAt.map { $0 + -milliseconds }
            local.health?.clockWasSetBack(by: milliseconds)
            local.freeze.clockWasSetBack(by: milliseconds)
            local.fileSwap.clockWasSetBack(by: milliseconds)
            return local
        }
        deletingVolumes = deletingVolumes.mapValues { state in
            if case .due(let at) = state { .due(at + -milliseconds) } else { state }
        }
    }

    public mutating func observe(_ observation: Observation, now: Timestamp) -> [Action] {
        clock += 1
        let clock = clock
        var actions: [Action] = []
        switch observation {
        case .inventory(let inventory): return takeInventory(inventory, now: now)
        case .resync: inventoryDue = now
        case .pulling(let task, let attempt, let pull):
            edit(task, attempt) {
                guard $0.phase == .starting, $0.row.goal == .run, $0.row.spec.standalone == nil,
                    let reason = $0.pull.advanced(pull, now: now)
                else { return }
                $0.status.reason = reason
            }
        case .starting(let task, let attempt):
            edit(task, attempt) {
                $0.pull = PullWait()
                if $0.status.reason?.cause == .pulling { $0.status.reason = nil }
                if $0.row.spec.standalone == nil { $0.status.state = max($0.status.state, .starting) }
            }
        case .started(let task, let attempt, let started):
            edit(task, attempt) { Self.started(&$0, started, since: clock, now: now) }
        case .startFailed(let task, let attempt, let reason):
            edit(task, attempt) { Self.startFailed(&$0, Self.shortened(reason), now: now) }
        case .exited(let container, let exit): edit(container) { Self.exited(&$0, exit, now: now) }
        case .outOfMemory(let container, let at): edit(container) { Self.ranOutOfMemory(&$0, at: at) }
        case .probed(let container, let result): return probed(container, result, now: now)
        case .refusing(let addresses):
            for (task, local) in locals where addresses.contains(local.row.address) {
                locals[task]?.health?.refused(now: now)
            }
        case .paused(let container, let isFrozen):
            edit(container) {
                $0.freeze.succeeded(isFrozen)
                if case .up = $0.phase, $0.replacing == nil { $0.showHealth() }
            }
        case .pauseFailed(let container, let isFrozen, let reason):
            edit(container) {
                $0.freeze.failed(isFrozen, Self.shortened(reason), now: now)
                if case .up = $0.phase, $0.replacing == nil { $0.showHealth() }
            }
        case .reloaded(let container, let index):
            edit(container) {
                $0.fileSwap.succeeded(index)
                $0.health?.doubt(now: now)
                if case .up = $0.phase, $0.replacing == nil { $0.showHealth() }
            }
        case .reloadFailed(let container, let reason):
            edit(container) {
                $0.fileSwap.failed(Self.shortened(reason), now: now)
                if case .up = $0.phase, $0.replacing == nil { $0.showHealth() }
            }
        case .idle(let container):
            edit(container) { if case .finishing = $0.phase { actions.append(Self.stop(&$0)) } }
        case .stopped(_, let container): edit(container) { Self.stopped(&$0, now: now) }
        case .stopFailed(_, let container, _): edit(container) { Self.stopFailed(&$0) }
        case .cleaned(let task): cleaned(task)
        case .cleanFailed(let task, let reason): cleanFailed(task, reason, now: now)
        case .volumeDeleted(let key): deletingVolumes[key] = .done
        case .volumeDeleteFailed(let key, _):
            if deletingVolumes[key] != nil { deletingVolumes[key] = .due(now + 5000) }
        }
        return actions
    }

    private static func started(_ local: inout Local, _ started: StartedContainer, since clock: UInt64, now: Timestamp)
    {
        guard local.phase == .starting else { return }
        local.cancelling = false
        local.retryAt = nil
        local.leftovers = []
        local.fileSwap.started(now: now)
        local.isUp(
            started, since: clock,
            Health(started.readiness, startedAt: started.startedAt, isKnownReady: started.isListening, now: now))
        if started.hookFailure != nil {
            local.earlyExit = nil
            ended(&local, started, ExitStatus(code: 137, outOfMemory: false, at: now), now: now)
        } else if let exit = local.earlyExit {
            local.earlyExit = nil
            // A container half made when the daemon was killed is removed and made again under the same name.
            if let pid = exit.pid, pid != started.pid { return }
            ended(&local, started, exit, now: now)
        }
    }

    private static func startFailed(_ local: inout Local, _ reason: Reason, now: Timestamp) {
        guard local.phase == .starting else { return }
        local.cancelling = false
        local.retryAt = nil
        local.failures += 1
        if local.row.goal == .stop {
            local.phase = .waiting(until: now)
        } else if reason.code.isFinal || local.row.spec.standalone != nil, local.status.state < .running {
            local.noteFailedStart(reason, now: now)
            local.status.reason = reason
            clean(&local, final: .failed)
        } else {
            let reason = local.pull.failed(reason)
            if reason.cause == .pulling { local.failures = 1 }
            let delay = max(500, Backoff.milliseconds(afterFailures: local.failures))
            local.phase = .waiting(until: now + delay)
            local.status.ready = false
            local.status.reason = reason
        }
    }

    private static func exited(_ local: inout Local, _ exit: ExitStatus, now: Timestamp) {
        switch local.phase {
        case .starting: local.earlyExit = exit
        case .up(let started, _), .draining(let started, _), .finishing(let started):
            ended(&local, started, exit, now: now)
        case .stopping: local.noteExit(exit)
        // The end of the stop may be seen before the exit.
        case .cleaning where local.row.spec.standalone != nil && local.status.container == local.container:
            local.noteExit(exit)
        default: break
        }
    }

    private static func ranOutOfMemory(_ local: inout Local, at: Timestamp) {
        guard case .up = local.phase else { return }
        local.incident = TaskIncident(
            at: at, exitCode: nil,
            reason: Reason(
                .outOfMemory, "one of its processes was killed because the container ran out of memory",
                hint: local.row.spec.modelMemoryFix ?? "raise --memory, or check for a memory leak"))
    }

    private static func stopped(_ local: inout Local, now: Timestamp) {
        if case .up(let started, _) = local.phase, local.replacing != nil {
            // Its exit was not seen.
            ended(&local, started, ExitStatus(code: 137, outOfMemory: false, at: now), now: now)
        }
        if local.phase == .stopping { clean(&local, final: .stopped) }
    }

    private static func stopFailed(_ local: inout Local) {
        // Its checks go on, and ask for its end again.
        local.replacing = nil
        // Cleaning kills as well: what cannot be stopped in peace is removed by force.
        if local.phase == .stopping { clean(&local, final: .stopped) }
    }

    private mutating func cleaned(_ task: TaskID) {
        guard var local = locals[task], case .cleaning(let final, _) = local.phase else { return }
        local.phase = .ended
        local.status.state = final
        local.status.reason = local.status.reason.map(Self.withoutTrouble)
        locals[task] = local
    }

    private mutating func cleanFailed(_ task: TaskID, _ reason: Reason, now: Timestamp) {
        guard var local = locals[task], case .cleaning(let final, _) = local.phase else { return }
        local.failures += 1
        local.phase = .cleaning(final: final, underWay: false)
        local.retryAt = now + max(1000, Backoff.milliseconds(afterFailures: local.failures))
        if local.row.goal == .stop {
            // Why it was told to end stays: what becomes of its devices, and whether a job tries again, is told from that.
            var why = local.status.reason.map(Self.withoutTrouble) ?? Reason(.stopped, "it was stopped")
            why.message += "\(Self.trouble)\(reason.message)"
            why.cause = .removalFailed
            local.status.reason = Self.shortened(why)
        }
        locals[task] = local
    }

    private static let trouble = "; its container cannot be removed yet: "

    private static func withoutTrouble(_ reason: Reason) -> Reason {
        guard reason.has(.removalFailed) else { return reason }
        // Display only: cuts off the note that `cleanFailed` added.
        let end = reason.message.firstRange(of: trouble)?.lowerBound ?? reason.message.endIndex
        return Reason(reason.code, String(reason.message[..<end]), advice: reason.advice, subject: reason.subject)
    }

    private mutating func probed(_ container: ContainerID, _ result: ProbeResult, now: Timestamp) -> [Action] {
        guard let (task, attempt) = container.parts, var local = locals[task], local.attempt == attempt,
            case .up = local.phase, local.replacing == nil, var health = local.health
        else { return [] }
        defer { locals[task] = local }
        // Frozen while it was asked: that says nothing of it.
        guard !local.isResting else {
            health.forgetQuestion()
            local.health = health
            return []
        }
        let verdict = health.observe(result, now: now)
        local.health = health
        if verdict != .same { local.showHealth() }
        guard case .lost(let reason) = verdict, local.row.goal == .run else { return [] }
        if local.row.spec.restart != .no {
            local.replacing = reason
            local.status.reason = reason
            local.status.reason?.message += "; it is being replaced"
        } else {
            // A task that is not restarted would be lost. Only a liveness or startup probe asks for that.
            guard health.hasSeparateProbes else { return [] }
            local.status.reason = reason
        }
        return [
            .stop(
                task, container, signal: local.row.spec.stopSignal,
                timeoutMilliseconds: local.row.spec.stopTimeoutMilliseconds)
        ]
    }

    /// Does nothing for an attempt that another one has followed.
    private mutating func edit(_ task: TaskID, _ attempt: Int, _ body: (inout Local) -> Void) {
        guard var local = locals[task], local.attempt == attempt else { return }
        body(&local)
        locals[task] = local
    }

    private mutating func edit(_ container: ContainerID, _ body: (inout Local) -> Void) {
        if let (task, attempt) = container.parts { edit(task, attempt, body) }
    }

    /// A container ended by itself.
    private static func ended(_ local: inout Local, _ started: StartedContainer, _ exit: ExitStatus, now: Timestamp) {
        let replaced = local.replacing
        var cause: Reason = started.hookFailure ?? exit.reason
        if cause.code == .outOfMemory, let fix = local.row.spec.modelMemoryFix { cause.hint = fix }
        local.replacing = nil
        local.health = nil
        local.status.ready = false
        local.noteExit(exit)
        local.status.pid = nil
        if local.row.goal == .stop { return clean(&local, final: .stopped) }
        if exit.code != 0 || replaced != nil {
            local.incident = TaskIncident(at: exit.at, exitCode: exit.code, reason: replaced ?? cause)
        }
        let ran = exit.at - started.startedAt
        // A container that was ended to be replaced is replaced, whatever its exit code.
        guard replaced != nil || local.row.spec.restart.restarts(afterExitCode: exit.code) && local.hasRestartsLeft
        else {
            local.status.reason = cause
            local.exitedAt = exit.at
            return clean(&local, final: exit.code == 0 ? .stopped : .failed)
        }
        local.failures = ran >= Backoff.forgivenAfterMilliseconds ? 1 : local.failures + 1
        let delay = Backoff.milliseconds(afterFailures: local.failures)
        local.leftovers.append(local.container)
        local.attempt += 1
        local.status.restarts += 1
        local.phase = .waiting(until: now + delay)
        // A worker that has done its work and starts again has no fault to report.
        guard exit.code != 0 || replaced != nil || started.hookFailure != nil || ran < Backoff.forgivenAfterMilliseconds
        else {
            local.status.reason = nil
            return
        }
        var reason = replaced ?? cause
        reason.message +=
            delay == 0 ? "; restarted immediately" : "; restart \(local.status.restarts) in \(seconds(delay)) s"
        local.status.reason = reason
    }

    private static func shortened(_ reason: Reason) -> Reason {
        func cut(_ text: String) -> String {
            text.count > reasonCharactersMax ? text.prefix(reasonCharactersMax) + "…" : text
        }
        var short: Reason = reason
        short.message = cut(reason.message)
        short.hint = reason.hint.map(cut)
        return short
    }

    private static func seconds(_ milliseconds: Int64) -> String {
        milliseconds % 1000 == 0 ? "\(milliseconds / 1000)" : "\(milliseconds / 1000).\(milliseconds % 1000 / 100)"
    }

    // MARK: - Inventory

    private mutating func takeInventory(_ inventory: Inventory, now: Timestamp) -> [Action] {
        inventoryPending = false
        inventoryDue = now + Self.inventoryIntervalMilliseconds
        let byTask = Dictionary(grouping: inventory.containers, by: \.task)
        var actions: [Action] = []
        let isFirst: Bool = !isAdopted
        if isFirst {
            isAdopted = true
            for id in locals.keys.sorted() { actions += adopt(id, byTask[id] ?? [], now: now) }
            for id in locals.keys.sorted() { adoptPod(id, byTask) }
        } else {
            for id in locals.keys.sorted() {
                guard var local = locals[id], case .up(let started, let since) = local.phase,
                    since <= inventory.token
                else { continue }
                let found = byTask[id]?.first { $0.id == local.container }
                switch found?.state {
                case .running:
                    guard local.freeze.observe(found?.isPaused ?? false), local.replacing == nil else { continue }
                    local.showHealth()
                case .exited(let exit): Self.ended(&local, started, exit, now: now)
                case .created, nil:
                    Self.ended(&local, started, ExitStatus(code: 255, outOfMemory: false, at: now), now: now)
                    local.status.reason = Reason(.killed, "its container disappeared from the container runtime")
                }
                locals[id] = local
            }
        }
        // These are not wanted on this node.
        let strays = Set(inventory.attached).union(byTask.keys).subtracting(locals.keys)
        let held: Set<TaskID> = Set(heldFiles.values)
        for (task, ids) in Dictionary(grouping: strays, by: \.pod).sorted(by: { $0.key < $1.key }) {
            if standalones.contains(task) || held.contains(task) {
                guard let containers = byTask[task]?.map(\.id) else { continue }
                // A later inventory may be outdated, and the next run may need the network already.
                actions.append(isFirst ? .release(task, containers) : .discard(containers))
                continue
            }
            // A member that has only files left is named by a container, so that they are removed too.
            let containers = ids.flatMap { id in
                byTask[id]?.map(\.id) ?? (id == task ? [] : [ContainerID(task: id, attempt: 0)])
            }
            actions.append(.clean(task, containers.sorted()))
        }
        for id in inventory.logged where locals[id] == nil && !endedRows.contains(id.pod) {
            actions.append(.forgetLogs(id))
        }
        return actions
    }

    /// The first look after a start of the daemon: containers go on as they were.
    private mutating func adopt(_ id: TaskID, _ containers: [ObservedContainer], now: Timestamp) -> [Action] {
        guard var local = locals[id] else { return [] }
        defer { locals[id] = local }
        let sorted = containers.sorted { $0.attempt < $1.attempt }
        local.status = local.row.status
        let recorded = local.status.container?.parts?.attempt
        if local.row.goal == .run, local.status.state >= .stopping {
            // It had ended by itself and only its removal was under way: never start it again.
            local.attempt = sorted.last?.attempt ?? recorded ?? local.firstAttempt
            local.leftovers = sorted.dropLast().map(\.id)
            Self.clean(&local, final: local.status.exitCode == 0 ? .stopped : .failed)
            return []
        }
        guard let newest = sorted.last, newest.attempt >= local.firstAttempt else {
            local.leftovers = sorted.map(\.id)
            Self.hasNone(&local, after: recorded, now: now)
            return []
        }
        local.attempt = newest.attempt
        local.host = newest.networkOf.flatMap { id in
            locals[id].map { NetworkHost(task: id, address: $0.row.address) }
        }
        local.status.restarts = newest.attempt - local.firstAttempt
        local.leftovers = sorted.dropLast().map(\.id)
        switch newest.state {
        case .running(let pid):
            let started = StartedContainer(pid: pid, startedAt: newest.startedAt ?? local.status.startedAt ?? now)
            // A task that was ready stays so until a check says otherwise.
            local.isUp(
                started, since: clock,
                Health(
                    newest.readiness, startedAt: started.startedAt,
                    // A paused one was ready before, as far as anybody knows.
                    isKnownReady: local.row.status.ready || newest.isPaused, now: now), isPaused: newest.isPaused)
            let old = local.leftovers
            local.leftovers = []
            return old.isEmpty ? [] : [.discard(old)]
        case .exited(let exit):
            let started = StartedContainer(pid: 0, startedAt: newest.startedAt ?? local.status.startedAt ?? exit.at)
            if local.row.spec.standalone != nil, local.status.container != newest.id {
                // Its start was never reported.
                (local.status.container, local.status.startedAt) = (newest.id, started.startedAt)
            }
            local.status.state = max(local.status.state, .running)
            Self.ended(&local, started, exit, now: now)
        case .created: Self.hasNotBegun(&local, newest, now: now)
        }
        return []
    }

    /// No container: never started, or lost with the machine's containers.
    private static func hasNone(_ local: inout Local, after recorded: Int?, now: Timestamp) {
        local.attempt = recorded.map { $0 + 1 } ?? local.firstAttempt
        if let recorded, local.row.goal == .run, !local.row.spec.restart.restarts(afterExitCode: 255) {
            local.attempt = recorded
            local.status.reason = Reason(.killed, "its container disappeared from the container runtime")
            clean(&local, final: .failed)
        } else {
            local.status.restarts = local.attempt - local.firstAttempt
            local.status.ready = false
            local.status.pid = nil
            local.phase = .waiting(until: now)
        }
    }

    /// A container without a process. Its record outlives a power cut, its process does not.
    private static func hasNotBegun(_ local: inout Local, _ newest: ObservedContainer, now: Timestamp) {
        let hasRun = newest.id == local.status.container && local.status.state >= .running
        // What must not run twice is not begun again where nobody knows whether it began. The daemon notes that after the fact, so
        // that it may have when the power went.
        let isUnsure = newest.isOfEarlierBoot || ReleaseCommand.service(ofTask: local.row.service) != nil
        if local.row.goal == .run, hasRun || isUnsure, !local.row.spec.restart.restarts(afterExitCode: 255) {
            local.status.reason = Reason(
                .killed,
                hasRun
                    ? "it stopped when the machine shut down"
                    : "the machine or the daemon stopped while the task was starting")
            clean(&local, final: .failed)
        } else {
            local.status.ready = false
            local.status.pid = nil
            local.phase = .waiting(until: now)
        }
    }
}
