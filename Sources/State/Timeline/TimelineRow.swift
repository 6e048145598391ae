// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Something that somebody did, or that happened by itself.
public struct TimelineRow: Hashable, Sendable {
    /// Of the log entry, and the order within it.
    public var index: UInt64
    public var sub: Int
    public var at: Timestamp
    /// What it is about: `app`, `task`, `node`…
    public var kind: String
    /// Empty for what is in none.
    public var namespace: String
    public var name: String
    public var app: String?
    /// Who did it; nil for what nobody did.
    public var actor: String?
    /// One word: `deploy`, `failed`.
    public var what: String
    public var detail: String?
    /// So often in a row.
    public var times: Int
    /// See `Act.address`.
    public var address: String?

    init(row: Row) {
        index = row.index("log_index")
        sub = row.integer("sub")
        at = row.time("at")
        kind = row.text("kind")
        namespace = row.text("namespace")
        name = row.text("name")
        app = row.optionalText("app")
        actor = row.optionalText("actor")
        what = row.text("what")
        detail = row.optionalText("detail")
        times = row.integer("times")
        address = row.hasColumn("address") ? row.optionalText("address") : nil
    }
}

/// What somebody asked for, and was given.
public struct Act: Hashable, Codable, Sendable {
    public var at: Timestamp
    public var actor: String
    public var what: String
    public var kind: String
    public var namespace: String
    public var name: String
    /// Nil where the name says which it is.
    public var app: String?
    /// Indexes of what it wrote, the last ones: which releases they made is known where they are applied.
    public var writes: [UInt64]?
    public var times: Int
    /// The credential that made the request. Each source has its own share of the audit log.
    public var source: String?
    /// Why the request was refused; nil for one that succeeded.
    public var refusal: String?
    /// The client's IP address, for a request that came through the web proxy.
    public var address: String?

    public init(
        at: Timestamp, actor: String, what: String, kind: String, namespace: String, name: String, app: String? = nil,
        times: Int = 1
    ) {
        self.at = at
        self.actor = actor
        self.what = what
        self.kind = kind
        self.namespace = namespace
        self.name = name
        self.app = app
        self.times = times
    }
}

extension Act {
    static let writesMax = 20
    /// The source of the cluster's own actions, such as autoscaling. Every reader of the timeline sees them.
    public static let clusterSource = "cluster"

    /// Counts another one with this.
    public mutating func add(_ other: Act) {
        times += other.times
        guard let more = other.writes else { return }
        writes = Array(((writes ?? []) + more).suffix(Self.writesMax))
    }
}

public struct RecordActs: Hashable, Codable, Sendable {
    public var acts: [Act]
    public init(acts: [Act]) { self.acts = acts }
}

public struct TimelineFilter: Hashable, Sendable {
    /// Nil for all, as everywhere here.
    public var namespace: String?
    public var app: String?
    public var since: Timestamp?
    public var until: Timestamp?
    /// Only what somebody did.
    public var actsOnly: Bool
    /// False leaves out the audit records of users' requests.
    public var includesAudit = true
    public var limit: Int

    public init(
        namespace: String? = nil, app: String? = nil, since: Timestamp? = nil, until: Timestamp? = nil,
        actsOnly: Bool = false, limit: Int = 200
    ) {
        self.namespace = namespace
        self.app = app
        self.since = since
        self.until = until
        self.actsOnly = actsOnly
        self.limit = limit
    }
}

extension StateView {
    /// Newest first.
    public func timeline(_ filter: TimelineFilter) throws -> [TimelineRow] {
        var rows = try db.rows(
            """
            SELECT * FROM timeline WHERE (?1 IS NULL OR namespace = ?1) AND (?2 IS NULL OR app = ?2)
                AND at >= coalesce(?3, 0) AND at <= coalesce(?4, at) AND (?5 = 0 OR actor IS NOT NULL)
                AND (?7 OR actor IS NULL)
            ORDER BY log_index DESC, sub DESC LIMIT ?6
            """,
            [
                filter.namespace, filter.app, filter.since?.milliseconds, filter.until?.milliseconds, filter.actsOnly,
                filter.limit, filter.includesAudit,
            ]
        ).map(TimelineRow.init)
        rows += try auditRecords(filter)
        // A record that did not travel with its change is stored a moment after the change's results.
        return rows.sorted { $0.index > $1.index }.prefix(filter.limit).sorted { $0.at > $1.at }
    }
}
