// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Tasks that could not begin for want of what they mount. A release that meets that ends at once, as most often a path was mistyped; a
/// disk that comes later has them tried again.
extension Rollout {
    /// Longer after each try, as many as are kept.
    static let mountRetryMilliseconds: Int64 = Period.milliseconds(30_000)

    /// Ends those whose turn it is, so that others take their place.
    /// - Returns: when the next one is due; nil for none.
    func retryMissingMounts(_ step: inout Step) -> Timestamp? {
        guard runningRollout == nil else { return nil }
        var due: [TaskID] = [], next: Timestamp?
        for service in picture.services where !service.removed && !isStopped(service) {
            let mine = tasks(of: service)
            let tries = mine.count { $0.goal == .stop && $0.status.reason?.code == .mountSourceMissing }
            let pause = Self.mountRetryMilliseconds * Int64(min(tries, Self.endedTasksKept) + 1)
            for task in mine where task.lacksMount && task.spec.restart != .no {
                let at = (task.endedAt ?? now) + pause
                // The clock may have been set back since.
                if at <= now || at - now > pause + Self.clockDifferenceMilliseconds {
                    due.append(task.id)
                } else {
                    next = min(next ?? at, at)
                }
            }
        }
        if !due.isEmpty {
            let reason = Reason(.replaced, "replaced by a retry, in case the missing mount source now exists")
            step.changes.append(.stopTasks(StopTasks(tasks: due, reason: reason)))
        }
        return next
    }
}

extension TaskRow {
    fileprivate var lacksMount: Bool {
        goal == .run && status.state == .failed && status.reason?.code == .mountSourceMissing
    }
}
