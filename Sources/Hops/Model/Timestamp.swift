// SPDX-License-Identifier: Apache-2.0
/// A point in time, in microseconds since 1970 (UTC). In JSON it is ISO 8601 text.
public struct Timestamp: Hashable, Comparable, Sendable {
    public var microseconds: Int64

    public init(microseconds: Int64) { self.microseconds = microseconds }

    /// Parses `2024-01-31`, optionally followed by `T` or a space, `08:00[:00[.123456]]`, and `Z` or an offset.
    public init?(parsing text: String) {
        var rest = Array(text.utf8)[...]
        func take(_ choices: String) -> Bool {
            guard let first = rest.first, choices.utf8.contains(first) else { return false }
            rest.removeFirst()
            return true
        }
        func number(_ digits: Int, max: Int64) -> Int64? {
            guard rest.count >= digits, rest.prefix(digits).allSatisfy(\.isDigit) else { return nil }
            let value = rest.prefix(digits).reduce(0) { $0 * 10 + Int64($1 - 48) }
            rest.removeFirst(digits)
            return value <= max ? value : nil
        }
        guard let year = number(4, max: 9999), take("-"), let month = number(2, max: 12), take("-"),
            let day = number(2, max: 31)
        else { return nil }
        let days = Self.days(year: year, month: month, day: day)
        guard Self.date(days: days) == (year, month, day) else { return nil }
        var (seconds, fraction) = (days * 86400, Int64(0))
        if take("Tt ") {
            guard let hour = number(2, max: 23), take(":"), let minute = number(2, max: 59),
                let second = take(":") ? number(2, max: 59) : 0
            else { return nil }
            seconds += hour * 3600 + minute * 60 + second
            var unit: Int64 = take(".") ? 1_000_000 : -1
            while unit >= 0, let digit = number(1, max: 9) {
                unit /= 10
                fraction += digit * unit
            }
            let sign: Int64 = rest.first == 45 ? 1 : -1
            if !take("Zz"), take("+-") {
                guard let hours = number(2, max: 23), let minutes = take(":") || !rest.isEmpty ? number(2, max: 59) : 0
                else { return nil }
                seconds += sign * (hours * 3600 + minutes * 60)
            }
        }
        guard rest.isEmpty else { return nil }
        microseconds = seconds * 1_000_000 + fraction
    }

    /// A SQL expression of type TIMESTAMP.
    public var sql: String { "make_timestamp(\(microseconds)::BIGINT)" }

    public static func < (left: Self, right: Self) -> Bool { left.microseconds < right.microseconds }

    /// Days since 1970. This and its inverse count in eras of 400 years, with years that start in March.
    public static func days(year: Int64, month: Int64, day: Int64) -> Int64 {
        let years = year + 400 - (month <= 2 ? 1 : 0)
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        let leapDays = years / 4 - years / 100 + years / 400
        return years * 365 + leapDays + dayOfYear - 719_468 - 146_097
    }

    private static func date(days: Int64) -> (year: Int64, month: Int64, day: Int64) {
        let (era, dayOfEra) = floorDivide(days + 719_468, 146_097)
        let leapDays = dayOfEra / 1460 - dayOfEra / 36524 + dayOfEra / 146_096
        let year = (dayOfEra - leapDays) / 365
        let dayOfYear = dayOfEra - (365 * year + year / 4 - year / 100)
        let month = (5 * dayOfYear + 2) / 153
        return (year + era * 400 + (month >= 10 ? 1 : 0), (month + 2) % 12 + 1, dayOfYear - (153 * month + 2) / 5 + 1)
    }

    private static func floorDivide(_ value: Int64, _ divisor: Int64) -> (Int64, Int64) {
        let (quotient, remainder) = value.quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }
}

extension Timestamp: CustomStringConvertible, Codable {
    public var description: String {
        func padded(_ number: Int64, _ width: Int = 2) -> String {
            String(repeating: "0", count: max(0, width - String(number).utf8.count)) + String(number)
        }
        let (seconds, fraction) = Self.floorDivide(microseconds, 1_000_000)
        let (days, time) = Self.floorDivide(seconds, 86400)
        let date = Self.date(days: days)
        return "\(padded(date.year, 4))-\(padded(date.month))-\(padded(date.day))T\(padded(time / 3600)):"
            + "\(padded(time / 60 % 60)):\(padded(time % 60))\(fraction == 0 ? "" : "." + padded(fraction, 6))Z"
    }

    public init(from decoder: any Decoder) throws {
        let text = try String(from: decoder)
        guard let time = Timestamp(parsing: text) else {
            throw HopsError(.invalid, "invalid time `\(text)`", hint: "write it as 2024-01-31T08:00:00Z")
        }
        self = time
    }

    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}
