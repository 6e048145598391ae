// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
public import HopsModel

extension StoreContext {
    /// Runs a query for a client, in bounded memory. The default format is JSON.
    public func result(of query: String, format: ResultFormat? = nil, isCompressed: Bool = true) throws -> RowResult {
        guard let format, format != .jsonLines else { return try jsonResult(of: query) }
        let path = try scratchPath()
        let options = isCompressed ? "FORMAT parquet" : Engine.plainParquet
        let (columns, rows) =
            format == .csv
            ? try writeSpreadsheetCSV(query, to: path) : try engine.copy(query, to: path, options: options)
        return RowResult(columns: columns, rowCount: rows, file: try export(path, name: "rows.\(format.rawValue)"))
    }

    /// Offers a scratch file or a file of the store for download. The file stays where it is.
    public func export(_ path: String, name: String) throws -> FileReference {
        let transfer = store.newTransfer(name: name)
        if link(path, transfer.path) != 0 {
            try Files.write(transfer.path) { writer in try Files.read(path) { try writer.write($0) } }
        }
        return transfer.file
    }

    /// Writes CSV in which a spreadsheet runs no formula: text that could start one gets a leading apostrophe.
    /// Such text that already starts with apostrophes gets one more, so that the reader can always remove one.
    public func writeSpreadsheetCSV(_ query: String, to path: String) throws -> (columns: [Field], rows: Int64) {
        let columns = try engine.columns(of: query)
        let cells = columns.map { column in
            let name = column.name.sqlName
            let heading =
                column.name.utf8.first.map("=+-@\t\r".utf8.contains) == true ? ("'" + column.name).sqlName : name
            if column.type.isNested { return "to_json(\(name)) AS \(heading)" }
            guard column.type == .string || column.type == .binary else { return "\(name) AS \(heading)" }
            return #"regexp_replace(\#(name)::VARCHAR, '^(''*(\s*[=+@-]|[\t\r]))', '''\1') AS \#(heading)"#
        }
        let safe = "SELECT \(cells.joined(separator: ", ")) FROM (\(query)\n)"
        return (columns, try engine.copy(safe, to: path, options: "FORMAT csv, HEADER").rows)
    }

    private func jsonResult(of query: String) throws -> RowResult {
        var (count, inlineBytes, inline) = (Int64(0), 0, [Value]())
        var spill: (path: String, descriptor: Int32, writer: FileWriter)?
        defer { if let spill { close(spill.descriptor) } }
        let columns = try engine.stream(query) { columns, row in
            let object = columns.object(row)
            count += 1
            if let spill { return try spill.writer.write(object.jsonBytes + [10]) }
            inline.append(object)
            inlineBytes += object.jsonBytes.count
            guard inlineBytes > 1 << 18 else { return }
            let path = try scratchPath()
            let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
            guard descriptor >= 0 else { throw Files.error("write the result") }
            spill = (path, descriptor, FileWriter(descriptor, name: "the result"))
            for object in inline { try spill?.writer.write(object.jsonBytes + [10]) }
        }
        guard let spill else { return RowResult(columns: columns, rowCount: count, rows: inline) }
        try spill.writer.flush()
        return RowResult(columns: columns, rowCount: count, file: try export(spill.path, name: "rows.jsonl"))
    }
}
