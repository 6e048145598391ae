// SPDX-License-Identifier: Apache-2.0
internal import BaseText

extension FeatureType {
    /// The usual form of a value of this type that was read from JSON. The engine prints decimals as text and floats
    /// with the digits of a double, and JSON has only text for `NaN`.
    public func canonical(_ value: Value) -> Value {
        switch (self, value) {
        case (.float, .number(let text)), (.float, .text(let text)):
            guard let number = Double(text) else { return value }
            return Float(number).isFinite ? .number("\(Float(number))") : Value(number)
        case (.double, .text(let text)): return Double(text).map { Value($0) } ?? value
        case (.decimal, .text(let text)):
            // A decimal without integer digits is printed as `.5`.
            let digits = text.hasBytePrefix(".") ? "0" + text : text.replacingBytes("-.", with: "-0.")
            return (try? Value(json: digits)) ?? value
        case (.timestamp, .text(let text)) where text.hasByteSuffix("+00"): return .text(String(text.dropLast(3)))
        case (.array(let element), .list(let values)): return .list(values.map(element.canonical))
        case (.structure(let fields), .object(let members)) where fields.count == members.count:
            return .object(zip(fields, members).map { Value.Member($1.name, $0.type.canonical($1.value)) })
        default: return value
        }
    }

    /// One spelling for equal keys, whether the engine printed the value or a user typed it.
    /// - Returns: nil if the value is not of this type. Dates and timestamps become microseconds.
    public func keyText(_ value: Value) -> String? {
        guard !value.isNull else { return nil }
        let text = value.plainText
        switch self {
        case .string, .binary: return text
        case .tinyint, .smallint, .int, .bigint:
            return (Int64(text) ?? Self.plainDecimal(text).flatMap { Int64($0) }).map { String($0) }
        // Adding zero turns -0 into 0.
        case .float: return Double(text).map { "\(Float($0) + 0)" }
        case .double: return Double(text).map { "\($0 + 0)" }
        case .decimal: return Self.plainDecimal(text)
        case .boolean: return ["true": "true", "1": "true", "false": "false", "0": "false"][text.lowercased()]
        case .date, .timestamp: return Timestamp(parsing: text).map { String($0.microseconds) }
        case .array, .structure: return nil
        }
    }

    private static func plainDecimal(_ text: String) -> String? {
        let isNegative = text.hasBytePrefix("-")
        let parts = text.utf8.dropFirst(isNegative ? 1 : 0).split(separator: 46, omittingEmptySubsequences: false)
        guard parts.count <= 2, !parts.joined().isEmpty, parts.joined().allSatisfy(\.isDigit) else { return nil }
        let whole = String(decoding: parts[0].drop { $0 == 48 }, as: UTF8.self)
        let fraction = parts.dropFirst().joined().reversed().drop { $0 == 48 }.reversed()
        let digits =
            (whole.isEmpty ? "0" : whole) + (fraction.isEmpty ? "" : "." + String(decoding: fraction, as: UTF8.self))
        return isNegative && digits != "0" ? "-" + digits : digits
    }
}
