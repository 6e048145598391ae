// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
public import HopsModel

/// Prints results on standard output: as tables and text, or as JSON alone.
public struct Output: Sendable {
    public let isJSON: Bool

    /// Prints text as it is. Pass users' text through `printable` first.
    public func line(_ text: String) throws { try Self.write { try $0.write(text + "\n") } }

    public func json(_ item: some Encodable) throws { try line(Value(encoding: item).indentedJSON) }

    /// Prints a sentence for people. With `--json` it prints nothing.
    public func remark(_ text: String) throws { if !isJSON { try line(text.printable) } }

    /// Prints the outcome of a change: the item with `--json`, and otherwise the sentence.
    public func done(_ item: some Encodable, _ text: String) throws {
        if isJSON { try json(item) } else { try remark(text) }
    }

    /// Prints the items with `--json`, and otherwise a table.
    public func list<Item: Encodable>(_ items: [Item], _ head: [String], row: (Item) -> [String]) throws {
        if isJSON { try json(items) } else { try table(head, items.map(row)) }
    }

    public func table(_ head: [String], _ rows: [[String]]) throws {
        try Self.write { writer in
            var table = TablePrinter(head: head, writer: writer, sampleSize: .max)
            for row in rows { try table.add(row) }
            try table.finish()
        }
    }

    /// Prints `name: value` lines, and skips those without a value.
    public func details(_ pairs: [(String, String?)]) throws {
        try line(pairs.compactMap { name, value in value.map { "\(name): \($0)".printable } }.joined(separator: "\n"))
    }

    /// Prints rows in bounded memory, or saves them.
    /// - Parameter path: the value of `--output`. The result must have the format `ResultFormat(output: path)`.
    public func rows(_ result: RowResult, from client: any StoreClient, to path: String? = nil) throws {
        if let path {
            if ResultFormat(output: path) != .jsonLines, let file = result.file {
                try client.download(file, to: path)
            } else {
                try Files.write(path) { try Self.writeJSON(result, from: client, to: $0) }
            }
            let summary: Value = ["output": .text(path), "rows": Value(result.rowCount)]
            return try done(summary, "Wrote \(counted(result.rowCount, "row")) to \(path)")
        }
        try Self.write { writer in
            if isJSON { return try Self.writeJSON(result, from: client, to: writer) }
            var table = TablePrinter(head: result.columns.map(\.name), writer: writer, sampleSize: 1000)
            try Self.eachLine(of: result, from: client) {
                try table.add((Value(json: $0).members ?? []).map(\.value.cellText))
            }
            try table.finish()
        }
    }

    /// Prints on standard error, also with `--json`.
    public static func warn(_ text: String) { writeError("warning: \(text.printable)\n") }

    public static func note(_ text: String) { writeError("note: \(text.printable)\n") }

    public static func report(_ error: HopsError) {
        writeError("error: \(error.message.printable)\n" + (error.hint.map { "hint: \($0.printable)\n" } ?? ""))
    }

    /// Prompts on standard error. Without a terminal, the answer is no.
    public static func confirm(_ question: String) throws -> Bool {
        guard isatty(0) == 1 else { return false }
        let writer = FileWriter(2, name: "standard error")
        try writer.write(question.printable + " [y/N] ")
        try writer.flush()
        return ["y", "yes"].contains(readLine()?.trimmed.lowercased())
    }

    public static func writeError(_ text: String) {
        let writer = FileWriter(2, name: "standard error")
        // There is no other place to report this failure.
        try? writer.write(text)
        try? writer.flush()
    }

    private static func write(_ fill: (FileWriter) throws -> Void) throws {
        let writer = FileWriter(1, name: "standard output")
        try fill(writer)
        try writer.flush()
    }

    private static func writeJSON(_ result: RowResult, from client: any StoreClient, to writer: FileWriter) throws {
        var isFirst = true
        try eachLine(of: result, from: client) { line in
            try writer.write(isFirst ? "[\n  " : ",\n  ")
            try writer.write(line)
            isFirst = false
        }
        try writer.write(isFirst ? "[]\n" : "\n]\n")
    }

    private static func eachLine(
        of result: RowResult, from client: any StoreClient, _ receive: ([UInt8]) throws -> Void
    ) throws {
        for row in result.rows ?? [] { try receive(row.jsonBytes) }
        var splitter = LineSplitter()
        if let file = result.file { try client.stream(file) { try splitter.feed($0, each: receive) } }
    }
}

/// "1 row", "2 rows".
public func counted(_ count: some BinaryInteger, _ noun: String) -> String {
    "\(count) \(noun)\(count == 1 ? "" : "s")"
}

extension ResultFormat {
    /// The format for `--output`: by the extension `.csv` or `.json`, else Parquet. Without a path, rows are printed.
    public init(output path: String?) {
        let name = path?.lowercased() ?? ".json"
        self = name.hasSuffix(".json") ? .jsonLines : name.hasSuffix(".csv") ? .csv : .parquet
    }
}

extension Value {
    /// The text of a table cell.
    public var cellText: String { isNull ? "NULL" : plainText }
}
