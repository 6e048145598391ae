// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// Computes statistics, and keeps them beside the group's data until its next commit.
/// - Parameter reusing: computes only the features that have no current statistics.
func statistics(_ request: StatisticsRequest, reusing: Bool, in context: StoreContext) throws -> GroupStatistics {
    let group = try context.store.get(FeatureGroup.self, request.reference)
    let features =
        try request.features.map { try Name.list($0, of: "feature").map { try group.feature($0) } } ?? group.features
    let head = try context.store.head(of: group)
    let path = context.store.directory(of: group) + "/statistics.json"
    // A file that cannot be read is replaced. An external source can change without a commit.
    var saved: GroupStatistics? = try? Value(json: Files.text(path, bytesMax: 1 << 27)).decode()
    if saved?.commit != head || group.type == .external { saved = nil }
    var result =
        saved ?? GroupStatistics(computationTime: 0, commit: head, rowCount: 0, featureDescriptiveStatistics: [])
    var known = Dictionary(result.featureDescriptiveStatistics.map { ($0.featureName, $0) }) { first, _ in first }
    let due = features.filter { !reusing || known[$0.name] == nil }
    if !due.isEmpty {
        for item in try compute(due, of: group, asOf: head, in: context) {
            (known[item.featureName], result.rowCount) = (item, item.count)
        }
        result.computationTime = Timestamp.now.microseconds / 1000
        result.featureDescriptiveStatistics = group.features.compactMap { known[$0.name] }
        // Saving only spares later queries, so a full disk must not fail the read.
        if group.type != .external { try? Files.write(path) { try $0.write(Value(encoding: result).jsonBytes) } }
    }
    result.featureDescriptiveStatistics = features.compactMap { known[$0.name] }
    return result
}

/// Copies columns to files of at most 16 columns. The time to plan a query grows with the width of its table, so one
/// query for each column of a wide table would take quadratic time.
/// - Parameter common: more columns that each file gets.
/// - Returns: for each column, a table expression that has it.
func narrowTables(for columns: [String], keeping common: [String] = [], from table: String, in context: StoreContext)
    throws -> [String]
{
    let width = 16
    var size = width
    while size * width < columns.count { size *= width }
    return try stride(from: 0, to: columns.count, by: size).flatMap { start in
        let part = Array(columns[start...].prefix(size))
        let path = try context.saveScratch("SELECT \((part + common).sqlNames) FROM \(table)").path
        guard part.count > width else { return Array(repeating: Engine.parquet([path]), count: part.count) }
        defer { Files.remove(path) }
        return try narrowTables(for: part, keeping: common, from: Engine.parquet([path]), in: context)
    }
}

private func compute(_ features: [Feature], of group: FeatureGroup, asOf head: Int64, in context: StoreContext) throws
    -> [FeatureStatistics]
{
    context.progress(0.05, "reading the rows")
    let relation = try context.relation(of: group, asOf: group.type == .external ? nil : head)
    let tables = try narrowTables(for: features.map(\.name), from: "(\(relation))", in: context)
    let profiles = zip(features, tables).map { Profile(feature: $0, rows: $1) }
    let ranges = try context.engine.run(profiles.map(\.rangeQuery).joined(separator: ";\n"))
    var details: [Value] = []
    try context.engine.lines(zip(profiles, ranges).map { $0.detailQuery(range: $1) }.joined(separator: ";\n")) {
        details.append(try Value(json: $0))
        context.progress(0.1 + 0.9 * Double(details.count) / Double(features.count), "computing the statistics")
    }
    return zip(profiles, zip(ranges, details)).map { $0.statistics(range: $1.0, detail: $1.1) }
}
