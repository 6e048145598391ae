// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel

/// The newest row of one primary key.
public struct OnlineRow: Sendable {
    public var key: String
    /// Microseconds; zero in a group without an event time.
    public var eventTime: Int64
    /// Orders rows with equal event times: twice the commit ID, plus one for an online-only row written after it.
    public var sequence: Int64
    /// A JSON object with all features, as the engine prints it.
    public var json: [UInt8]

    public init(key: String, eventTime: Int64, sequence: Int64, json: [UInt8]) {
        (self.key, self.eventTime, self.sequence, self.json) = (key, eventTime, sequence, json)
    }

    public var isOnlineOnly: Bool { sequence % 2 == 1 }
    /// A row without JSON removes the stored row if that has the same event time and a lower sequence.
    public var isRemoval: Bool { json.isEmpty }

    /// Canonical values, in the order of the features.
    public func values(in group: FeatureGroup) throws -> [Value] { try Self.values(of: Value(json: json), in: group) }

    fileprivate static func values(of object: Value, in group: FeatureGroup) -> [Value] {
        var members: [String: Value] = [:]
        for member in object.members ?? [] { members[member.name] = member.value }
        return group.features.map { $0.type.canonical(members[$0.name] ?? .null) }
    }
}

/// A key-value store for the newest rows. Implementations must be safe for several threads and processes.
public protocol OnlineStore: Sendable {
    /// The newest commit that was loaded completely, or zero.
    func lastCommit(of group: FeatureGroup) throws -> Int64
    /// Stores each row unless the stored one has a greater `(eventTime, sequence)`. Then records `commit`.
    /// Removals come before all other rows.
    /// - Parameters:
    ///   - commit: nil for online-only rows.
    ///   - replacing: also removes the earlier rows, except for online-only ones.
    func load(_ group: FeatureGroup, commit: Int64?, replacing: Bool, rows: ((OnlineRow) throws -> Void) throws -> Void)
        throws
    /// Reads rows together with `lastCommit`, which is nil if nothing was loaded.
    func readWithCommit(_ group: FeatureGroup, keys: [String]) throws -> (commit: Int64?, rows: [OnlineRow?])
    func scan(_ group: FeatureGroup, each receive: (OnlineRow) throws -> Void) throws
    func drop(_ group: FeatureGroup) throws
}

extension OnlineStore {
    public func read(_ group: FeatureGroup, keys: [String]) throws -> [OnlineRow?] {
        try readWithCommit(group, keys: keys).rows
    }
}

extension FeatureGroup {
    /// The key in the online store: a JSON list of `FeatureType.keyText`.
    /// - Parameter values: one for each feature of `primaryKey`. Text is converted to the feature's type.
    public func onlineKey(_ values: [Value]) throws -> String { try Self.onlineKey(values, features.filter(\.primary)) }

    fileprivate static func onlineKey(_ values: some Sequence<Value>, _ keys: [Feature]) throws -> String {
        let parts = try zip(keys, values).map { feature, value in
            guard let text = feature.type.keyText(value) else {
                throw HopsError(
                    .invalid, "`\(value.plainText)` is not a valid \(feature.type) for the key `\(feature.name)`")
            }
            return Value.text(text)
        }
        return Value.list(parts).json
    }

    /// A query for a file that has the JSON of an online row on each line.
    public func onlineRowsSQL(_ path: String, lineBytesMax: Int) -> String {
        // As text, decimals keep all their digits.
        let stored = features.map { "\($0.name.sqlName): \(($0.type.isNested ? $0.type : .string).sql.sqlText)" }
        let columns = features.map { "\($0.name.sqlName)::\($0.type.sql) AS \($0.name.sqlName)" }
        return """
            SELECT \(columns.joined(separator: ", ")) FROM read_json(\(path.sqlText), format = 'newline_delimited',
                records = true, hive_partitioning = false, columns = {\(stored.joined(separator: ", "))},
                maximum_object_size = \(max(lineBytesMax * 2, 1 << 20)))
            """
    }

    /// The `ORDER BY` terms that put the newest row of a key first. Offline reads must use the same order.
    public var newestFirstSQL: String {
        // Different counts of nanoseconds can be the same microsecond, so the event time itself comes last.
        let last = partitionKey + [eventTime].compactMap { $0 }
        let columns = [eventMicrosecondsSQL(), commitColumn].compactMap { $0 } + last.map(\.sqlName)
        return columns.map { $0 + " DESC" }.joined(separator: ", ")
    }
}

extension StoreContext {
    /// Reads the rows that are valid at a time. It starts the engine only if the online store is behind.
    /// - Parameters:
    ///   - keys: from `FeatureGroup.onlineKey`.
    ///   - head: the newest commit of the group.
    ///   - includesFuture: reads the row with the greatest event time, even if that is after `time`.
    /// - Returns: for each key the values of all features, or nil if the key is unknown or its row is older than the TTL.
    public func onlineRows(
        of group: FeatureGroup, keys: [String], head: Int64, at time: Timestamp, includesFuture: Bool
    ) throws
        -> [[Value]?]
    {
        var (loaded, rows) = try store.online.readWithCommit(group, keys: keys)
        if loaded ?? 0 != head {
            try syncOnline(group, waits: false)
            rows = try store.online.read(group, keys: keys)
        }
        let oldest = group.ttlSeconds.map { time.microseconds - $0 * 1_000_000 } ?? .min
        return try versions(of: rows, in: group, keys: keys, at: includesFuture ? .max : time.microseconds).map {
            version in
            guard case .row(let eventTime, let object) = version, eventTime >= oldest else { return nil }
            return OnlineRow.values(of: object, in: group)
        }
    }

    /// Loads the commits that the online store lacks.
    /// - Parameters:
    ///   - waits: false returns immediately if another operation is updating this group, unless it has no rows yet.
    ///   - fromStart: loads all rows again.
    /// - Returns: the number of keys that were written.
    @discardableResult
    public func syncOnline(_ group: FeatureGroup, waits: Bool = true, fromStart: Bool = false) throws -> Int64 {
        guard group.onlineEnabled else {
            throw HopsError(.invalid, "feature group `\(group.name)` is not online", hint: "create it with --online")
        }
        let loaded = try store.online.lastCommit(of: group)
        guard try fromStart || loaded != store.head(of: group), try ensureReaderLock(waits: waits || loaded == 0),
            let lock = try Files.lock(store.directory(of: group), waits: waits || loaded == 0)
        else { return 0 }
        defer { withExtendedLifetime(lock) {} }
        let (last, head) = try (store.online.lastCommit(of: group), store.head(of: group))
        guard fromStart || last != head else { return 0 }
        // The newest commits can have features that were added after the caller read the group.
        let group = try store.current(group)
        // The online store is ahead if the catalog was restored from a backup.
        let (removals, isExact) = try removals(from: group, after: last, upTo: head)
        let files = try files(of: group, after: fromStart || last > head || !isExact ? 0 : last, upTo: head)
        var rows = Self.resolve(files, of: group)
        if let removals, !files.isComplete {
            // An older row of a key can become its newest.
            rows = """
                (\(rows)) UNION ALL SELECT * FROM (\(try relation(of: group, asOf: head, withCommit: true)))
                SEMI JOIN (\(removals)) USING (\(group.primaryKey.sqlNames))
                """
        }
        let now = Timestamp.now.microseconds
        if !files.isComplete { rows = try addingHistory(to: rows, of: group, at: head, now: now) }
        let count = try load(
            rows, removing: removals, into: group, commit: head, after: files.isComplete ? nil : last, now: now)
        try store.extensions.syncWindows?(group, fromStart, self)
        return count
    }

    /// A query for the online-only rows, with the types of the features. Nil if there are none.
    public func onlineOnlyRows(of group: FeatureGroup) throws -> String? {
        guard group.onlineEnabled, hasOnlineOnlyRows(group) else { return nil }
        try syncOnline(group)
        let path = try scratchPath(".jsonl")
        var lineBytesMax = 0
        try Files.writeScratch(path) { writer in
            try store.online.scan(group) { row in
                guard row.isOnlineOnly else { return }
                lineBytesMax = max(lineBytesMax, row.json.count)
                try writer.write(row.json + [10])
            }
        }
        return lineBytesMax > 0 ? group.onlineRowsSQL(path, lineBytesMax: lineBytesMax) : nil
    }

    /// Writes rows to the online store alone. Hold `lockOnlineOnlyRows`, which may be shared.
    public func writeOnlineOnly(_ batch: Batch, to group: FeatureGroup) throws {
        try syncOnline(group)
        let rows =
            "SELECT *, \(try store.head(of: group))::BIGINT AS \(commitColumn) FROM \(Engine.parquet([batch.path]))"
        if !hasOnlineOnlyRows(group) { try Files.write(store.directory(of: group) + "/online-only") { _ in } }
        _ = try load(rows, removing: nil, into: group, commit: nil, after: nil, now: .max)
    }

    /// Whether rows were ever written to the online store alone. If not, callers need not scan it for such rows.
    public func hasOnlineOnlyRows(_ group: FeatureGroup) -> Bool {
        Files.exists(store.directory(of: group) + "/online-only")
    }

    /// Keeps other operations from writing online-only rows while the result lives.
    public func lockOnlineOnlyRows(of group: FeatureGroup, shared: Bool = false) throws -> AnyObject? {
        try ensureReaderLock()
        let path = store.directory(of: group) + "/online-only.lock"
        try Files.ensureDirectory(path)
        return try Files.lock(path, shared: shared)
    }

    /// - Parameters:
    ///   - removals: a query for the identities of deleted rows, with `commitColumn`.
    ///   - base: the commit that the rows continue. Without one, committed rows replace all earlier ones.
    ///   - now: rows after this time are future rows.
    /// - Returns: the number of keys.
    private func load(
        _ rows: String, removing removals: String?, into group: FeatureGroup, commit: Int64?, after base: Int64?,
        now: Int64
    ) throws -> Int64 {
        let keys = group.features.filter(\.primary)
        let cells = (keys + group.features.filter { !$0.primary }).map {
            "\($0.name.sqlName)::\(Self.withTextDecimals($0.type).sql) AS \($0.name.sqlName)"
        }
        let columns = cells.joined(separator: ", ")
        let time = group.eventMicrosecondsSQL() ?? "0"
        var query = "SELECT * FROM (\(rows))"
        var order = "\(keys[0].name.sqlName)::VARCHAR"
        if group.identity != group.primaryKey {
            var key = group.primaryKey.sqlNames
            if group.eventTime != nil {
                // Each key keeps its newest past row and one row for each future time.
                // The window function is several times faster if it only has to break ties.
                query = """
                    SELECT * FROM (SELECT *, \(time) AS _hops_latest FROM (\(rows)))
                    SEMI JOIN (SELECT \(key), max(\(time)) AS _hops_latest FROM (\(rows))
                        GROUP BY \(key), greatest(\(time), \(now)))
                    USING (\(key), _hops_latest)
                    """
                key += ", _hops_latest"
                order += ", " + key
            }
            query += " QUALIFY row_number() OVER (PARTITION BY \(key) ORDER BY \(group.newestFirstSQL)) = 1"
        }
        // The rows go through a file, so that the online store is not locked while the engine works.
        // Only the first members of a line are parsed. They are sorted because SQLite appends faster than it inserts.
        let path = try scratchPath(".json")
        try engine.run(
            """
            COPY (SELECT \(time) AS _hops_time, \(commitColumn) * 2 + \(commit == nil ? 1 : 0) AS _hops_sequence,
                \(columns) FROM (\(query)) ORDER BY \(order)) TO \(path.sqlText) (FORMAT json)
            """)
        let removalsPath = try removals.map { removals in
            let path = try scratchPath(".json")
            try engine.run(
                """
                COPY (SELECT coalesce(\(time), 0) AS _hops_time, \(commitColumn) * 2 AS _hops_sequence,
                    \(cells.prefix(keys.count).joined(separator: ", ")) FROM (\(removals))) TO \(path.sqlText) (FORMAT json)
                """)
            return path
        }
        var count: Int64 = 0
        try store.online.load(group, commit: commit, replacing: commit != nil && base == nil) { put in
            if let base, try store.online.lastCommit(of: group) != base {
                throw HopsError(.failed, "the online store lost rows of `\(group.name)`", hint: "try again")
            }
            var merger = FutureRowMerger(now: now)
            func add(_ row: OnlineRow?) throws {
                guard let merged = merger.next(row) else { return }
                count += 1
                try put(merged)
            }
            for file in [removalsPath, path].compactMap({ $0 }) {
                var splitter = LineSplitter()
                let isRemoval = file != path
                try Files.read(file, removing: true) { chunk in
                    try splitter.feed(chunk) { line in
                        var row = try Self.onlineRow(line, keys: keys)
                        guard isRemoval else { return try add(row) }
                        row.json = []
                        try put(row)
                    }
                }
            }
            try add(nil)
            if merger.hasFutureRows, !Files.exists(futureRowsPath(of: group)) {
                try Files.write(futureRowsPath(of: group)) { _ in }
            }
        }
        return count
    }

    /// DuckDB writes a decimal to a JSON file as a double, which loses digits.
    private static func withTextDecimals(_ type: FeatureType) -> FeatureType {
        switch type {
        case .decimal: .string
        case .array(let element): .array(withTextDecimals(element))
        case .structure(let fields): .structure(fields.map { Field($0.name, withTextDecimals($0.type)) })
        default: type
        }
    }

    private static func onlineRow(_ line: [UInt8], keys: [Feature]) throws -> OnlineRow {
        let values = try (Value(json: line, leadingMembers: 2 + keys.count).members ?? []).map { $0.value }
        guard values.count > 2, let time = values[0].integer, let sequence = values[1].integer else {
            throw HopsError(.failed, "DuckDB printed an unexpected row")
        }
        let prefix = #"{"_hops_time":\#(time),"_hops_sequence":\#(sequence)"#.utf8.count
        var json = Array(line[prefix...])
        json[0] = UInt8(ascii: "{")
        return OnlineRow(
            key: try FeatureGroup.onlineKey(values[2...], keys), eventTime: time, sequence: sequence, json: json)
    }
}
