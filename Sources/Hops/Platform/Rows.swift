// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
public import HopsTerminal

extension Output {
    /// Prints rows as they arrive, in bounded memory: a table, or with `--json` a list of objects.
    ///
    /// If `produce` throws, the rows so far are printed and the JSON list stays open, so it cannot pass for complete.
    public func stream(_ columns: [String], _ produce: (_ row: ([Value]) throws -> Void) throws -> Void) throws {
        try stream(
            columns, cells: { $0.map(\.cellText) }, json: { .object(zip(columns, $0).map { Value.Member($0, $1) }) },
            produce)
    }

    /// The same for items whose JSON differs from their row in the table.
    public func stream<Item>(
        _ head: [String], cells: @escaping (Item) -> [String], json: @escaping (Item) throws -> Value,
        _ produce: (_ item: (Item) throws -> Void) throws -> Void
    ) throws {
        let writer = FileWriter(1, name: "standard output")
        var table = TablePrinter(head: head, writer: writer, sampleSize: 1000)
        var isEmpty = true
        let outcome = Result {
            try produce { item in
                defer { isEmpty = false }
                guard isJSON else { return try table.add(cells(item)) }
                try writer.write(isEmpty ? "[\n  " : ",\n  ")
                try writer.write(json(item).jsonBytes)
            }
        }
        if case .success = outcome, isJSON { try writer.write(isEmpty ? "[]\n" : "\n]\n") }
        if !isJSON, !isEmpty || (try? outcome.get()) != nil { try table.finish() }
        try writer.flush()
        try outcome.get()
    }

    /// Like `json`, and adds the key `source`.
    public func json(_ item: some Encodable, source: String) throws {
        try json(Value(encoding: item).adding("source", .text(source)))
    }

    /// Like `list`, and adds the key `source` to each JSON object.
    /// - Parameter source: who answered: a kind's raw value, `hivemind` or `store`.
    public func list<Item: Encodable>(_ items: [Item], source: String, _ head: [String], row: (Item) -> [String]) throws
    {
        guard isJSON else { return try table(head, items.map(row)) }
        try json(items.map { try Value(encoding: $0).adding("source", .text(source)) })
    }
}

extension Value {
    public func adding(_ name: String, _ value: Value) -> Value { .object((members ?? []) + [Member(name, value)]) }
}

/// "512 B", "1.5 MiB".
public func byteSize(_ bytes: Double) -> String {
    guard abs(bytes) < 1e21 else { return "\(bytes)" }
    var (number, units) = (bytes, ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"][...])
    while abs(number) >= 1024, units.count > 1 { (number, units) = (number / 1024, units.dropFirst()) }
    return (abs(bytes) < 1024 ? "\(Int(number))" : "\((number * 10).rounded() / 10)") + " \(units.first ?? "")"
}
