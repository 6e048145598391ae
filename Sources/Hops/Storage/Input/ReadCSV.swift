// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

/// The delimiter and the header row of a CSV file.
struct CSVLayout {
    var delimiter: UInt8
    var headerRow: Int

    /// Looks for the first row whose cells are all known columns, and otherwise for the row with most of them.
    init(_ path: String, schema: Schema, options: InputOptions) throws {
        // Excel names the delimiter in a first line such as `sep=;`.
        let opening = Array(try FileWindow.open(path).head.prefix { $0 != 10 && $0 != 13 }.filter { $0 != 34 })
        let declared = opening.count >= 5 && String(decoding: opening[..<4], as: UTF8.self).lowercased() == "sep="
        let given = try options.delimiterByte() ?? (declared ? opening[4] : nil)
        let known = Set(schema.fields.map(\.name))
        var best: (rank: [Int], delimiter: UInt8, row: Int) = ([-1], given ?? 44, 1)
        for delimiter in given.map({ [$0] }) ?? [44, 59, 9, 124] {
            var scanner = CSVScanner(try FileWindow.open(path), delimiter: delimiter)
            // A fault here means a wrong delimiter, or is reported when the rows are read.
            while scanner.row < 100, (try? scanner.next()) == true {
                let names = scanner.texts.map(Schema.name).filter { !$0.isEmpty }
                guard !names.isEmpty, !declared || scanner.row > 1 else { continue }
                let matches = names.count(where: known.contains)
                let isComplete =
                    schema.required.allSatisfy(names.contains) && matches > (schema.group == nil ? 0 : names.count - 1)
                let rank = isComplete ? [2, -scanner.row, names.count] : [1, matches, -scanner.row, names.count]
                if best.rank.lexicographicallyPrecedes(rank) { best = (rank, delimiter, scanner.row) }
                // A later row with the names of the columns cannot be the header: the rows before it would be lost.
                if isComplete || matches > 1 { break }
            }
        }
        (delimiter, headerRow) = (best.delimiter, best.row)
    }
}

extension TextTable {
    mutating func readCSV(_ path: String, layout: CSVLayout) throws {
        var scanner = CSVScanner(try FileWindow.open(path), delimiter: layout.delimiter)
        var skipped = 0
        while try next(&scanner), scanner.row < layout.headerRow {
            if !scanner.isEmptyRow, !scanner.texts[0].lowercased().hasBytePrefix("sep=") { skipped += 1 }
        }
        if skipped > 0 { warnings.append("row \(row): this row is the header; the text above it was skipped") }
        let header = try Header(scanner, for: &self, delimiter: layout.delimiter)
        // The columns leave the table while rows are read, so that both can change.
        var columns: [Column] = []
        swap(&columns, &self.columns)
        defer { swap(&columns, &self.columns) }
        try columns.withUnsafeMutableBufferPointer { columns in
            guard let columns = columns.baseAddress else { return }
            try readRows(&scanner, header: header, columns: columns)
        }
    }

    private mutating func readRows(_ scanner: inout CSVScanner, header: Header, columns: UnsafeMutablePointer<Column>)
        throws
    {
        let (isNamed, named) = (header.names.map { !$0.isEmpty }, header.namedCount)
        let (hasGaps, firstName) = (isNamed[..<named].contains(false), Array(header.firstCell.utf8))
        var width = 0
        while try next(&scanner) {
            if scanner.isEmptyRow { continue }
            // Files that were joined repeat their header.
            if scanner.cells[0].bytes.equals(firstName), scanner.texts.map(Schema.name) == header.names { continue }
            // Empty cells after the header's end are harmless only if all rows have them. Otherwise cells have shifted.
            let count = scanner.count > header.count ? scanner.count : header.count
            if width == 0 { width = count }
            if scanner.count < named || count != width { throw widthFailure(scanner, header: header) }
            var (index, column) = (0, columns)
            while index < scanner.count {
                let cell = scanner.cells[index]
                if index >= named || (hasGaps && !isNamed[index]) {
                    guard cell.bytes.trimmed.count == 0 || (schema.ignoresUnknown && index < header.count) else {
                        throw unnamedFailure(cell.bytes, at: index, header: header)
                    }
                } else if cell.isMalformed {
                    throw failure(
                        "the quotes around `\(cell.bytes.excerpt)` do not match", column: column.pointee.name,
                        hint: "end a quoted cell with a quote, and double each quote inside it")
                } else {
                    try put(header.value(of: cell), from: .csv, in: &column.pointee)
                    column += 1
                }
                index += 1
            }
            index = 0
            while index + 1 < scanner.count, scanner.cells[index].bytes.count == 0 { index += 1 }
            totals.add(label: scanner.cells[index].bytes.trimmed, row: row)
            try endRow()
        }
    }

    private mutating func next(_ scanner: inout CSVScanner) throws -> Bool {
        do {
            defer { (row, line) = (scanner.row, scanner.line) }
            return try scanner.next()
        } catch let fault as CellFault { throw failure(fault.reason, hint: fault.hint) }
    }

    private func widthFailure(_ scanner: borrowing CSVScanner, header: Header) -> HopsError {
        let isOpen = scanner.cells[scanner.count - 1].isMalformed
        let place = min(isOpen ? scanner.count - 1 : scanner.count, header.namedCount - 1)
        guard !isOpen else { return failure("a quote is not closed", column: header.names[place]) }
        let other = scanner.count == header.count ? "the rows above have more" : "the header has \(header.count)"
        return failure(
            "the row has \(scanner.count) cell\(scanner.count == 1 ? "" : "s"), but \(other)",
            column: header.names[place],
            hint: "put quotes around a value that contains the delimiter, and remove rows that are not data")
    }

    private func unnamedFailure(_ value: Bytes, at index: Int, header: Header) -> HopsError {
        failure(
            "`\(value.excerpt)` is in column \(index + 1), which has no name in the header",
            hint: index == 0
                ? "in pandas, save with index=False"
                    + (schema.group == nil ? "" : "; to skip the column, add --ignore-unknown-columns")
                : "put quotes around a value that contains the delimiter, or name the column")
    }
}

private struct Header {
    let names: [String]
    let count: Int
    /// The number of cells up to the last one with a name.
    let namedCount: Int
    let firstCell: String
    /// A file that quotes every cell has no way to tell an empty string from null.
    let quotesAll: Bool
    /// A file with spaces around the delimiters of its header has them in its rows, too.
    let isPadded: Bool

    init(_ scanner: borrowing CSVScanner, for table: inout TextTable, delimiter: UInt8) throws {
        let texts = scanner.texts
        let names = texts.map(Schema.name)
        guard let last = names.lastIndex(where: { !$0.isEmpty }) else {
            throw table.failure("the file has no header", hint: "put the names of the columns in the first row")
        }
        guard names.contains(where: Set(table.schema.fields.map(\.name)).contains) || table.schema.group == nil else {
            throw table.failure(
                "no row has the names of the features; this one starts with `\(texts[0].prefix(80))`",
                hint: "add a header row with " + table.schema.fields.prefix(20).map(\.name).joined(separator: ", ")
                    + ", or set --delimiter")
        }
        var seen: Set<String> = []
        for (text, name) in zip(texts, names) where !name.isEmpty {
            guard seen.insert(name).inserted else { throw table.failure("the header has it twice", column: name) }
            _ = try table.column(text.trimmed, delimiter: delimiter)
        }
        if let missing = table.schema.required.first(where: { !seen.contains($0) }) {
            throw table.failure(
                "the header lacks this column", column: missing, hint: table.schema.hint(forMissing: missing))
        }
        let cells = Array(UnsafeBufferPointer(start: scanner.cells, count: last + 1))
        (self.names, count, namedCount, firstCell) = (names, names.count, last + 1, texts[0])
        quotesAll = cells.allSatisfy(\.isQuoted)
        isPadded = last > 0 && texts[1...last].allSatisfy { $0.hasBytePrefix(" ") }
    }

    func value(of cell: CSVScanner.Cell) -> Bytes? {
        let value = isPadded && !cell.isQuoted ? cell.bytes.trimmed : cell.bytes
        if value.count == 0 { return cell.isQuoted && !quotesAll ? value : nil }
        let bytes = value.start
        // `="007"` keeps a spreadsheet from dropping the zeros.
        if bytes[0] == 61, value.count >= 3, bytes[1] == 34,
            value.buffer.dropFirst(2).firstIndex(of: 34) == value.count - 1
        {
            return Bytes(start: bytes + 2, count: value.count - 3)
        }
        guard bytes[0] == 39 else { return value }
        // This undoes the apostrophe that `writeSpreadsheetCSV` puts before text that could start a formula.
        let rest = value.buffer.drop { $0 == 39 }
        let isGuarded =
            rest.first == 9 || rest.first == 13
            || rest.first { !isBlank($0) || $0 == 11 }.map("=+-@".utf8.contains) == true
        return isGuarded ? Bytes(start: bytes + 1, count: value.count - 1) : value
    }
}
