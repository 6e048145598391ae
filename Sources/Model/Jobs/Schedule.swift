// SPDX-License-Identifier: Apache-2.0

/// Times that come again and again, by the clocks of a place: the five fields of a crontab, or `@daily` and its like.
///
/// Pure: rule and time are given. Where clocks go forward, what would fall into the hour that is left out comes at its end; where
/// they go back, what has a fixed hour comes once, and what comes every hour goes on doing so.
public struct Schedule: Hashable, Sendable, CustomStringConvertible {
    /// Why a text is not a schedule.
    public struct Fault: Error, Hashable, Sendable {
        public var message: String
        public var hint: String
    }

    /// As it was written, with single spaces.
    public let description: String
    /// A bit for each value that fits.
    private let minutes: UInt64
    private let hours: UInt64
    private let days: UInt64
    private let months: UInt64
    private let weekdays: UInt64
    /// It comes in every hour, or every so many, rather than at some.
    private let isHourly: Bool
    /// Day and weekday are both named: either of them will do.
    private let takesEither: Bool

    private static let words = [
        "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
        "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
    ]
    private static let monthNames = [
        "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
    ]
    private static let dayNames = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"]
    /// Every date comes within so many days, the 29th of February in 2100's neighbourhood too.
    private static let daysMax = 8 * 366

    /// The expression for a period that divides an hour or a day, or is a week. Nil for other periods.
    public static func expression(everyMilliseconds time: Int64) -> String? {
        guard time > 0, time % 60_000 == 0 else { return nil }
        let minutes: Int64 = time / 60_000
        if minutes < 60 { return 60 % minutes == 0 ? "*/\(minutes) * * * *" : nil }
        if minutes == 7 * 1_440 { return "0 0 * * 0" }
        guard minutes % 60 == 0, 1_440 % minutes == 0 else { return nil }
        return minutes == 1_440 ? "0 0 * * *" : "0 */\(minutes / 60) * * *"
    }

    public init(_ text: String) throws(Fault) {
        let written = text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        let fields = (Self.words[written.lowercased()] ?? written).split(separator: " ").map(String.init)
        guard fields.count == 5 else {
            throw Fault(
                message: written.isEmpty
                    ? "is empty"
                    : written.hasPrefix("@")
                        ? "\(Validation.shown(written)) is not a valid schedule"
                        : "\(Validation.shown(written)) has \(plural(fields.count, "field")), not 5",
                hint: "specify minute, hour, day, month and weekday, such as `0 3 * * *` for 03:00 every day, or "
                    + "use @daily")
        }
        description = written
        minutes = try Self.field(fields[0], "minute", 0...59)
        hours = try Self.field(fields[1], "hour", 0...23)
        days = try Self.field(fields[2], "day", 1...31)
        months = try Self.field(fields[3], "month", 1...12, Self.monthNames, first: 1)
        let weekdays = try Self.field(fields[4], "weekday", 0...7, Self.dayNames)
        // Sunday is 0 and 7.
        self.weekdays = (weekdays | weekdays >> 7 & 1) & 0x7f
        isHourly = fields[1].hasPrefix("*")
        takesEither =
            !fields[2].hasPrefix("*") && !fields[2].hasPrefix("?") && !fields[4].hasPrefix("*")
            && !fields[4].hasPrefix("?")
    }

    private static func field(
        _ text: String, _ name: String, _ range: ClosedRange<Int>, _ names: [String] = [], first: Int = 0
    ) throws(Fault) -> UInt64 {
        func fault(_ what: String) -> Fault {
            Fault(
                message: "\(name) \(Validation.shown(text)) \(what)",
                hint: "use *, a number from \(range.lowerBound) to \(range.upperBound), 1-5, 1,3 or */2")
        }
        func number(_ text: Substring) throws(Fault) -> Int {
            let known = names.firstIndex(of: text.lowercased()).map { $0 + first }
            guard let value = known ?? (text.allSatisfy { $0.isASCII && $0.isNumber } ? Int(text) : nil) else {
                throw fault("is not valid")
            }
            guard range.contains(value) else {
                throw fault("is not between \(range.lowerBound) and \(range.upperBound)")
            }
            return value
        }
        var bits: UInt64 = 0
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let halves = part.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            var step = 1
            if halves.count == 2 {
                guard let value = Int(halves[1]), value > 0 else { throw fault("has no valid step after `/`") }
                step = value
            }
            let ends = halves[0].split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
            let from: Int
            var through: Int
            if halves[0] == "*" || halves[0] == "?" {
                (from, through) = (range.lowerBound, range.upperBound)
            } else if ends.count == 2 {
                (from, through) = (try number(ends[0]), try number(ends[1]))
                // Sunday begins a week and ends it: `mon-sun`.
                if names == dayNames, through == 0, from > 0 { through = 7 }
            } else {
                from = try number(halves[0])
                through = halves.count == 2 ? range.upperBound : from
            }
            guard from <= through else { throw fault("is a range that ends before it starts") }
            for value in stride(from: from, through: through, by: step) { bits |= 1 << UInt64(value) }
        }
        return bits
    }

    /// The first time after `time`; nil when there is none, as for the 30th of February.
    public func next(after time: Timestamp, in zone: ZoneRule) -> Timestamp? {
        let second = ZoneRule.floor(Int(time.milliseconds), 1000)
        // A day earlier: where clocks change at midnight, a day's times reach into the next.
        let today = ZoneRule.floor(second + zone.offset(at: second), 86_400) - 1
        for day in today...today + Self.daysMax where fits(day) {
            if let found = moments(on: day, in: zone).filter({ $0 > second }).min() {
                return Timestamp(milliseconds: Int64(found) * 1000)
            }
        }
        return nil
    }

    private func fits(_ day: Int) -> Bool {
        let (_, month, date) = Timestamp.date(daysSince1970: day)
        guard months >> UInt64(month) & 1 == 1 else { return false }
        let isDate = days >> UInt64(date) & 1 == 1
        let isWeekday = weekdays >> UInt64(Self.weekday(of: day)) & 1 == 1
        return takesEither ? isDate || isWeekday : isDate && isWeekday
    }

    private func moments(on day: Int, in zone: ZoneRule) -> [Int] {
        var found: [Int] = []
        for hour in 0..<24 where hours >> UInt64(hour) & 1 == 1 {
            for minute in 0..<60 where minutes >> UInt64(minute) & 1 == 1 {
                let local = day * 86_400 + hour * 3600 + minute * 60
                let moments = zone.moments(of: local)
                if isHourly {
                    found += moments
                } else if let moment = moments.first ?? zone.end(ofGapWith: local) {
                    found.append(moment)
                }
            }
        }
        return found
    }

    /// 0 is Sunday.
    static func weekday(of day: Int) -> Int { ((day + 4) % 7 + 7) % 7 }
}
