// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import Idioms

/// Reads tables from files. DuckDB runs the query, and can open only the files of the tables that the query names.
struct FileSource: Source {
    private let folder: any Folder
    private let selection: Selection
    private let context: StoreContext
    /// The subfolder that `--database` and `--schema` choose: empty, or with a slash at its end.
    private let start: String

    init(_ folder: any Folder, _ selection: Selection, in context: StoreContext) throws {
        (self.folder, self.selection, self.context) = (folder, selection, context)
        let steps = [selection.database, selection.schema].flatMap { $0?.splitBytes(at: "/") ?? [] }
        start = steps.map { $0 + "/" }.joined()
    }

    func test() throws -> String { try folder.test() }

    func databases() throws -> [String] {
        Set(try folder.files(prefix: "").map { $0.name.splitBytes(at: "/") }.filter { $0.count > 1 }.map { $0[0] })
            .sorted()
    }

    func tables() throws -> [SourceTable] {
        try folder.files(prefix: start).map {
            let name = String(utf8: $0.name.utf8.dropFirst(start.utf8.count))
            return SourceTable(name: name, type: $0.format ?? "", bytes: $0.bytes)
        }
    }

    func read(limit: Int?, fields: [Field]) throws -> (path: String, columns: [Field]) {
        guard let query = try selection.query.map(bareQuery) else { return try readTable(limit: limit, fields: fields) }
        var tables: [String: [SourceFile]] = [:]
        let names = try QueryNames(query, engine: context.engine)
        for name in names.tables {
            let files = try files(ofTable: name)
            guard !files.isEmpty || names.defined.contains(name.lowercased()) else { throw try notFound(name) }
            if !files.isEmpty { tables[name] = files }
        }
        let result = try run(query, names: names, on: tables, fields: fields, limit: limit)
        return (result.path, result.columns)
    }

    private func readTable(limit: Int?, fields: [Field]) throws -> (path: String, columns: [Field]) {
        let files = try files(ofTable: selection.table ?? "")
        guard !files.isEmpty else { throw try notFound(selection.table ?? "*") }
        guard selection.table != nil || files.count == 1 else {
            throw HopsError(
                .invalid, "`\(folder.location)` has \(files.count) data files",
                hint: "choose with --table or --query; --table '**' reads all of them as one table")
        }
        // The first file is usually enough for a preview.
        if let limit, limit > 0, files.count > 1 {
            let first = try run("FROM source", on: ["source": [files[0]]], fields: fields, limit: limit)
            let names = Set(first.columns.map { Name.folded($0.name) })
            if first.rows == limit, fields.allSatisfy({ names.contains($0.name) }) {
                return (first.path, first.columns)
            }
        }
        let result = try run("FROM source", on: ["source": files], fields: fields, limit: limit)
        return (result.path, result.columns)
    }

    private func files(ofTable name: String) throws -> [SourceFile] {
        for prefix in [folder.location + "/", "./"] where name.hasBytePrefix(prefix) {
            let rest = String(utf8: name.utf8.dropFirst(prefix.utf8.count))
            return try folder.files(ofTable: (prefix == "./" ? start : "") + rest)
        }
        return try folder.files(ofTable: start + name)
    }

    private func notFound(_ name: String) throws -> HopsError {
        HopsError(
            .notFound, "`\(folder.location)` has no CSV, JSON or Parquet table `\(name)`",
            hint: HopsError.hint(for: name, among: (try? tables().map(\.name)) ?? []))
    }

    private func run(
        _ query: String, names: QueryNames = QueryNames(), on tables: [String: [SourceFile]], fields: [Field],
        limit: Int?
    ) throws -> (
        path: String, columns: [Field], rows: Int64
    ) {
        let area = try context.scratchPath()
        try Files.ensureDirectory(area)
        var engine = context.engine
        (engine.directories, engine.files) = ([area], [])
        // A user's query sees inferred types, except where a double would change the value: 1.10 as a string or decimal.
        let declared = fields.filter {
            if case .decimal = $0.type { true } else { $0.type == .string || selection.query == nil }
        }
        var misread: [(column: MisreadColumn, file: String)] = []
        for (name, files) in tables {
            context.progress(0.2, "reading \(name)")
            let staged = try files.map { try stage($0, in: area, fields: declared) }
            engine.files += staged.map(\.data)
            for (file, copy) in zip(files, staged) where file.format == "parquet" {
                // The query reports a file that cannot be read.
                misread += ((try? engine.misreadColumns(inParquet: copy.path)) ?? []).map { ($0, file.name) }
            }
            let all =
                "read_parquet(\(staged.map(\.path).sqlList), union_by_name = true, \(Self.partitionOptions(files)))"
            let isText = files.allSatisfy { $0.format != "parquet" }
            let rows = isText ? try Self.withTimes(all, fields: fields, engine: engine) : "FROM \(all)"
            engine.setup += "CREATE VIEW \(name.sqlName) AS \(rows);\n"
        }
        let output = area + "/result.parquet"
        let rows = "FROM query(\(query.sqlText))" + (limit.map { " LIMIT \($0)" } ?? "")
        let result: (columns: [Field], rows: Int64)
        do {
            // Foreign text: DuckDB reports a forbidden file only in its message.
            result = try engine.copy(rows, to: output)
        } catch let error as HopsError where error.message.containsBytes("disabled by configuration") {
            throw HopsError(
                .denied, "a query cannot open files with functions such as read_csv",
                hint: "name a file of the connector as a table: SELECT * FROM 'sales.csv'")
        } catch let error as HopsError where error.hint == nil && (selection.query == nil || error.code == .failed) {
            guard error.code == .failed || error.code == .invalid else { throw error }
            let names = tables.values.joined().map { "`\($0.name)`" }.sorted().prefix(5).joined(separator: ", ")
            throw HopsError(
                error.code, "cannot read \(names): \(error.message)",
                hint: "check that the files are complete and have matching columns; write a Parquet file with default "
                    + "encodings and times in microseconds")
        }
        let wanted = (fields.isEmpty ? result.columns : fields).map { Name.folded($0.name) }
        if let (column, file) = misread.first(where: { names.passesOn($0.column, to: wanted) }) {
            throw column.error(in: "`\(file)`")
        }
        return (output, result.columns, result.rows)
    }

    /// Puts a file into the area as Parquet. Text files are read by the same rules as in `fg insert`.
    private func stage(_ file: SourceFile, in area: String, fields: [Field]) throws -> (path: String, data: String) {
        // DuckDB decodes percent escapes in these folders. Those that are there already must stay as they are.
        let steps = file.partitions.map {
            "\($0.name.percentEncoded)=\($0.value.percentEncoded.replacingBytes("%25", with: "%"))"
        }
        let directory = ([area] + steps).joined(separator: "/")
        let path = "\(directory)/\(Files.randomName()).parquet"
        try Files.ensureDirectory(directory)
        if file.format == "parquet" {
            let data = try folder.stage(file, at: path)
            try Self.requireParquet(data, named: file.name)
            return (path, data)
        }
        let transfer = context.store.newTransfer(name: file.name)
        defer { Files.remove(transfer.path) }
        context.allow(try folder.stage(file, at: transfer.path))
        let nested = file.format?.containsBytes("json") == true ? try nestedFields(inJSON: transfer.file) : []
        let others = nested.filter { field in !fields.contains { $0.name == field.name } }
        let table = try HopsStorage.readTable(
            transfer.file, fields: fields + others, options: selection.input, in: context)
        guard link(table.path, path) == 0 else { throw Files.error("read `\(file.name)`") }
        return (path, path)
    }

    /// `readTable` infers only scalar types, so DuckDB finds those of lists and objects.
    private func nestedFields(inJSON file: FileReference) throws -> [Field] {
        let path = try context.path(of: file).sqlText
        // If DuckDB cannot parse the file, `readTable` either can or reports the row.
        let columns = try? context.engine.columns(of: "FROM read_json(\(path), hive_partitioning = false)")
        return (columns ?? []).filter(\.type.isNested).compactMap { column in
            (try? FeatureType(parsing: column.type.description)).map { Field(Name.folded(column.name), $0) }
        }
    }

    /// DuckDB's own error would name the scratch path instead of the file.
    private static func requireParquet(_ path: String, named name: String) throws {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Files.error("read `\(name)`") }
        defer { close(descriptor) }
        var end = [UInt8](repeating: 0, count: 4)
        guard pread(descriptor, &end, 4, Int(Files.size(path)) - 4) == 4, end == Array("PAR1".utf8) else {
            throw HopsError(
                .invalid, "`\(name)` is not a complete Parquet file", hint: "check whether it is still being written")
        }
    }

    /// Converts the text columns that hold only ISO 8601 dates or times. Other spellings can be ambiguous.
    private static func withTimes(_ table: String, fields: [Field], engine: Engine) throws -> String {
        let names = try engine.columns(of: "FROM \(table)").filter { $0.type == .string && !fields.contains($0) }
            .map(\.name.sqlName)
        guard !names.isEmpty else { return "FROM \(table)" }
        let pattern = #"'\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d{1,6})?)?(Z|[+-]\d\d(:?\d\d)?)?)?'"#
        let checks = names.map { name in
            let isTime = "CASE WHEN regexp_full_match(\(name), \(pattern)) THEN TRY_CAST(\(name) AS TIMESTAMPTZ) END"
            return "if(count(\(isTime)) = count(\(name)), max(strlen(\(name))), NULL)"
        }
        let lengths = try engine.run("SELECT [\(checks.joined(separator: ", "))] AS lengths FROM \(table)").first
        let casts = zip(names, lengths?["lengths"]?.list ?? []).compactMap { name, length in
            length.integer.map { "\(name)::\($0 == 10 ? "DATE" : "TIMESTAMPTZ::TIMESTAMP") AS \(name)" }
        }
        return (casts.isEmpty ? "" : "SELECT * REPLACE (\(casts.joined(separator: ", "))) ") + "FROM \(table)"
    }

    /// DuckDB's own guess would turn `zip=007` into a number.
    private static func partitionOptions(_ files: [SourceFile]) -> String {
        let names = files[0].partitions.map(\.name)
        guard !names.isEmpty else { return "hive_partitioning = false" }
        let types = Set(names).sorted().map { name in
            let values = files.flatMap(\.partitions).filter { $0.name == name }.map(\.value)
                .filter { $0 != "NULL" && $0 != "__HIVE_DEFAULT_PARTITION__" }
            let isNumber = values.allSatisfy { Int64($0).map(String.init) == $0 }
            let isDate = values.allSatisfy { $0.utf8.count == 10 && Timestamp(parsing: $0) != nil }
            return "\(name.percentEncoded.sqlName): '\(isNumber ? "BIGINT" : isDate ? "DATE" : "VARCHAR")'"
        }
        return "hive_partitioning = true, hive_types = {\(types.joined(separator: ", "))}"
    }
}
