// SPDX-License-Identifier: Apache-2.0
/// The meaning of an integer event time: a count since 1970, or the digits of a date.
public enum TimeUnit: String, Codable, CaseIterable, Sendable {
    case seconds = "s", milliseconds = "ms", microseconds = "us", nanoseconds = "ns", days
    case yyyymm, yyyymmdd, yyyymmddhh, yyyymmddhhmm, yyyymmddhhmmss

    public init(parsing text: String) throws(HopsError) {
        guard let unit = TimeUnit(rawValue: text.lowercased()) else {
            throw HopsError(
                .invalid, "invalid time unit `\(text)`",
                hint: "use " + Self.allCases.map(\.rawValue).joined(separator: ", "))
        }
        self = unit
    }

    /// The digits that complete a date of this unit to `yyyymmddhhmmss`. Nil for a count.
    public var padding: String? {
        rawValue.utf8.first == 121 ? String("01000000".dropFirst(rawValue.utf8.count - 6)) : nil
    }

    /// The microseconds in one count. Nanoseconds are divided instead.
    public var factor: Int64 {
        switch self {
        case .days: 86_400_000_000
        case .seconds: 1_000_000
        case .milliseconds: 1000
        default: 1
        }
    }

    /// A DuckDB expression for the microseconds since 1970. It is null for a number that is no time in this unit.
    public func microsecondsSQL(_ column: String) -> String {
        if let padding {
            let time = "try_strptime(\(column)::VARCHAR || '\(padding)', '%Y%m%d%H%M%S')"
            return "(CASE WHEN length(\(column)::VARCHAR) = \(rawValue.utf8.count) THEN epoch_us(\(time)) END)"
        }
        guard self != .nanoseconds else { return "(\(column)::BIGINT // 1000)" }
        let range = "\(Self.years.lowerBound / factor) AND \(Self.years.upperBound / factor)"
        return "(CASE WHEN \(column) BETWEEN \(range) THEN \(column)::BIGINT * \(factor) END)"
    }

    /// The counterpart of `microsecondsSQL`.
    public func microseconds(_ number: Int64) -> Int64? {
        if let padding {
            let digits = Array((String(number) + padding).utf8)
            guard number > 0, digits.count == 14 else { return nil }
            var rest = digits[...]
            let text = "xxxx-xx-xx xx:xx:xx".utf8.map { $0 == 120 ? rest.removeFirst() : $0 }
            return Timestamp(parsing: String(decoding: text, as: UTF8.self))?.microseconds
        }
        guard self != .nanoseconds else { return number / 1000 }
        return (Self.years.lowerBound / factor...Self.years.upperBound / factor).contains(number)
            ? number * factor : nil
    }

    /// A time in this unit, rounded down.
    public func number(for time: Timestamp) -> Int64 {
        guard padding != nil else {
            return self == .nanoseconds ? time.microseconds * 1000 : time.microseconds / factor
        }
        let digits = time.description.utf8.filter { $0.isDigit }.prefix(rawValue.utf8.count)
        return Int64(String(decoding: digits, as: UTF8.self)) ?? 0
    }

    /// The years 1 to 9999, in microseconds.
    private static let years: ClosedRange<Int64> = -62_135_596_800_000_000...253_402_300_799_999_999
}
