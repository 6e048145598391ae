// SPDX-License-Identifier: Apache-2.0
public import HopsModel

extension FeatureType {
    /// Why an insert would reject a number for this type, as the end of a sentence. Nil if it would not.
    public func fault(inNumber text: String) -> (reason: String, hint: String?)? {
        var bytes = Array(text.utf8)
        let number: NumberText? = bytes.withUnsafeMutableBufferPointer { buffer in
            buffer.baseAddress.flatMap { NumberText(Bytes(start: $0, count: buffer.count)) }
        }
        do { _ = try number?.text(as: self) } catch { return (error as? CellFault).map { ($0.reason, $0.hint) } }
        return nil
    }
}

extension Column {
    /// Writes a number with a decimal point and without thousands separators.
    mutating func put(number value: Bytes, as shape: Shape, isJSONNumber: Bool, to sink: inout ByteSink) throws {
        if try putPlain(value, as: shape, isJSONNumber: isJSONNumber, to: &sink) { return }
        guard var number = NumberText(value) else {
            let word = value.text.lowercased()
            let specials = ["nan", "-nan", "inf", "-inf", "+inf", "infinity", "-infinity", "+infinity"]
            guard shape.kind == .real, specials.contains(word) else { throw shape.mismatch }
            guard dimension == nil else { throw CellFault("is not a finite number") }
            return sink.put(text: word == "-nan" ? "nan" : word)
        }
        if !isJSONNumber, let isPoint = number.hasDecimalPoint {
            if number.isAmbiguous {
                separator.assume(for: value, row: row, hasDefault: isPoint && defaultsToPoint)
                if isPoint != separator.isFirst {
                    (number.whole, number.fraction) = (number.whole + number.fraction, [])
                }
            } else {
                try separator.prove(isPoint, by: value, row: row, option: "--decimal")
            }
        }
        do { sink.put(text: try number.text(as: shape.type)) } catch {
            guard !isJSONNumber, number.isAmbiguous, !separator.isSettled else { throw error }
            separator.needsRepeat = true
        }
    }

    /// The usual case, which needs no allocation: digits with at most one decimal separator, and no risk of overflow.
    private mutating func putPlain(_ value: Bytes, as shape: Shape, isJSONNumber: Bool, to sink: inout ByteSink) throws
        -> Bool
    {
        let (bytes, first) = (value.start, value.start[0] == 45 ? 1 : 0)
        var index = first
        while index < value.count && bytes[index] &- 48 < 10 { index += 1 }
        let (whole, mark) = (index - first, index)
        guard whole > 0, whole <= shape.digits.whole, whole == 1 || bytes[first] != 48 else { return false }
        if mark == value.count {
            sink.put(bytes: value)
            return true
        }
        guard bytes[mark] == 46 || bytes[mark] == 44 else { return false }
        index += 1
        while index < value.count && bytes[index] &- 48 < 10 { index += 1 }
        let (fraction, isPoint) = (index - mark - 1, bytes[mark] == 46)
        let isWhole = shape.kind == .integer && fraction == 1 && bytes[mark + 1] == 48
        guard index == value.count, fraction > 0, fraction <= shape.digits.fraction || isWhole else { return false }
        if !isJSONNumber {
            if fraction == 3 && whole <= 3 && bytes[first] != 48 {
                guard isPoint == separator.isFirst else { return false }
                separator.assume(for: value, row: row, hasDefault: isPoint && defaultsToPoint)
            } else {
                try separator.prove(isPoint, by: value, row: row, option: "--decimal")
            }
        }
        sink.put(bytes: Bytes(start: bytes, count: isWhole ? mark : value.count))
        if !isWhole { sink.start[sink.count - fraction - 1] = 46 }
        return true
    }
}

/// The parts of a number as people write it.
private struct NumberText {
    var isNegative = false
    var whole: [UInt8] = []
    var fraction: [UInt8] = []
    var exponent: Int?
    /// Nil if the number has neither a point nor a comma.
    var hasDecimalPoint: Bool?
    /// Whether the only separator could also separate thousands.
    var isAmbiguous = false

    init?(_ value: Bytes) {
        var (groups, marks): ([[UInt8]], [UInt32]) = ([[]], [])
        var scalars = value.text.unicodeScalars[...]
        if let sign = scalars.first, sign == "-" || sign == "+" || sign == "\u{2212}" {
            isNegative = sign != "+"
            scalars.removeFirst()
        }
        while let code = scalars.popFirst()?.value {
            switch code {
            case 48...57: groups[groups.count - 1].append(UInt8(code))
            case 44, 46, 32, 39, 0xA0, 0x2009, 0x2019, 0x202F:
                marks.append(code)
                groups.append([])
            case 69, 101:
                guard let power = Int16(String(scalars)) else { return nil }
                exponent = Int(power)
                scalars.removeAll()
            default: return nil
            }
        }
        if let last = marks.last, last == 44 || last == 46, !marks.dropLast().contains(last) {
            fraction = groups.removeLast()
            hasDecimalPoint = marks.removeLast() == 46
            isAmbiguous =
                marks.isEmpty && exponent == nil && fraction.count == 3 && (1...3).contains(groups[0].count)
                && groups[0][0] != 48
        }
        if let mark = marks.first {
            // Indian numbers have groups of two digits before the last group.
            let inner = Set(groups.dropFirst().dropLast().map(\.count))
            guard marks.allSatisfy({ $0 == mark }), (1...3).contains(groups[0].count), groups.last?.count == 3,
                inner.isSubset(of: [3]) || (mark == 44 && inner == [2] && groups[0].count < 3)
            else { return nil }
            if mark == 44 || mark == 46 { hasDecimalPoint = mark == 44 }
        }
        whole = groups.flatMap { $0 }
        guard !whole.isEmpty || !fraction.isEmpty else { return nil }
    }

    func text(as type: FeatureType) throws -> String {
        guard whole.count < 2 || whole[0] != 48 else {
            throw CellFault(
                "would lose its leading zeros as \(type)", hint: "give the feature the type string, or remove the zeros"
            )
        }
        let sign = isNegative ? "-" : ""
        if type == .float || type == .double { return try real(sign: sign, as: type) }
        // The value is 0.DIGITS times ten to the power of `point`.
        let all = whole + fraction
        var digits = all.drop { $0 == 48 }
        let point = whole.count + (exponent ?? 0) - (all.count - digits.count)
        guard exponent == nil || point < 12 || point <= digits.count || digits.count < 2 else {
            throw CellFault(
                "has lost digits to scientific notation", hint: "format the column as text in the spreadsheet")
        }
        while digits.last == 48 { digits.removeLast() }
        if digits.isEmpty { return "0" }
        let widening = "widen the feature with `hops fg update GROUP --widen FEATURE:TYPE`"
        let outOfRange = CellFault("is out of range for \(type)", hint: widening)
        let zeros = { String(repeating: "0", count: max(0, $0)) }
        var room = (whole: 19, fraction: 0)
        if case .decimal(let precision, let scale) = type { room = (precision - scale, scale) }
        guard point <= room.whole else { throw outOfRange }
        guard digits.count - point <= room.fraction else {
            throw CellFault(
                type.isInteger
                    ? "is not a valid \(type): it has a fraction" : "has too many decimal places for \(type)",
                hint: "round the value, or \(widening) to a type such as decimal(38,9)")
        }
        let before = point > 0 ? Self.string(digits.prefix(point)) + zeros(point - digits.count) : "0"
        let after = zeros(-point) + Self.string(digits.dropFirst(max(point, 0)))
        if type.isInteger {
            let limit: Int64 = type == .tinyint ? 127 : type == .smallint ? 32767 : type == .int ? 2_147_483_647 : .max
            guard let number = Int64(sign + before), (-limit - 1...limit).contains(number) else { throw outOfRange }
        }
        return sign + before + (after.isEmpty ? "" : "." + after)
    }

    /// A fraction is rounded to the nearest value of the type. An integer, which may be an ID, must keep its digits.
    private func real(sign: String, as type: FeatureType) throws -> String {
        let text = "\(sign)\(whole.isEmpty ? "0" : Self.string(whole)).\(Self.string(fraction))0e\(exponent ?? 0)"
        let number = type == .float ? Double(Float(text) ?? .nan) : Double(text) ?? .nan
        guard number.isFinite else { throw CellFault("is out of range for \(type)") }
        let shortest = type == .float ? "\(Float(number))" : "\(number)"
        guard fraction.isEmpty, exponent == nil, Int128(exactly: number.magnitude) != Int128(Self.string(whole)) else {
            return shortest
        }
        func significant(_ digits: [UInt8]) -> [UInt8] { Array(digits.reversed().drop { $0 == 48 }) }
        guard significant(whole) == significant(shortest.utf8.prefix { $0 != 101 }.filter(isDigit)) else {
            throw CellFault(
                "would become \(shortest) as \(type)", hint: "give the feature the type bigint, decimal or string")
        }
        return shortest
    }

    private static func string(_ digits: some Collection<UInt8>) -> String { String(decoding: digits, as: UTF8.self) }
}
