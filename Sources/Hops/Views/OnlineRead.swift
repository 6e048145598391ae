// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsStorage

private let entriesMax = 10000

/// Reads feature vectors from the online store. Plans stay in memory until the catalog changes.
func readVectors(_ request: VectorsRequest, _ context: StoreContext) throws -> VectorsReply {
    guard (1...entriesMax).contains(request.entries.count) else {
        throw HopsError(.invalid, "give between 1 and \(entriesMax) entries", hint: "add --entry KEY=VALUE")
    }
    // Entries can give different keys, and each list of keys has its own plan.
    var batches: [[String]: [(index: Int, values: [Value])]] = [:]
    for (index, entry) in request.entries.enumerated() {
        guard let members = entry.members else { throw HopsError(.invalid, "each entry must be an object") }
        batches[members.map(\.name), default: []].append((index, members.map(\.value)))
    }
    var reply = VectorsReply(rows: Array(repeating: .null, count: request.entries.count), missing: [])
    for (keys, entries) in batches {
        let versions = [request.version, request.tdVersion].map { $0.map { String($0) } ?? "" }
        let cacheKey = Value.list((["vectors", request.name] + versions + keys).map(Value.text)).json
        let lookup = try context.store.cached(cacheKey) { try OnlineLookup(request, keys: keys, in: context.store) }
        for (entry, vector) in zip(entries, try lookup.read(entries.map(\.values), in: context)) {
            reply.rows[entry.index] = vector.row
            if !vector.isFound { reply.missing.append(entry.index) }
        }
    }
    reply.missing.sort()
    return reply
}

/// Runs the plan for a table of entities with key lookups instead of the engine.
private struct OnlineLookup: Sendable {
    /// A feature, by the indexes of its table and of its place in that table.
    private struct Cell { var table: Int, feature: Int }

    private struct Step {
        var table: Int
        var isInner: Bool
        /// For each feature of the primary key, the cell with its value.
        var key: [(cell: Cell, type: FeatureType)]
        /// Further features that must equal a cell.
        var checks: [(cell: Cell, type: FeatureType, feature: Int)]
    }

    private let keys: [Field]
    private let tables: [FeatureGroup]
    private var steps: [Step] = []
    private let cells: [Cell]
    private let names: [String]
    private let transformer: OnlineTransformer

    init(_ request: VectorsRequest, keys names: [String], in store: FeatureStore) throws {
        let view = try store.oldest(FeatureView.self, Reference(request.name, version: request.version))
        let viewPlan = try store.plan(of: view, withLabels: false)
        keys = try Self.fields(names, among: viewPlan.servingKeys, of: view)
        let plan = try viewPlan.lookingUp(keys, time: nil)
        tables = plan.tables
        func cell(_ source: ColumnSource) -> Cell {
            let index = plan.tables[source.table].features.firstIndex { $0.name == source.feature }
            return Cell(table: source.table, feature: index ?? 0)
        }
        let columns = plan.columns.filter { column in viewPlan.columns.contains { $0.name == column.name } }
        cells = columns.map { cell($0.source) }
        self.names = columns.map(\.name)
        transformer = try view.transformations.online(
            fields: columns.map(\.field), statistics: store.statistics(of: view, datasetVersion: request.tdVersion),
            in: store)
        // A group that adds nothing is skipped, so a group of keys and labels does not have to be online.
        var needed = Set(cells.map(\.table))
        for (index, step) in plan.steps.enumerated().reversed() where step.kind == .inner || needed.contains(index + 1)
        {
            try Self.requireOnline(plan, step: index)
            needed.formUnion(step.keys.map(\.left.table))
            var lookup = Step(table: index + 1, isInner: step.kind == .inner, key: [], checks: [])
            for (place, feature) in tables[index + 1].features.enumerated() {
                guard let left = step.keys.first(where: { $0.right == feature.name }).map({ cell($0.left) }) else {
                    continue
                }
                if feature.primary {
                    lookup.key.append((left, feature.type))
                } else {
                    lookup.checks.append((left, feature.type, place))
                }
            }
            steps.insert(lookup, at: 0)
        }
        if steps.isEmpty { try Self.requireOnline(plan, step: 0) }
    }

    func read(_ entries: [[Value]], in context: StoreContext) throws -> [(row: Value, isFound: Bool)] {
        // For each entry and table, the values of the row that was found.
        var found: [[[Value]?]] = try entries.map { entry in
            [[.null] + (try zip(keys, entry).map(Self.keyValue))] + Array(repeating: nil, count: tables.count - 1)
        }
        var isDropped = Array(repeating: false, count: entries.count)
        func value(_ cell: Cell, _ entry: Int) -> Value { found[entry][cell.table]?[cell.feature] ?? .null }
        for step in steps {
            var (indexes, onlineKeys) = ([Int](), [String]())
            for entry in entries.indices {
                let parts = step.key.compactMap { $0.type.keyText(value($0.cell, entry)).map(Value.text) }
                guard parts.count == step.key.count else { continue }
                indexes.append(entry)
                onlineKeys.append(try tables[step.table].onlineKey(step.key.map { value($0.cell, entry) }))
            }
            for (entry, row) in zip(indexes, try context.onlineRows(of: tables[step.table], keys: onlineKeys)) {
                let matches = step.checks.allSatisfy { check in
                    let left = check.type.keyText(value(check.cell, entry))
                    return left != nil && left == check.type.keyText(row?[check.feature] ?? .null)
                }
                if matches { found[entry][step.table] = row }
            }
            for entry in entries.indices where step.isInner && found[entry][step.table] == nil {
                isDropped[entry] = true
            }
        }
        // The offline read has no row for a failed INNER join, so no feature is served for it either.
        let rows = entries.indices.map { entry in
            cells.map { isDropped[entry] && $0.table > 0 ? .null : value($0, entry) }
        }
        let isFound = entries.indices.map { entry in
            !isDropped[entry] && (steps.isEmpty || found[entry].dropFirst().contains { $0 != nil })
        }
        return zip(try transform(rows, isFound: isFound), isFound).map { (transformer.fields.object($0), $1) }
    }

    /// A Python function may fail on the nulls of an unknown key. The outputs for such keys are then null.
    private func transform(_ rows: [[Value]], isFound: [Bool]) throws -> [[Value]] {
        do { return try transformer.apply(rows: rows) } catch let error as HopsError {
            guard error.code == .invalid, isFound.contains(false) else { throw error }
        }
        var known = try transformer.apply(rows: rows.indices.filter { isFound[$0] }.map { rows[$0] })[...]
        let places = transformer.fields.map { names.firstIndex(of: $0.name) }
        return zip(rows, isFound).map { row, isFound in
            isFound ? known.removeFirst() : places.map { $0.map { row[$0] } ?? .null }
        }
    }

    private static func fields(_ names: [String], among known: [PlanColumn], of view: FeatureView) throws -> [Field] {
        var fields: [Field] = []
        for name in names.map(Name.folded) {
            guard let key = known.first(where: { $0.name == name }) else {
                throw HopsError(
                    .invalid, "`\(name)` is not a key of feature view \(view.reference)",
                    hint: HopsError.hint(for: name, among: known.map(\.name)))
            }
            guard !fields.contains(key.field) else { throw HopsError(.invalid, "an entry has the key `\(name)` twice") }
            fields.append(key.field)
        }
        return fields
    }

    private static func requireOnline(_ plan: JoinPlan, step index: Int) throws {
        let group = plan.tables[index + 1]
        let open = plan.openKeys(index + 1).map { plan.column($0).name }
        guard open.isEmpty else {
            throw HopsError(
                .invalid, "the entry lacks the key `\(open[0])` of feature group `\(group.name)`",
                hint: "add " + open.map { "\($0)=VALUE" }.joined(separator: ",") + " to the entry")
        }
        guard group.onlineEnabled else {
            let features = plan.columns.filter { $0.source.table == index + 1 }.prefix(5).map { "`\($0.name)`" }
            throw HopsError(
                .invalid,
                "feature group `\(group.name)` is not online"
                    + (features.isEmpty ? "" : ", but the view needs its " + features.joined(separator: ", ")),
                hint: "create the group with --online, or use `hops fv read`"
                    + (features.isEmpty ? "" : "; list columns that only training needs in --labels"))
        }
        // Offline, such a join can find an older row, which the online store no longer has.
        let other = plan.steps[index].keys.first { !group.primaryKey.contains($0.right) }
        if let other, group.identity != group.primaryKey {
            throw HopsError(
                .invalid,
                "cannot read `\(group.name)` online: the join column `\(other.right)` is not in its primary key",
                hint: "join on the primary key alone, or use `hops fv read`")
        }
    }

    /// DuckDB writes quotes, backslashes and all but printable ASCII as `\xFF`, and no other byte.
    private static func binaryText(_ text: String) -> String {
        var (rest, result) = (Array(text.utf8)[...], "")
        while var byte = rest.popFirst() {
            if byte == 92, rest.count >= 3, rest.first == 120,
                let escaped = UInt8(String(decoding: rest.dropFirst().prefix(2), as: UTF8.self), radix: 16)
            {
                (byte, rest) = (escaped, rest.dropFirst(3))
            }
            let isPlain = (32...126).contains(byte) && !"\\'\"".utf8.contains(byte)
            let hex = (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
            result += isPlain ? String(Unicode.Scalar(byte)) : "\\x" + hex
        }
        return result
    }

    /// A key in the form in which the offline store returns it.
    private static func keyValue(_ key: Field, _ given: Value) throws -> Value {
        let isText = key.type == .string || key.type == .binary
        guard given.list == nil, given.members == nil, !given.isNull,
            let text = key.type.keyText(isText ? given : .text(given.plainText.trimmed))
        else {
            throw HopsError(
                .invalid, "`\(given.plainText.prefix(200))` is not a valid \(key.type) for the key `\(key.name)`")
        }
        switch key.type {
        case .string: return .text(text)
        case .binary: return .text(binaryText(text))
        case .boolean: return .bool(text == "true")
        case .date, .timestamp:
            let microseconds = Int64(text) ?? 0
            var spelled = Timestamp(microseconds: microseconds).description.dropLast().map { $0 == "T" ? " " : $0 }
            while spelled.count > 19, spelled.last == "0" { spelled.removeLast() }
            return .text(
                String(key.type == .date && microseconds % 86_400_000_000 == 0 ? Array(spelled[..<10]) : spelled))
        default: return key.type.canonical(Double(text)?.isFinite == true ? .number(text) : .text(text))
        }
    }
}
