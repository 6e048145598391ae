// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

extension TextTable {
    /// Reads a list of objects, one object, or one object after another.
    mutating func readJSON(_ path: String) throws {
        var window = try FileWindow.open(path)
        var reader = ObjectReader()
        var (isInList, needsComma) = (false, false)
        while let byte = try window.nextByte() {
            if byte == 91 && !isInList || byte == 93 && isInList || byte == 44 && needsComma {
                // JSON lines have no commas between the objects, but a list needs them.
                (isInList, needsComma) = (byte == 44 ? isInList : byte == 91, false)
                window.position += 1
                continue
            }
            row += 1
            guard byte == 123, !(isInList && needsComma) else {
                throw failure(
                    "invalid JSON: expected \(isInList && needsComma ? "a comma" : "an object") at `\(window.excerpt)`",
                    hint: "give one object, a list of objects, or one object on each line")
            }
            var length = JSONCursor.containerLength(window.unused)
            while length == nil, !window.isComplete, try window.advance() {
                length = JSONCursor.containerLength(window.unused)
            }
            guard let length else {
                let limit = window.isComplete ? "" : " within \(FileWindow.rowBytesMax >> 20) MiB"
                throw failure("invalid JSON: the object `\(window.excerpt)` does not end\(limit)")
            }
            try reader.read(Bytes(start: window.start + window.position, count: length), into: &self)
            window.position += length
            needsComma = true
        }
        guard !isInList else {
            throw failure("invalid JSON: the list does not end", hint: "check that the file is complete")
        }
    }
}

/// Writes the members of each object in the order of the table's columns.
private struct ObjectReader {
    /// The keys of the previous object. The next one usually has the same keys in the same order.
    private var keys: [(name: [UInt8], column: Int)] = []
    /// Where the current object's cells are in the sink, by column.
    private var cells: [(row: Int, start: Int, count: Int)] = []
    private var columnsByKey: [String: Int] = [:]

    mutating func read(_ object: Bytes, into table: inout TextTable) throws {
        var json = JSONCursor(object)
        let rowStart = table.sink.count
        var (count, isInOrder, name) = (0, true, String?.none)
        _ = json.take(123)
        do {
            while try json.hasElement(isFirst: count == 0, closer: 125) {
                let index = try column(for: json.string(), at: count, in: &table)
                var column = table.columns[index]
                name = column.name
                guard cells[index].row != table.row else {
                    throw table.failure("the object has it twice", column: name)
                }
                guard json.take(58) else { throw JSONCursor.Malformed() }
                let start = table.sink.count
                try Self.put(&json, in: &column, of: &table)
                table.columns[index] = column
                cells[index] = (table.row, start, table.sink.count - start)
                isInOrder = isInOrder && index == count
                count += 1
            }
        } catch is JSONCursor.Malformed {
            let rest = Bytes(start: object.start + json.index, count: object.count - json.index)
            throw table.failure("invalid JSON before `\(rest.excerpt)`", column: name)
        }
        if table.row == 1 {
            for name in table.schema.required where table.schema.group != nil { _ = try add(name, to: &table) }
        }
        if !isInOrder || count < table.columns.count { try reorder(from: rowStart, in: &table) }
        guard count < table.columns.count, table.schema.group != nil else { return try table.endRow() }
        let unnamed = zip(table.columns, cells).filter { $1.row != table.row && !$0.isIgnored }
        try table.endRow(unnamed: unnamed.map(\.0.name))
    }

    private static func put(_ json: inout JSONCursor, in column: inout Column, of table: inout TextTable) throws {
        let first = json.peek()
        if first == 34 { return try table.put(json.string(), from: .jsonString, in: &column) }
        guard first == 91 || first == 123 else {
            let word = try json.word()
            return try table.put(first == 110 ? nil : word, from: .jsonWord, in: &column)
        }
        if column.isIgnored {
            try json.skipContainer()
            return try table.put(nil, from: .jsonWord, in: &column)
        }
        column.row = table.row
        do { try column.putNested(&json, to: &table.sink) } catch {
            throw table.failure(error, value: json.token, in: column)
        }
        table.sink.put(9)
    }

    private mutating func column(for key: Bytes, at place: Int, in table: inout TextTable) throws -> Int {
        if place < keys.count, key.equals(keys[place].name) { return keys[place].column }
        let text = key.text
        let index = try columnsByKey[text] ?? add(text, to: &table)
        if columnsByKey.count < 100_000 { columnsByKey[text] = index }
        if place < keys.count {
            keys[place] = (Array(key.buffer), index)
        } else {
            keys.append((Array(key.buffer), index))
        }
        return index
    }

    private mutating func add(_ key: String, to table: inout TextTable) throws -> Int {
        let known = table.columns.count
        let index = try table.column(key)
        // The earlier rows lack a cell for a new column.
        if index == known, table.row > 1 { table.needsRepeat = true }
        while cells.count < table.columns.count { cells.append((0, 0, 0)) }
        return index
    }

    private mutating func reorder(from start: Int, in table: inout TextTable) throws {
        var written = Array(table.sink.bytes.buffer[start...]) + [0]
        table.sink.count = start
        try written.withUnsafeMutableBufferPointer { written in
            for index in table.columns.indices {
                if index < cells.count, cells[index].row == table.row, let base = written.baseAddress {
                    table.sink.put(bytes: Bytes(start: base + cells[index].start - start, count: cells[index].count))
                } else {
                    var column = table.columns[index]
                    try table.put(nil, from: .jsonWord, in: &column)
                }
            }
        }
    }
}

extension FileWindow {
    fileprivate var excerpt: String { String(decoding: head.prefix(40).prefix { $0 != 10 }, as: UTF8.self) }

    /// Skips white space. Nil at the end of the file.
    mutating func nextByte() throws -> UInt8? {
        while true {
            while position < count && isBlank(start[position]) { position += 1 }
            if position < count { return start[position] }
            if isComplete { return nil }
            _ = try advance()
        }
    }
}
