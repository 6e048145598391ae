// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsModel

/// A built-in function with its statistics filled in. `sql` computes it offline and `evaluator` online.
///
/// Categories are the texts that DuckDB gives the values. NaN counts as null.
enum Formula {
    case curve(Curve)
    case logarithm
    case index([String])
    case oneHot([String])
    /// Categories that stay, and the text for all others.
    case keep([String], String)
    /// Replaces null with a category, and keeps the type.
    case fill(String?)
    case fillText(String)

    /// - Returns: an expression to compute once for each row, and one expression for each output, which refer to the
    ///   first as `operand`.
    func sql(of input: Field, operand: String) -> (operand: String, outputs: [String]) {
        switch self {
        case .curve(let curve): return (input.numberSQL, [curve.sql(at: operand)])
        case .logarithm: return (input.numberSQL, ["ln(CASE WHEN \(operand) > 0 THEN \(operand) END)"])
        case .index(let categories): return (Self.position(of: input, in: categories), [operand])
        case .oneHot(let categories):
            let flags = (0..<max(categories.count, 1)).map { "coalesce(\(operand) = \($0), false)" }
            return (Self.position(of: input, in: categories), flags)
        case .keep(let categories, let other):
            let text = "CASE WHEN \(operand) < 0 THEN \(other.sqlText) ELSE \(input.name.sqlName)::VARCHAR END"
            return (Self.position(of: input, in: categories), [text])
        case .fill(let category):
            return (input.presentSQL, ["coalesce(\(operand), (\(category?.sqlText ?? "NULL"))::\(input.type.sql))"])
        case .fillText(let text): return (input.presentSQL, ["coalesce(\(operand)::VARCHAR, \(text.sqlText))"])
        }
    }

    func evaluator(from type: FeatureType, to output: FeatureType) -> @Sendable (Value) -> [Value] {
        switch self {
        case .curve(let curve):
            return { value in
                guard let result = curve.value(at: type.number(value)) else { return [.null] }
                return [output == .bigint ? Value(Int(result)) : Value(result)]
            }
        case .logarithm: return { [type.number($0).flatMap { $0 > 0 ? Value(log($0)) : nil } ?? .null] }
        case .index(let categories):
            let position = Self.position(of: type, in: categories)
            return { [position($0).map { Value($0) } ?? .null] }
        case .oneHot(let categories):
            let position = Self.position(of: type, in: categories)
            return { value in
                let found = position(value)
                return (0..<max(categories.count, 1)).map { .bool($0 == found) }
            }
        case .keep(let categories, let other):
            let position = Self.position(of: type, in: categories)
            return { value in [position(value).map { .text($0 < 0 ? other : value.plainText) } ?? .null] }
        case .fill(let category):
            let filler = category.map(type.value(ofCategory:)) ?? .null
            return { [type.isMissing($0) ? filler : $0] }
        case .fillText(let text): return { [.text($0.isNull ? text : $0.plainText)] }
        }
    }

    /// Null for null, and -1 for an unknown category. A cast to an enum is a hash lookup that keeps the order of the
    /// rows, unlike a join. An enum takes only plain literals, so the categories are in hexadecimal.
    private static func position(of input: Field, in categories: [String]) -> String {
        let digits = Array("0123456789ABCDEF".utf8)
        let labels = categories.map { category in
            let hex = category.utf8.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
            return "'x\(String(decoding: hex, as: UTF8.self))'"
        }
        let lookup = "TRY_CAST('x' || hex(\(input.presentSQL)::VARCHAR) AS ENUM(\(labels.joined(separator: ","))))"
        let code = categories.isEmpty ? "-1" : "coalesce(enum_code(\(lookup))::BIGINT, -1)"
        return "CASE WHEN \(input.presentSQL) IS NOT NULL THEN \(code) END"
    }

    private static func position(of type: FeatureType, in categories: [String]) -> @Sendable (Value) -> Int? {
        // Swift's strings are equal if they look the same; categories are equal if their bytes are.
        let key: @Sendable (Value) -> [UInt8] = { Array((type.keyText($0) ?? $0.plainText).utf8) }
        let positions = Dictionary(categories.enumerated().map { (key(.text($1)), $0) }) { first, _ in first }
        return { type.isMissing($0) ? nil : positions[key($0)] ?? -1 }
    }
}

extension Field {
    var presentSQL: String { type.presentSQL(name.sqlName) }
    var numberSQL: String { type.numberSQL(name.sqlName) }
}

extension FeatureType {
    /// The value of a column, with null for NaN and with 0 for -0. Spark also understands this and `numberSQL`.
    func presentSQL(_ column: String) -> String {
        guard self == .float || self == .double else { return column }
        return "(CASE WHEN \(column) = 0 THEN CAST(0 AS \(sql)) WHEN NOT isnan(\(column)) THEN \(column) END)"
    }

    /// The value as a double. A decimal goes through its text, because only that conversion rounds as Swift does.
    func numberSQL(_ column: String) -> String {
        if case .decimal = self { return "CAST(CAST(\(column) AS STRING) AS DOUBLE)" }
        return "CAST(\(presentSQL(column)) AS DOUBLE)"
    }

    var isMeasurable: Bool { isNumeric || self == .boolean }
    var isCategory: Bool { !isNested && self != .binary }

    func isMissing(_ value: Value) -> Bool {
        value.isNull || ((self == .float || self == .double) && value.double?.isNaN == true)
    }

    func number(_ value: Value) -> Double? {
        if case .bool(let flag) = value { return flag ? 1 : 0 }
        guard let number = value.double, !number.isNaN else { return nil }
        return self == .float ? Double(Float(number)) : number
    }

    func value(ofCategory text: String) -> Value {
        self == .boolean ? .bool(text == "true") : isInteger ? .number(text) : canonical(.text(text))
    }
}
