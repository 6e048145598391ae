// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
public import HopsStorage

/// The recent events of a window in the online store, with one row for each key. A read aggregates the events of its
/// own period, so the values follow the clock without a job that refreshes them.
///
/// A row is a JSON list of events. Each event is a list of texts: its time in microseconds, and then `inputs`.
/// If the window has the function `last`, the events are sorted.
struct WindowTable: Sendable {
    private static let eventsMax = 1_000_000
    /// Events stay this much longer than the longest period, for readers whose clock is behind.
    private static let marginSeconds: Int64 = 3600

    let source: FeatureGroup
    /// The name under which the online store keeps the rows. Its primary key is the key of the window.
    let table: FeatureGroup
    private let aggregates: [Aggregate]
    private let inputs: [Field]

    init(_ view: FeatureView, step index: Int, source: FeatureGroup) throws {
        var table = source
        // No record has such an ID, and a view has fewer than 256 steps.
        (table.id, table.created, table.ttlSeconds) = (1 << 48 + view.id << 8 + Int64(index), view.created, nil)
        table.features = try view.joins[index].keys.map { try source.feature($0.right) }
        for place in table.features.indices { table.features[place].primary = true }
        (self.source, self.table, aggregates) = (source, table, view.joins[index].aggregates ?? [])
        inputs = aggregates.compactMap(\.feature).withoutDuplicates
    }

    /// - Parameter keys: from `table.onlineKey`.
    /// - Returns: for each key the aggregates, or nil if it has no event in any period.
    func read(keys: [String], at time: Timestamp, in context: StoreContext) throws -> [[Value]?] {
        try sync(waits: false, in: context)
        // Swift's strings are equal if they look the same; keys are equal if their bytes are.
        let distinct = keys.map { Array($0.utf8) }.withoutDuplicates
        let rows = try context.store.online.read(table, keys: distinct.map { String(decoding: $0, as: UTF8.self) })
        var results: [[UInt8]: [Value]] = [:]
        for case (let key, let row?) in zip(distinct, rows) { results[key] = try values(of: row, at: time) }
        return keys.map { results[Array($0.utf8)] }
    }

    /// The aggregates of a key without events.
    var emptyValues: [Value] { aggregates.map { $0.value(of: []) } }

    private func values(of row: OnlineRow, at time: Timestamp) throws -> [Value]? {
        guard let stored = try Value(json: row.json).list else {
            throw HopsError(
                .invalid, "the key \(row.key) has more than \(Self.eventsMax) rows in a window of `\(source.name)`",
                hint: "use a shorter period, or store partial sums in a feature group")
        }
        let events = stored.compactMap(\.list).map { (age: time.microseconds - ($0.first?.integer ?? 0), cells: $0) }
        var isFound = false
        let values = aggregates.map { aggregate in
            let place = aggregate.feature.flatMap(inputs.firstIndex).map { $0 + 1 } ?? 0
            let type = aggregate.function == .count ? nil : aggregate.feature?.type
            var present: [Value] = []
            for event in events where event.age > 0 && event.age <= aggregate.seconds * 1_000_000 {
                isFound = true
                let cell = event.cells[place]
                if !cell.isNull { present.append(type?.value(ofCategory: cell.plainText) ?? cell) }
            }
            return aggregate.value(of: present)
        }
        return isFound ? values : nil
    }

    /// Writes the rows of the keys whose events changed since the last load.
    /// - Parameter waits: false returns immediately if another operation is loading, unless there are no rows yet.
    func sync(waits: Bool = true, fromStart: Bool = false, in context: StoreContext) throws {
        let store = context.store
        let loaded = try store.online.lastCommit(of: table)
        guard try fromStart || loaded != store.head(of: source) else { return }
        let lockPath = store.directory(of: source) + "/windows.lock"
        try Files.ensureDirectory(lockPath)
        guard try context.ensureReaderLock(waits: waits || loaded == 0),
            let lock = try Files.lock(lockPath, waits: waits || loaded == 0)
        else { return }
        defer { withExtendedLifetime(lock) {} }
        let (last, head) = try (store.online.lastCommit(of: table), store.head(of: source))
        guard fromStart || last != head else { return }
        let continues = try store.hasOnlyInserts(source, after: last, upTo: head)
        let base = !fromStart && continues && (1..<max(head, 1)).contains(last) ? last : nil
        let path = try context.scratchPath(".json")
        try context.engine.run(
            "COPY (\(eventsSQL(at: head, after: base, in: context))) TO \(path.sqlText) (FORMAT json)")
        try store.online.load(table, commit: head, replacing: base == nil) { put in
            if let base, try store.online.lastCommit(of: table) != base {
                throw HopsError(.failed, "the online store lost rows of `\(source.name)`", hint: "try again")
            }
            try readRows(from: path) { try put(OnlineRow(key: $0, eventTime: 0, sequence: head * 2, json: $1)) }
        }
    }

    /// A query for `key` and `event`, sorted by key. A changed key that has no events left has one null event.
    private func eventsSQL(at head: Int64, after base: Int64?, in context: StoreContext) throws -> String {
        let source = try context.store.get(FeatureGroup.self, source.reference)
        let keys = table.primaryKey.sqlNames
        let seconds = (aggregates.map(\.seconds).max() ?? 0) + Self.marginSeconds
        let conditions =
            ["_hops_time >= \(Timestamp.now.microseconds - seconds * 1_000_000)"]
            + table.primaryKey.map { $0.sqlName + " IS NOT NULL" }
        func recent(_ commit: Int64) throws -> String {
            """
            SELECT *, \(source.eventMicrosecondsSQL() ?? "0") AS _hops_time
            FROM (\(try context.relation(of: source, asOf: commit, withCommit: true)))
            WHERE \(conditions.joined(separator: " AND "))
            """
        }
        var rows = "(\(try recent(head)))"
        if let base {
            // A new or corrected event has a later commit. One that moved to another key lowers the count.
            let changed = """
                SELECT \(keys) FROM (
                    SELECT \(keys), \(commitColumn), 1 AS _hops_sign FROM \(rows) UNION ALL
                    SELECT \(keys), \(commitColumn), -1 FROM (\(try recent(base))))
                GROUP BY \(keys) HAVING sum(_hops_sign) <> 0 OR max(\(commitColumn)) > \(base)
                """
            rows = "(\(changed)) LEFT JOIN \(rows) USING (\(keys))"
        }
        let cells = inputs.map { input in
            let isOnlyCounted = aggregates.allSatisfy { $0.feature != input || $0.function == .count }
            return isOnlyCounted
                ? "CASE WHEN \(input.presentSQL) IS NOT NULL THEN '' END" : "\(input.presentSQL)::VARCHAR"
        }
        let order = aggregates.contains { $0.function == .last } ? source.windowOrder : []
        let event = (["_hops_time::VARCHAR"] + cells).joined(separator: ", ")
        return """
            SELECT [\(table.primaryKey.map { $0.sqlName + "::VARCHAR" }.joined(separator: ", "))] AS _hops_key,
                CASE WHEN _hops_time IS NOT NULL THEN [\(event)] END AS _hops_event
            FROM \(rows) ORDER BY \(keys)\(order.map { ", \($0.sqlName) NULLS FIRST" }.joined())
            """
    }

    /// Collects the lines of each key. Empty JSON removes the key's row, and `null` marks one with too many events.
    private func readRows(from path: String, each receive: (_ key: String, _ json: [UInt8]) throws -> Void) throws {
        let separator = Array(#"],"_hops_event":"#.utf8)
        var (prefix, key, json, count): ([UInt8], String?, [UInt8], Int) = ([], nil, [], 0)
        func finishRow() throws {
            if let key { try receive(key, count == 0 ? [] : count > Self.eventsMax ? Array("null".utf8) : json + [93]) }
            (json, count) = ([], 0)
        }
        var splitter = LineSplitter()
        try Files.read(path, removing: true) { chunk in
            try splitter.feed(chunk) { line in
                // Only the first line of a key is parsed.
                if prefix.isEmpty || !line.starts(with: prefix) {
                    prefix = Array(line.prefix(line.firstRange(of: separator)?.upperBound ?? 0))
                    // No entry can give a key that has no text, such as an infinite date.
                    let next = try? table.onlineKey(Value(json: line, leadingMembers: 1)["_hops_key"]?.list ?? [])
                    if next.map({ Array($0.utf8) }) != key.map({ Array($0.utf8) }) { try finishRow() }
                    key = next
                }
                guard line[prefix.count] == 91, count <= Self.eventsMax else { return }
                json.append(count == 0 ? 91 : 44)
                json += line[prefix.count...].dropLast()
                count += 1
            }
        }
        try finishRow()
    }
}

extension FeatureStore {
    /// The windows of a view whose groups are online.
    func windowTables(of view: FeatureView) throws -> [WindowTable] {
        try view.joins.indices.filter { view.joins[$0].match == .window }
            .map { try WindowTable(view, step: $0, source: get(FeatureGroup.self, view.featureGroups[$0 + 1])) }
            .filter(\.source.onlineEnabled)
    }

    /// The views that have a window over a group.
    public func views(withWindowOver group: FeatureGroup) throws -> [FeatureView] {
        try list(FeatureView.self).filter { view in
            zip(view.joins, view.featureGroups.dropFirst()).contains { $0.match == .window && $1 == group.reference }
        }
    }
}

/// Updates the online rows of all windows over a group. It is the value of `StoreExtensions.syncWindows`.
public func syncWindows(over group: FeatureGroup, fromStart: Bool, in context: StoreContext) throws {
    guard group.eventTime != nil else { return }
    for view in try context.store.views(withWindowOver: group) {
        for window in try context.store.windowTables(of: view) where window.source.id == group.id {
            try window.sync(fromStart: fromStart, in: context)
        }
    }
}
