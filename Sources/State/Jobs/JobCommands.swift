// SPDX-License-Identifier: Apache-2.0
public import Model

/// Puts a job into the queue. Its id is its name and the index of this entry.
public struct PutJob: Hashable, Codable, Sendable {
    public var namespace: String
    public var name: String
    public var spec: JobSpec
    /// The schedule it is a run of, when somebody asked for it.
    public var cron: String?

    public init(namespace: String, name: String, spec: JobSpec, cron: String? = nil) {
        self.namespace = namespace
        self.name = name
        self.spec = spec
        self.cron = cron
    }
}

/// A job by its id.
public struct JobChange: Hashable, Codable, Sendable {
    public var job: ObjectKey
    public init(job: ObjectKey) { self.job = job }
}

/// How a job ended. The first one counts.
public struct EndJob: Hashable, Codable, Sendable {
    public var job: ObjectKey
    public var state: JobState
    public var exitCode: Int?
    public var reason: Reason?

    public init(job: ObjectKey, state: JobState, exitCode: Int? = nil, reason: Reason? = nil) {
        self.job = job
        self.state = state
        self.exitCode = exitCode
        self.reason = reason
    }
}

/// Creates a schedule or replaces it.
public struct PutCron: Hashable, Codable, Sendable {
    public var cron: ObjectKey
    public var schedule: String
    public var zone: String
    /// As `ZoneRule` reads it.
    public var zoneRule: String
    public var overlap: JobOverlap
    public var windowMilliseconds: Int64?
    public var spec: JobSpec
    /// Nil when it never comes due.
    public var nextAt: Timestamp?

    public init(
        cron: ObjectKey, schedule: String, zone: String, zoneRule: String, overlap: JobOverlap,
        windowMilliseconds: Int64?, spec: JobSpec, nextAt: Timestamp?
    ) {
        self.cron = cron
        self.schedule = schedule
        self.zone = zone
        self.zoneRule = zoneRule
        self.overlap = overlap
        self.windowMilliseconds = windowMilliseconds
        self.spec = spec
        self.nextAt = nextAt
    }
}

/// Pauses a schedule, or lets it go on from a time.
public struct SetCron: Hashable, Codable, Sendable {
    public var cron: ObjectKey
    public var paused: Bool
    public var nextAt: Timestamp?

    public init(cron: ObjectKey, paused: Bool, nextAt: Timestamp?) {
        self.cron = cron
        self.paused = paused
        self.nextAt = nextAt
    }
}

public struct CronChange: Hashable, Codable, Sendable {
    public var cron: ObjectKey
    public init(cron: ObjectKey) { self.cron = cron }
}

/// A schedule has come due. Takes effect once: only while `due` is the time it waits for.
public struct FireCron: Hashable, Codable, Sendable {
    public var cron: ObjectKey
    public var due: Timestamp
    /// The last of the times that have come since; the others are left out.
    public var at: Timestamp
    public var next: Timestamp?
    /// `at` passed too long ago.
    public var isLate: Bool
    /// Why the schedule's grant does not allow the run.
    public var denial: String?

    public init(cron: ObjectKey, due: Timestamp, at: Timestamp, next: Timestamp?, isLate: Bool) {
        self.cron = cron
        self.due = due
        self.at = at
        self.next = next
        self.isLate = isLate
    }
}
