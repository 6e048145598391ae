// SPDX-License-Identifier: Apache-2.0
internal import ByteText
public import HopsModel
public import HopsStorage

/// Converts an uploaded CSV, Parquet or JSON file to a group's schema. A missing feature is null.
/// - Returns: the path of a scratch Parquet file with the features in order, and the rows in the order of the input.
public func readInput(_ file: FileReference, for group: FeatureGroup, in context: StoreContext) throws -> String {
    let path = try context.path(of: file)
    let source: String
    let columns: [(name: String, text: String)]
    if file.name.lowercased().hasByteSuffix(".csv") {
        source =
            "read_csv(\(path.sqlText), all_varchar = true, header = true, skip = 0, delim = ',', quote = '\"', escape = '\"', hive_partitioning = false)"
        columns = try context.engine.columns(of: "FROM \(source)").map { ($0.name, $0.name.sqlName) }
    } else if file.name.lowercased().hasByteSuffix(".parquet") {
        source = Engine.parquet([path])
        columns = try context.engine.columns(of: "FROM \(source)").map { ($0.name, "\($0.name.sqlName)::VARCHAR") }
    } else {
        source = "read_json_objects(\(path.sqlText), format = 'auto', hive_partitioning = false)"
        let keys = try context.engine.run("SELECT DISTINCT unnest(json_keys(json)) AS key FROM \(source)")
        columns = keys.compactMap { $0["key"]?.plainText }.map { ($0, "(json ->> \($0.sqlText))") }
    }
    var texts: [String: String] = [:]
    for column in columns where try texts.updateValue(column.text, forKey: group.feature(column.name).name) != nil {
        throw HopsError(.invalid, "`\(file.name)` has the column `\(column.name)` twice")
    }
    let cells = group.features.map { feature in
        let (text, type) = (texts[feature.name] ?? "NULL::VARCHAR", feature.type)
        // A plain cast would drop the offset of a time, and round a fraction to an integer.
        var value =
            type == .timestamp ? "TRY_CAST(\(text) AS TIMESTAMPTZ)::TIMESTAMP" : "TRY_CAST(\(text) AS \(type.sql))"
        if type.isNested, texts[feature.name] != nil { value = "TRY_CAST(TRY_CAST(\(text) AS JSON) AS \(type.sql))" }
        let isFraction = type.isInteger ? " OR TRY_CAST(\(text) AS DOUBLE) % 1 != 0" : ""
        let message =
            "'row ' || _hops_row || \(", column `\(feature.name)`: `".sqlText) || \(text) || \("` is not a valid \(type)".sqlText)"
        return
            "CASE WHEN \(text) IS NOT NULL AND (\(value) IS NULL\(isFraction)) THEN error(\(message)) ELSE \(value) END AS \(feature.name.sqlName)"
    }
    let output = try context.scratchPath(".parquet")
    try context.engine.copy(
        "SELECT \(cells.joined(separator: ", ")) FROM (SELECT *, row_number() OVER () AS _hops_row FROM \(source))",
        to: output)
    return output
}
