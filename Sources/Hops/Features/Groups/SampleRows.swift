// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// A query for random rows with primary keys that the group does not have yet.
func sampleRows(_ count: Int, for group: FeatureGroup, asOf head: Int64, in context: StoreContext) throws -> String {
    guard (1...1_000_000_000).contains(count) else {
        throw HopsError(.invalid, "the number of generated rows must be between 1 and 1000000000")
    }
    let keys = group.features.filter(\.primary)
    guard let index = keys.firstIndex(where: { $0.type != .boolean && $0.type != .binary }) else {
        throw HopsError(
            .invalid, "cannot generate unique keys of type boolean or binary", hint: "insert rows with --file")
    }
    // One key column counts up from the greatest number that it holds.
    let key = keys[index]
    let step: Int64 = key.type == .date ? 86_400_000_000 : key.type == .timestamp ? 1_000_000 : 1
    func number(_ column: String) -> String {
        if key.type == .string {
            return "TRY_CAST(regexp_extract(\(column), '^\(key.name)_([0-9]{1,30})$', 1) AS HUGEINT)"
        }
        return step > 1 ? "epoch_us(\(column)::TIMESTAMP) // \(step)" : "TRY_CAST(\(column) AS HUGEINT)"
    }
    var greatest = ["(SELECT max(\(number(key.name.sqlName))) FROM (\(try context.relation(of: group, asOf: head))))"]
    if context.hasOnlineOnlyRows(group) {
        var values: [String] = []
        try context.store.online.scan(group) { row in
            if row.isOnlineOnly, let value = try Value(json: row.json)[key.name] { values.append(value.plainText) }
        }
        greatest.append("(SELECT max(\(number("k"))) FROM unnest(\(values.sqlList)::\(key.type.sql)[]) t(k))")
    }
    let first = step > 1 ? Timestamp.now.microseconds / step - Int64(count) : 0
    let last = try context.engine.run("SELECT coalesce(greatest(\(greatest.joined(separator: ", "))), \(first)) AS n")
        .first?["n"]
    let next = "(\((last?.plainText ?? "0").sqlText)::HUGEINT + _hops_row + 1)"
    let cells = group.features.map { feature in
        var value = sample(
            feature.type, name: feature.name, length: group.embeddings.first { $0.name == feature.name }?.dimension ?? 3
        )
        if feature.name == group.eventTime, feature.type.isInteger {
            value = "\((group.timeUnit ?? .seconds).number(for: .now))"
        }
        if feature.name == key.name {
            value =
                key.type == .string
                ? "'\(key.name)_' || \(next)" : step > 1 ? "make_timestamp((\(next) * \(step))::BIGINT)" : next
        }
        return "\(value) AS \(feature.name.sqlName)"
    }
    return "SELECT \(cells.joined(separator: ", ")) FROM range(\(count)) t(_hops_row)"
}

private func sample(_ type: FeatureType, name: String, length: Int = 3) -> String {
    switch type {
    case .tinyint, .smallint, .int, .bigint: "floor(random() * 100)"
    case .float, .double: "round(random() * 100, 2)"
    case .decimal(let precision, let scale): "random() * \(precision == scale ? 0.9 : 9)"
    case .boolean: "random() < 0.5"
    case .string: "\((name + "_").sqlText) || floor(random() * 10)::INTEGER"
    case .binary: "encode(left(md5(random()::VARCHAR), 8))"
    case .date, .timestamp: "date_trunc('second', \(Timestamp.now.sql)) - to_seconds(floor(random() * 3600))"
    case .array(let element): "list_transform(range(\(length)), lambda _hops_item: \(sample(element, name: name)))"
    case .structure(let fields):
        "{" + fields.map { "\($0.name.sqlName): \(sample($0.type, name: $0.name))" }.joined(separator: ", ") + "}"
    }
}
