// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// Reads a sample of keys from both stores at the same time and compares the values. It also looks for values from
/// after the label's time in a sample of training rows.
func verify(_ request: VerifyRequest, _ context: StoreContext) throws -> VerifyReply {
    let view = try context.store.oldest(FeatureView.self, request.reference)
    let limit = request.limit ?? 1000
    guard (1...entriesMax).contains(limit) else {
        throw HopsError(.invalid, "the number of keys must be between 1 and \(entriesMax)")
    }
    let plan = try context.store.plan(of: view, withLabels: false)
    let check = Verification(
        view: view, plan: plan, limit: limit, sources: try context.currentRows(of: plan.tables, compacting: false),
        context: context)
    let training = try check.trainingSample()
    let entries = try check.entries(request, training: training.path)
    var reply = try check.compare(entries, tdVersion: request.tdVersion)
    (reply.numTrainingRows, reply.leaks) = (training.rows, training.leaks)
    let faults = try [plan.ttlFault, context.store.leak(in: plan)].compactMap { $0?.message }
    reply.warnings = (context.warnings + faults + reply.warnings).withoutDuplicates
    return reply
}

private struct Verification {
    private static let differencesMax = 20
    private static let (entryColumn, timeColumn) = ("_hops_entry", "_hops_now")
    private struct SampleIsFull: Error {}

    let view: FeatureView
    let plan: JoinPlan
    let limit: Int
    let sources: [TableRows]
    let context: StoreContext
    let runner = JoinRunner(spark: nil)

    /// The keys that an application gives. If the first group is not online, they include its join columns.
    private var keys: [PlanColumn] {
        let (open, joined) = (plan.tables.indices.flatMap(plan.openKeys), plan.steps.flatMap { $0.keys.map(\.left) })
        let keys = plan.servingKeys.filter { key in
            guard key.source.table == 0, !plan.tables[0].onlineEnabled else { return open.contains(key.source) }
            return joined.contains(key.source) || !plan.isEventTime(key.source)
        }
        return keys.filter { !requested.contains($0.field) }
    }

    private var requested: [Field] { view.requestValues ?? [] }

    /// Runs the joins for some rows of the first group.
    /// - Returns: a file with their keys and stored request values.
    func trainingSample() throws -> (path: String, rows: Int64, leaks: [VerifyReply.Leak]) {
        var sample = plan
        sample.columns = keys + plan.columns.filter { requested.contains($0.field) }
        var clocks: [(leak: VerifyReply.Leak, sql: String)] = []
        for (table, group) in plan.tables.enumerated() where table == 0 || plan.steps[table - 1].match != .window {
            for var clock in try context.store.clocks(of: group) {
                var column = plan.column(ColumnSource(table, clock.feature))
                column.name = "_hops_clock_\(clocks.count)"
                sample.columns.append(column)
                (clock.group.features, clock.group.eventTime) = ([Feature(column.name, column.type)], column.name)
                let leak = VerifyReply.Leak(featureGroup: group.reference, feature: clock.feature, numRows: 0)
                clocks.append((leak, clock.group.eventMicrosecondsSQL() ?? "0"))
            }
        }
        if sample.columns.isEmpty { sample.columns = [plan.column(ColumnSource(0, plan.tables[0].primaryKey[0]))] }
        let base = plan.tables[0]
        let some =
            "SELECT * FROM (\(try context.relation(of: base))) ORDER BY hash(\(base.identity.sqlNames)) LIMIT \(limit)"
        let tables = [TableRows.file(try context.saveScratch(some).path)] + sources.dropFirst()
        let saved = try context.saveScratch(runner.rows(of: sample, from: tables, at: .now, engine: nil, in: context))
        guard base.eventTime != nil else {
            if !clocks.isEmpty || plan.steps.contains(where: { $0.match == .window }) {
                context.warn("`\(base.name)` has no event time, so only a table of entities gives labels a time")
            }
            return (saved.path, 0, [])
        }
        let counts = clocks.map { "count(*) FILTER (\($0.sql) > \(clocks[0].sql))" }.joined(separator: ", ")
        let late = try context.engine.run("SELECT [\(counts)] AS n FROM \(Engine.parquet([saved.path]))").first?["n"]
        for (index, count) in (late?.list ?? []).enumerated() { clocks[index].leak.numRows = count.integer ?? 0 }
        return (saved.path, saved.rows, clocks.map(\.leak).filter { $0.numRows > 0 })
    }

    /// A query for the entries to compare, with their columns.
    func entries(_ request: VerifyRequest, training: String) throws -> (fields: [Field], sql: String) {
        let known = (plan.servingKeys.map(\.field) + requested).withoutDuplicates
        var given = try request.entities.map { file in
            let table = try readTable(file, fields: known, options: request.inputOptions, in: context)
            return (fields: table.fields, path: table.path)
        }
        if given == nil, !view.unstoredValues.isEmpty,
            let dataset = try context.store.datasets(of: view).last(where: { $0.entities != nil })
        {
            given = (dataset.entities?.columns ?? [], context.store.directory(of: dataset) + "/" + EntityTable.fileName)
        }
        let fields = given.map { $0.fields.filter(known.contains) } ?? keys.map(\.field) + requested
        guard !fields.isEmpty else {
            throw HopsError(
                .invalid, "the entities have no key of feature view \(view.reference)",
                hint: "its keys are: " + known.map(\.name).joined(separator: ", "))
        }
        let cells = fields.map { field in
            given == nil && view.unstoredValues.contains(field)
                ? "NULL::\(field.type.sql) AS \(field.name.sqlName)" : field.name.sqlName
        }
        let conditions = ["true"] + fields.filter { !requested.contains($0) }.map { $0.name.sqlName + " IS NOT NULL" }
        var sql = """
            SELECT DISTINCT \(cells.joined(separator: ", ")) FROM \(Engine.parquet([given?.path ?? training]))
            WHERE \(conditions.joined(separator: " AND ")) ORDER BY ALL LIMIT \(limit)
            """
        if given == nil, let online = try onlineKeys(fields) { sql = "(\(sql)) UNION (\(online)) ORDER BY ALL" }
        // An entry that names a future row gets it online, but no training row at the present time has it.
        let base = plan.tables[0]
        if base.entityKey != base.primaryKey, fields.contains(where: { $0.name == base.eventTime }),
            let time = base.eventMicrosecondsSQL()
        {
            sql = "SELECT * FROM (\(sql)) WHERE \(time) <= \(Timestamp.now.microseconds) ORDER BY ALL"
        }
        return (fields, sql)
    }

    /// A query for some keys of the online store, which the offline store may lack.
    private func onlineKeys(_ fields: [Field]) throws -> String? {
        let base = plan.tables[0]
        let places = fields.compactMap(base.fields.firstIndex)
        guard base.onlineEnabled, places.count == fields.count, !fields.contains(where: \.type.isNested),
            keys.allSatisfy({ $0.source.table == 0 })
        else { return nil }
        try context.syncOnline(base)
        var rows: [String] = []
        do {
            try context.store.online.scan(base) { row in
                let values = try row.values(in: base)
                let cells = zip(places, fields).map { place, field in
                    "\(values[place].isNull ? "NULL" : values[place].plainText.sqlText)::\(field.type.sql)"
                }
                rows.append("(\(cells.joined(separator: ", ")))")
                if rows.count >= limit { throw SampleIsFull() }
            }
        } catch is SampleIsFull {}
        return rows.isEmpty ? nil : "VALUES " + rows.joined(separator: ", ")
    }

    func compare(_ entries: (fields: [Field], sql: String), tdVersion: Int?) throws -> VerifyReply {
        let lookup = try OnlineLookup(view, tdVersion: tdVersion, keys: entries.fields.map(\.name), in: context.store)
        let saved = Engine.parquet([try context.saveScratch(entries.sql).path])
        let given = try context.engine.query("FROM \(saved)").rows
        let (time, sources, online) = try readOnline(given, with: lookup)
        var reply = VerifyReply(time: time, numEntries: given.count, numFound: online.count { $0.match == .found })
        reply.warnings = lookup.warnings + (reply.numFound > 0 ? [] : ["no key has features online"])
        guard !given.isEmpty else { return reply }

        let numbered = try context.saveScratch(
            "SELECT *, row_number() OVER () - 1 AS \(Self.entryColumn), \(time.sql) AS \(Self.timeColumn) FROM \(saved)"
        )
        let table = EntityTable(
            columns: entries.fields + [Field(Self.entryColumn, .bigint), Field(Self.timeColumn, .timestamp)],
            timeColumn: Self.timeColumn, numRows: numbered.rows)
        let read = try OfflineRead(view, plan: plan, entities: table)
        let joined = try read.rows(
            from: sources, entitiesPath: numbered.path, at: time, engine: nil, with: runner, in: context)
        let rows = "SELECT * FROM \(Engine.parquet([try context.saveScratch(read.query.sql(over: joined)).path]))"
        var different: Set<Int> = []
        func report(_ entry: Int, _ feature: String?, online: Value, offline: Value) {
            guard different.insert(entry).inserted, different.count <= Self.differencesMax else { return }
            reply.differences.append(
                .init(entry: entries.fields.object(given[entry]), feature: feature, online: online, offline: offline))
        }
        /// Returns the entries that the query has.
        func compare(_ query: String, with vectors: [OnlineLookup.Vector], _ fields: [Field]) throws -> Set<Int> {
            var seen: Set<Int> = []
            try context.engine.stream("SELECT \(Self.entryColumn), \(fields.map(\.name).sqlNames) FROM (\(query)\n)") {
                _, row in
                let entry = Int(row[0].integer ?? 0)
                seen.insert(entry)
                if vectors[entry].match == .dropped { report(entry, nil, online: .null, offline: .text("a row")) }
                for (place, field) in fields.enumerated()
                where !field.type.areEqual(vectors[entry].values[place], row[place + 1]) {
                    report(entry, field.name, online: vectors[entry].values[place], offline: row[place + 1])
                }
            }
            return seen
        }
        let seen = try compare(rows, with: online, lookup.inputs)
        for entry in online.indices where online[entry].match != .dropped && !seen.contains(entry) {
            report(entry, nil, online: .text("a row"), offline: .null)
        }
        // A Python function need not accept the nulls of the keys that a deployment rejects.
        let transformed = try lookup.transform(online, at: time)
        let served = transformed.indices.filter { [.found, .empty].contains(transformed[$0].match) }
        if !view.transformations.isEmpty, !served.isEmpty {
            let selected = "\(rows) WHERE \(Self.entryColumn) IN (\(served.map { String($0) }.joined(separator: ", ")))"
            let statistics = try context.store.statistics(of: view, datasetVersion: tdVersion).values
            _ = try compare(
                read.transform(selected, statistics: statistics, in: context), with: transformed, lookup.outputs)
        }
        reply.numDifferent = different.count
        return reply
    }

    /// Reads the online store while no commit arrives.
    /// - Returns: the time of the read, and the offline rows at that time.
    private func readOnline(_ entries: [[Value]], with lookup: OnlineLookup) throws -> (
        Timestamp, [TableRows], [OnlineLookup.Vector]
    ) {
        for _ in 0..<10 {
            let heads = try plan.tables.map { try context.store.head(of: $0) }
            for group in plan.tables where group.onlineEnabled { try context.syncOnline(group) }
            for window in try context.store.windowTables(of: view) { try window.sync(in: context) }
            let time = Timestamp.now
            let vectors = try lookup.read(entries, at: time, in: context)
            guard try heads == plan.tables.map({ try context.store.head(of: $0) }) else { continue }
            return (
                time, heads.indices.map { plan.tables[$0].type == .external ? sources[$0] : .commit(heads[$0]) },
                vectors
            )
        }
        throw HopsError(
            .conflict, "other writers keep changing the groups of \(view.reference)",
            hint: "try again later, or compare fewer keys with --n")
    }
}

extension FeatureType {
    /// Two libraries can round a logarithm differently, so the last digits of a double may differ.
    fileprivate func areEqual(_ left: Value, _ right: Value) -> Bool {
        switch (self, left, right) {
        case (_, .null, _), (_, _, .null): return left == right
        case (.array(let element), .list(let first), .list(let second)):
            return first.count == second.count && zip(first, second).allSatisfy { element.areEqual($0, $1) }
        case (.structure(let fields), _, _):
            return fields.allSatisfy { $0.type.areEqual(left[$0.name] ?? .null, right[$0.name] ?? .null) }
        case (.float, _, _), (.double, _, _):
            guard let first = left.double, let second = right.double else { return false }
            return first == second || (first.isNaN && second.isNaN)
                || (first.isFinite && abs(first - second) <= abs(first) * 1e-14)
        default: return (keyText(left) ?? left.json).utf8.elementsEqual((keyText(right) ?? right.json).utf8)
        }
    }
}
