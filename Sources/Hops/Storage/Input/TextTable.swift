// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel

/// The columns that a file may have, and their rules.
struct Schema {
    var fields: [Field]
    /// The columns that the file must have.
    var required: [String]
    /// The group that receives the rows. Without a group, unknown columns are kept and any value may be null.
    var group: FeatureGroup?
    /// Whether the columns that the group does not have are skipped.
    var ignoresUnknown = false

    /// Lists the features that a row does not name, as `,a,b,`. The Python client adds it to a list of dictionaries.
    static let unnamed: Field = Field("_hops_unnamed", .string)

    /// The name that a heading stands for.
    static func name(of heading: String) -> String {
        let scalars = heading.unicodeScalars.filter { $0 != "\u{FEFF}" && $0 != "\u{200B}" }
        return Name.folded(String(String.UnicodeScalarView(scalars.map { $0 == "\u{A0}" || $0 == "\n" ? " " : $0 })))
    }

    /// Nil for an unknown column. Without a group it is kept, and otherwise it is skipped.
    func field(_ heading: String) throws -> Field? {
        let name = Self.name(of: heading)
        if let field = fields.first(where: { $0.name == name }) { return field }
        if group != nil, name == Self.unnamed.name { return Self.unnamed }
        guard let group else {
            _ = try Name.normalized(name, of: "column")
            return nil
        }
        if ignoresUnknown { return nil }
        let hints = [HopsError.hint(for: name, among: fields.map(\.name)), "to skip it, add --ignore-unknown-columns"]
        throw HopsError(
            .invalid, "feature group `\(group.name)` has no feature `\(heading.prefix(100))`",
            hint: hints.compactMap { $0 }.joined(separator: hints[0]?.last == "?" ? " " : "; "))
    }
}

/// Turns the checked values of a CSV or JSON file into lines with tabs, and those into Parquet.
///
/// An empty cell is null. A string starts with `'`, and `%XX` stands for its control characters.
struct TextTable: ~Copyable {
    let schema: Schema
    let options: InputOptions
    private let fileName: String
    private let dateFormat: DateFormat
    private let decimalPoint: Bool?
    private let nulls: [[UInt8]]
    private var writer: FileWriter?
    private var lineStart = 0
    private var longestLine = 0
    private var hasUnnamed: Bool = false
    /// In the order of their first appearance.
    var columns: [Column] = []
    var sink = ByteSink()
    var warnings: [String] = []
    var totals: TotalRows = TotalRows()
    /// The row as a spreadsheet counts it, or the number of the JSON object.
    var row = 0
    /// The line on which the row starts, if that is known.
    var line = 0
    /// Whether the rows of this pass cannot be used.
    var needsRepeat = false

    init(_ fileName: String, schema: Schema, options: InputOptions) throws {
        // If the unit belongs to an integer event time, it says nothing about other columns.
        var format = try DateFormat(
            options.dateFormat, unit: schema.group?.hasIntegerEventTime == true ? nil : options.timeUnit)
        format.truncates = options.truncateTimes ?? false
        (dateFormat, decimalPoint) = (format, try options.hasDecimalPoint())
        self.fileName = fileName
        self.schema = schema
        self.options = options
        nulls = (options.nulls ?? []).map { Array($0.utf8) }
    }

    func failure(_ message: String, column: String? = nil, hint: String? = nil) -> HopsError {
        let place = row == 0 ? "" : ", row \(row)" + (line > 0 && line != row ? " (line \(line))" : "")
        return HopsError(
            .invalid, "\(fileName)\(place)\(column.map { ", column `\($0)`" } ?? ""): \(message)", hint: hint)
    }

    /// Finds or adds the column for a heading.
    /// - Parameter delimiter: a file with semicolons or tabs often comes from a country with decimal commas.
    mutating func column(_ heading: String, delimiter: UInt8 = 44) throws -> Int {
        let name = Schema.name(of: heading)
        if let index = columns.firstIndex(where: { $0.name == name }) { return index }
        guard columns.count < 10000 else { throw failure("there are more than 10000 columns") }
        let field: Field?
        do { field = try schema.field(heading) } catch let error as HopsError {
            throw failure(error.message, column: String(heading.prefix(100)), hint: error.hint)
        }
        var column = Column(
            name: name, type: field?.type ?? .string,
            separator: Choice(isFirst: decimalPoint ?? (delimiter != 59), isSettled: decimalPoint != nil),
            defaultsToPoint: delimiter != 59 && delimiter != 9, dateFormat: dateFormat)
        column.isInferring = field == nil && schema.group == nil
        column.isIgnored = field == nil && schema.group != nil
        if let group = schema.group {
            if name == group.eventTime { column.nullFault = "an event time must not be null" }
            if group.primaryKey.contains(name) { column.nullFault = "a primary key must not be null" }
            column.dimension = group.embeddings.first { $0.name == name }?.dimension
        }
        columns.append(column)
        return columns.count - 1
    }

    enum Source { case csv, jsonString, jsonWord }

    /// Writes one cell. Nil is null.
    mutating func put(_ value: Bytes?, from source: Source, in column: inout Column) throws {
        column.row = row
        let start = sink.count
        if let value, !column.isIgnored, nulls.isEmpty || !nulls.contains(where: value.equals) {
            if column.isInferring, source == .jsonString {
                if column.inferred?.kind != .string { column.inferred = Shape(.string) }
            } else if column.isInferring {
                column.infer(from: value, isJSONNumber: source == .jsonWord, scratch: &sink)
            }
            let isText = column.shape.kind == .string || column.shape.kind == .binary
            var isPresent = true
            do {
                if isText { sink.put(39) }
                // pandas has NaN for each missing value, whatever the type of the column.
                if source == .jsonWord, value.start[0] == 78, column.shape.kind != .real {
                    isPresent = false
                } else if source == .jsonWord, !isText {
                    try column.put(scalar: value, as: column.shape, isJSONNumber: true, to: &sink)
                } else {
                    isPresent = try column.put(text: value, to: &sink)
                }
            } catch { throw failure(error, value: value, in: column) }
            if isPresent { return sink.put(9) }
        }
        sink.count = start
        if let fault = column.nullFault {
            throw failure(fault, column: column.name, hint: schema.hint(forMissing: column.name))
        }
        sink.put(9)
    }

    func failure(_ error: any Error, value: Bytes, in column: Column) -> any Error {
        guard
            let nested = error as? NestedFault
                ?? (error as? CellFault).map({ NestedFault(value: value.excerpt, fault: $0) })
        else { return error }
        return failure(
            (nested.value.map { "`\($0)` " } ?? "") + nested.fault.reason, column: column.name, hint: nested.fault.hint)
    }

    /// A last cell keeps a row of nulls from being an empty line.
    /// - Parameter unnamed: the columns that the row lacks. The last cell lists them.
    mutating func endRow(unnamed: [String] = []) throws {
        sink.put(44)
        for name in unnamed {
            sink.put(text: name + ",")
            hasUnnamed = true
        }
        sink.put(10)
        if sink.count - lineStart > longestLine { longestLine = sink.count - lineStart }
        if sink.count >= 1 << 18 { try flush() }
        lineStart = sink.count
    }

    private mutating func flush() throws {
        try writer?.write(Array(sink.bytes.buffer))
        (sink.count, lineStart) = (0, 0)
    }

    /// Reads the file, and reads it again if its later rows changed how the earlier ones must be read.
    mutating func convert(in context: StoreContext, pass: (inout TextTable) throws -> Void) throws -> InputTable {
        let path = try context.scratchPath(".tsv")
        defer { Files.remove(path) }
        for attempt in 1...3 {
            guard attempt < 3 else { throw HopsError(.conflict, "\(fileName) changed while it was read") }
            (row, line, needsRepeat, warnings, totals) = (0, 0, false, [], TotalRows())
            try Files.writeScratch(path) { writer in
                self.writer = writer
                try pass(&self)
                try flush()
            }
            try settle()
            if !needsRepeat { break }
        }
        if columns.contains(where: \.hasNullMarker),
            let column = columns.first(where: { $0.keptMarker != nil && $0.shape.kind == .string }),
            let marker = column.keptMarker, options.nulls == nil
        {
            warnings.append(
                "row \(marker.row), column `\(column.name)`: `\(marker.text)` is kept as text; "
                    + "add --null '\(marker.text)' if it means a missing value")
        }
        for warning in warnings { context.warn("\(fileName), \(warning)") }
        let types = columns.indices.map { "c\($0): \(Self.sql(columns[$0], "").read.sqlText), " }.joined()
        let source = """
            read_csv(\(path.sqlText), columns = {\(types)last: 'VARCHAR'}, auto_detect = false, header = false,
                delim = '\\t', quote = '', escape = '', new_line = '\\n', hive_partitioning = false,
                max_line_size = \(max(longestLine + 16, 1 << 19)), buffer_size = \(max(longestLine * 4, 1 << 22)))
            """
        let measures = columns.enumerated().filter { $1.shape.type.isNumeric && !schema.required.contains($1.name) }
        let numbers = measures.map { "c\($0.offset)" }
        if options.keepTotals != true, let total = try totals.first(in: source, numbers: numbers, context.engine) {
            row = total.row
            throw failure(
                "`\(total.text)` looks like a total of other rows",
                hint: "remove the row, or add --keep-totals if it is data")
        }
        var cells = columns.enumerated().map { (Field($1.name, $1.shape.type), Self.sql($1, "c\($0)").value) }
        if hasUnnamed { cells.append((Schema.unnamed, "last")) }
        return try schema.write(cells, from: source, named: fileName, in: context)
    }

    /// Decides the conventions and types that are still open.
    private mutating func settle() throws {
        line = 0
        for index in columns.indices where columns[index].isInferring {
            columns[index].isInferring = false
            if let shape = columns[index].inferred, shape.kind != .string {
                (columns[index].shape, needsRepeat) = (shape, true)
            } else {
                columns[index].separator = Choice(isFirst: true)
            }
        }
        let proofs = Set(columns.filter(\.separator.isProven).map(\.separator.isFirst))
        for index in columns.indices {
            var column = columns[index]
            if !column.separator.isSettled, proofs.count == 1, let isPoint = proofs.first {
                column.separator.settle(isPoint)
            }
            if let doubt = column.separator.doubt {
                row = doubt.row
                throw failure(
                    "`\(doubt.text)` is ambiguous: it has a decimal separator or a thousands separator",
                    column: column.name,
                    hint: "add --decimal . or --decimal , to name the decimal separator")
            }
            if let doubt = column.dateOrder.doubt {
                row = doubt.row
                throw failure(
                    "`\(doubt.text)` is ambiguous: it starts with the day or with the month", column: column.name,
                    hint: "add --date-format %d/%m/%Y or --date-format %m/%d/%Y")
            }
            if !column.separator.isSettled { column.separator.settle(true) }
            needsRepeat = needsRepeat || column.separator.needsRepeat || column.dateOrder.needsRepeat
            (column.separator.needsRepeat, column.dateOrder.needsRepeat) = (false, false)
            columns[index] = column
        }
    }

    /// The type that DuckDB reads a cell as, and the expression for its value.
    private static func sql(_ column: Column, _ cell: String) -> (read: String, value: String) {
        let type = column.shape.type
        switch column.shape.kind {
        case .string, .binary:
            let text = "substr(\(cell), 2)"
            return ("VARCHAR", "\(column.hasEscapes ? "url_decode(\(text))" : text)::\(type.sql)")
        case .date, .timestamp: return ("BIGINT", "make_timestamp(\(cell))::\(type.sql)")
        case .array, .structure: return ("VARCHAR", "\(cell)\(column.isNumberList ? "" : "::JSON")::\(type.sql)")
        default: return (type.sql, cell)
        }
    }
}
