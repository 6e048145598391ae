// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// A type in the form that the readers need for each value.
final class Shape {
    enum Kind { case integer, real, decimal, boolean, string, binary, date, timestamp, array, structure }

    let type: FeatureType
    let kind: Kind
    /// Numbers with at most this many digits before and after the decimal separator always fit.
    let digits: (whole: Int, fraction: Int)
    /// The element of an array, or the members of a struct.
    let children: [Shape]
    let names: [String]

    init(_ type: FeatureType) {
        self.type = type
        var (digits, children, names) = ((0, 0), [Shape](), [String]())
        switch type {
        case .tinyint: (kind, digits) = (.integer, (2, 0))
        case .smallint: (kind, digits) = (.integer, (4, 0))
        case .int: (kind, digits) = (.integer, (9, 0))
        case .bigint: (kind, digits) = (.integer, (18, 0))
        case .float: (kind, digits) = (.real, (7, 100))
        case .double: (kind, digits) = (.real, (15, 100))
        case .decimal(let precision, let scale): (kind, digits) = (.decimal, (precision - scale, scale))
        case .boolean: kind = .boolean
        case .string: kind = .string
        case .binary: kind = .binary
        case .date: kind = .date
        case .timestamp: kind = .timestamp
        case .array(let element): (kind, children) = (.array, [Shape(element)])
        case .structure(let fields):
            (kind, children, names) = (.structure, fields.map { Shape($0.type) }, fields.map(\.name))
        }
        (self.digits, self.children, self.names) = (digits, children, names)
    }

    var mismatch: CellFault { CellFault("is not a valid \(type)") }
}

/// Checks the values of one column, and writes each in a form that DuckDB cannot misread.
struct Column {
    let name: String
    var shape: Shape
    /// The reason why the column must have a value in each row.
    var nullFault: String?
    /// The length of an embedding.
    var dimension: Int?
    /// The first convention is the decimal point.
    var separator: Choice
    /// The first convention is the day before the month.
    var dateOrder = Choice(isFirst: true)
    /// Whether `1.234` has a decimal point unless another value proves the opposite.
    var defaultsToPoint: Bool
    let dateFormat: DateFormat
    /// Whether the type is unknown. The first pass then reads strings and narrows `inferred`.
    var isInferring = false
    /// Whether the values are skipped.
    var isIgnored = false
    var inferred: Shape?
    var row = 0
    /// Whether a string has bytes that are written as `%XX`.
    private(set) var hasEscapes = false
    /// The first row in which the text `NA` or a similar one was kept as a string, or was read as null.
    private(set) var keptMarker: Choice.Sighting?
    private(set) var hasNullMarker = false

    init(name: String, type: FeatureType, separator: Choice, defaultsToPoint: Bool, dateFormat: DateFormat) {
        (self.name, shape, self.separator) = (name, Shape(type), separator)
        (self.defaultsToPoint, self.dateFormat) = (defaultsToPoint, dateFormat)
    }

    /// Writes a cell of a CSV file, or the content of a JSON string.
    /// - Returns: false if the value is null. Nothing is written then.
    mutating func put(text: Bytes, to sink: inout ByteSink) throws -> Bool {
        if shape.kind == .string {
            if text.count <= 4, keptMarker == nil, text.equals("NA") || text.equals("NULL") || text.equals("\\N") {
                keptMarker = Choice.Sighting(row: row, text: text.text)
            }
            putEscaped(text, to: &sink)
            return true
        }
        if shape.kind == .binary {
            try Self.checkBinary(text)
            putEscaped(text, to: &sink)
            return true
        }
        let value = text.trimmed
        if value.count == 0 { return false }
        if !isDigit(value.start[0]), Self.isNullMarker(value, isReal: shape.kind == .real) {
            hasNullMarker = true
            return false
        }
        if shape.kind == .array || shape.kind == .structure {
            var json = JSONCursor(value)
            do {
                try putNested(&json, to: &sink)
                guard json.peek() == 0 && json.isAtEnd else { throw JSONCursor.Malformed() }
            } catch is JSONCursor.Malformed {
                throw CellFault(shape.mismatch.reason, hint: "write it as JSON, such as [1, 2] or {\"a\": \"b\"}")
            }
        } else {
            try put(scalar: value, as: shape, isJSONNumber: false, to: &sink)
        }
        return true
    }

    /// Writes a number, boolean or time. A time is written as microseconds.
    mutating func put(scalar value: Bytes, as shape: Shape, isJSONNumber: Bool, to sink: inout ByteSink) throws {
        guard value.count > 0 else { throw shape.mismatch }
        switch shape.kind {
        case .integer, .real, .decimal: try put(number: value, as: shape, isJSONNumber: isJSONNumber, to: &sink)
        case .date, .timestamp: sink.put(integer: try microseconds(value, as: shape))
        case .boolean:
            guard let flag = Self.boolean(value) else {
                throw CellFault(shape.mismatch.reason, hint: "use true or false, yes or no, or 1 or 0")
            }
            sink.put(flag ? 49 : 48)
        default: throw shape.mismatch
        }
    }

    /// Widens the inferred type until it holds this value: from bigint to double, and from any type to string.
    mutating func infer(from text: Bytes, isJSONNumber: Bool, scratch sink: inout ByteSink) {
        let value = text.trimmed
        if inferred?.kind == .string || value.count == 0 || Self.isNullMarker(value, isReal: false) { return }
        let isBoolean = value.spells("true") || value.spells("false")
        var shape = inferred ?? Shape(isBoolean ? .boolean : .bigint)
        if shape.kind == .integer, value.buffer.contains(where: { !isDigit($0) && $0 != 45 }) { shape = Shape(.double) }
        let count = sink.count
        let isValid = (try? put(scalar: value, as: shape, isJSONNumber: isJSONNumber, to: &sink)) != nil
        sink.count = count
        // A plus sign usually starts a phone number.
        inferred = isValid && isBoolean == (shape.kind == .boolean) && value.start[0] != 43 ? shape : Shape(.string)
    }

    private mutating func putEscaped(_ text: Bytes, to sink: inout ByteSink) {
        var index = 0
        while index < text.count && text.start[index] >= 32 && text.start[index] != 37 { index += 1 }
        sink.put(bytes: Bytes(start: text.start, count: index))
        while index < text.count {
            let byte = text.start[index]
            if byte < 32 || byte == 37 {
                hasEscapes = true
                sink.put(37)
                sink.put(hex: byte)
            } else {
                sink.put(byte)
            }
            index += 1
        }
    }

    static func checkBinary(_ text: Bytes) throws {
        let bytes = text.buffer
        for (index, byte) in bytes.enumerated() where byte > 127 || byte == 92 {
            guard byte == 92, index + 3 < bytes.count, bytes[index + 1] == 120,
                bytes[index + 2...index + 3].allSatisfy({ isDigit($0) || ($0 | 32) &- 97 < 6 })
            else { throw CellFault("is not a valid binary", hint: "write a backslash or a byte above 127 as \\xFF") }
        }
    }

    private static func isNullMarker(_ value: Bytes, isReal: Bool) -> Bool {
        guard value.count <= 4, value.start[0] != 45 else { return false }
        return value.spells("na") || value.spells("n/a") || value.spells("null") || value.spells("none")
            || value.spells("#n/a") || value.spells("<na>") || value.spells("nat") || value.equals("\\N")
            || (!isReal && value.spells("nan"))
    }

    private static func boolean(_ value: Bytes) -> Bool? {
        if value.spells("true") || value.equals("1") { return true }
        if value.spells("false") || value.equals("0") { return false }
        let word = value.text.lowercased()
        if ["t", "yes", "y", "1.0", "wahr", "vrai", "verdadero"].contains(word) { return true }
        return ["f", "no", "n", "0.0", "falsch", "faux", "falso"].contains(word) ? false : nil
    }
}
