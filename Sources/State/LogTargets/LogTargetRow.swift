// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Where every node sends what its containers write.
public struct LogTargetRow: Hashable, Codable, Sendable {
    public var name: String
    public var kind: LogProtocol
    public var host: String
    /// Address and headers, Base64.
    public var sealed: String
    /// Names; none for all.
    public var apps: [String]
    public var namespaces: [String]
    /// Lines from then on are sent, also after it was written anew.
    public var createdAt: Timestamp
    /// Traces are sent there, no lines.
    public var isForTraces: Bool

    public init(
        name: String, kind: LogProtocol, host: String, sealed: String, apps: [String] = [], namespaces: [String] = [],
        createdAt: Timestamp, isForTraces: Bool = false
    ) {
        self.name = name
        self.kind = kind
        self.host = host
        self.sealed = sealed
        self.apps = apps
        self.namespaces = namespaces
        self.createdAt = createdAt
        self.isForTraces = isForTraces
    }

    /// The only item of `apps` in a target for the audit log. No app can have this name, so no container log matches it.
    public static let auditSource: String = "@audit"

    public var isForAudit: Bool { apps == [Self.auditSource] }

    public func wants(_ app: ObjectKey) -> Bool {
        (apps.isEmpty || apps.contains(app.name)) && (namespaces.isEmpty || namespaces.contains(app.namespace))
    }
}

public struct LogTargetChange: Hashable, Codable, Sendable {
    public var name: String
    public init(name: String) { self.name = name }
}

/// As much of a task as its lines say.
public struct LoggedTask: Hashable, Sendable {
    public var id: TaskID
    public var app: ObjectKey
    public var service: String
    public var replica: Int?
    /// Nil while it has a container, or is to have one.
    public var endedAt: Timestamp?

    public init(id: TaskID, app: ObjectKey, service: String, replica: Int? = nil, endedAt: Timestamp? = nil) {
        self.id = id
        self.app = app
        self.service = service
        self.replica = replica
        self.endedAt = endedAt
    }
}

enum LogTargetTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS log_targets (
            name TEXT PRIMARY KEY,
            kind TEXT NOT NULL,
            host TEXT NOT NULL,
            sealed TEXT NOT NULL,
            apps TEXT NOT NULL,
            namespaces TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            traces INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("log_targets", "name")]
}

extension StateView {
    public func logTargets() throws -> [LogTargetRow] {
        try db.rows("SELECT * FROM log_targets ORDER BY name").map { row in
            guard let kind = LogProtocol(rawValue: row.text("kind")) else {
                throw CorruptRow("log_targets", row.text("name"))
            }
            // Names have no spaces.
            func names(_ column: String) -> [String] { row.text(column).split(separator: " ").map(String.init) }
            return LogTargetRow(
                name: row.text("name"), kind: kind, host: row.text("host"), sealed: row.text("sealed"),
                apps: names("apps"), namespaces: names("namespaces"), createdAt: row.time("created_at"),
                isForTraces: row.flag("traces"))
        }
    }

    /// Those that ended after a time, in that order.
    public func rollouts(endedAfter time: Timestamp) throws -> [RolloutRow] {
        try db.rows("SELECT * FROM rollouts WHERE ended_at > ? ORDER BY ended_at, sequence", [time.milliseconds])
            .map(RolloutRow.init)
    }

    /// All tasks of a node whose logs are kept, in the order they were made.
    public func loggedTasks(node: NodeID) throws -> [LoggedTask] {
        try db.rows(
            """
            SELECT id, namespace, app, service, replica,
                CASE WHEN state IN ('stopped', 'failed') THEN coalesce(ended_at, created_at) END AS ended,
                (SELECT CASE WHEN instr(s.spec, '"pod":') > 0 THEN s.spec END FROM specs s
                    WHERE s.namespace = tasks.namespace AND s.app = tasks.app AND s.service = tasks.service
                        AND s.generation = tasks.generation) AS pod
            FROM tasks LEFT JOIN task_replicas ON task = id WHERE node = ? ORDER BY sequence
            """, [node.raw]
        ).flatMap { row -> [LoggedTask] in
            let task = LoggedTask(
                id: TaskID(row.text("id")), app: ObjectKey(namespace: row.text("namespace"), name: row.text("app")),
                service: row.text("service"), replica: row.optionalInteger("replica"),
                endedAt: row.optionalTime("ended"))
            // Each container of a pod has a log of its own.
            let others = try row.optionalText("pod").map { try decodeSpec($0).otherContainers } ?? []
            return [task]
                + others.enumerated().map { index, other in
                    var member = task
                    (member.id, member.service) = (task.id.member(index), other.spec.name)
                    return member
                }
        }
    }
}
