// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import GRDBSQLite
public import Model

extension StateMachine {
    public static let queryRowsMax = 10_000
    public static let queryBytesMax = 8 << 20
    public static let queryMemoryBytesMax = 96 << 20
    public static let querySeconds = 5.0
    /// Hashes and sealed keys: what only admins may see by other ways, too.
    static let secretTables = [
        "api_tokens", "join_tokens", "authorities", "certificates", "registry_logins", "secret_versions",
        "staged_files", "web_certificates", "hub_tokens", "api_token_limits", "notify_targets", "notify_jobs",
        "notify_alerts", "log_targets", "audit_records", "timeline", "web_certificate_renewals", "feature_records",
        "import_parts", "object_edits",
    ]

    /// Runs one SELECT of a user in this process.
    ///
    /// Rows and bytes are bounded; a longer result is cut off and marked. Time is checked only between SQLite's instructions, and
    /// memory not at all, so the daemon uses `query(_:withSecrets:hidesValues:at:whenOpen:)` in a child process.
    /// - Parameter withSecrets: whether tables about tokens, logins, certificates and the authority may be asked.
    /// - Parameter hidesValues: the caller lacks the permission `secret`. This needs a state in a file.
    /// - Throws: `Problem` with SQLite's own words for a statement that is wrong, writes, or runs too long.
    public func query(_ sql: String, withSecrets: Bool = true, hidesValues: Bool = false) async throws -> QueryView {
        precondition(path != nil || !hidesValues, "the views that hide values need a connection of their own")
        let reader: any DatabaseReader = try path.map(Self.openForQuery) ?? database
        return try await reader.read { db in
            if hidesValues { try HidingViews.install(for: sql, db) }
            return try Self.checkedAnswer(sql, withSecrets: withSecrets, db)
        }
    }

    /// The same for the state file at `path`, within `queryMemoryBytesMax`. That limit applies to all of SQLite in this process.
    /// - Parameter whenOpen: runs when the files are open, before SQLite sees the query.
    public static func query(
        _ sql: String, withSecrets: Bool, hidesValues: Bool = false, at path: String, whenOpen: () -> Void = {}
    ) throws -> QueryView {
        sqlite3_hard_heap_limit64(Int64(queryMemoryBytesMax))
        return try openForQuery(path).read { db in
            // The first read opens the write-ahead log.
            _ = try Int.fetchOne(db, sql: "PRAGMA schema_version")
            whenOpen()
            if hidesValues { try HidingViews.install(for: sql, db) }
            return try checkedAnswer(sql, withSecrets: withSecrets, db)
        }
    }

    public static var queryTimeout: Problem {
        Problem(.timeout, "the query ran longer than \(Int(querySeconds)) s", hint: "narrow the query")
    }

    private static func openForQuery(_ path: String) throws -> DatabaseQueue {
        var reading = Configuration()
        reading.readonly = true
        reading.busyMode = .timeout(1)
        // Temporary tables in files would escape the memory limit and fill the disk.
        reading.prepareDatabase { db in try db.execute(sql: "PRAGMA cache_size = -512; PRAGMA temp_store = MEMORY") }
        return try DatabaseQueue(path: path, configuration: reading)
    }

    private static func checkedAnswer(_ sql: String, withSecrets: Bool, _ db: Database) throws -> QueryView {
        guard let word = firstWord(of: sql) else {
            throw Problem(.badRequest, "the query is empty", hint: "for example: select name, release from apps")
        }
        // SQLite counts ATTACH, PRAGMA and COMMIT as reading, too.
        guard ["SELECT", "WITH", "VALUES", "EXPLAIN"].contains(word) else {
            throw Problem(
                .badRequest, "SQL queries cannot change the cluster state",
                hint: "use a SELECT statement; make changes with the other hivemind commands")
        }
        do {
            return try answer(sql, withSecrets: withSecrets, db)
        } catch let error as DatabaseError where error.resultCode == .SQLITE_INTERRUPT {
            throw queryTimeout
        } catch let error as DatabaseError where error.resultCode == .SQLITE_NOMEM {
            throw Problem(
                .badRequest, "the query needs more than \(queryMemoryBytesMax >> 20) MiB of memory",
                hint: "select fewer or smaller columns, or sort fewer rows")
        } catch let error as DatabaseError {
            throw Problem(
                .badRequest, "SQL: \(error.message ?? "\(error)")", hint: "see docs/reference/state.md for the tables")
        }
    }

    private final class Deadline {
        let at = ContinuousClock.now + .seconds(StateMachine.querySeconds)
    }

    private static func answer(_ sql: String, withSecrets: Bool, _ db: Database) throws -> QueryView {
        let statements = try db.allStatements(sql: sql)
        guard let statement = try statements.next(), try statements.next() == nil else {
            throw Problem(.badRequest, "the query must be a single statement")
        }
        guard statement.isReadonly else {
            throw Problem(
                .badRequest, "SQL queries cannot change the cluster state",
                hint: "use a SELECT statement; make changes with the other hivemind commands")
        }
        let region = statement.databaseRegion
        // A column that only joins, by USING, is not told of as read.
        let text = sql.lowercased()
        for table in secretTables
        where !withSecrets
            && (text.contains(table) || region.isModified(byEventsOfKind: .delete(tableName: table)))
        {
            throw Problem(
                .forbidden, "only admins can read table `\(table)`",
                hint: "remove the table from the query, or use an admin token")
        }
        // A query may work for ever before its first row, so SQLite itself looks at the time.
        let deadline = Deadline()
        let connection = db.sqliteConnection
        let lengthMax = sqlite3_limit(connection, SQLITE_LIMIT_LENGTH, CInt(queryBytesMax))
        sqlite3_progress_handler(
            connection, 10_000,
            { pointer in
                guard let pointer else { return 0 }
                let deadline = Unmanaged<Deadline>.fromOpaque(pointer).takeUnretainedValue()
                return ContinuousClock.now > deadline.at ? 1 : 0
            }, Unmanaged.passUnretained(deadline).toOpaque())
        defer {
            sqlite3_progress_handler(connection, 0, nil, nil)
            sqlite3_limit(connection, SQLITE_LIMIT_LENGTH, lengthMax)
        }
        return try withExtendedLifetime(deadline) {
            var rows: [[QueryCell]] = []
            var bytes = 0
            var truncated = false
            let cursor = try GRDB.Row.fetchCursor(statement)
            while let row = try cursor.next() {
                // Measured before it is copied: one row can be far larger than the whole result may be.
                bytes += size(ofRow: statement.sqliteStatement)
                if rows.count == queryRowsMax || bytes > queryBytesMax {
                    truncated = true
                    break
                }
                rows.append((0..<row.count).map { cell(row.databaseValue(atIndex: $0)) })
            }
            return QueryView(columns: Array(statement.columnNames), rows: rows, truncated: truncated)
        }
    }

    /// The size of the current row, as `cell` writes it.
    private static func size(ofRow statement: SQLiteStatement) -> Int {
        (0..<sqlite3_column_count(statement)).reduce(0) { sum, column in
            switch sqlite3_column_type(statement, column) {
            case SQLITE_TEXT: sum + 8 + Int(sqlite3_column_bytes(statement, column))
            case SQLITE_BLOB: sum + 11 + 2 * Int(sqlite3_column_bytes(statement, column))
            default: sum + 8
            }
        }
    }

    private static func cell(_ value: DatabaseValue) -> QueryCell {
        switch value.storage {
        case .null: .null
        case .int64(let value): .integer(value)
        case .double(let value): .real(value)
        case .string(let value): .text(value)
        case .blob(let value): .text("x'\(Hexadecimal.text(value))'")
        }
    }

    /// The first word after white space and remarks, in capitals; nil when there is none.
    private static func firstWord(of sql: String) -> String? {
        var rest = Substring(sql)
        while true {
            rest = rest.drop { $0.isWhitespace }
            if rest.hasPrefix("--") {
                rest = rest.drop { !$0.isNewline }
            } else if rest.hasPrefix("/*") {
                rest = rest.dropFirst(2)
                while !rest.isEmpty, !rest.hasPrefix("*/") { rest = rest.dropFirst() }
                rest = rest.dropFirst(2)
            } else {
                return rest.isEmpty ? nil : rest.prefix { $0.isLetter }.uppercased()
            }
        }
    }
}

extension GRDB.Row {
    fileprivate func databaseValue(atIndex index: Int) -> DatabaseValue { self[index] }
}
