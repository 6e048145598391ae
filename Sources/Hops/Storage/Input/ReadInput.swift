// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
public import HopsModel

/// Checked rows in a scratch Parquet file, in the order of the input.
public struct InputTable {
    public let path: String
    public let fields: [Field]
    public let rows: Int64
    /// The features that some rows do not name, each with a SQL condition for those rows.
    public var unnamed: [String: String] = [:]

    /// The condition for a feature that no row names.
    public static let always: String = "true"
}

/// Converts an uploaded CSV, Parquet or JSON file to a group's schema. A missing feature is null.
/// - Returns: the features in order, and then `Schema.unnamed` if the rows differ in the features that they name.
/// - Throws: an error that names the row and the column of the first value that would change or is ambiguous.
public func readInput(
    _ file: FileReference, for group: FeatureGroup, options: InputOptions? = nil, in context: StoreContext
) throws -> InputTable {
    let required = group.primaryKey + [group.eventTime].compactMap { $0 }
    let schema = Schema(
        fields: group.fields, required: required, group: group, ignoresUnknown: options?.ignoreUnknownColumns ?? false)
    return try read(file, schema: schema, options: options ?? InputOptions(), in: context)
}

/// Reads a user's table with the same rules as `readInput`. The result has the file's columns, in the file's order.
/// - Parameters:
///   - fields: the types of known columns. Other columns of CSV and JSON become bigint, double, boolean or string.
///   - required: the columns that the file must have. Their values may be null.
public func readTable(
    _ file: FileReference, fields: [Field], required: [String] = [], options: InputOptions? = nil,
    in context: StoreContext
) throws -> InputTable {
    try read(file, schema: Schema(fields: fields, required: required), options: options ?? InputOptions(), in: context)
}

private func read(_ file: FileReference, schema: Schema, options: InputOptions, in context: StoreContext) throws
    -> InputTable
{
    let name = file.name == "standard input" ? file.name : "`\(file.name)`"
    let original = try context.path(of: file)
    var table = try TextTable(name, schema: schema, options: options)
    _ = try options.delimiterByte()
    func hasExtension(_ endings: String...) -> Bool { endings.contains(where: file.name.lowercased().hasByteSuffix) }
    let magic = try FileWindow.open(original).head
    if magic.starts(with: "PAR1".utf8) && magic.contains(0) || hasExtension(".parquet") {
        return try readParquet(original, named: name, schema: schema, options: options, in: context)
    }
    if magic.starts(with: [0x50, 0x4B, 3, 4]) || magic.starts(with: [0xD0, 0xCF, 0x11, 0xE0]) {
        throw HopsError(.invalid, "\(name) is a workbook or a ZIP archive", hint: "save the table as CSV")
    }
    if magic.starts(with: "ARROW1\0".utf8) {
        throw HopsError(.invalid, "\(name) is a Feather or Arrow file", hint: "save the table as Parquet")
    }
    if magic.starts(with: [0x1F, 0x8B]) || magic.starts(with: [0x28, 0xB5, 0x2F, 0xFD]) {
        throw HopsError(.invalid, "\(name) is compressed", hint: "decompress it first, or pipe it to standard input")
    }
    let path = try utf8File(original, named: name, encoding: options.encoding, in: context)
    defer { if path != original { Files.remove(path) } }
    var window = try FileWindow.open(path)
    guard let first = try window.nextByte() else {
        throw HopsError(.invalid, "\(name) is empty", hint: "give CSV with a header row, JSON or Parquet")
    }
    if hasExtension(".json", ".jsonl", ".ndjson") || (first | 32 == 123 && !hasExtension(".csv", ".tsv")) {
        return try table.convert(in: context) { try $0.readJSON(path) }
    }
    let layout = try CSVLayout(path, schema: schema, options: options)
    return try table.convert(in: context) { try $0.readCSV(path, layout: layout) }
}

extension Schema {
    func hint(forMissing column: String) -> String? {
        guard column == group?.eventTime else { return nil }
        return "each row needs its event time; to fill a feature at all times, give one row for each stored time"
    }

    /// Writes the result.
    /// - Parameter cells: the file's columns, each with the SQL expression for its value.
    func write(_ cells: [(Field, String)], from source: String, named name: String, in context: StoreContext) throws
        -> InputTable
    {
        let given = Dictionary(cells.map { ($0.name, $1) }) { first, _ in first }
        // An empty JSON list has no columns.
        if !cells.isEmpty, let missing = required.first(where: { given[$0] == nil }) {
            throw HopsError(
                .invalid, "\(name), column `\(missing)`: the file lacks this column", hint: hint(forMissing: missing))
        }
        let marker = given[Self.unnamed.name] == nil ? [] : [Self.unnamed]
        let output = group.map { $0.fields + marker } ?? (cells.isEmpty ? fields : cells.map(\.0))
        let values = output.map { "\(given[$0.name] ?? "NULL::\($0.type.sql)") AS \($0.name.sqlName)" }
        let path = try context.scratchPath(".parquet")
        let rows = try context.engine.copy("SELECT \(values.joined(separator: ", ")) FROM \(source)", to: path).rows
        var table = InputTable(path: path, fields: output, rows: rows)
        guard rows > 0 else { return table }
        for field in output where given[field.name] == nil { table.unnamed[field.name] = InputTable.always }
        guard let column = marker.first?.name else { return table }
        let query = "SELECT DISTINCT unnest(split(\(column), ',')) AS name FROM \(Engine.parquet([path]))"
        let names = Set(try context.engine.run(query).compactMap { $0["name"]?.plainText })
        for name in fields.map(\.name) where names.contains(name) && given[name] != nil {
            table.unnamed[name] = "contains(\(column), ',\(name),')"
        }
        return table
    }
}
