// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel
internal import HopsStorage

/// Runs the plan for a table of entities with key lookups instead of the engine.
struct OnlineLookup: Sendable {
    struct Vector {
        enum Match {
            case found
            /// No LEFT join has a row, and the first group is not online. Training data can have such a row.
            case empty
            /// No group has a row, not even the first one.
            case unknown
            /// An INNER join has no row.
            case dropped
        }

        var values: [Value]
        var match: Match
    }

    /// A feature, by the indexes of its table and of its place in that table.
    private struct Cell { var table: Int, feature: Int }

    private struct Step {
        var table: Int
        var isInner: Bool
        /// The group's newest commit. A commit changes the catalog, and the lookup is then planned again.
        var head: Int64
        /// Whether the keys name one row by its event time, which may then be in the future.
        var includesFuture = false
        var window: WindowTable?
        /// For each feature of the primary key, or of the window's key, the cell with its value.
        var key: [(cell: Cell, type: FeatureType)] = []
        /// Further features that must equal a cell.
        var checks: [(cell: Cell, type: FeatureType, feature: Int)] = []
    }

    /// The columns before the transformations.
    let inputs: [Field]
    let warnings: [String]
    var outputs: [Field] { transformer.fields }
    /// A hash of the names and types of `outputs`.
    let outputsDigest: String

    /// The keys, request values and outputs that have timestamps.
    private let timeNames: Set<String>
    private let keys: [(field: Field, isKey: Bool)]
    private let tables: [FeatureGroup]
    private let steps: [Step]
    /// The lookup of a first group that adds no feature. It only tells whether an entry is known.
    private let existence: Step?
    private let readsFirstGroup: Bool
    private let cells: [Cell]
    private let clock: ReadTime?
    private let showsReadTime: Bool
    /// The place in `inputs` of the event time, if transformations get the time of the read for it.
    private let timeInput: Int?
    private let transformer: OnlineTransformer

    init(_ view: FeatureView, tdVersion: Int?, keys names: [String], in store: FeatureStore) throws {
        let viewPlan = try store.plan(of: view, withLabels: false)
        let requested = view.requestValues ?? []
        let fields = try Self.fields(names, among: requested + viewPlan.servingKeys.map(\.field), of: view)
        if let absent = requested.first(where: { !fields.contains($0) }) {
            throw HopsError(
                .invalid, "the entry lacks the request value `\(absent.name)` of feature view \(view.reference)",
                hint: "add \(absent.name)=VALUE to the entry")
        }
        let plan = try viewPlan.lookingUp(fields, time: nil, for: view)
        let offset = plan.tables.count - viewPlan.tables.count
        func cell(_ source: ColumnSource) -> Cell {
            Cell(table: source.table, feature: plan.featureNames(of: source.table).firstIndex(of: source.feature) ?? 0)
        }
        func lookup(_ index: Int) throws -> Step {
            try Self.requireOnline(plan, step: index)
            let (step, group) = (plan.steps[index], plan.tables[index + 1])
            var result = Step(table: index + 1, isInner: step.kind == .inner, head: try store.head(of: group))
            result.includesFuture =
                index < offset ? group.entityKey != group.primaryKey : step.match == .all && group.ttlSeconds == nil
            if step.match == .window { result.window = try WindowTable(view, step: index - offset, source: group) }
            for (place, feature) in (result.window?.table ?? group).features.enumerated() {
                guard let left = step.keys.first(where: { $0.right == feature.name }).map({ cell($0.left) }) else {
                    continue
                }
                if feature.primary {
                    result.key.append((left, feature.type))
                } else {
                    result.checks.append((left, feature.type, place))
                }
            }
            return result
        }
        let inputNames = Set(view.inputFields.map(\.name))
        let columns = plan.columns.filter { inputNames.contains($0.name) }
        // A group that adds nothing is skipped, so a group of keys and labels does not have to be online.
        var (needed, steps) = (Set(columns.map(\.source.table)), [Step]())
        for (index, step) in plan.steps.enumerated().reversed() where step.kind == .inner || needed.contains(index + 1)
        {
            needed.formUnion(step.keys.map(\.left.table))
            steps.insert(try lookup(index), at: 0)
        }
        if steps.isEmpty, requested.isEmpty, offset == 1 { try Self.requireOnline(plan, step: 0) }
        readsFirstGroup = offset == 1 && needed.contains(1)
        // A request with values of its own describes a new event, which the first group need not have.
        let canCheck = offset == 1 && plan.tables[1].onlineEnabled && plan.openKeys(1).isEmpty && requested.isEmpty
        existence = canCheck && !readsFirstGroup ? try lookup(0) : nil
        (self.steps, tables, cells) = (steps, plan.tables, columns.map { cell($0.source) })
        (keys, inputs) = (fields.map { ($0, !requested.contains($0)) }, columns.map(\.field))
        clock = ReadTime(viewPlan.tables[0])
        showsReadTime = plan.carried(afterSteps: 0).contains(ColumnSource(0, ReadTime.column))
        let timeName = view.transformedTime(of: viewPlan.tables[0])?.field.name
        timeInput = fields.contains { $0.name == timeName } ? nil : columns.firstIndex { $0.name == timeName }
        let statistics = try store.statistics(of: view, datasetVersion: tdVersion)
        transformer = try view.transformations.online(fields: inputs, statistics: statistics.values, in: store)
        let description = transformer.fields.map { "\($0.name):\($0.type)" }.joined(separator: ",")
        // FNV-1a. Swift's own hashes differ between processes.
        let hash: UInt64 = description.utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        outputsDigest = String(hash, radix: 16)
        timeNames = Set((fields + transformer.fields).filter { $0.type.sql.containsBytes("TIMESTAMP") }.map(\.name))
        let outdated = try steps.flatMap { try store.outdatedWarnings(for: plan.tables[$0.table]) }
        warnings = outdated + [statistics.warning].compactMap { $0 }
    }

    /// - Parameter objects: entries or replacements.
    func truncationWarnings(for objects: [Value]) -> [String] {
        guard !timeNames.isEmpty else { return [] }
        let members = objects.lazy.flatMap { $0.members ?? [] }.filter(\.value.hasNanoseconds)
        return Set(members.map { Name.folded($0.name) }).intersection(timeNames).sorted().map {
            "`\($0)` loses its nanoseconds; drop them first, in pandas with `.dt.floor(\"us\")`"
        }
    }

    /// - Returns: the values of `inputs`.
    func read(_ entries: [[Value]], at time: Timestamp, in context: StoreContext) throws -> [Vector] {
        let readTime = showsReadTime ? clock.map { [$0.value(at: time)] } ?? [] : []
        // For each entry and table, the values of the row that was found.
        var found: [[[Value]?]] = try entries.map { entry in
            let given: [Value] = try zip(keys, entry).map { try $0.field.entryValue($1, isKey: $0.isKey) }
            return [[.null] + given + readTime] + Array(repeating: nil, count: tables.count - 1)
        }
        var matches = [Vector.Match](repeating: steps.isEmpty ? .found : .empty, count: entries.count)
        func value(_ cell: Cell, _ entry: Int) -> Value { found[entry][cell.table]?[cell.feature] ?? .null }
        func run(_ step: Step, for selected: [Int]) throws {
            let group = step.window?.table ?? tables[step.table]
            let indexes = selected.filter { entry in
                step.key.allSatisfy { $0.type.keyText(value($0.cell, entry)) != nil }
            }
            let keys = try indexes.map { entry in try group.onlineKey(step.key.map { value($0.cell, entry) }) }
            let rows =
                try step.window?.read(keys: keys, at: time, in: context)
                ?? context.onlineRows(
                    of: group, keys: keys, head: step.head, at: time, includesFuture: step.includesFuture)
            for case (let entry, let row?) in zip(indexes, rows) {
                let isEqual = step.checks.allSatisfy { check in
                    let left = check.type.keyText(value(check.cell, entry))
                    return left != nil && left == check.type.keyText(row[check.feature])
                }
                guard isEqual else { continue }
                found[entry][step.table] = row
                if matches[entry] == .empty { matches[entry] = .found }
            }
            let empty = step.window?.emptyValues
            for entry in selected where found[entry][step.table] == nil {
                found[entry][step.table] = empty
                if step.isInner { matches[entry] = .dropped }
            }
        }
        for step in steps { try run(step, for: Array(entries.indices)) }
        if let existence, matches.contains(.empty) {
            try run(existence, for: entries.indices.filter { matches[$0] == .empty })
        }
        return matches.enumerated().map { entry, match in
            // The offline read has no row for a failed INNER join, so no feature is served for it either.
            Vector(
                values: cells.map { match == .dropped && $0.table > 0 ? .null : value($0, entry) },
                match: match == .empty && (readsFirstGroup || existence != nil) ? .unknown : match)
        }
    }

    /// - Parameter replacements: for each vector, an object with values for some of `outputs`.
    /// - Returns: the values of `outputs`.
    func transform(_ vectors: [Vector], replacements: [Value]? = nil, at time: Timestamp) throws -> [Vector] {
        let replaced = try replacements?.map(replacedOutputs) ?? Array(repeating: [:], count: vectors.count)
        func inputPlace(_ output: Int) -> Int? { inputs.firstIndex { $0.name == outputs[output].name } }
        var (vectors, rows) = (vectors, vectors.map(\.values))
        for index in vectors.indices {
            if let clock, let timeInput {
                rows[index][timeInput] = clock.value(at: time, stored: rows[index][timeInput])
            }
            for (output, value) in replaced[index] {
                if let place = inputPlace(output) {
                    (rows[index][place], vectors[index].values[place]) = (value, value)
                }
            }
        }
        var results: [[Value]?]
        do { results = try transformer.apply(rows: rows, replacements: replaced) } catch let error as HopsError {
            // A Python function may fail on the nulls of a key without rows. The outputs for such keys are then null.
            let known = vectors.indices.filter { vectors[$0].match == .found }
            guard error.code == .invalid, known.count < vectors.count else { throw error }
            results = Array(repeating: nil, count: rows.count)
            let some = try transformer.apply(rows: known.map { rows[$0] }, replacements: known.map { replaced[$0] })
            for (index, row) in zip(known, some) { results[index] = row }
        }
        let timeOutput = timeInput.flatMap { outputs.firstIndex(of: inputs[$0]) }
        return zip(vectors, results).map { vector, result in
            guard var values = result else {
                return Vector(
                    values: outputs.indices.map { inputPlace($0).map { vector.values[$0] } ?? .null },
                    match: vector.match == .empty ? .unknown : vector.match)
            }
            if let timeInput, let timeOutput { values[timeOutput] = vector.values[timeInput] }
            return Vector(values: values, match: vector.match)
        }
    }

    private func replacedOutputs(_ object: Value) throws -> [Int: Value] {
        guard let members = object.members else { throw HopsError(.invalid, "each replacement must be an object") }
        var values: [Int: Value] = [:]
        for member in members {
            guard let place = outputs.firstIndex(where: { $0.name == member.name }) else {
                throw HopsError(
                    .invalid, "cannot replace `\(member.name.prefix(200))`: the feature vector has no such column",
                    hint: HopsError.hint(for: member.name, among: outputs.map(\.name)))
            }
            values[place] = try outputs[place].entryValue(member.value, isKey: false)
        }
        return values
    }

    private static func fields(_ names: [String], among known: [Field], of view: FeatureView) throws -> [Field] {
        var fields: [Field] = []
        for name in names.map(Name.folded) {
            guard let key = known.first(where: { $0.name == name }) else {
                throw HopsError(
                    .invalid, "`\(name)` is not a key or a request value of feature view \(view.reference)",
                    hint: HopsError.hint(for: name, among: known.map(\.name).withoutDuplicates))
            }
            guard !fields.contains(key) else { throw HopsError(.invalid, "an entry has the key `\(name)` twice") }
            fields.append(key)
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
        if let other, plan.steps[index].match != .window, group.identity != group.primaryKey {
            throw HopsError(
                .invalid,
                "cannot read `\(group.name)` online: the join column `\(other.right)` is not in its primary key",
                hint: "join on the primary key alone, or use `hops fv read`")
        }
    }
}
