// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsDrivers
internal import HopsFiles
public import HopsModel
public import HopsStorage

public enum OnlineTableOperations {
    public static let status = Operation<Empty, OnlineStatus>(
        .get, "/v1/online/tables", "List the tables of the online store")
    public static let query = Operation<OnlineQuery, RowResult>(
        .post, "/v1/online/query", "Run a SELECT on the tables of the online store", access: .read)
}

public struct OnlineQuery: Codable, Sendable {
    /// One SELECT in DuckDB's dialect.
    public var sql: String
    public var format: ResultFormat?
    public var timeoutSeconds: Int64?

    public init(sql: String, format: ResultFormat?, timeoutSeconds: Int64?) {
        (self.sql, self.format, self.timeoutSeconds) = (sql, format, timeoutSeconds)
    }
}

public struct OnlineStatus: Codable, Sendable {
    public struct Table: Codable, Sendable {
        public var name: String
        public var featureGroup: String
        public var version: Int
        /// The rows that are served.
        public var rows: Int64 = 0
        /// The rows that are still stored but older than the TTL.
        public var expiredRows: Int64 = 0
        public var ttlSeconds: Int64?
        public var newestEventTime: Timestamp?
    }

    /// `sqlite` or `valkey`.
    public var engine: String
    public var project: String
    public var tables: [Table]
}

public let onlineTableHandlers: [Handler] = [
    Handler(OnlineTableOperations.status) { _, context in
        let tables = try onlineGroups(context).map { group in
            var table = OnlineStatus.Table(
                name: group.tableName, featureGroup: group.name, version: group.version, ttlSeconds: group.ttlSeconds)
            var newest = Int64.min
            try scan(group, context) { row, isExpired in
                if isExpired { table.expiredRows += 1 } else { table.rows += 1 }
                if row.eventTime > newest { newest = row.eventTime }
            }
            if group.eventTime != nil, newest > .min { table.newestEventTime = Timestamp(microseconds: newest) }
            return table
        }
        let engine = context.store.online is ValkeyOnlineStore ? "valkey" : "sqlite"
        return OnlineStatus(engine: engine, project: context.store.project, tables: tables)
    },
    Handler(OnlineTableOperations.query) { request, context in try run(request, context) },
]

private let resultRowsMax: Int64 = 10_000_000

/// Copies the tables that the query names to scratch files, and runs it in an engine that can read nothing else.
private func run(_ request: OnlineQuery, _ context: StoreContext) throws -> RowResult {
    let seconds = request.timeoutSeconds ?? 30
    guard (1...86400).contains(seconds) else { throw HopsError(.invalid, "the timeout must be from 1s to 24h") }
    let deadline = ContinuousClock.now + .seconds(seconds)
    let late = HopsError(.timedOut, "the query did not finish within \(seconds)s", hint: "set a longer --timeout")
    let (groups, text) = (try onlineGroups(context), request.sql.lowercased())
    let views = try groups.map { group in
        let rows =
            text.containsBytes(group.tableName)
            ? try copy(group, context) { guard .now < deadline else { throw late } } : placeholder(for: group)
        return "CREATE VIEW \(group.tableName.sqlName) AS \(rows);"
    }
    // As in Hopsworks, the database has the name of the project. DuckDB reserves a few names.
    let project = context.store.project
    let isReserved = ["main", "memory", "system", "temp", "information_schema", "pg_catalog"].contains(project)
    let database = isReserved ? [] : ["ATTACH ':memory:' AS \(project.sqlName); USE \(project.sqlName);"]
    context.confineEngine(
        setup: (database + views).joined(separator: "\n"), seconds: max(1, (deadline - .now).components.seconds + 1))
    do {
        let query = "FROM query(\(request.sql.sqlText)) LIMIT \(resultRowsMax + 1)"
        let result = try context.result(of: query, format: request.format)
        guard result.rowCount > resultRowsMax else { return result }
        if let file = result.file { Files.remove(try context.store.transferPath(file)) }
        throw HopsError(.invalid, "the result has more than \(resultRowsMax) rows", hint: "add a LIMIT")
    } catch let error as HopsError where error.code == .timedOut {
        throw .now < deadline ? error : late
    } catch let error as HopsError where error.code == .invalid {
        throw explained(error, tables: groups.map(\.tableName))
    }
}

private func explained(_ error: HopsError, tables: [String]) -> HopsError {
    // Foreign text: the messages of DuckDB.
    if error.message.containsBytes("single SELECT statement") {
        return HopsError(
            .invalid, "the online tables are read-only and take one SELECT, SHOW or DESCRIBE",
            hint: "change rows with `hops fg insert`")
    }
    let prefix = "Table with name "
    guard error.message.hasBytePrefix(prefix) else { return error }
    let name = String(error.message.dropFirst(prefix.count).prefix { $0 != " " }.filter { $0 != "\"" })
    return HopsError(
        .notFound, "the online store has no table `\(name)`",
        hint: HopsError.hint(for: name, among: tables) ?? "create a feature group with --online")
}

/// - Returns: a SELECT of the rows that are served.
private func copy(_ group: FeatureGroup, _ context: StoreContext, checkTime: () throws -> Void) throws -> String {
    let path = try context.scratchPath(".jsonl")
    var (lineBytesMax, count) = (0, 0)
    try Files.writeScratch(path) { writer in
        try scan(group, context) { row, isExpired in
            count += 1
            if count % 1000 == 0 { try checkTime() }
            guard !isExpired else { return }
            if row.json.count > lineBytesMax { lineBytesMax = row.json.count }
            try writer.write(row.json)
            try writer.write([10])
        }
    }
    // A scan of Valkey can return a key twice.
    let distinct = context.store.online is ValkeyOnlineStore ? "DISTINCT ON (\(group.primaryKey.sqlNames))" : ""
    return "SELECT \(distinct) * FROM (\(group.onlineRowsSQL(path, lineBytesMax: lineBytesMax)))"
}

/// A table that SHOW TABLES can list. A query that computes its name fails instead of finding it empty.
private func placeholder(for group: FeatureGroup) -> String {
    let columns = group.features.map { "NULL::\($0.type.sql) AS \($0.name.sqlName)" }.joined(separator: ", ")
    return "SELECT \(columns) WHERE error(\("write the name `\(group.tableName)` in the query".sqlText))"
}

private func onlineGroups(_ context: StoreContext) throws -> [FeatureGroup] {
    try context.store.list(FeatureGroup.self).filter(\.onlineEnabled)
}

private func scan(
    _ group: FeatureGroup, _ context: StoreContext, each receive: (OnlineRow, _ isExpired: Bool) throws -> Void
) throws {
    try context.syncOnline(group, waits: false)
    let oldest = group.ttlSeconds.map { Timestamp.now.microseconds - $0 * 1_000_000 } ?? .min
    try context.store.online.scan(group) { try receive($0, $0.eventTime < oldest) }
}

extension FeatureGroup {
    fileprivate var tableName: String { "\(name)_\(version)" }
}
