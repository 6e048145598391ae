// SPDX-License-Identifier: Apache-2.0

/// How far the clocks of a place are from UTC, and when they change: the rule that POSIX has for `TZ`, and every file of the
/// zone database in its last line. `CET-1CEST,M3.5.0,M10.5.0/3`.
///
/// Some places decide on their changes year by year, as by the moon. Those that are known come first: a space, the second since 1970
/// until which clocks are so many seconds east of UTC, and that number, `<+01>-1 1771120800:3600 1774144800:0`.
///
/// It says what holds from now on, not what held once.
public struct ZoneRule: Hashable, Sendable, CustomStringConvertible {
    /// When clocks change, in a year.
    private struct Change: Hashable, Sendable {
        enum Day: Hashable, Sendable {
            /// The n-th weekday (0 is Sunday) of a month; 5 is the last one.
            case weekday(month: Int, week: Int, day: Int)
            /// 1...365; the 29th of February has no number.
            case julian(Int)
            /// 0...365.
            case ordinal(Int)
        }
        var day: Day
        /// Seconds after midnight, by the clock as it was before.
        var second: Int
    }

    public static let utc = ZoneRule(description: "UTC0", standard: 0, other: nil)

    public let description: String
    /// Seconds east of UTC.
    private let standard: Int
    private let other: Other?
    /// Before the rule holds, in order.
    private let periods: [Period]

    struct Period: Hashable, Sendable {
        /// Seconds since 1970.
        var end: Int
        /// Seconds east of UTC.
        var offset: Int
    }

    /// Those of twenty years.
    private static let periodsMax = 40

    /// What holds for a part of each year.
    private struct Other: Hashable, Sendable {
        var offset: Int
        var begin: Change
        var end: Change
    }

    private init(description: String, standard: Int, other: Other?, periods: [Period] = []) {
        self.description = description
        self.standard = standard
        self.other = other
        self.periods = periods
    }

    /// Nil for what is no such rule.
    public init?(_ text: String) {
        let words = text.split(separator: " ", omittingEmptySubsequences: false)
        guard var rest = words.first, let periods = Self.periods(words.dropFirst()) else { return nil }
        guard Self.takeName(&rest), let west = Self.takeTime(&rest) else { return nil }
        guard !rest.isEmpty else {
            self.init(description: text, standard: -west, other: nil, periods: periods)
            return
        }
        guard Self.takeName(&rest) else { return nil }
        let otherWest = rest.first == "," ? west - 3600 : Self.takeTime(&rest)
        guard let otherWest, let begin = Self.takeChange(&rest), let end = Self.takeChange(&rest), rest.isEmpty else {
            return nil
        }
        self.init(
            description: text, standard: -west, other: Other(offset: -otherWest, begin: begin, end: end),
            periods: periods)
    }

    /// This rule once these periods are over. Those at their end in which it says the same are left out.
    /// - Parameter begin: of the first one.
    func after(_ periods: [Period], from begin: Int) -> ZoneRule {
        var left = periods
        while let last = left.popLast() {
            guard says(last.offset, from: left.last?.end ?? begin, until: last.end) else {
                left.append(last)
                break
            }
        }
        guard !left.isEmpty else { return self }
        left = Array(left.prefix(Self.periodsMax))
        let text = left.map { " \($0.end):\($0.offset)" }.joined()
        return ZoneRule(description: description + text, standard: standard, other: other, periods: left)
    }

    private func says(_ offset: Int, from begin: Int, until end: Int) -> Bool {
        guard self.offset(at: begin) == offset else { return false }
        return !changes(around: begin, end).contains { begin < $0 && $0 < end && self.offset(at: $0) != offset }
    }

    // MARK: - Asking

    /// Seconds east of UTC.
    /// - Parameter time: seconds since 1970.
    public func offset(at time: Int) -> Int {
        if let period = periods.first(where: { time < $0.end }) { return period.offset }
        guard let other else { return standard }
        let (begin, end) = changes(in: Self.year(of: time + standard), other)
        let isOther = begin < end ? begin <= time && time < end : begin <= time || time < end
        return isOther ? other.offset : standard
    }

    /// The moments at which clocks show a time, in order: one, two when it comes again, none when it is left out.
    func moments(of local: Int) -> [Int] {
        let offsets = Set([standard, other?.offset ?? standard] + periods.map(\.offset))
        return offsets.map { local - $0 }.filter { offset(at: $0) == local - $0 }.sorted()
    }

    /// When clocks go on past a time that they never show; nil for one that they do.
    func end(ofGapWith local: Int) -> Int? {
        (periods.map(\.end) + changes(around: local, local)).first { change in
            let before = change + offset(at: change - 1), after = change + offset(at: change)
            return before <= local && local < after
        }
    }

    /// Those of the rule from a year before a time until a year after another.
    private func changes(around begin: Int, _ end: Int) -> [Int] {
        guard let other else { return [] }
        var found: [Int] = []
        for year in Self.year(of: begin) - 1...Self.year(of: end) + 1 {
            let (one, two) = changes(in: year, other)
            found += [one, two]
        }
        return found
    }

    /// Both in seconds since 1970.
    private func changes(in year: Int, _ other: Other) -> (begin: Int, end: Int) {
        (
            Self.local(other.begin, in: year) - standard,
            Self.local(other.end, in: year) - other.offset
        )
    }

    private static func year(of local: Int) -> Int { Timestamp.date(daysSince1970: floor(local, 86_400)).0 }

    static func floor(_ value: Int, _ unit: Int) -> Int { value >= 0 ? value / unit : -((-value + unit - 1) / unit) }

    private static func local(_ change: Change, in year: Int) -> Int {
        let first = Timestamp.days(year: year, month: 1, day: 1)
        let isLeap = Timestamp.days(year: year + 1, month: 1, day: 1) - first == 366
        let day =
            switch change.day {
            case .ordinal(let number): first + number
            case .julian(let number): first + number - (isLeap && number >= 60 ? 0 : 1)
            case .weekday(let month, let week, let weekday):
                Self.day(month: month, week: week, weekday: weekday, in: year)
            }
        return day * 86_400 + change.second
    }

    private static func day(month: Int, week: Int, weekday: Int, in year: Int) -> Int {
        let first = Timestamp.days(year: year, month: month, day: 1)
        let next =
            month == 12
            ? Timestamp.days(year: year + 1, month: 1, day: 1) : Timestamp.days(year: year, month: month + 1, day: 1)
        var day = first + (weekday - Schedule.weekday(of: first) + 7) % 7 + (week - 1) * 7
        while day >= next { day -= 7 }
        return day
    }

    // MARK: - Reading

    /// Nil when one of them is none, or comes before the one before it.
    private static func periods(_ words: ArraySlice<Substring>) -> [Period]? {
        guard words.count <= periodsMax else { return nil }
        var periods: [Period] = []
        for word in words {
            let numbers = word.split(separator: ":", omittingEmptySubsequences: false)
            guard numbers.count == 2, let end = Int(numbers[0]), let offset = Int(numbers[1]),
                (-93_599...93_599).contains(offset), (0...1 << 40).contains(end), end > periods.last?.end ?? -1
            else { return nil }
            periods.append(Period(end: end, offset: offset))
        }
        return periods
    }

    private static func takeName(_ rest: inout Substring) -> Bool {
        let name: Substring
        if rest.first == "<" {
            name = rest.prefix { $0 != ">" }
            rest = rest.dropFirst(name.count + 1)
            return name.count > 3
        }
        name = rest.prefix { $0.isASCII && $0.isLetter }
        rest = rest.dropFirst(name.count)
        return name.count >= 3
    }

    private static func takeNumber(_ rest: inout Substring) -> Int? {
        let digits = rest.prefix { $0.isASCII && $0.isNumber }.prefix(4)
        rest = rest.dropFirst(digits.count)
        return Int(digits)
    }

    /// `[+-]h[h[h]][:mm[:ss]]`
    private static func takeTime(_ rest: inout Substring) -> Int? {
        let isNegative = rest.first == "-"
        if isNegative || rest.first == "+" { rest = rest.dropFirst() }
        guard let hours = takeNumber(&rest), hours <= 167 else { return nil }
        var seconds = hours * 3600
        for unit in [60, 1] where rest.first == ":" {
            rest = rest.dropFirst()
            guard let value = takeNumber(&rest), value < 60 else { return nil }
            seconds += value * unit
        }
        return isNegative ? -seconds : seconds
    }

    /// `,M3.5.0/2`, `,J60`, `,59`
    private static func takeChange(_ rest: inout Substring) -> Change? {
        guard rest.first == "," else { return nil }
        rest = rest.dropFirst()
        let day: Change.Day
        switch rest.first {
        case "M":
            rest = rest.dropFirst()
            guard let month = takeNumber(&rest), (1...12).contains(month), rest.popFirst() == ".",
                let week = takeNumber(&rest), (1...5).contains(week), rest.popFirst() == ".",
                let weekday = takeNumber(&rest), (0...6).contains(weekday)
            else { return nil }
            day = .weekday(month: month, week: week, day: weekday)
        case "J":
            rest = rest.dropFirst()
            guard let number = takeNumber(&rest), (1...365).contains(number) else { return nil }
            day = .julian(number)
        default:
            guard let number = takeNumber(&rest), (0...365).contains(number) else { return nil }
            day = .ordinal(number)
        }
        guard rest.first == "/" else { return Change(day: day, second: 7200) }
        rest = rest.dropFirst()
        return takeTime(&rest).map { Change(day: day, second: $0) }
    }
}
