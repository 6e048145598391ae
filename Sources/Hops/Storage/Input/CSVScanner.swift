// SPDX-License-Identifier: Apache-2.0
/// Cuts a CSV file into rows and cells. A row ends with LF, CRLF or CR.
struct CSVScanner: ~Copyable {
    struct Cell {
        var bytes: Bytes
        var isQuoted = false
        var hasDoubledQuotes = false
        /// Text follows the closing quote, or the quote is never closed.
        var isMalformed = false
    }

    /// As many columns as a spreadsheet has.
    static let cellsMax = 16384

    private var window: FileWindow
    private let delimiter: UInt8
    private var nextLine = 1
    /// The cells of the current row. They are valid until the next call of `next`.
    let cells = UnsafeMutablePointer<Cell>.allocate(capacity: cellsMax + 1)
    private(set) var count = 0
    private(set) var row = 0
    private(set) var line = 0

    init(_ window: consuming FileWindow, delimiter: UInt8) {
        self.window = window
        self.delimiter = delimiter
    }

    deinit { cells.deallocate() }

    var texts: [String] { (0..<count).map { cells[$0].bytes.text } }

    var isEmptyRow: Bool {
        var index = 0
        // `""` beside bare empty cells is an empty string.
        while index < count && cells[index].bytes.trimmed.count == 0 && !cells[index].isMalformed
            && cells[index].isQuoted == cells[0].isQuoted
        { index += 1 }
        return index == count
    }

    /// - Returns: false at the end of the file.
    mutating func next() throws -> Bool {
        (row, line) = (row + 1, nextLine)
        while true {
            if window.isComplete && window.position == window.count { return false }
            if try scan() { break }
            guard try window.advance() else {
                throw CellFault("the row is larger than \(FileWindow.rowBytesMax >> 20) MiB", hint: "check its quotes")
            }
        }
        var index = 0
        while index < count {
            if cells[index].hasDoubledQuotes { Self.undouble(&cells[index].bytes) }
            index += 1
        }
        return true
    }

    /// - Returns: false if the row may continue after the window.
    private mutating func scan() throws -> Bool {
        let (bytes, end, delimiter) = (window.start, window.count, delimiter)
        var (index, lines, count) = (window.position, 1, 0)
        while true {
            var cell = Cell(bytes: Bytes(start: bytes + index, count: 0))
            let start = index
            while index < end && bytes[index] == 32 && delimiter != 32 { index += 1 }
            if index < end && bytes[index] == 34 {
                index += 1
                let content = index
                while index < end {
                    if bytes[index] == 34 {
                        guard index + 1 < end && bytes[index + 1] == 34 else { break }
                        cell.hasDoubledQuotes = true
                        index += 1
                    } else if bytes[index] == 10 {
                        lines += 1
                    }
                    index += 1
                }
                cell.bytes = Bytes(start: bytes + content, count: index - content)
                (cell.isQuoted, cell.isMalformed) = (true, index == end)
                if index < end { index += 1 }
                while index < end && bytes[index] == 32 && delimiter != 32 { index += 1 }
            }
            let rest = index
            while index < end {
                let byte = bytes[index]
                if byte == delimiter || byte == 10 || byte == 13 { break }
                index += 1
            }
            if !cell.isQuoted { cell.bytes.count = index - start } else if index > rest { cell.isMalformed = true }
            guard count <= Self.cellsMax else { throw CellFault("the row has more than \(Self.cellsMax) cells") }
            cells[count] = cell
            count += 1
            guard index + 1 < end || window.isComplete else { return false }
            if index == end { break }
            index += 1
            if bytes[index - 1] == delimiter { continue }
            if bytes[index - 1] == 13 && index < end && bytes[index] == 10 { index += 1 }
            break
        }
        (window.position, self.count, nextLine) = (index, count, nextLine + lines)
        return true
    }

    private static func undouble(_ text: inout Bytes) {
        var (from, to) = (0, 0)
        while from < text.count {
            text.start[to] = text.start[from]
            from += text.start[from] == 34 ? 2 : 1
            to += 1
        }
        text.count = to
    }
}
