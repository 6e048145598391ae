// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
internal import HopsModel

/// Reads Parquet. DuckDB casts the columns if no value changes. Otherwise the rules for JSON decide, and name the row.
func readParquet(_ path: String, named name: String, schema: Schema, options: InputOptions, in context: StoreContext)
    throws -> InputTable
{
    let source = Engine.parquet([path])
    let described: [Value]
    // Foreign text: DuckDB names the file that it cannot read.
    do { described = try context.engine.run("DESCRIBE FROM \(source)") } catch let error as HopsError
        where error.code == .invalid || error.message.containsBytes(path)
    {
        throw HopsError(
            .invalid, "\(name) is not a valid Parquet file: \(error.message.replacingBytes(path, with: "input"))",
            hint: "check that the file is complete")
    }
    let misread = try context.engine.misreadColumns(inParquet: path)
    var columns: [ParquetColumn] = []
    for row in described {
        let (heading, sql) = (row["column_name"]?.plainText ?? "", row["column_type"]?.plainText ?? "")
        // pandas saves the row labels of a filtered table under this name.
        if heading.hasBytePrefix("__index_level_") { continue }
        let field: Field
        do {
            let known = try schema.field(heading)
            if known == nil, schema.group != nil { continue }
            field = known ?? Field(Schema.name(of: heading), FeatureType(sql: sql) ?? .string)
        } catch let error as HopsError {
            throw HopsError(.invalid, "\(name), column `\(heading)`: \(error.message)", hint: error.hint)
        }
        guard !columns.contains(where: { $0.field.name == field.name }) else {
            throw HopsError(.invalid, "\(name), column `\(field.name)`: the file has it twice")
        }
        let place = "\(name), column `\(field.name)`"
        if let column = misread.first(where: { $0.heading == heading }) { throw column.error(in: name) }
        columns.append(
            ParquetColumn(
                place: place, cell: "_hops_input." + heading.sqlName, sql: sql, field: field,
                truncates: options.truncateTimes ?? false))
    }
    if columns.isEmpty, let missing = schema.required.first {
        throw HopsError(.invalid, "\(name), column `\(missing)`: the file lacks this column")
    }
    do { return try convert(columns, of: source, named: name, schema: schema, options: options, in: context) } catch {
        // The data can have an encoding or a value that DuckDB does not support.
        guard let failure = error as? HopsError, [.invalid, .failed].contains(failure.code), failure.hint == nil,
            !failure.message.hasBytePrefix(name),
            let column = columns.first(where: {
                (try? context.engine.run("SELECT max(hash(\($0.cell)::VARCHAR)) FROM \(source) _hops_input")) == nil
            })
        else { throw error }
        throw HopsError(
            .invalid,
            "\(name), column `\(column.field.name)`: cannot decode it: "
                + failure.message.replacingBytes(path, with: "input"), hint: unreadableParquetHint)
    }
}

private let unreadableParquetHint =
    "check that the file is complete; otherwise write it again with default encodings and times in microseconds"

private func convert(
    _ columns: [ParquetColumn], of source: String, named name: String, schema: Schema, options: InputOptions,
    in context: StoreContext
) throws -> InputTable {
    let casts = columns.compactMap { column in column.cast.map { (column.field, $0) } }
    if casts.count == columns.count, options.nulls == nil {
        // Foreign text: DuckDB repeats the marker that the query passes to `error()`.
        do { return try schema.write(casts, from: source + " _hops_input", named: name, in: context) } catch let error
            as HopsError where error.message.containsBytes(ParquetColumn.inexact)
        {
            // The slower way below finds the row.
            context.progress(0.2, "checking the values")
        }
    }
    let json = try context.scratchPath(".json")
    defer { Files.remove(json) }
    let cells = columns.map { "\($0.jsonValue) AS \($0.field.name.sqlName)" }.joined(separator: ", ")
    try context.engine.copy("SELECT \(cells) FROM \(source) _hops_input", to: json, options: "FORMAT json")
    var typed = schema
    typed.fields += columns.map(\.field).filter { !schema.fields.contains($0) }
    var table = try TextTable(name, schema: typed, options: options)
    for column in columns { _ = try table.column(column.field.name) }
    return try table.convert(in: context) { try $0.readJSON(json) }
}

private struct ParquetColumn {
    static let inexact = "_hops_inexact"

    /// The file and the column, for a message.
    let place: String
    let cell: String
    /// DuckDB's name for the type in the file.
    let sql: String
    let field: Field
    let truncates: Bool

    /// An expression for the feature's value that fails if the value would change. Nil if the types are too different.
    var cast: String? {
        let type = field.type
        if sql == type.sql { return cell }
        var value = "TRY_CAST(\(cell) AS \(type.sql))"
        if sql == "\"NULL\"" || (type == .string && sql == "UUID") { return value }
        if type == .string, sql.containsBytes("MAP(") { return jsonValue }
        if type == .timestamp, sql == "TIMESTAMP_NS", truncates {
            return "make_timestamp(epoch_ns(\(cell)) // 1000 - (epoch_ns(\(cell)) % 1000 < 0)::BIGINT)"
        }
        guard let given = FeatureType(sql: sql) else { return nil }
        if given == .binary, type == .string { return jsonValue }
        if given.wholeLimit != nil, case .decimal = type { value = "TRY_CAST(\(cell)::VARCHAR AS \(type.sql))" }
        var isExact = "TRY_CAST(\(value) AS \(sql)) IS NOT DISTINCT FROM \(cell)"
        switch (given, type) {
        case (.double, .float): isExact = "(\(value) IS NULL) = (\(cell) IS NULL)"
        case (.decimal, .float), (.decimal, .double):
            isExact = "\(cell) IS NULL OR abs(\(value)) < \(type.wholeLimit ?? 0) OR \(cell) != trunc(\(cell))"
        case (.float, _) where type.isInteger, (.double, _) where type.isInteger:
            isExact += " AND (\(cell) IS NULL OR abs(\(cell)) < \(given.wholeLimit ?? 0))"
        case (.array(.double), .array(.float)), (.array(.float), .array(.double)), (.array(.float), .array(.float)):
            isExact = "list_count(\(value)) IS NOT DISTINCT FROM list_count(\(cell))"
        case (.timestamp, .timestamp), (.timestamp, .date), (.date, .timestamp): break
        default:
            guard (given.isNumeric && type.isNumeric) || (given.isInteger && type == .string) else { return nil }
        }
        return "CASE WHEN \(isExact) THEN \(value) ELSE error('\(Self.inexact)') END"
    }

    /// An expression whose JSON has all digits of the value. DuckDB would write a decimal as a double.
    var jsonValue: String {
        guard let given = FeatureType(sql: sql) else {
            return (sql.containsBytes("MAP(") ? "to_json(\(cell))" : cell) + "::VARCHAR"
        }
        return jsonValue(of: cell, given: given, for: field.type, depth: 0)
    }

    private func jsonValue(of value: String, given: FeatureType, for type: FeatureType, depth: Int) -> String {
        switch (given, type) {
        case (.array(let element), .array(let target)):
            let name = "_hops_element_\(depth)"
            let converted = jsonValue(of: name, given: element, for: target, depth: depth + 1)
            return converted == name ? value : "list_transform(\(value), lambda \(name): \(converted))"
        case (.structure(let members), .structure(let targets)):
            let cells = members.map { member in
                let target = targets.first { $0.name == Name.folded(member.name) } ?? member
                let part = "struct_extract(\(value), \(member.name.sqlText))"
                return member.name.sqlName + " := "
                    + jsonValue(of: part, given: member.type, for: target.type, depth: depth)
            }
            return "CASE WHEN \(value) IS NOT NULL THEN struct_pack(\(cells.joined(separator: ", "))) END"
        case (.binary, .string):
            let failure = error("it has bytes that are not UTF-8; decode them, or give the feature the type binary")
            return "CASE WHEN \(value) IS NOT NULL THEN coalesce(try(decode(\(value))), \(failure)) END"
        case (.decimal, _) where type != .string:
            // Integers must keep their digits. The exponent keeps 1.234 from being taken for a thousand and more.
            return
                "CASE WHEN \(value) = trunc(\(value)) THEN \(value)::HUGEINT::VARCHAR ELSE \(value)::VARCHAR || 'e0' END"
        case (.float, .decimal): return "\(value)::VARCHAR::DOUBLE"
        default: break
        }
        guard let limit = given.wholeLimit else {
            let text = Self.withTextLeaves(given)
            return text == given && depth > 0 ? value : "\(value)::\(text.sql)"
        }
        if type == .string {
            // One null makes pandas hold integers as floats, and the key 10115 must not become `10115.0`.
            let isWhole = "\(value) = trunc(\(value)) AND abs(\(value)) < \(limit)"
            return "CASE WHEN \(isWhole) THEN \(value)::BIGINT::VARCHAR ELSE \(value)::VARCHAR END"
        }
        guard type.isInteger else { return value }
        let failure = error("it has floats of \(limit) or more, which may have lost digits; write them as integers")
        return "CASE WHEN abs(\(value)) BETWEEN \(limit) AND 1e19 THEN \(failure) ELSE \(value) END"
    }

    private func error(_ reason: String) -> String { "error(\("\(place): \(reason)".sqlText))" }

    private static func withTextLeaves(_ type: FeatureType) -> FeatureType {
        switch type {
        case .array(let element): .array(withTextLeaves(element))
        case .structure(let fields): .structure(fields.map { Field($0.name, withTextLeaves($0.type)) })
        case .decimal, .timestamp, .date, .binary: .string
        default: type
        }
    }
}

extension FeatureType {
    /// For a float or a double, the size from which one value stands for several integers.
    fileprivate var wholeLimit: Int? { self == .float ? 1 << 24 : self == .double ? 1 << 53 : nil }
}
