// SPDX-License-Identifier: Apache-2.0
public import HopsFiles

/// Prints a table as its rows arrive. The first rows decide the widths of the columns.
public struct TablePrinter {
    private let writer: FileWriter
    private let sampleSize: Int
    private var pending: [[String]]
    private var widths: [Int]?

    public init(head: [String], writer: FileWriter, sampleSize: Int) {
        (self.writer, self.sampleSize, pending) = (writer, sampleSize, [head.map(\.printable)])
    }

    public mutating func add(_ row: [String]) throws {
        pending.append(row.map(\.printable))
        if widths != nil || pending.count > sampleSize { try flush() }
    }

    public mutating func finish() throws {
        if widths == nil, pending.count == 1 { try writer.write("(none)\n") } else { try flush() }
    }

    private mutating func flush() throws {
        if widths == nil {
            // One very long value must not pad all other rows.
            let measured = pending[0].indices.map { column in
                min(200, pending.map { column < $0.count ? $0[column].count : 0 }.max() ?? 0)
            }
            pending.insert(measured.map { String(repeating: "-", count: $0) }, at: 1)
            widths = measured
        }
        for row in pending {
            var line = zip(row, widths ?? []).map { $0 + String(repeating: " ", count: max(0, $1 - $0.count)) }.joined(
                separator: "  ")
            while line.last == " " { line.removeLast() }
            try writer.write(line + "\n")
        }
        pending = []
    }
}

extension String {
    /// With escapes for the characters that could control a terminal or reorder its text.
    public var printable: String {
        var result = ""
        for scalar in unicodeScalars {
            switch scalar.value {
            case 9: result += "\\t"
            case 10: result += "\\n"
            case 13: result += "\\r"
            case 0..<32, 127..<160, 0x2028...0x202E, 0x2066...0x2069:
                result += "\\u{\(String(scalar.value, radix: 16))}"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
