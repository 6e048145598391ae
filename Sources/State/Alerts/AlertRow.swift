// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Something a person should look at. Pure decisions say what there is; the state remembers since when, and who was told.
public struct Alert: Hashable, Codable, Sendable, Advising {
    /// `rule/subject`
    public var id: String
    public var rule: String
    public var kind: String
    /// Empty for what is in none.
    public var namespace: String
    public var name: String
    public var message: String
    public var hint: String?
    /// The commands in `hint`, as data. They are stored from feature level 9 on.
    public var actions: [FixAction]?

    public init(
        rule: String, kind: String, namespace: String = "", name: String, message: String, hint: String? = nil
    ) {
        id = namespace.isEmpty ? "\(rule)/\(name)" : "\(rule)/\(namespace)/\(name)"
        self.rule = rule
        self.kind = kind
        self.namespace = namespace
        self.name = name
        self.message = message
        self.hint = hint
    }

    public init(rule: String, kind: String, namespace: String = "", name: String, message: String, advice: Hint?) {
        self.init(rule: rule, kind: kind, namespace: namespace, name: name, message: message)
        self.advice = advice
    }
}

public struct AlertRow: Hashable, Sendable {
    public var alert: Alert
    public var since: Timestamp
    public var endedAt: Timestamp?
    public var ackedBy: String?
    public var silencedUntil: Timestamp?
    /// Its beginning was told.
    public var isTold: Bool
    /// So was its end.
    public var isEndTold: Bool

    init(row: Row) {
        alert = Alert(
            rule: row.text("rule"), kind: row.text("kind"), namespace: row.text("namespace"), name: row.text("name"),
            message: row.text("message"), hint: row.optionalText("hint"))
        // A rule may choose an ID of its own, and ends its alert by that ID.
        alert.id = row.text("id")
        alert.actions = row.actions("actions")
        since = row.time("since")
        endedAt = row.optionalTime("ended_at")
        ackedBy = row.optionalText("acked_by")
        silencedUntil = row.optionalTime("silenced_until")
        isTold = row.flag("told")
        isEndTold = row.flag("end_told")
    }
}

/// Who is told of alerts, and of jobs.
public struct NotifyTargetRow: Hashable, Codable, Sendable {
    public var name: String
    public var kind: NotifyKind
    public var host: String
    /// Of the whole address, Base64.
    public var sealedURL: String
    public var createdAt: Timestamp
    /// Nil for alerts alone.
    public var events: [NotifyTopic]?

    public var topics: [NotifyTopic] { events ?? [.alerts] }

    public init(
        name: String, kind: NotifyKind, host: String, sealedURL: String, createdAt: Timestamp,
        events: [NotifyTopic]? = nil
    ) {
        self.name = name
        self.kind = kind
        self.host = host
        self.sealedURL = sealedURL
        self.createdAt = createdAt
        self.events = events
    }

    init(row: Row) throws {
        guard let kind = NotifyKind(rawValue: row.text("kind")) else {
            throw CorruptRow("notify_targets", row.text("name"))
        }
        self.init(
            name: row.text("name"), kind: kind, host: row.text("host"), sealedURL: row.text("sealed_url"),
            createdAt: row.time("created_at"))
        if let alerts = row.optionalInteger("alerts") { events = alerts != 0 ? [.alerts, .jobs] : [.jobs] }
    }
}

/// How far one target has heard of an alert, whoever else has yet to.
public struct ToldAlert: Hashable, Codable, Sendable {
    public var alert: String
    public var target: String
    /// The beginning that needs no other word there.
    public var since: Timestamp
    /// It took that, and has yet to hear of the end.
    public var awaitsEnd: Bool

    public init(alert: String, target: String, since: Timestamp, awaitsEnd: Bool) {
        self.alert = alert
        self.target = target
        self.since = since
        self.awaitsEnd = awaitsEnd
    }
}

/// What is new about alerts: those that have begun or say something else, ids of those that are over, and of whose beginning or
/// end somebody was told.
public struct ChangeAlerts: Hashable, Codable, Sendable {
    public var present: [Alert]
    public var over: [String]
    public var told: [String]
    /// Who has heard of ends of jobs since.
    public var jobs: [ToldJobs]?
    /// Who has heard of alerts since.
    public var heard: [ToldAlert]?

    public init(
        present: [Alert] = [], over: [String] = [], told: [String] = [], jobs: [ToldJobs]? = nil,
        heard: [ToldAlert]? = nil
    ) {
        self.present = present
        self.over = over
        self.told = told
        self.jobs = jobs
        self.heard = heard
    }
}

/// Somebody looks after an alert.
public struct AnswerAlert: Hashable, Codable, Sendable {
    public var id: String
    public var actor: String
    public var silencedUntil: Timestamp?

    public init(id: String, actor: String, silencedUntil: Timestamp? = nil) {
        self.id = id
        self.actor = actor
        self.silencedUntil = silencedUntil
    }
}

/// Whether something is watched, for the whole cluster.
public struct SwitchAlertRule: Hashable, Codable, Sendable {
    public var rule: String
    public var isOn: Bool

    public init(rule: String, isOn: Bool) {
        self.rule = rule
        self.isOn = isOn
    }
}

public struct NotifyTargetChange: Hashable, Codable, Sendable {
    public var name: String
    public init(name: String) { self.name = name }
}

enum AlertTables {
    static let statements = """
        -- `told` and `end_told` are 1 once the firing and the resolved notification were sent.
        CREATE TABLE IF NOT EXISTS alerts (
            id TEXT PRIMARY KEY,
            rule TEXT NOT NULL,
            kind TEXT NOT NULL,
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            message TEXT NOT NULL,
            hint TEXT,
            since INTEGER NOT NULL,
            ended_at INTEGER,
            acked_by TEXT,
            silenced_until INTEGER,
            told INTEGER NOT NULL,
            end_told INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS notify_targets (
            name TEXT PRIMARY KEY,
            kind TEXT NOT NULL,
            host TEXT NOT NULL,
            sealed_url TEXT NOT NULL,
            created_at INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        -- The last position in `timeline` that each target has received.
        CREATE TABLE IF NOT EXISTS notify_jobs (
            target TEXT PRIMARY KEY,
            alerts INTEGER NOT NULL,
            log_index INTEGER NOT NULL,
            sub INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS notify_alerts (
            alert TEXT NOT NULL,
            target TEXT NOT NULL,
            since INTEGER NOT NULL,
            awaits_end INTEGER NOT NULL,
            PRIMARY KEY (alert, target)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS alert_rules_off (
            rule TEXT PRIMARY KEY,
            since INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [
        ("alerts", "id"), ("notify_targets", "name"), ("notify_jobs", "target"), ("alert_rules_off", "rule"),
        ("notify_alerts", "alert, target"),
    ]
}

extension StateView {
    /// Those that last first, then the newest.
    public func alerts() throws -> [AlertRow] {
        return try db.rows("SELECT * FROM alerts ORDER BY ended_at IS NOT NULL, since DESC, id").map(AlertRow.init)
    }

    /// Who has heard how much of the alerts that some have yet to hear of.
    public func toldAlerts() throws -> [ToldAlert] {
        return try db.rows(
            """
            SELECT n.* FROM alerts a JOIN notify_alerts n ON n.alert = a.id
            WHERE a.told = 0 OR (a.ended_at IS NOT NULL AND a.end_told = 0) ORDER BY n.alert, n.target
            """
        ).map { row in
            ToldAlert(
                alert: row.text("alert"), target: row.text("target"), since: row.time("since"),
                awaitsEnd: row.flag("awaits_end"))
        }
    }

    /// Rules that people have switched off.
    public func alertRulesOff() throws -> Set<String> {
        return Set(try db.rows("SELECT rule FROM alert_rules_off").map { $0.text("rule") })
    }

    public func notifyTargets() throws -> [NotifyTargetRow] {
        return try db.rows(
            "SELECT t.*, j.alerts FROM notify_targets t LEFT JOIN notify_jobs j ON j.target = t.name ORDER BY t.name"
        ).map(NotifyTargetRow.init)
    }
}
