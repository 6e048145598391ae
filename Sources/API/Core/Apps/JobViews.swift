// SPDX-License-Identifier: Apache-2.0
public import Model

// Jobs and schedules. Names are pinned in api-routes.md.

/// `POST /v1/jobs`
public struct JobRequest: Hashable, Codable, Sendable {
    public var name: String
    public var spec: JobSpec
    /// Nil: `missing`.
    public var pull: PullPolicy?

    public init(name: String, spec: JobSpec, pull: PullPolicy? = nil) {
        self.name = name
        self.spec = spec
        self.pull = pull
    }
}

/// When the registry is asked what the tag of an image means.
public enum PullPolicy: String, Hashable, Codable, Sendable, CaseIterable {
    /// Unless an image of that name is at hand.
    case missing
    case always
    /// It is an error when no node has it.
    case never
}

public struct JobView: Hashable, Codable, Sendable {
    public struct Copies: Hashable, Codable, Sendable {
        public var total: Int
        public var running: Int
        public var completed: Int
        /// Tries that failed.
        public var failed: Int

        public init(total: Int, running: Int, completed: Int, failed: Int) {
            self.total = total
            self.running = running
            self.completed = completed
            self.failed = failed
        }
    }

    /// Name and number; also the name of the app its containers belong to.
    public var id: String
    public var name: String
    public var namespace: String
    public var state: JobState
    /// A percentage, from output such as `::progress 42 words`; 100 when it has completed, nil if unknown.
    @OrNull public var progress: Int?
    /// The words.
    @OrNull public var progressText: String?
    /// That of the copy that determined the outcome.
    @OrNull public var exitCode: Int?
    @OrNull public var reason: Reason?
    /// The schedule that made it.
    @OrNull public var cron: String?
    /// The time it was due by that schedule.
    @OrNull public var scheduledAt: Timestamp?
    public var createdAt: Timestamp
    @OrNull public var startedAt: Timestamp?
    @OrNull public var endedAt: Timestamp?
    public var copies: Copies
    public var version: UInt64
    public var spec: JobSpec

    public init(
        id: String, name: String, namespace: String, state: JobState, exitCode: Int?, reason: Reason?, cron: String?,
        scheduledAt: Timestamp?, createdAt: Timestamp, startedAt: Timestamp?, endedAt: Timestamp?, copies: Copies,
        version: UInt64, spec: JobSpec
    ) {
        self.id = id
        self.name = name
        self.namespace = namespace
        self.state = state
        progress = state == .completed ? 100 : nil
        self.exitCode = exitCode
        self.reason = reason
        self.cron = cron
        self.scheduledAt = scheduledAt
        self.createdAt = createdAt
        self.startedAt = startedAt
        self.endedAt = endedAt
        self.copies = copies
        self.version = version
        self.spec = spec
    }
}

/// `PUT /v1/crons/{name}`
public struct CronRequest: Hashable, Codable, Sendable {
    public var schedule: String
    /// `Europe/Berlin`; nil for UTC.
    public var zone: String?
    /// Nil for `skip`.
    public var overlap: JobOverlap?
    /// Missed runs older than this are skipped; nil for no limit.
    public var windowMilliseconds: Int64?
    public var spec: JobSpec

    public init(
        schedule: String, zone: String? = nil, overlap: JobOverlap? = nil, windowMilliseconds: Int64? = nil,
        spec: JobSpec
    ) {
        self.schedule = schedule
        self.zone = zone
        self.overlap = overlap
        self.windowMilliseconds = windowMilliseconds
        self.spec = spec
    }
}

public struct CronView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    public var schedule: String
    public var zone: String
    public var overlap: JobOverlap
    @OrNull public var windowMilliseconds: Int64?
    public var paused: Bool
    /// Nil while it is paused, and when it never comes due again.
    @OrNull public var nextAt: Timestamp?
    /// When its last job was due, or was started by hand.
    @OrNull public var lastAt: Timestamp?
    /// The job of that run.
    @OrNull public var lastJob: String?
    @OrNull public var lastState: JobState?
    public var createdAt: Timestamp
    public var version: UInt64
    public var spec: JobSpec

    public init(
        name: String, namespace: String, schedule: String, zone: String, overlap: JobOverlap,
        windowMilliseconds: Int64?, paused: Bool, nextAt: Timestamp?, lastAt: Timestamp?, lastJob: String?,
        lastState: JobState?, createdAt: Timestamp, version: UInt64, spec: JobSpec
    ) {
        self.name = name
        self.namespace = namespace
        self.schedule = schedule
        self.zone = zone
        self.overlap = overlap
        self.windowMilliseconds = windowMilliseconds
        self.paused = paused
        self.nextAt = nextAt
        self.lastAt = lastAt
        self.lastJob = lastJob
        self.lastState = lastState
        self.createdAt = createdAt
        self.version = version
        self.spec = spec
    }
}
