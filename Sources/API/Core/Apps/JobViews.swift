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
    /// Per cent, as its output says with `::progress 42 words`; 100 when it has completed, nil when nothing is known.
    public var progress: Int?
    /// The words.
    public var progressText: String?
    /// Of the copy that decided.
    public var exitCode: Int?
    public var reason: Reason?
    /// The schedule that made it.
    public var cron: String?
    /// The time it was due by that schedule.
    public var scheduledAt: Timestamp?
    public var createdAt: Timestamp
    public var startedAt: Timestamp?
    public var endedAt: Timestamp?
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

    private enum CodingKeys: String, CodingKey {
        case id, name, namespace, state, progress, progressText, exitCode, reason, cron, scheduledAt, createdAt,
            startedAt, endedAt, copies, version, spec
    }

    /// Absent values are written as null: every name is always there.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(id, forKey: .id)
        try container.encode(name, forKey: .name)
        try container.encode(namespace, forKey: .namespace)
        try container.encode(state, forKey: .state)
        try container.encode(progress, forKey: .progress)
        try container.encode(progressText, forKey: .progressText)
        try container.encode(exitCode, forKey: .exitCode)
        try container.encode(reason, forKey: .reason)
        try container.encode(cron, forKey: .cron)
        try container.encode(scheduledAt, forKey: .scheduledAt)
        try container.encode(createdAt, forKey: .createdAt)
        try container.encode(startedAt, forKey: .startedAt)
        try container.encode(endedAt, forKey: .endedAt)
        try container.encode(copies, forKey: .copies)
        try container.encode(version, forKey: .version)
        try container.encode(spec, forKey: .spec)
    }
}

/// `PUT /v1/crons/{name}`
public struct CronRequest: Hashable, Codable, Sendable {
    public var schedule: String
    /// `Europe/Berlin`; nil for UTC.
    public var zone: String?
    /// Nil for `skip`.
    public var overlap: JobOverlap?
    /// A time that passed longer ago, while the cluster was down, is left out; nil for none too long.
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
    public var windowMilliseconds: Int64?
    public var paused: Bool
    /// Nil while it is paused, and when it never comes due again.
    public var nextAt: Timestamp?
    /// When its last job was due, or was started by hand.
    public var lastAt: Timestamp?
    /// The job that made.
    public var lastJob: String?
    public var lastState: JobState?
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

    private enum CodingKeys: String, CodingKey {
        case name, namespace, schedule, zone, overlap, windowMilliseconds, paused, nextAt, lastAt, lastJob, lastState,
            createdAt, version, spec
    }

    /// Absent values are written as null: every name is always there.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(name, forKey: .name)
        try container.encode(namespace, forKey: .namespace)
        try container.encode(schedule, forKey: .schedule)
        try container.encode(zone, forKey: .zone)
        try container.encode(overlap, forKey: .overlap)
        try container.encode(windowMilliseconds, forKey: .windowMilliseconds)
        try container.encode(paused, forKey: .paused)
        try container.encode(nextAt, forKey: .nextAt)
        try container.encode(lastAt, forKey: .lastAt)
        try container.encode(lastJob, forKey: .lastJob)
        try container.encode(lastState, forKey: .lastState)
        try container.encode(createdAt, forKey: .createdAt)
        try container.encode(version, forKey: .version)
        try container.encode(spec, forKey: .spec)
    }
}
