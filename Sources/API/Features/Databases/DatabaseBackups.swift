// SPDX-License-Identifier: Apache-2.0
package import Model

/// The bucket that holds base backups and the write-ahead log (WAL).
package struct DatabaseRepository: Hashable, Codable, Sendable {
    /// `s3://BUCKET/PREFIX`
    package var url: String
    package var bucket: BucketAccess
    /// PEM certificates to trust instead of the public CAs.
    package var authority: String?

    package init(url: String, bucket: BucketAccess, authority: String?) {
        (self.url, self.bucket, self.authority) = (url, bucket, authority)
    }

    package func validated() throws(Problem) -> DatabaseRepository {
        let place: BucketPlace = try Problem.at("url", BucketPlace(url))
        if let endpoint = try Problem.at("bucket", bucket.validated()).endpoint {
            let host: BucketHost = try BucketHost(endpoint)
            guard host.path.isEmpty, !host.authority.dropFirst().contains("{") else {
                throw Problem(
                    .badRequest, "database backups do not support the endpoint \(Validation.shown(endpoint))",
                    hint: "use a URL without a path, and put {bucket} only at the start of the host name"
                ).at("bucket.endpoint")
            }
            guard !["127.", "[::1]", "localhost:"].contains(where: (host.authority + ":").hasPrefix) else {
                throw Problem(
                    .badRequest,
                    "the database's containers cannot reach \(Validation.shown(endpoint)), a loopback address",
                    hint: "use an address or a name that containers can reach"
                ).at("bucket.endpoint")
            }
        }
        if let authority,
            authority.utf8.count > 16_384 || !authority.contains("-----BEGIN CERTIFICATE-----")
                || authority.contains("PRIVATE KEY")
        {
            throw Problem(.badRequest, "invalid CA file", hint: "use up to 16 KiB of PEM certificates, without keys")
                .at("authority")
        }
        return DatabaseRepository(url: place.description, bucket: bucket, authority: authority)
    }
}

package struct DatabaseBackupRule: Hashable, Codable, Sendable {
    package var repository: DatabaseRepository
    /// The time between full backups.
    package var everySeconds: Int64
    /// The number of full backups that are kept, with their WAL.
    package var keep: Int
    /// See `BackupRetention`.
    package var keepOnly: Bool?
    /// A cron expression for the full backups, which replaces `everySeconds`.
    package var schedule: String?
    package var zone: String?
    /// A cron expression for `database verify`, or `off`. Nil for daily.
    package var testSchedule: String?
    /// Set by the cluster if the database's service declares the rule.
    package var declared: Bool?

    package static let noTests: String = "off"

    package var retention: BackupRetention { BackupRetention(keep: keep, keepOnly: keepOnly) }

    package init(repository: DatabaseRepository, everySeconds: Int64, keep: Int) {
        (self.repository, self.everySeconds, self.keep) = (repository, everySeconds, keep)
    }

    package init(repository: DatabaseRepository, schedule: String, zone: String?, keep: Int) {
        let cron: Schedule? = try? Schedule(schedule)
        let first: Timestamp? = cron?.next(after: Timestamp(milliseconds: 0), in: .utc)
        let period: Int64? = first.flatMap { start in cron?.next(after: start, in: .utc).map { ($0 - start) / 1_000 } }
        self.init(repository: repository, everySeconds: min(period ?? 86_400, 31_622_400), keep: keep)
        (self.schedule, self.zone) = (schedule, zone)
    }

    /// The rule that a database's service declares, if any.
    package init?(declaredBy spec: ServiceSpec) {
        guard DatabaseService.isDatabase(spec), let rule = spec.automation?.backups?.first?.rule,
            let bucket = rule.bucket
        else { return nil }
        self.init(
            repository: DatabaseRepository(url: rule.directory, bucket: bucket, authority: nil),
            schedule: rule.schedule, zone: rule.zone, keep: rule.keep)
        (keepOnly, testSchedule, declared) = (rule.keepOnly, rule.testSchedule, true)
    }

    /// The same as a declaration; nil if none can express it.
    package var declaration: VolumeBackupRule? {
        let (minutes, hours): (Int64, Int64) = (everySeconds / 60, everySeconds / 3_600)
        var cron: String? = schedule ?? [86_400: "0 3 * * *", 604_800: "0 3 * * 0"][everySeconds]
        if cron == nil, everySeconds % 3_600 == 0, 24 % max(hours, 1) == 0 { cron = "0 */\(hours) * * *" }
        if cron == nil, everySeconds % 60 == 0, 60 % max(minutes, 1) == 0 { cron = "*/\(minutes) * * * *" }
        guard let cron, repository.authority == nil, keep <= VolumeBackupRule.keepMax, testSchedule != Self.noTests
        else { return nil }
        var rule: VolumeBackupRule = VolumeBackupRule(
            schedule: cron, zone: zone, keep: keep, directory: repository.url, bucket: repository.bucket)
        (rule.keepOnly, rule.testSchedule) = (keepOnly, testSchedule)
        return rule
    }
}

/// Nil keeps the current setting.
package struct DatabaseBackupRequest: Hashable, Codable, Sendable {
    package var repository: DatabaseRepository?
    package var everySeconds: Int64?
    /// A cron expression instead of `everySeconds`, and its time zone.
    package var schedule: String?
    package var zone: String?
    package var keep: Int?
    /// See `DatabaseBackupRule.testSchedule`.
    package var testSchedule: String?

    package init(repository: DatabaseRepository?, everySeconds: Int64?, keep: Int?) {
        (self.repository, self.everySeconds, self.keep) = (repository, everySeconds, keep)
    }

    package func rule(replacing old: DatabaseBackupRule?) throws(Problem) -> DatabaseBackupRule {
        guard let chosen = try Problem.at("repository", repository?.validated()) ?? old?.repository else {
            let now: FixAction = FixAction(.clusterBackup, options: [("now", "")])
            throw Problem(
                .badRequest, "the database has no backup destination",
                advice: "add --to s3://BUCKET/PREFIX --credentials SECRET; for the cluster's target, run `\(now)`"
            ).at("repository.url")
        }
        var rule: DatabaseBackupRule = old ?? DatabaseBackupRule(repository: chosen, everySeconds: 86_400, keep: 7)
        (rule.repository, rule.everySeconds, rule.keep) = (chosen, everySeconds ?? rule.everySeconds, keep ?? rule.keep)
        if let keep { rule.keepOnly = BackupRetention.keepOnly(for: keep) }
        try setSchedule(of: &rule)
        rule.testSchedule = testSchedule ?? rule.testSchedule
        if let testSchedule, testSchedule != DatabaseBackupRule.noTests {
            do throws(Problem) { _ = try Validation.cronExpression(testSchedule) } catch {
                throw Problem(.badRequest, "invalid test schedule: \(error.detail)", advice: error.advice).at(
                    "test_schedule")
            }
        }
        guard (60...31_622_400).contains(rule.everySeconds), (1...1_000).contains(rule.keep) else {
            throw Problem(
                .badRequest, "the backup interval or count is out of range",
                hint: "use --every from one minute to one year, and --keep from 1 to 1000"
            ).at((1...1_000).contains(rule.keep) ? "every_seconds" : "keep")
        }
        return rule
    }

    private func setSchedule(of rule: inout DatabaseBackupRule) throws(Problem) {
        guard let schedule else {
            guard zone == nil else {
                throw Problem(.badRequest, "a time zone needs a schedule", hint: "add --schedule").at("zone")
            }
            if everySeconds != nil { (rule.schedule, rule.zone) = (nil, nil) }
            return
        }
        guard everySeconds == nil else {
            throw Problem(.badRequest, "cannot combine an interval and a schedule", hint: "use --every or --schedule")
                .at("schedule")
        }
        let text: String
        do throws(Problem) { text = try Validation.cronExpression(schedule) } catch {
            throw Problem(.badRequest, error.detail, advice: error.advice).at("schedule")
        }
        let timed = DatabaseBackupRule(
            repository: rule.repository, schedule: text, zone: zone ?? rule.zone, keep: rule.keep)
        (rule.schedule, rule.zone, rule.everySeconds) = (timed.schedule, timed.zone, timed.everySeconds)
    }
}

package struct DatabaseRestoreRequest: Hashable, Codable, Sendable {
    /// RFC 3339, or as PostgreSQL prints it; nil for the end of the archived WAL.
    package var toTime: String?
    /// Nil for the database's own.
    package var repository: DatabaseRepository?
    /// The name of the database that wrote the backups; nil for this one.
    package var source: String?
    /// Chooses among several databases that have had that name.
    package var dataId: String?
    /// Restores from the target of the cluster's backups, also if the database has a bucket of its own.
    package var fromCluster: Bool?
    /// Gives up the data of a lost database, and starts it empty.
    package var empty: Bool?

    package init(toTime: String?, repository: DatabaseRepository?, source: String?) {
        (self.toTime, self.repository, self.source) = (toTime, repository, source)
    }

    /// Since 1970. Commits have this resolution, so milliseconds would not do. A time without a zone is UTC.
    package func microseconds() throws(Problem) -> Int64? {
        guard let toTime else { return nil }
        let start: String = "\(toTime.prefix(10))T\(toTime.dropFirst(11).prefix(8))"
        let rest: Substring = toTime.dropFirst(19)
        let fraction: Substring = rest.first == "." ? rest.dropFirst().prefix { $0.isASCII && $0.isNumber } : ""
        var zone: String = String(rest.dropFirst(fraction.isEmpty ? 0 : fraction.count + 1)).filter {
            $0 != " " && $0 != ":"
        }
        if ["", "Z", "z", "UTC"].contains(zone) { zone = "+00" }
        if zone.count == 3 { zone += "00" }
        // The comparison rejects days that the month does not have.
        guard Timestamp("\(start)Z")?.description == "\(start).000Z", zone.count == 5,
            zone.first == "+" || zone.first == "-",
            let time = Timestamp("\(start)\(zone.prefix(3)):\(zone.suffix(2))"), time.milliseconds > 0,
            let part = Int64("\(fraction)000000".prefix(6))
        else {
            throw Problem(
                .badRequest, "invalid time \(Validation.shown(toTime))", hint: "use a time such as 2026-03-01T14:30:00Z"
            ).at("to_time")
        }
        return time.milliseconds * 1_000 + part
    }
}

package struct DatabaseBackupFile: Hashable, Codable, Sendable {
    package var name: String
    /// `full` or `incr`.
    package var type: String
    package var finishedAt: Timestamp
    package var sizeBytes: Int64
}

/// A place that receives the base backups and the WAL of a database.
package struct DatabaseTarget: Hashable, Codable, Sendable {
    package var url: String
    /// Whether it is part of the cluster's backups, which are encrypted.
    package var cluster: Bool
    /// The complete backups, oldest first. A long list leaves out the backups after the first.
    package var backups: [DatabaseBackupFile]
    /// Every commit before this time can be restored. Without a primary, it is the end of the newest backup.
    /// Nil if there is no backup.
    package var restorableUntil: Timestamp?
    /// Why backups or archiving fail now.
    package var fault: String?
    /// Findings in the bucket, such as missing files or the backups of another database with this name.
    package var notes: [String]

    package init(url: String, cluster: Bool, backups: [DatabaseBackupFile], notes: [String]) {
        (self.url, self.cluster, self.backups, self.notes) = (url, cluster, backups, notes)
        restorableUntil = backups.last?.finishedAt
    }
}

/// The result of a recovery from one backup and its WAL.
package struct DatabaseRecovery: Hashable, Codable, Sendable {
    /// The URL of the backup's target; nil for a copy of the primary's volume.
    package var url: String?
    package var backup: String?
    package var backupAt: Timestamp?
    /// The ID of the database that wrote the backup.
    package var dataId: String?
    /// The time of the last commit in the data, or else the end of the backup. Nil for a copy of a volume.
    package var reachedAt: Timestamp?
    /// For a verification: `pg_amcheck` or `full read`.
    package var check: String?
    package var notes: [String]?
}

/// A test restore from each target into a scratch replica.
package struct DatabaseVerification: Hashable, Codable, Sendable {
    package var id: Int
    /// The replica whose disk holds the scratch data.
    package var replica: Int
    package var startedAt: Timestamp
    package var running: Bool = true
    package var progress: String?
    package var error: String?
    package var previousError: String?
    /// One for each target that has passed.
    package var results: [DatabaseRecovery] = []

    /// The error of the last verification that has ended.
    package var failure: String? { running ? previousError : error }

    package init(id: Int, replica: Int, startedAt: Timestamp) {
        (self.id, self.replica, self.startedAt) = (id, replica, startedAt)
    }
}
