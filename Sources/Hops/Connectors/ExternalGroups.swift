// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
public import HopsStorage

/// A query for the current rows of an external group. One operation reads the source only once.
public func externalRows(of group: FeatureGroup, limit: Int?, in context: StoreContext) throws -> String {
    let path = try Files.parent(context.scratchPath()) + "/external-\(group.id)-\(limit ?? -1).parquet"
    if !Files.exists(path) { try Files.move(externalBatch(of: group, limit: limit, in: context).path, to: path) }
    return "SELECT * FROM \(Engine.parquet([path]))"
}

/// Reads the source of an external group, and checks its rows like those of an insert.
public func externalBatch(of group: FeatureGroup, limit: Int? = nil, in context: StoreContext) throws -> Batch {
    let connector = try context.store.get(Connector.self, Reference(group.source?["connector"]?.plainText ?? ""))
    let selection = try (group.source ?? .null).decode(Selection.self)
    let source = try connector.open(selection, in: context)
    // The rows are Parquet by now, but a query can still return dates as text.
    var options = InputOptions()
    (options.dateFormat, options.timeUnit) = (selection.input?.dateFormat, selection.input?.timeUnit)
    options.truncateTimes = selection.input?.truncateTimes
    do {
        let (path, columns) = try source.read(limit: limit.map { min($0, 1 << 60) }, fields: group.fields)
        let cells = try group.features.map { "\(try column($0.name, in: columns).sqlName) AS \($0.name.sqlName)" }
        let query = "SELECT \(cells.joined(separator: ", ")) FROM \(Engine.parquet([path]))"
        let projected = try context.saveScratch(query).path
        Files.remove(path)
        defer { Files.remove(projected) }
        let file = context.stage(projected, named: selection.table ?? "query")
        return try context.prepare(parquet: readInput(file, for: group, options: options, in: context).path, for: group)
    } catch var error as HopsError {
        error.message = "cannot read `\(group.name)` from connector `\(connector.name)`: \(error.message)"
        throw error
    }
}

/// Only an online group copies its rows when it is created.
func externalJobName(_ request: CreateExternalRequest, _ store: FeatureStore) throws -> String? {
    guard request.onlineEnabled == true || request.embeddings?.isEmpty == false else { return nil }
    return
        "\(try Name.normalized(request.name, of: FeatureGroup.kind))_\(request.version ?? 1)_online_fg_materialization"
}

func createExternalGroup(_ request: CreateExternalRequest, _ context: StoreContext) throws -> CreateExternalReply {
    let connector = try context.store.get(Connector.self, Reference(request.connector))
    let source = try connector.open(request.source, in: context)
    var fields = request.features ?? []
    if fields.isEmpty {
        let time = request.eventTime.map { Field(Name.folded($0), .string) }
        fields = try source.read(limit: 0, fields: []).columns.map(inferredField)
            .map { $0 == time ? Field($0.name, .timestamp) : $0 }
    }
    var group = try FeatureGroup(
        name: request.name, version: request.version ?? 1, features: fields.map { Feature($0.name, $0.type) },
        primaryKey: request.primaryKey, eventTime: request.eventTime, embeddings: request.embeddings ?? [],
        online: request.onlineEnabled ?? false, ttlSeconds: request.ttlSeconds)
    (group.type, group.description) = (.external, request.description ?? "")
    group.source = .object(
        [.init("connector", .text(connector.name))] + (try Value(encoding: request.source).members ?? []))
    if group.hasIntegerEventTime { try group.setTimeUnit(request.source.input?.timeUnit) }
    var warnings: [String] = []
    var batch: Batch?
    do {
        // A sample finds a wrong column or type now, instead of in the first read.
        batch = try externalBatch(of: group, limit: group.onlineEnabled ? nil : 100, in: context)
    } catch let error as HopsError where error.code == .unreachable && !group.onlineEnabled {
        warnings.append("the features are not checked: \(error.message)")
    }
    if let batch { try context.check(rows: batch.path, for: group) }
    if group.onlineEnabled, let batch {
        group = try context.create(group, parents: [connector.id], rows: batch)
    } else {
        group = try context.store.create(group, parents: [connector.id])
    }
    return CreateExternalReply(group: group, warnings: warnings + context.warnings)
}

private func inferredField(_ column: Field) throws -> Field {
    do {
        return Field(try Name.normalized(column.name, of: "feature"), try FeatureType(parsing: column.type.description))
    } catch {
        throw HopsError(
            .invalid, "the column `\(column.name)` cannot be a feature: \(error.message)",
            hint: "rename or cast it in --query, or choose the columns with --features")
    }
}

private func column(_ feature: String, in columns: [Field]) throws -> String {
    let matches = columns.filter { Name.folded($0.name) == feature }
    guard matches.count == 1 else {
        throw HopsError(
            .invalid, "the source has \(matches.isEmpty ? "no column" : "several columns named") `\(feature)`",
            hint: HopsError.hint(for: feature, among: columns.map(\.name)))
    }
    return matches[0].name
}
