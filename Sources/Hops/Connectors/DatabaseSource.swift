// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// Reads from PostgreSQL or MySQL. The database runs the query.
struct DatabaseSource: Source {
    private var address: DatabaseAddress
    private let selection: Selection
    private let seconds: Int
    private let context: StoreContext

    init(
        _ connector: Connector, _ credentials: Credentials, _ selection: Selection, seconds: Int,
        in context: StoreContext
    )
        throws
    {
        (self.selection, self.seconds, self.context) = (selection, seconds, context)
        address = try DatabaseAddress(parsing: connector.connectionString ?? "")
        address.password = credentials.password
        // In MySQL, a schema is a database.
        address.database =
            selection.database ?? (address.dialect == .mysql ? selection.schema : nil) ?? address.database
        address.schema = selection.schema?.sqlName ?? address.schema
        let names = [selection.database, selection.schema, selection.table, credentials.password].compactMap { $0 }
        guard !names.joined().utf8.contains(0) else { throw HopsError(.invalid, "a name or password has a NUL byte") }
        if let certificates = credentials.caCertificates {
            if address.tls == .prefer || address.tls == .require { address.tls = .verify }
            address.caFile = try context.scratchPath(".pem")
            try Files.write(address.caFile) { try $0.write(certificates) }
        }
    }

    func test() throws -> String { try connect(seconds: min(seconds, 60)).serverVersion }

    func databases() throws -> [String] { try connect(seconds: min(seconds, 60)).databases() }

    func tables() throws -> [SourceTable] {
        try connect(seconds: min(seconds, 60)).tables()
            .filter { address.dialect == .mysql || $0.schema == selection.schema ?? $0.schema }
            .map { SourceTable(name: $0.name, schema: $0.schema, type: $0.isView ? "view" : "table") }
    }

    func read(limit: Int?, fields: [Field]) throws -> (path: String, columns: [Field]) {
        let (lines, output) = (try context.scratchPath(".jsonl"), try context.scratchPath(".parquet"))
        defer { Files.remove(lines) }
        let (columns, lineBytesMax) = try spool(limit: limit, to: lines)
        guard !columns.isEmpty else { throw HopsError(.invalid, "the query returns no columns") }
        var names: Set<String> = []
        for column in columns where !names.insert(column.name.lowercased()).inserted {
            throw HopsError(.invalid, "the query has two columns named `\(column.name)`", hint: "rename one with AS")
        }
        let cells = columns.enumerated().map { index, column in
            let wanted = fields.first { $0.name == Name.folded(column.name) }?.type
            return "\(Self.value("cells[\(index + 1)]", of: column, wanted: wanted)) AS \(column.name.sqlName)"
        }
        let query = """
            SELECT \(cells.joined(separator: ", ")) FROM read_json(\(lines.sqlText), format = 'newline_delimited',
                records = false, columns = {cells: 'VARCHAR[]'}, hive_partitioning = false,
                maximum_object_size = \(max(lineBytesMax * 2, 1 << 20)))
            """
        return (output, try context.engine.copy(query, to: output).columns)
    }

    private func connect(seconds: Int) throws -> any DatabaseConnection {
        address.dialect == .mysql
            ? try MySQLConnection(address, seconds: seconds) : try PostgresConnection(address, seconds: seconds)
    }

    /// Writes each row as a JSON list of texts, so that memory use does not depend on the number of rows.
    private func spool(limit: Int?, to path: String) throws -> (columns: [Field], lineBytesMax: Int) {
        guard selection.query != nil || selection.table != nil else {
            throw HopsError(.invalid, "no table is chosen", hint: "add --table or --query")
        }
        let connection = try connect(seconds: seconds)
        let table = selection.table ?? ""
        let steps = selection.schema == nil ? table.splitBytes(at: ".", maxSplits: 1) : [table]
        let query = selection.query ?? "SELECT * FROM " + steps.map(connection.quoted).joined(separator: ".")
        var (columns, lineBytesMax, count) = ([Field](), 0, 0)
        try Files.write(path) { writer in
            columns = try connection.stream(connection.statement(for: query, limit: limit)) { row in
                var line = Value.list(row.map { $0.map(Value.text) ?? .null }).jsonBytes
                line.append(10)
                try writer.write(line)
                (lineBytesMax, count) = (max(lineBytesMax, line.count), count + 1)
                if count % 100_000 == 0 { context.progress(0.2, "read \(count) rows from the database") }
            }
        }
        return (columns, lineBytesMax)
    }

    /// The database's text stays where a cast to the column's own type could lose what the caller wants.
    private static func value(_ text: String, of column: Field, wanted: FeatureType?) -> String {
        if column.type == .binary { return "unhex(\(text))" }
        let wanted = wanted ?? column.type
        if column.type == .string || wanted == .string || (column.type == .boolean && wanted != .boolean) {
            return text
        }
        if column.type == .double, wanted != .double, wanted != .float {
            // The exponent keeps 1.234 from being taken for a number with a thousands separator.
            return #"regexp_replace(\#(text), '^(-?\d+\.\d+)$', '\1e0')"#
        }
        let value = column.type.isNested ? "(\(text)::JSON)::VARCHAR[]" : text
        let message =
            "\("column `\(column.name)`: `".sqlText) || \(text) || \("` is not a valid \(column.type)".sqlText)"
        let cast = "TRY(CAST(\(value) AS \(column.type.sql)))"
        return "CASE WHEN \(text) IS NOT NULL THEN coalesce(\(cast), error(\(message))) END"
    }
}
