// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// A column of a Parquet file that DuckDB would read as other values, without an error.
public struct MisreadColumn: Sendable {
    public let heading: String
    /// What it has, such as "durations".
    public let content: String
    public let hint: String

    /// Durations are read as counts of their unit, which a query can convert.
    public static let durations: String = "durations"

    public func error(in file: String) -> HopsError {
        HopsError(.invalid, "\(file), column `\(heading)`: it has \(content), which no feature can have", hint: hint)
    }
}

extension Engine {
    /// Parquet stores durations, periods and large integers as plain numbers or bytes. Only the Arrow schema in the
    /// file's metadata tells what they are.
    public func misreadColumns(inParquet path: String) throws -> [MisreadColumn] {
        let footer = try run(
            """
            SELECT (SELECT list([name, num_children::VARCHAR, "precision"::VARCHAR]) FROM parquet_schema(\(path.sqlText)))
                AS nodes,
                (SELECT first(try(hex(from_base64(decode(value))))) FROM parquet_kv_metadata(\(path.sqlText))
                    WHERE key = 'ARROW:schema' AND octet_length(value) < \(1 << 24)) AS arrow
            """
        ).first
        var schema = ArrowSchema(hex: footer?["arrow"]?.plainText ?? "")
        return wideDecimals(in: footer?["nodes"]?.list ?? []) + schema.misreadColumns()
    }
}

/// DuckDB reads decimals of more than 38 digits as doubles.
/// - Parameter nodes: the tree of the schema, with each parent before its children.
private func wideDecimals(in nodes: [Value]) -> [MisreadColumn] {
    var found: [MisreadColumn] = []
    var heading = ""
    var descendants: Int64 = 0
    for node in nodes.dropFirst().compactMap(\.list) {
        if descendants <= 0 { (heading, descendants) = (node[0].plainText, 1) }
        descendants += (node[1].integer ?? 0) - 1
        guard node[2].integer ?? 0 > 38 else { continue }
        found.append(
            MisreadColumn(
                heading: heading, content: "a decimal type of more than 38 digits",
                hint: "cast it to a decimal of at most 38 digits, to a double or to text"))
    }
    return found
}

/// Reads the few needed parts of an Arrow IPC message, which is a FlatBuffer. Damaged parts count as absent.
/// The numbers of slots and types are those of Arrow's Message.fbs and Schema.fbs.
private struct ArrowSchema {
    private static let integerType: Int = 2
    private static let intervalType: Int = 11
    private static let durationType: Int = 18

    private var bytes: [UInt8] = []
    /// Tables can share their children, so the size of the message does not limit the work.
    private var stepsLeft: Int = 1_000_000

    init(hex: String) {
        var digits = hex.utf8.lazy.map { $0 & 15 + ($0 > 57 ? 9 : 0) }.makeIterator()
        while let high = digits.next(), let low = digits.next() { bytes.append(high << 4 | low) }
    }

    mutating func misreadColumns() -> [MisreadColumn] {
        // The length comes first, after a marker in all but the oldest files.
        let message = follow(number(at: 0) == 0xFFFF_FFFF ? 8 : 4)
        let schema = follow(slot(2, of: message))
        var found: [MisreadColumn] = []
        for field in tables(in: slot(1, of: schema)) {
            guard let (content, hint) = fault(in: field, depth: 0) else { continue }
            found.append(MisreadColumn(heading: text(at: slot(0, of: field)), content: content, hint: hint))
        }
        return found
    }

    private mutating func fault(in field: Int, depth: Int) -> (content: String, hint: String)? {
        let type = number(at: slot(2, of: field), size: 1)
        if type == Self.durationType || type == Self.intervalType {
            return (MisreadColumn.durations, "convert them to numbers, in pandas with `.dt.total_seconds()`")
        }
        if type == Self.integerType, number(at: slot(0, of: follow(slot(3, of: field)))) ?? 0 > 64 {
            return ("integers of 128 bits", "convert them to Int64, decimals or text")
        }
        for pair in tables(in: slot(6, of: field)) where text(at: slot(1, of: pair), limit: 20) == "pandas.period" {
            return ("periods", "convert them with `.dt.to_timestamp()` or `.astype(str)`")
        }
        for child in tables(in: slot(5, of: field)) where depth < 64 {
            if let found = fault(in: child, depth: depth + 1) { return found }
        }
        return nil
    }

    private func number(at place: Int?, size: Int = 4) -> Int? {
        guard let place, place >= 0, place + size <= bytes.count else { return nil }
        return bytes[place..<place + size].reversed().reduce(0) { $0 << 8 | Int($1) }
    }

    /// The target of the offset at a place.
    private func follow(_ place: Int?) -> Int? {
        guard let place, let offset = number(at: place) else { return nil }
        return place + offset
    }

    /// The place of a table's member.
    private func slot(_ index: Int, of table: Int?) -> Int? {
        guard let table, let distance = number(at: table) else { return nil }
        let directory = table - Int(Int32(truncatingIfNeeded: distance))
        let entry = 4 + 2 * index
        guard entry < number(at: directory, size: 2) ?? 0, let offset = number(at: directory + entry, size: 2),
            offset > 0
        else { return nil }
        return table + offset
    }

    private mutating func tables(in member: Int?) -> [Int] {
        guard let start = follow(member), let count = number(at: start), count <= stepsLeft else { return [] }
        stepsLeft -= count
        return (0..<count).compactMap { follow(start + 4 + 4 * $0) }
    }

    private func text(at member: Int?, limit: Int = 256) -> String {
        guard let start = follow(member), let count = number(at: start) else { return "" }
        return String(decoding: bytes[(start + 4)...].prefix(min(count, limit)), as: UTF8.self)
    }
}
