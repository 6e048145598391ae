// SPDX-License-Identifier: Apache-2.0
internal import Glibc
public import HopsDrivers
public import HopsFiles
internal import HopsModel
internal import HopsTerminal
internal import Idioms

/// Prints one MySQL result in bounded memory. It prints nothing before the first row or `finish`.
///
/// Cells of plain ASCII are copied from the library's buffer. Building a `Value` for each would take most of the time.
public final class RowPrinter {
    public enum Format: Sendable { case table, json, csv }

    private struct Column {
        var encoding: MySQLColumn.Encoding
        /// The text before each cell.
        var lead: UnsafeMutableRawBufferPointer
        var width = 0
    }

    public private(set) var rowCount = 0
    private let format: Format
    private let names: [String]
    private let writer: FileWriter
    private let columns: UnsafeMutablePointer<Column>
    private let columnCount: Int
    private let capacity = 1 << 16
    private let buffer = UnsafeMutableRawPointer.allocate(byteCount: 1 << 16, alignment: 1)
    private let digits: UnsafeMutablePointer<CChar> = strdup("0123456789.-")
    /// The bytes that need no escape in this format.
    private let plainBytes: UnsafeMutablePointer<CChar>
    private var used = 0
    /// The first rows of a table, which decide the widths. Nil once they are printed.
    private var sample: [[String]]?
    private var sampleBytes = 0

    public init(_ source: [MySQLColumn], format: Format, to writer: FileWriter) {
        (self.format, self.writer, columnCount) = (format, writer, source.count)
        names = format == .json ? Self.distinct(source.map(\.name)) : source.map(\.name)
        sample = format == .table ? [names.map(\.printable)] : nil
        let special = format == .csv ? "\"\\," : "\"\\"
        plainBytes = strdup(String(utf8: (UInt8(32)...126).filter { !special.utf8.contains($0) }))
        columns = .allocate(capacity: source.count)
        for (index, name) in names.enumerated() {
            let text = (index == 0 ? "" : ",") + (format == .json ? Value.text(name).json + ":" : "")
            let lead = UnsafeMutableRawBufferPointer.allocate(byteCount: text.utf8.count, alignment: 1)
            lead.copyBytes(from: text.utf8)
            (columns + index).initialize(to: Column(encoding: source[index].encoding, lead: lead))
        }
    }

    deinit {
        for index in 0..<columnCount { columns[index].lead.deallocate() }
        columns.deallocate()
        buffer.deallocate()
        free(digits)
        free(plainBytes)
    }

    public func add(cells: UnsafePointer<UnsafeRawPointer?>, lengths: UnsafePointer<Int>) throws {
        rowCount += 1
        if sample != nil {
            let row = (0..<columnCount).map { value(cells[$0], lengths[$0], at: $0).cellText.printable }
            sampleBytes += row.reduce(0) { $0 + $1.utf8.count + 16 }
            sample?.append(row)
            if rowCount == 1000 || sampleBytes > 1 << 20 { try printSample() }
            return
        }
        if format == .json { try put(literal: rowCount == 1 ? "[\n  {" : ",\n  {") }
        if format == .csv, rowCount == 1 { try printCSVHead() }
        var (index, padding) = (0, 0)
        while index < columnCount {
            let (column, cell, length) = (columns[index], cells[index], lengths[index])
            if format != .table {
                if let lead = column.lead.baseAddress { try put(lead, column.lead.count) }
            } else if cell == nil || length > 0 {
                try pad(&padding)
            }
            var width = length
            if let cell, isPlain(cell.assumingMemoryBound(to: UInt8.self), length, column.encoding) {
                let isQuoted = format == .json && column.encoding != .number
                if isQuoted { try put(literal: "\"") }
                try put(cell, length)
                if isQuoted { try put(literal: "\"") }
            } else if cell == nil {
                if format != .csv { try put(literal: format == .json ? "null" : "NULL") }
                width = 4
            } else {
                let value = value(cell, length, at: index)
                let text = format == .json ? value.json : format == .csv ? Self.csv(value) : value.cellText.printable
                try put(text)
                if format == .table { width = text.count }
            }
            padding += (column.width > width ? column.width - width : 0) + 2
            index += 1
        }
        try put(literal: format == .json ? "}" : "\n")
    }

    public func finish() throws {
        switch format {
        case .table: if rowCount == 0 { try put("(none)\n") } else { try printSample() }
        case .json: try put(rowCount == 0 ? "[]\n" : "\n]\n")
        case .csv: if rowCount == 0 { try printCSVHead() }
        }
        try flush()
    }

    /// Ends the output at a whole row after an error. A JSON list stays open, so that it cannot pass for the result.
    public func abandon() throws {
        guard rowCount > 0 else { return }
        if format == .json { try put("\n") } else { try printSample() }
        try flush()
    }

    /// Whether the cell can be printed as it is.
    private func isPlain(_ cell: UnsafePointer<UInt8>, _ length: Int, _ encoding: MySQLColumn.Encoding) -> Bool {
        if length == 0 { return format != .csv && encoding != .number && encoding != .bits }
        let text = UnsafeRawPointer(cell).assumingMemoryBound(to: CChar.self)
        // ZEROFILL pads numbers with zeros, which JSON does not allow.
        if encoding == .number {
            return (cell[0] != 48 || length == 1 || cell[1] == 46) && strspn(text, digits) == length
        }
        if encoding == .bits || (format == .csv && cell[0] < 65 && (cell[0] < 48 || cell[0] > 57)) { return false }
        return strspn(text, plainBytes) == length
    }

    private func value(_ cell: UnsafeRawPointer?, _ length: Int, at index: Int) -> Value {
        guard let cell else { return .null }
        let bytes = UnsafeRawBufferPointer(start: cell, count: length)
        switch columns[index].encoding {
        case .text: return .text(String(utf8: bytes))
        case .bits: return Value(bytes.reduce(UInt64(0)) { $0 << 8 | UInt64($1) })
        case .number:
            let digits = String(utf8: bytes.drop { $0 == 48 })
            let text = digits.isEmpty || digits.utf8.first == 46 ? "0" + digits : digits
            return Double(text) == nil ? .text(text) : .number(text)
        case .bytes:
            let digits = Array("0123456789ABCDEF".utf8)
            var text: [UInt8] = []
            for byte in bytes {
                let isLiteral = byte >= 32 && byte < 127 && byte != 92
                if isLiteral {
                    text.append(byte)
                } else {
                    text += [92, 120, digits[Int(byte >> 4)], digits[Int(byte & 15)]]
                }
            }
            return .text(String(utf8: text))
        }
    }

    /// Text that a spreadsheet could run as a formula gets a leading apostrophe, as in the store's own CSV files.
    private static func csv(_ value: Value) -> String {
        guard case .text(let text) = value else { return value.plainText }
        let rest = text.utf8.drop { $0 == 39 }
        let isFormula =
            rest.first == 9 || rest.first == 13 || rest.first { $0 > 32 }.map("=+-@".utf8.contains) == true
        var bytes: [UInt8] = isFormula ? [39] : []
        for byte in text.utf8 {
            bytes.append(byte)
            if byte == 34 { bytes.append(byte) }
        }
        // Quotes tell the empty text from NULL.
        let needsQuotes = bytes.isEmpty || bytes.contains { $0 == 34 || $0 == 44 || $0 == 10 || $0 == 13 }
        return String(utf8: needsQuotes ? [34] + bytes + [34] : bytes)
    }

    /// A join can repeat a name, and readers of JSON would keep only one of its values.
    private static func distinct(_ names: [String]) -> [String] {
        var (taken, seen) = (Set(names), Set<String>())
        return names.map { name in
            if seen.insert(name).inserted { return name }
            var number = 1
            while !taken.insert("\(name)_\(number)").inserted { number += 1 }
            return "\(name)_\(number)"
        }
    }

    private func printCSVHead() throws { try put(names.map { Self.csv(.text($0)) }.joined(separator: ",") + "\n") }

    private func printSample() throws {
        guard var rows = sample.take() else { return }
        // One very long value must not pad all other rows.
        for index in 0..<columnCount { columns[index].width = min(200, rows.map { $0[index].count }.max() ?? 0) }
        rows.insert((0..<columnCount).map { String(repeating: "-", count: columns[$0].width) }, at: 1)
        for row in rows {
            var padding = 0
            for (index, text) in row.enumerated() {
                if !text.isEmpty { try pad(&padding) }
                try put(text)
                padding += max(0, columns[index].width - text.count) + 2
            }
            try put("\n")
        }
    }

    private func pad(_ count: inout Int) throws {
        let spaces: StaticString = "                                "
        while count > 0 {
            try put(spaces.utf8Start, count < 32 ? count : 32)
            count = count < 32 ? 0 : count - 32
        }
    }

    private func put(literal text: StaticString) throws { try put(text.utf8Start, text.utf8CodeUnitCount) }

    private func put(_ text: String) throws {
        var text = text
        try text.withUTF8 { if let start = $0.baseAddress { try put(start, $0.count) } }
    }

    private func put(_ start: UnsafeRawPointer, _ count: Int) throws {
        if used + count > capacity { try flush() }
        guard count <= capacity else {
            return try writer.write([UInt8](UnsafeRawBufferPointer(start: start, count: count)))
        }
        memcpy(buffer + used, start, count)
        used += count
    }

    private func flush() throws {
        defer { used = 0 }
        try writer.write([UInt8](UnsafeRawBufferPointer(start: buffer, count: used)))
        try writer.flush()
    }
}
