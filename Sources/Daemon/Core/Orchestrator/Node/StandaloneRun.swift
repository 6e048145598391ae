// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

// A standalone container runs several times under one task ID. Its attempts are numbered across the runs, so their logs stay in order.
extension NodeReconciler {
    /// Clients that follow the log of a removed container get this long to read its last lines.
    private static let logGraceMilliseconds: Int64 = 5_000

    /// - Returns: whether the row is that of a run that this node did not know.
    mutating func beginsRun(_ row: TaskRow, now: Timestamp) -> Bool {
        standalones.insert(row.id)
        let old: Local? = locals[row.id]
        guard !row.status.state.isTerminal, let run = row.spec.standalone?.run, old?.firstAttempt != run else {
            return false
        }
        var local: Local = Local(
            row: row, phase: .waiting(until: isAdopted ? now : .distantFuture), attempt: run, status: row.status)
        if let old, old.phase != .ended { local.leftovers = old.leftovers + [old.container] }
        locals[row.id] = local
        return true
    }

    mutating func removeStandalone(_ id: TaskID, now: Timestamp) -> Action {
        standalones.remove(id)
        endedRows.insert(id)
        expiringLogs[id] = now + Self.logGraceMilliseconds
        guard let local = locals.removeValue(forKey: id), local.phase != .ended else { return .clean(id, []) }
        return .clean(id, local.leftovers + [local.container])
    }

    mutating func expireLogs(now: Timestamp) -> [Action] {
        let due: [TaskID] = expiringLogs.filter { $0.value <= now }.keys.sorted()
        for id in due {
            expiringLogs[id] = nil
            endedRows.remove(id)
        }
        return due.map(Action.forgetLogs)
    }
}

extension NodeReconciler.Local {
    var firstAttempt: Int { row.spec.standalone?.run ?? 0 }

    var hasRestartsLeft: Bool {
        status.restarts < row.spec.standalone?.restartsMax ?? row.spec.options?.restartsMax ?? Int.max
    }

    /// The action that follows the end of the task.
    var cleaning: Action {
        let containers: [ContainerID] = leftovers + [container]
        return row.spec.standalone == nil && row.files == nil
            ? .clean(row.id, containers) : .release(row.id, containers)
    }

    mutating func noteExit(_ exit: ExitStatus) {
        status.exitCode = exit.code
        guard row.spec.standalone != nil else { return }
        lastExit = ContainerExit(container: container, code: exit.code, at: exit.at, isOutOfMemory: exit.outOfMemory)
    }

    /// Uses the exit codes of a shell, as Docker does.
    mutating func noteFailedStart(_ reason: Reason, now: Timestamp) {
        guard row.spec.standalone != nil else { return }
        let code: Int = reason.code == .commandNotFound ? 127 : reason.code == .commandNotExecutable ? 126 : 128
        status.exitCode = code
        lastExit = ContainerExit(container: container, code: code, at: now, failure: reason)
    }
}
