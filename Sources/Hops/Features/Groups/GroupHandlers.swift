// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
public import HopsStorage
internal import HopsViews

public let groupHandlers: [Handler] = [
    Handler(GroupOperations.list) { _, context in try context.store.list(FeatureGroup.self).map { counted($0, context) }
    },
    Handler(GroupOperations.get) { request, context in
        counted(try context.store.get(FeatureGroup.self, request), context)
    },
    Handler(GroupOperations.create) { request, context in counted(try context.store.create(makeGroup(request)), context)
    },
    Handler(GroupOperations.delete) { try $1.store.deleteVersion(FeatureGroup.self, $0) },
    Handler(GroupOperations.update) { request, context in
        let updated = try update(request, context)
        return GroupReply(group: counted(updated, context), warnings: context.warnings)
    },
    Handler(
        GroupOperations.fill,
        jobName: { try $1.jobName("fill", for: FeatureGroup.self, $0.reference) },
        perform: fill),
    Handler(
        GroupOperations.deleteRows,
        jobName: { try $1.jobName("delete_rows", for: FeatureGroup.self, $0.reference) },
        perform: deleteRows),
    Handler(GroupOperations.preview, perform: preview),
    Handler(
        GroupOperations.insert,
        jobName: { request, store in
            let group = try target(of: request, in: store)
            return "\(group.name)_\(group.version)_offline_fg_materialization"
        },
        perform: insert),
    Handler(GroupOperations.commits) { request, context in
        try context.store.commits(of: context.store.get(FeatureGroup.self, request))
    },
    Handler(GroupOperations.compact, jobName: { try $1.jobName("compaction", for: FeatureGroup.self, $0) }) {
        request, context in
        let group = try context.store.get(FeatureGroup.self, request)
        try context.compact(group)
        return group.reference
    },
]

public let jobHandlers: [Handler] = [
    Handler(JobOperations.list) { _, context in try context.store.jobs() },
    Handler(JobOperations.runs) { try $1.store.jobRuns(name: $0.name) },
    Handler(JobOperations.status) { request, context in
        let runs = try context.store.jobRuns(name: request.name)
        if let run = runs.first(where: { $0.id == request.id ?? $0.id }) { return run }
        let names = try context.store.jobs().map(\.name)
        throw HopsError(
            .notFound, "job `\(request.name)` not found", hint: HopsError.hint(for: request.name, among: names))
    },
]

/// The count is left out if the data cannot be read, so that users can still list and inspect the group.
private func counted(_ group: FeatureGroup, _ context: StoreContext) -> FeatureGroup {
    var group = group
    if group.type != .external { group.numRows = try? context.rowCount(of: group) }
    return group
}

func makeGroup(_ request: CreateGroupRequest) throws -> FeatureGroup {
    var features = (request.features ?? []).map { Feature($0.name, $0.type) }
    if features.isEmpty {
        let time = request.eventTime.map(Name.folded)
        features = request.primaryKey.filter { Name.folded($0) != time }.map { Feature($0, .string) }
        if let time { features.append(Feature(time, .timestamp)) }
    }
    var group = try FeatureGroup(
        name: request.name, version: request.version ?? 1, features: features, primaryKey: request.primaryKey,
        eventTime: request.eventTime, partitionKey: request.partitionKey ?? [], embeddings: request.embeddings ?? [],
        online: request.onlineEnabled ?? false, ttlSeconds: request.ttlSeconds)
    group.description = request.description ?? ""
    group.timeTravelFormat = request.timeTravelFormat?.uppercased() ?? "DELTA"
    guard ["DELTA", "NONE"].contains(group.timeTravelFormat) else {
        throw HopsError(.invalid, "invalid format `\(group.timeTravelFormat)`", hint: "use DELTA or NONE")
    }
    try group.setTimeUnit(request.timeUnit)
    try group.setChecks(request.checks ?? [])
    return group
}

private func update(_ request: UpdateGroupRequest, _ context: StoreContext) throws -> FeatureGroup {
    let group = try context.store.only(FeatureGroup.self, request.reference)
    let time = Timestamp.now
    let concernsViews = request.widenFeatures ?? [] != [] || request.ttlSeconds != nil || request.onlineEnabled == true
    if !concernsViews { return try context.update(group) { try $0.apply(request, at: time) } }
    for _ in 0..<10 {
        let draft = try CatalogDraft(in: context)
        let updated = try draft.update(group, with: request)
        if try draft.publish() { return updated }
    }
    throw HopsError(.conflict, "other writers keep changing the definitions", hint: "try again later")
}

extension CatalogDraft {
    /// Changes a group together with the views over it.
    func update(_ group: FeatureGroup, with request: UpdateGroupRequest) throws -> FeatureGroup {
        let old = try store.current(group)
        var new = old
        try new.apply(request, at: .now)
        try store.update(old) { $0 = new }
        do {
            try store.requireSameValues(changing: old, to: new)
            try store.followTypes(from: old, to: new)
        } catch {
            // A plan goes on after a conflict.
            try store.update(old) { $0 = old }
            throw error
        }
        return new
    }
}

extension FeatureGroup {
    fileprivate mutating func apply(_ request: UpdateGroupRequest, at time: Timestamp) throws {
        guard request.onlineEnabled != false || !onlineEnabled else {
            throw HopsError(.conflict, "cannot turn off the online store of `\(name)`", hint: "create another version")
        }
        guard type != .external || request.addChecks ?? [] == [] else {
            throw HopsError(.invalid, "checks apply to inserts, and the external group `\(name)` takes none")
        }
        for field in request.addFeatures ?? [] { try addFeature(field, at: time) }
        for field in request.widenFeatures ?? [] { try widen(field, at: time) }
        guard request.ttlSeconds == nil || request.removeTtl != true else {
            throw HopsError(.invalid, "give either `ttlSeconds` or `removeTtl`, not both")
        }
        if request.ttlSeconds != nil || request.removeTtl == true { try setTTL(request.ttlSeconds, at: time) }
        var kept = checks ?? []
        for rule in (request.removeChecks ?? []).map(\.trimmed) {
            guard kept.contains(where: { $0.rule == rule }) else {
                throw HopsError(
                    .notFound, "feature group `\(name)` has no check `\(rule)`",
                    hint: HopsError.hint(for: rule, among: kept.map(\.rule)))
            }
            kept.removeAll { $0.rule == rule }
        }
        let added = request.addChecks ?? []
        try setChecks(kept.filter { old in !added.contains { $0.rule == old.rule } } + added)
        try setTimeUnit(request.timeUnit)
        onlineEnabled = request.onlineEnabled ?? onlineEnabled
        description = request.description ?? description
    }
}

/// Saves JSON objects, so that they are read by the same rules as a file.
func stage(_ rows: [Value], named name: String, in context: StoreContext) throws -> FileReference {
    let path = try context.scratchPath()
    try Files.writeScratch(path) { try $0.write(Value.list(rows).jsonBytes) }
    return context.stage(path, named: name)
}

private func preview(_ request: PreviewRequest, _ context: StoreContext) throws -> RowResult {
    let group = try context.store.get(FeatureGroup.self, request.reference)
    let limit = request.limit ?? 10
    guard limit >= 0 else { throw HopsError(.invalid, "the number of rows must not be negative") }
    if let commit = request.commit, try !context.store.commits(of: group).contains(where: { $0.id == commit }) {
        throw HopsError(
            .notFound, "feature group `\(group.name)` has no commit \(commit)",
            hint: "`hops fg commits \(group.name)` lists them")
    }
    let rows = try context.relation(
        of: group, asOf: request.commit, limit: group.type == .external && request.commit == nil ? limit : nil)
    let order = (group.primaryKey + group.identity).sqlNames
    return try context.result(
        of: "SELECT * FROM (\(rows)) ORDER BY \(order) LIMIT \(min(limit, 1 << 60))", format: request.format)
}

/// Warns about rows that replace others of the same file, because a wrong primary key loses rows in this way.
/// - Parameter path: a scratch file with the features, in the order of the input.
func checkedBatch(_ path: String, for group: FeatureGroup, isOnlineOnly: Bool = false, in context: StoreContext)
    throws -> Batch
{
    let batch = try context.prepare(parquet: path, for: group)
    try context.check(rows: path, for: group, isOnlineOnly: isOnlineOnly)
    if batch.path != path,
        let total = try context.engine.run("SELECT count(*) AS n FROM \(Engine.parquet([path]))").first?["n"]?.integer,
        total > batch.rows
    {
        context.warn(
            "only \(batch.rows) of \(total) rows remain: of rows with the same "
                + group.identity.joined(separator: ", ") + ", the last value of each feature counts")
    }
    return batch
}

/// A scratch file with all features of the rows of an insert.
private func complete(_ rows: PartialRows, asOf head: Int64, _ request: InsertRequest, in context: StoreContext) throws
    -> String
{
    let input = rows.input
    guard !input.unnamed.isEmpty, request.input?.missingAsNull != true else {
        guard input.fields != rows.group.fields else { return input.path }
        let names = rows.group.fields.map(\.name).sqlNames
        return try context.saveScratch("SELECT \(names) FROM \(Engine.parquet([input.path]))").path
    }
    let stored = try rows.storedRows(asOf: head, in: context)
    try rows.requireNoHiddenValues(of: stored, in: context)
    return try rows.completed(rows.numbered, from: stored, in: context)
}

/// The stored group, or the one that the insert creates.
private func target(of request: InsertRequest, in store: FeatureStore) throws -> FeatureGroup {
    guard let group = try request.create.map(makeGroup) else {
        return try store.only(FeatureGroup.self, request.reference)
    }
    guard group.name == Name.folded(request.name), group.version == request.version ?? group.version else {
        throw HopsError(.invalid, "`create` defines another group", hint: "give it the name and version of the insert")
    }
    return group
}

private func insert(_ request: InsertRequest, _ context: StoreContext) throws -> WriteReply {
    var stored = try target(of: request, in: context.store)
    var group = stored
    if group.hasIntegerEventTime { try group.setTimeUnit(request.input?.timeUnit) }
    let isOnlineOnly = request.onlineOnly ?? false
    guard group.type != .external else {
        throw HopsError(
            .invalid, "cannot insert into `\(group.name)`: an external group reads its rows from a connector")
    }
    guard [request.file != nil, request.rows != nil, request.generate != nil].count(where: { $0 }) == 1 else {
        throw HopsError(.invalid, "give exactly one of `file`, `rows` and `generate`")
    }
    if isOnlineOnly { try context.syncOnline(group) }
    if isOnlineOnly, let view = try context.store.views(withWindowOver: group).first {
        throw HopsError(
            .conflict, "the windows of feature view \(view.reference) would not count online-only rows",
            hint: "leave out --online-only")
    }
    let file = try request.file ?? request.rows.map { try stage($0, named: "rows.json", in: context) }
    let input = try file.map { try readInput($0, for: group, options: request.input, in: context) }
    let keepsValues = input?.unnamed.isEmpty == false && request.input?.missingAsNull != true
    // No online-only row may change while its values are copied.
    var lock =
        request.create == nil && (keepsValues || isOnlineOnly)
        ? try context.lockOnlineOnlyRows(of: group, shared: !keepsValues) : nil
    defer { withExtendedLifetime(lock) {} }
    // Generated keys and kept values follow from the stored rows, so they are outdated if another writer commits first.
    let readsStoredRows = input == nil || keepsValues
    for _ in 0..<100 {
        context.progress(0.1, "reading the rows")
        let head = try context.store.head(of: group)
        // The input must be read again if another writer has added or widened a feature.
        if group.id != 0, try context.store.current(group).fields != group.fields {
            lock = nil
            return try insert(request, context)
        }
        let batch: Batch
        if let input {
            let path = try complete(PartialRows(input: input, group: group), asOf: head, request, in: context)
            batch = try checkedBatch(path, for: group, isOnlineOnly: isOnlineOnly, in: context)
        } else {
            let rows = try sampleRows(request.generate ?? 0, for: group, asOf: head, in: context)
            batch = try context.prepare(query: rows, for: group)
            try context.check(rows: batch.path, for: group)
        }
        if request.create != nil {
            guard isOnlineOnly || batch.rows == 0 else {
                let created = try context.create(group, parents: [], rows: batch)
                let first = try context.store.commits(of: created).first
                return WriteReply(created, rows: batch.rows, commit: first?.id, in: context)
            }
            group = try context.store.create(group)
            stored = group
            lock = try context.lockOnlineOnlyRows(of: group, shared: true)
        }
        guard batch.rows > 0 else { return WriteReply(group, rows: 0, commit: nil, in: context) }
        if stored.timeUnit != group.timeUnit {
            stored = try context.update(stored) { try $0.setTimeUnit(group.timeUnit) }
        }
        context.progress(0.6, "writing \(batch.rows) rows")
        if isOnlineOnly {
            if keepsValues, try head != context.store.head(of: group) { continue }
            try context.writeOnlineOnly(batch, to: group)
            return WriteReply(group, rows: batch.rows, commit: nil, in: context)
        }
        if let commit = try context.commit(batch, to: group, expectedHead: readsStoredRows ? head : nil) {
            return WriteReply(group, rows: batch.rows, commit: commit.id, in: context)
        }
    }
    throw HopsError(.conflict, "other writers keep changing `\(group.name)`", hint: "try again later")
}
