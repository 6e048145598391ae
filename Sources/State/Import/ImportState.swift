// SPDX-License-Identifier: Apache-2.0
public import FoundationEssentials
internal import GRDB
public import Model

/// One step of importing the rows of another cluster's state (ADR 47). Only `commit` has a visible effect.
public struct ImportState: Hashable, Codable, Sendable {
    public static let partBytesMax: Int = 512 << 10
    static let partsMax: Int = 4096
    /// Staged rows are deleted after this time without a step.
    static let idleMilliseconds: Int64 = 600_000

    public enum Step: Hashable, Codable, Sendable {
        /// Starts an attempt, which is named by the index of this entry. It ends an earlier attempt of the same import.
        case begin(isWhole: Bool)
        /// Changes nothing. The imported rows use the index of this entry as a version.
        case reserve(attempt: UInt64)
        /// A piece of the rows, which are lines of JSON. Parts are numbered from 0, and may end within a line.
        case stage(attempt: UInt64, part: Int, data: Data)
        case commit(Commit)
        case abandon(attempt: UInt64)
        /// Lets the automatic work of these namespaces start; nil for all that the import holds.
        case release(namespaces: [String]?, runs: [NextRun])
    }

    public struct Commit: Hashable, Codable, Sendable {
        public var attempt: UInt64
        public var parts: Int
        /// The namespace that gets a copy; nil for a whole import.
        public var namespace: String?
        /// True if the rows are deleted apps that return to `namespace`, with their routes and schedules.
        public var isUndelete: Bool?
        public var downAfterMilliseconds: Int64?
        /// Written together with the rows.
        public var records: ChangeRecords?
    }

    public struct NextRun: Hashable, Codable, Sendable {
        public var cron: ObjectKey
        public var at: Timestamp
    }

    /// Chosen by the caller. An import is committed at most once.
    public var id: String
    public var step: Step

    public init(id: String, step: Step) {
        self.id = id
        self.step = step
    }

    /// Whether many objects change at once, so that those who follow the state must read all of it again.
    public var changesEverything: Bool {
        switch step {
        case .commit, .release: true
        case .begin, .reserve, .stage, .abandon: false
        }
    }

    var impact: ChangeImpact {
        guard case .commit(let commit) = step, let namespace = commit.namespace else { return ChangeImpact() }
        return ChangeImpact(
            namespace: namespace, grows: true, stores: [.configs, .configBytes, .secrets, .secretBytes, .specBytes])
    }
}

/// A row as it is staged.
struct ImportedRow: Codable {
    enum Value: Codable {
        case integer(Int64)
        case text(String)

        init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            if let text = try? container.decode(String.self) {
                self = .text(text)
            } else {
                self = .integer(try container.decode(Int64.self))
            }
        }

        func encode(to encoder: any Encoder) throws {
            var container = encoder.singleValueContainer()
            switch self {
            case .integer(let number): try container.encode(number)
            case .text(let text): try container.encode(text)
            }
        }

        var stored: DatabaseValue {
            switch self {
            case .integer(let number): number.databaseValue
            case .text(let text): text.databaseValue
            }
        }
    }

    var table: String
    /// A missing column is NULL. If it holds a log index, it gets that of the commit.
    var values: [String: Value]

    func text(_ column: String) -> String {
        if case .text(let text)? = values[column] { text } else { "" }
    }

    var key: ObjectKey { ObjectKey(namespace: text("namespace"), name: text("name")) }
}

enum ImportTables {
    static let statements: String = """
        -- Imports of a cluster backup. `attempt` and `committed` are log indexes.
        CREATE TABLE IF NOT EXISTS imports (
            id TEXT PRIMARY KEY,
            attempt INTEGER NOT NULL,
            changed_at INTEGER NOT NULL,
            committed INTEGER
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS import_parts (
            attempt INTEGER NOT NULL,
            part INTEGER NOT NULL,
            data BLOB NOT NULL,
            PRIMARY KEY (attempt, part)
        ) STRICT;

        -- Namespaces whose schedules, git sources and declarations wait for a restore.
        CREATE TABLE IF NOT EXISTS import_holds (
            namespace TEXT NOT NULL,
            import TEXT NOT NULL,
            PRIMARY KEY (namespace, import)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables: [(name: String, key: String)] = [
        ("imports", "id"), ("import_parts", "attempt, part"), ("import_holds", "namespace, import"),
    ]
}

extension StateView {
    public func isImportCommitted(_ id: String) throws -> Bool {
        try db.row("SELECT 1 FROM imports WHERE id = ? AND committed IS NOT NULL", [id]) != nil
    }

    /// The namespaces whose data is not back yet. Nothing may start or change their apps automatically.
    public func namespacesHeldByImport() throws -> Set<String> {
        Set(try db.rows("SELECT namespace FROM import_holds").map { $0.text("namespace") })
    }

    /// The command that releases namespaces; nil if the import holds none of them. Their schedules continue from
    /// `now`, because the old cluster may have run the times since its backup.
    public func release(ofImport id: String, namespaces: [String]?, now: Timestamp) throws -> ImportState? {
        let held: [String] = try db.rows("SELECT namespace FROM import_holds WHERE import = ? ORDER BY 1", [id])
            .map { $0.text("namespace") }.filter { namespaces?.contains($0) ?? true }
        guard !held.isEmpty else { return nil }
        var runs: [ImportState.NextRun] = []
        let sql: String = "SELECT * FROM crons WHERE namespace = ? AND paused = 0 AND next_at IS NULL ORDER BY name"
        for namespace in held {
            for row in try db.rows(sql, [namespace]) {
                guard let schedule = try? Schedule(row.text("schedule")), let zone = ZoneRule(row.text("zone_rule")),
                    let next = schedule.next(after: now, in: zone)
                else { continue }
                runs.append(
                    ImportState.NextRun(cron: ObjectKey(namespace: namespace, name: row.text("name")), at: next))
            }
        }
        return ImportState(id: id, step: .release(namespaces: namespaces, runs: runs))
    }
}
