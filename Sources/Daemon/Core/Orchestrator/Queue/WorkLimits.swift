// SPDX-License-Identifier: Apache-2.0

/// How many keys of one controller run at a time, for how long, and how often.
package struct WorkLimits: Sendable {
    package var workers: Int
    /// Fewer than `workers`, so that the slow keys of one namespace leave workers for the others.
    package var workersPerNamespace: Int
    /// A run that takes longer is cancelled and counts as failed. Nil for work that lasts, such as a connection.
    package var deadline: Duration?
    /// The least time from the end of a run to the next run of that key, however often the key changes.
    package var pause: Duration
    /// The time until a failed key runs again. It starts at the lower bound and doubles with each failure in a row.
    package var backoff: ClosedRange<Duration>

    package init(
        workers: Int = 16, workersPerNamespace: Int = 4, deadline: Duration? = .seconds(60),
        pause: Duration = .milliseconds(100), backoff: ClosedRange<Duration> = .seconds(1) ... .seconds(60)
    ) {
        self.workers = workers
        self.workersPerNamespace = workersPerNamespace
        self.deadline = deadline
        self.pause = pause
        self.backoff = backoff
    }
}

/// When a key runs again after a successful run. A change of the key also makes it run.
package enum NextRun: Hashable, Sendable {
    /// Only after a change.
    case done
    case after(Duration)
}
