// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// A task whose process keeps exiting, also during the moments in which it is up.
public struct CrashLoop: Hashable, Sendable {
    /// So many exits within `windowMilliseconds` are a crash loop, as for the alert.
    static let exitsMin = 3
    private static let windowMilliseconds: Int64 = 600_000
    /// The longest restart delay, and a run that is too short to reset it.
    private static let cycleMillisecondsMax: Int64 = 60_000 + Backoff.forgivenAfterMilliseconds

    public let task: TaskRow
    /// Why its process last exited.
    public let cause: Reason?

    /// Nil unless the task is in a crash loop. The loop ends when the process has run for 10 s and twice as long as before.
    public init?(_ task: TaskRow, in picture: AppPicture, now: Timestamp) {
        guard task.goal == .run, task.status.state == .running, !task.isPaused, picture.silent[task.node] == nil,
            task.status.restarts >= Self.exitsMin, let started = task.status.startedAt
        else { return nil }
        // A release succeeds only when all tasks are stable, so restarts before that, as while a database starts, are over.
        let stableAt = picture.rollout.flatMap { $0.state == .succeeded ? $0.endedAt : nil }
        let isUp = task.status.pid != nil
        let exits = (picture.incidents[task.id] ?? []).filter { $0.exitCode != nil }
        var lastRun: Int64 = 0
        if exits.count >= Self.exitsMin {
            let first = exits[Self.exitsMin - 1].at
            guard now - first < Self.windowMilliseconds, first > stableAt ?? first + -1 else { return nil }
            // The time between two exits is a restart delay and a run.
            lastRun = (exits[0].at - exits[1].at) - max(0, started - exits[0].at)
        } else {
            // An exit with code 0 is no incident, so only the rate of restarts shows such a loop.
            guard task.status.restarts >= Rollout.restartsUntilCrashLoop, started > stableAt ?? started + -1,
                (started - task.createdAt) / Int64(task.status.restarts) < Self.cycleMillisecondsMax,
                !Self.isRoutine(task, in: picture)
            else { return nil }
        }
        let uptime = now - started
        guard !isUp || abs(uptime) < max(Backoff.forgivenAfterMilliseconds, 2 * lastRun) else { return nil }
        self.task = task
        cause = (isUp ? nil : task.status.reason) ?? exits.first?.reason
    }

    /// Whether the task is a worker that ends with code 0 after runs that are too long to delay its restarts.
    static func isRoutine(_ task: TaskRow, in picture: AppPicture) -> Bool {
        let status: TaskStatus = task.status
        guard status.restarts > 0, let started = status.startedAt,
            picture.incidents[task.id]?.count(where: { $0.exitCode != nil }) ?? 0 < exitsMin
        else { return false }
        // A node gives a reason only for the end of a short run.
        guard status.pid != nil else { return status.reason == nil && status.exitCode == 0 }
        return (started - task.createdAt) / Int64(status.restarts) >= Backoff.forgivenAfterMilliseconds
    }

    public var reason: Reason {
        let namespace = task.app.namespaceFlag
        return Reason(
            .crashLoop,
            "service `\(task.service)` is in a crash loop (\(plural(task.status.restarts, "restart")))"
                + (cause.map { ": \($0.message)" } ?? ""),
            advice: (cause?.code == .outOfMemory ? cause?.advice : nil)
                ?? "check its logs: hivemind logs \(task.app.name)/\(task.service) --previous\(namespace)"
        ).quoting(cause)
    }
}
