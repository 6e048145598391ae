// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Store

// What to do next, from what is desired and what was observed.
extension NodeReconciler {
    /// What to do now. Call after every change; actions asked for are remembered as under way.
    public mutating func next(now: Timestamp) -> Output {
        var output = Output()
        func wake(_ at: Timestamp) { output.wakeAt = min(output.wakeAt ?? at, at) }

        if !inventoryPending, inventoryDue.map({ now >= $0 }) ?? true {
            inventoryPending = true
            output.actions.append(.takeInventory(token: clock))
        } else if let due = inventoryDue, !inventoryPending {
            wake(due)
        }
        guard isAdopted else { return output }

        output.actions += expireLogs(now: now)
        if let due = expiringLogs.values.min() { wake(due) }
        var pods: [TaskID] = []
        for id in locals.keys.sorted() {
            // A task sorts before its members.
            steerPod(id)
            guard var local = locals[id] else { continue }
            advance(&local, now: now, &output)
            if case .waiting(let until) = local.phase, until > now { wake(until) }
            if let retry = local.retryAt { wake(retry) }
            if case .up = local.phase, local.replacing == nil {
                if let due = local.health?.wakeAt, !local.isResting { wake(due) }
                if let due = local.freeze.wakeAt { wake(due) }
                if let due = local.fileSwap.wakeAt(local.row.reload), !local.isResting { wake(due) }
            }
            // What the log does not know yet. Sent again until it does.
            if local.pod != nil {
                pods.append(id)
            } else if id.memberIndex == nil,
                !local.status.isRecorded(as: local.row.status) || local.incident != nil || local.reloaded != nil
            {
                var report = TaskReport(
                    task: id, status: local.status, health: local.taskHealth, incident: local.incident)
                report.reloaded = local.reloaded
                report.exitedAt = local.exitedAt
                (report.run, report.exit) = (local.row.spec.standalone?.run, local.lastExit)
                output.reports.append(report)
            }
            locals[id] = local
        }
        for main in pods.compactMap({ locals[$0] }) {
            let report = report(ofPod: main)
            if !report.status.isRecorded(as: main.row.status) || report.incident != nil {
                output.reports.append(report)
            }
        }
        for (key, state) in deletingVolumes.sorted(by: { $0.key < $1.key }) {
            switch state {
            case .due(let at) where at <= now:
                output.actions.append(.deleteVolume(key))
                deletingVolumes[key] = .underWay
            case .due(let at): wake(at)
            case .underWay: break
            case .done: output.removedVolumes.append(key)
            }
        }
        return output
    }

    private func advance(_ local: inout Local, now: Timestamp, _ output: inout Output) {
        let stops = local.row.goal == .stop
        switch local.phase {
        case .waiting(let until):
            if stops {
                Self.clean(&local, final: .stopped)
                advance(&local, now: now, &output)
            } else if now >= until, mayStart(local) {
                if let volume = heldVolume(of: local.row) {
                    local.status.reason = Reason(
                        .waiting,
                        "waiting for the leader to confirm that volume `\(volume)` was not restored on another node",
                        cause: .volumeUnavailable, subject: volume)
                    return
                }
                if let name = local.row.spec.options?.hostService {
                    guard let host = networkHost(for: local.row) else {
                        let part: String = local.row.spec.sharedPart
                        local.status.reason = Reason(.waiting, "waiting for `\(name)`, whose \(part) it shares")
                        return
                    }
                    local.host = host
                }
                local.phase = .starting
                local.earlyExit = nil
                let hasFault = local.status.state < .running && local.status.reason != nil
                local.retryAt = hasFault ? now + Self.arrivingMilliseconds : nil
                // A client waits for the start of a standalone container, and each report is a commit.
                if local.row.spec.standalone == nil { local.status.state = max(local.status.state, .preparing) }
                local.fileSwap = FileSwap(has: local.row.reload?.index)
                output.actions.append(.start(local.request))
            }
        case .starting:
            if stops, !local.cancelling {
                local.cancelling = true
                local.retryAt = nil
                output.actions.append(.cancelStart(local.row.id))
            } else if !stops, let at = local.retryAt, now >= at {
                local.retryAt = nil
                local.status.reason = nil
            }
        case .up(let started, _): advanceRunning(&local, started, now: now, &output)
        case .draining(let started, let since): advanceDraining(&local, started, since: since, now: now, &output)
        case .finishing:
            if local.retryAt.map({ now >= $0 }) ?? true { output.actions.append(Self.stop(&local)) }
        case .stopping, .ended: break
        case .cleaning(let final, let underWay):
            // How it ended is recorded before the evidence is removed: a crash between the two must not start it again.
            if local.row.goal == .run, local.row.status.state < .stopping { return }
            guard mayClean(local) else { return }
            if !underWay, local.retryAt.map({ now >= $0 }) ?? true {
                local.retryAt = nil
                local.phase = .cleaning(final: final, underWay: true)
                output.actions.append(local.cleaning)
            }
        }
    }

    private func heldVolume(of task: TaskRow) -> String? {
        guard !heldVolumes.isEmpty else { return nil }
        return task.ownSpec.volumes(of: [Int]()).first {
            heldVolumes.contains(task.app.sibling($0))
        }
    }

    /// It is ended, paused as its row says, or asked how it is.
    private func advanceRunning(
        _ local: inout Local, _ started: StartedContainer, now: Timestamp, _ output: inout Output
    ) {
        let stops = local.row.goal == .stop
        if stops, local.replacing != nil {
            // Its end is under way.
            local.replacing = nil
            local.status.ready = false
            local.status.state = max(local.status.state, .stopping)
            local.phase = .stopping
        } else if stops {
            local.status.ready = false
            local.status.state = max(local.status.state, .stopping)
            local.phase = .draining(started, since: local.row.version)
            // It has to answer what it was asked, and to hear that it is to stop.
            if local.freeze.mayBeFrozen { output.actions.append(.pause(local.row.id, local.container, false)) }
            // No other replica could take its traffic.
            if local.row.spec.standalone != nil { return output.actions.append(Self.stop(&local)) }
            local.retryAt = now + Self.drainMillisecondsMax
            advance(&local, now: now, &output)
        } else if local.replacing == nil, let isFrozen = local.freeze.next(wanted: local.row.isPaused, now: now) {
            output.actions.append(.pause(local.row.id, local.container, isFrozen))
        } else if local.replacing == nil, let reason = lostNetwork(of: local) ?? local.reasonToBeginAnew {
            local.replacing = reason
            local.status.ready = false
            local.status.reason = reason
            output.actions.append(
                .stop(
                    local.row.id, local.container, signal: local.row.spec.stopSignal,
                    timeoutMilliseconds: local.row.spec.stopTimeoutMilliseconds))
        } else if local.replacing == nil, !local.isResting, let index = local.fileSwap.next(local.row.reload, now: now)
        {
            output.actions.append(.reload(local.request, index: index))
        } else if local.replacing == nil, !local.isResting,
            let (question, timeout) = local.health?.question(now: now)
        {
            output.actions.append(
                .probe(
                    local.row.id,
                    ProbeRequest(
                        container: local.container, pid: started.pid, address: local.reachedAt,
                        question: question, timeoutMilliseconds: timeout, namespace: local.row.app.namespace)))
        }
    }

    /// It is out of service: it stops once no node sends it anything, and it has answered what it was asked.
    private func advanceDraining(
        _ local: inout Local, _ started: StartedContainer, since: UInt64, now: Timestamp, _ output: inout Output
    ) {
        if min(programmedIndex, releasedIndex) < since, let end = local.retryAt, now < end {
            // Other nodes are asked only once this node's own rules are right: the task cannot stop before that anyway.
            if programmedIndex >= since { output.awaited = max(output.awaited ?? 0, since) }
            return
        }
        local.releasedAt = local.releasedAt ?? now
        if let end = local.proxyDelayEnd, now < end {
            output.wakeAt = min(output.wakeAt ?? end, end)
        } else {
            // It first gets its stop timeout to answer open requests: a program that ends at the first signal would
            // drop them.
            let limit = Int64(local.row.spec.stopTimeoutMilliseconds)
            local.phase = .finishing(started)
            local.retryAt = now + limit + Self.idleAnswerMilliseconds
            output.actions.append(
                .probe(
                    local.row.id,
                    ProbeRequest(
                        container: local.container, pid: started.pid, address: local.reachedAt, question: .idle,
                        timeoutMilliseconds: limit)))
        }
    }

    static func stop(_ local: inout Local) -> Action {
        local.phase = .stopping
        local.retryAt = nil
        let asked: StandaloneSpec.Stop? = local.row.spec.standalone?.stop
        return .stop(
            local.row.id, local.container, signal: asked?.signal ?? local.row.spec.stopSignal,
            timeoutMilliseconds: asked?.timeoutMilliseconds ?? local.row.spec.stopTimeoutMilliseconds)
    }

    /// An ended task keeps nothing on its node but its logs; only then it counts as ended.
    static func clean(_ local: inout Local, final: TaskState) {
        local.phase = .cleaning(final: final, underWay: false)
        local.retryAt = nil
        local.status.state = max(local.status.state, .stopping)
        local.status.ready = false
        local.status.pid = nil
    }
}

extension NodeReconciler.Local {
    /// Traefik connects to tasks directly and applies changes only every two seconds. A draining task therefore keeps serving
    /// for five seconds, unless its whole service stops or its successor has to wait for it. The time counts from the moment
    /// when every node knows of the drain, because Traefik may run on a node that is behind.
    fileprivate var proxyDelayEnd: Timestamp? {
        guard row.spec.isRoutedByLabels, !row.spec.mustStopFirst else { return nil }
        // A report that the node sent before it heard of the stop erases the reason in the row.
        if let reason = status.reason, reason.code == .stopped, !reason.has(.scaledDown) { return nil }
        return releasedAt.map { $0 + 5_000 }
    }

    /// Where its own node reaches it.
    fileprivate var reachedAt: IPv4Address {
        networkOwner?.address ?? (row.spec.isInCluster ? row.address : IPv4Address(value: 127 << 24 | 1))
    }
}

extension Reason {
    static let scaledDown: Reason = Reason(.stopped, "the service was scaled down", cause: .scaledDown)

    static func replaced(byRelease release: Int) -> Reason {
        Reason(.replaced, "replaced by release \(release)", cause: .newRelease, subject: "\(release)")
    }
}
