// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// Reads JSON in place. Numbers keep their digits, which a parser that makes doubles would lose.
struct JSONCursor {
    struct Malformed: Error {}

    let json: Bytes
    private(set) var index = 0
    /// The last string or word that was read, for messages.
    private(set) var token: Bytes

    init(_ json: Bytes) { (self.json, token) = (json, json) }

    var isAtEnd: Bool { index >= json.count }

    /// The next byte after white space, or zero at the end.
    mutating func peek() -> UInt8 {
        while index < json.count && json.start[index] <= 32 && isBlank(json.start[index]) { index += 1 }
        return index < json.count ? json.start[index] : 0
    }

    mutating func take(_ byte: UInt8) -> Bool {
        guard peek() == byte else { return false }
        index += 1
        return true
    }

    /// Moves to the next element of a list or object whose opening bracket was taken.
    mutating func hasElement(isFirst: Bool, closer: UInt8) throws -> Bool {
        if take(closer) { return false }
        guard isFirst || take(44) else { throw Malformed() }
        return true
    }

    /// A number, `true`, `false`, `null`, or the `NaN` and `Infinity` that Python writes.
    mutating func word() throws -> Bytes {
        let start = index
        while index < json.count {
            let byte = json.start[index]
            guard byte &- 48 < 10 || byte == 46 || byte == 45 || byte == 43 || isLetter(byte) else { break }
            index += 1
        }
        token = Bytes(start: json.start + start, count: index - start)
        guard token.count > 0 else { throw Malformed() }
        let digit = token.start[0] == 45 && token.count > 1 ? 1 : 0
        guard
            isDigit(token.start[digit]) || token.equals("null") || token.equals("true") || token.equals("false")
                || token.equals("NaN") || token.equals("Infinity") || token.equals("-Infinity")
        else { throw Malformed() }
        return token
    }

    /// Decodes a string over its own bytes, so each string can be read only once.
    mutating func string() throws -> Bytes {
        guard take(34) else { throw Malformed() }
        let (bytes, start) = (json.start, index)
        while index < json.count && bytes[index] != 34 && bytes[index] != 92 { index += 1 }
        var end = index
        while index < json.count && bytes[index] != 34 {
            var byte = bytes[index]
            index += 1
            if byte == 92 {
                guard index < json.count else { throw Malformed() }
                index += 1
                switch bytes[index - 1] {
                case 34, 47, 92: byte = bytes[index - 1]
                case 98: byte = 8
                case 102: byte = 12
                case 110: byte = 10
                case 114: byte = 13
                case 116: byte = 9
                case 117:
                    UTF8.encode(try scalar()) {
                        bytes[end] = $0
                        end += 1
                    }
                    continue
                default: throw Malformed()
                }
            }
            bytes[end] = byte
            end += 1
        }
        guard take(34) else { throw Malformed() }
        token = Bytes(start: bytes + start, count: end - start)
        return token
    }

    /// The text from the next value on, for a message about a list or an object.
    mutating func markContainer() {
        let length = Self.containerLength(Bytes(start: json.start + index, count: json.count - index))
        token = Bytes(start: json.start + index, count: length ?? json.count - index)
    }

    /// Call it after `peek` has returned the start of a list or an object.
    mutating func skipContainer() throws {
        guard let length = Self.containerLength(Bytes(start: json.start + index, count: json.count - index)) else {
            throw Malformed()
        }
        index += length
    }

    /// The length of the list or object at the start of `json`, or nil if it does not end there.
    static func containerLength(_ json: Bytes) -> Int? {
        var (index, depth) = (0, 0)
        while index < json.count {
            let byte = json.start[index]
            index += 1
            if byte == 34 {
                while index < json.count && json.start[index] != 34 { index += json.start[index] == 92 ? 2 : 1 }
                index += 1
            } else if byte | 32 == 123 {
                depth += 1
            } else if byte | 32 == 125 {
                depth -= 1
                if depth == 0 { return index }
            }
        }
        return nil
    }

    private mutating func scalar() throws -> Unicode.Scalar {
        var code = try codeUnit()
        if code & 0xFC00 == 0xD800, take(92), take(117), case let low = try codeUnit(), low & 0xFC00 == 0xDC00 {
            code = 0x10000 + (code - 0xD800) << 10 + (low - 0xDC00)
        }
        guard let scalar = Unicode.Scalar(code) else { throw Malformed() }
        return scalar
    }

    private mutating func codeUnit() throws -> UInt32 {
        guard index + 4 <= json.count, json.start[index] >= 48,
            let code = UInt32(Bytes(start: json.start + index, count: 4).text, radix: 16)
        else { throw Malformed() }
        index += 4
        return code
    }
}

extension Column {
    /// Whether the column is written as a DuckDB list of bare numbers. Other nested types are written as JSON.
    var isNumberList: Bool { shape.kind == .array && shape.children[0].type.isNumeric }

    /// Writes an array or a struct.
    mutating func putNested(_ json: inout JSONCursor, to sink: inout ByteSink) throws {
        let (start, isBare) = (json.peek(), isNumberList)
        guard start == 91 || start == 123 else { throw shape.mismatch }
        var length = 0
        do { length = try put(&json, as: shape, isBare: isBare, to: &sink) } catch let fault as CellFault {
            throw NestedFault(value: json.token.excerpt, fault: fault)
        }
        if let dimension, length != dimension {
            throw NestedFault(fault: CellFault("the embedding must have \(dimension) numbers, but has \(length)"))
        }
    }

    /// - Returns: the number of elements of an array.
    private mutating func put(_ json: inout JSONCursor, as shape: Shape, isBare: Bool, to sink: inout ByteSink) throws
        -> Int
    {
        let first = json.peek()
        guard first == 91 || first == 123 else {
            try putLeaf(
                first == 34 ? json.string() : json.word(), isString: first == 34, as: shape, isBare: isBare, to: &sink)
            return 0
        }
        guard shape.kind == (first == 91 ? .array : .structure) else {
            json.markContainer()
            throw shape.mismatch
        }
        _ = json.take(first)
        sink.put(first)
        var (count, missing, child) = (0, shape.names, shape.children[0])
        while try json.hasElement(isFirst: count == 0, closer: first + 2) {
            if count > 0 { sink.put(44) }
            if first == 123 {
                let name = Name.folded(try json.string().text)
                guard let place = shape.names.firstIndex(of: name) else {
                    throw CellFault("is not a member of \(shape.type)")
                }
                guard missing.contains(name) else { throw CellFault("is given twice") }
                guard json.take(58) else { throw JSONCursor.Malformed() }
                missing.removeAll { $0 == name }
                sink.put(text: "\"\(name)\":")
                child = shape.children[place]
            }
            _ = try put(&json, as: child, isBare: isBare, to: &sink)
            count += 1
        }
        if first == 123, !missing.isEmpty {
            sink.put(text: (count > 0 ? "," : "") + missing.map { "\"\($0)\":null" }.joined(separator: ","))
        }
        sink.put(first + 2)
        return count
    }

    private mutating func putLeaf(
        _ value: Bytes, isString: Bool, as shape: Shape, isBare: Bool, to sink: inout ByteSink
    )
        throws
    {
        if !isString, value.start[0] == 110 {
            guard dimension == nil else { throw CellFault("is not a finite number") }
            return sink.put(bytes: value)
        }
        if isBare { return try put(scalar: value, as: shape, isJSONNumber: !isString, to: &sink) }
        if shape.kind == .string || shape.kind == .binary {
            if shape.kind == .binary { try Self.checkBinary(value) }
            return sink.put(text: Value.text(value.text).json)
        }
        // In quotes, a number reaches DuckDB's cast with all its digits.
        sink.put(34)
        if shape.kind == .date || shape.kind == .timestamp {
            guard value.count > 0 else { throw shape.mismatch }
            let time = Timestamp(microseconds: Int64(try microseconds(value, as: shape))).description
            sink.put(text: String(shape.kind == .date ? time.prefix(10) : time.dropLast()))
        } else {
            try put(scalar: value, as: shape, isJSONNumber: !isString, to: &sink)
        }
        sink.put(34)
    }
}

/// A fault in an array or struct. It names the element instead of the whole value.
struct NestedFault: Error {
    var value: String?
    var fault: CellFault
}
