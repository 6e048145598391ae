// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

extension Column {
    /// Reads a date with an optional time and offset, or a number that counts time.
    mutating func microseconds(_ value: Bytes, as shape: Shape) throws -> Int {
        guard let time = try count(value) ?? calendarTime(value) else {
            let isNumber = Double(value.text) != nil
            throw CellFault(
                shape.mismatch.reason,
                hint: isNumber
                    ? "add --date-format with epoch, epoch-ms, epoch-us, epoch-ns or excel"
                    : "write it as 2024-01-31\(shape.kind == .date ? "" : " 08:00:00, with an optional offset such as +01:00")"
            )
        }
        guard time >= -62_135_596_800_000_000, time < 253_402_300_800_000_000 else {
            throw CellFault("is outside the years 1 to 9999")
        }
        guard shape.kind == .timestamp || time % 86_400_000_000 == 0 else {
            throw CellFault(
                "would lose its time of day as date",
                hint: "keep only the date, in pandas with `.dt.date`, or give the feature the type timestamp")
        }
        return time
    }

    /// Rounds down, so that the result is the same before and after 1970.
    private func wholeMicroseconds<Number: BinaryInteger>(_ nanoseconds: Number) throws -> Number {
        let rest = nanoseconds % 1000
        guard rest == 0 || dateFormat.truncates else {
            throw CellFault(
                "is more precise than a timestamp", hint: "add --truncate-times to drop the digits below a microsecond")
        }
        return nanoseconds / 1000 - (rest < 0 ? 1 : 0)
    }

    private func count(_ value: Bytes) throws -> Int? {
        if let unit = dateFormat.unit {
            if let whole = Int(value.text) {
                return Int(exactly: try wholeMicroseconds(Int128(whole) * Int128(unit)) + Int128(dateFormat.origin))
            }
            // A spreadsheet's fraction of a day is exact only to the millisecond.
            let step: Double = dateFormat.origin == 0 ? 1 : 1000
            guard let number = Double(String(value.text.map { $0 == "," ? "." : $0 })) else { return nil }
            return Int(exactly: (number * Double(unit) / 1000 / step).rounded() * step + Double(dateFormat.origin))
        }
        // From 2001 to 2030 the number of digits tells the unit, and no compact date such as 1999123108 looks the same.
        guard value.count >= 10, value.count <= 19, value.count % 3 == 1, value.start[0] == 49, value.start[1] != 57,
            isDigit(value.start[2]), isDigit(value.start[4]), let number = Int(value.text)
        else { return nil }
        return value.count == 19
            ? try wholeMicroseconds(number) : number * (value.count == 10 ? 1_000_000 : value.count == 13 ? 1000 : 1)
    }

    private mutating func calendarTime(_ value: Bytes) throws -> Int? {
        var text = TimeCursor(value)
        text.skipWeekday()
        guard var first = text.part() else { return nil }
        let (second, third): (TimeCursor.Part, TimeCursor.Part)
        let isDotted = text.next == 46
        if first.digits == 8 {
            let (number, year) = (first.number, dateFormat.order?.year ?? 0)
            guard year != 1 else { return nil }
            first = year == 0 ? (number / 10000, 4) : (number / 1_000_000, 2)
            second = (year == 0 ? number / 100 % 100 : number / 10000 % 100, 2)
            third = year == 0 ? (number % 100, 2) : (number % 10000, 4)
        } else {
            guard text.skipSeparators(), let middle = text.part(), text.skipSeparators(), let last = text.part() else {
                return nil
            }
            (second, third) = (middle, last)
        }
        guard let days = try days(first, second, third, isDotted: isDotted, value: value),
            let nanoseconds = text.timeOfDay()
        else { return nil }
        return try days * 86_400_000_000 + wholeMicroseconds(nanoseconds)
    }

    private mutating func days(
        _ first: TimeCursor.Part, _ second: TimeCursor.Part, _ third: TimeCursor.Part, isDotted: Bool, value: Bytes
    ) throws -> Int? {
        var (year, month, day) = (first, second, third)
        if let order = dateFormat.order, first.digits != 4 || order.year == 0 {
            (year, month, day) = (
                order.year == 0 ? first : order.year == 1 ? second : third,
                order.month == 0 ? first : order.month == 1 ? second : third,
                order.day == 0 ? first : order.day == 1 ? second : third
            )
            if day.digits == 0 { (month, day) = (day, month) }
            if year.digits == 2, dateFormat.allowsShortYear {
                year = (year.number + (year.number < 69 ? 2000 : 1900), 4)
            }
            guard year.digits == 4, month.number <= 12, day.number <= 31 else {
                throw CellFault("does not match --date-format")
            }
        } else if third.digits == 4 {
            var isDayFirst = first.digits != 0
            if first.digits != 0, second.digits != 0, first.number != second.number {
                if first.number > 12 && second.number > 12 { return nil }
                if first.number > 12 || second.number > 12 {
                    try dateOrder.prove(first.number > 12, by: value, row: row, option: "--date-format")
                } else {
                    dateOrder.assume(for: value, row: row, hasDefault: isDotted)
                }
                isDayFirst = dateOrder.isFirst
            }
            (year, month, day) = isDayFirst ? (third, second, first) : (third, first, second)
        } else if first.digits <= 2, third.digits == 2 {
            throw CellFault(
                "has a year of two digits", hint: "add --date-format with the order, such as %d/%m/%y or %m/%d/%y")
        }
        guard year.digits == 4, month.digits <= 2, day.digits == 1 || day.digits == 2, month.number >= 1,
            month.number <= 12, day.number >= 1
        else { return nil }
        let isLeap = year.number % 4 == 0 && (year.number % 100 != 0 || year.number % 400 == 0)
        let length = month.number == 2 ? (isLeap ? 29 : 28) : 30 + (month.number + month.number / 8) % 2
        guard day.number <= length else { throw CellFault("is not a valid date: that month has \(length) days") }
        return Int(Timestamp.days(year: Int64(year.number), month: Int64(month.number), day: Int64(day.number)))
    }
}

private struct TimeCursor {
    /// The name of a month has zero digits.
    typealias Part = (number: Int, digits: Int)

    private static let months = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
        "december",
    ]
    private static let weekdays = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]

    private let value: Bytes
    private var index = 0

    init(_ value: Bytes) { self.value = value }

    var next: UInt8 { index < value.count ? value.start[index] : 0 }

    mutating func skipWeekday() {
        guard isLetter(next) else { return }
        if name(among: Self.weekdays) == nil || !skipSeparators() { index = 0 }
    }

    mutating func skipSeparators() -> Bool {
        let start = index
        while next == 32 || next &- 44 < 4 { index += 1 }
        return index > start
    }

    mutating func part() -> Part? {
        if isLetter(next) { return name(among: Self.months).map { ($0 + 1, 0) } }
        let part = digits()
        if part.digits <= 2, next > 96, index + 1 < value.count {
            let suffix = Bytes(start: value.start + index, count: 2)
            if suffix.equals("st") || suffix.equals("nd") || suffix.equals("rd") || suffix.equals("th") { index += 2 }
        }
        return part.digits > 0 ? part : nil
    }

    /// Reads the rest of the text.
    /// - Returns: nanoseconds since midnight in UTC.
    mutating func timeOfDay() -> Int? {
        if index == value.count { return 0 }
        guard take(84) || take(116) || take(44) || next == 32 else { return nil }
        skipSpaces()
        let lead = digits()
        var (hour, minute, second, fraction) = (lead.number, 0, 0, 0)
        if lead.digits == 6 {
            (hour, minute, second) = (hour / 10000, hour / 100 % 100, hour % 100)
        } else {
            guard lead.digits == 1 || lead.digits == 2, take(58), let minutes = pair() else { return nil }
            minute = minutes
            if take(58) {
                guard let seconds = pair() else { return nil }
                second = seconds
            } else if next == 46 || next == 44 {
                return nil
            }
        }
        if take(46) || take(44) {
            var part = digits()
            guard part.digits > 0 else { return nil }
            while part.digits < 9 { part = (part.number * 10, part.digits + 1) }
            fraction = part.number
        }
        var offset = 0
        if index < value.count {
            skipSpaces()
            var word = letters()
            if word.spells("am") || word.spells("pm") {
                guard hour >= 1, hour <= 12 else { return nil }
                hour = hour % 12 + (word.spells("pm") ? 12 : 0)
                skipSpaces()
                word = letters()
            }
            guard word.count == 0 || word.spells("z") || word.spells("utc") || word.spells("gmt"),
                let minutes = offsetMinutes(), index == value.count
            else { return nil }
            offset = minutes
        }
        guard hour < 24, minute < 60, second < 60 else { return nil }
        return (hour * 3600 + (minute - offset) * 60 + second) * 1_000_000_000 + fraction
    }

    private mutating func offsetMinutes() -> Int? {
        let sign = next == 45 ? -1 : 1
        guard take(43) || take(45) else { return 0 }
        let lead = digits()
        guard lead.digits == 1 || lead.digits == 2 || lead.digits == 4,
            let minutes = lead.digits == 4 ? lead.number % 100 : take(58) ? pair() : 0
        else { return nil }
        let hours = lead.digits == 4 ? lead.number / 100 : lead.number
        return hours < 24 && minutes < 60 ? sign * (hours * 60 + minutes) : nil
    }

    private mutating func take(_ byte: UInt8) -> Bool {
        guard next == byte else { return false }
        index += 1
        return true
    }

    private mutating func skipSpaces() {
        while next == 32 { index += 1 }
        // Newer systems put a narrow no-break space before AM and PM.
        if next == 0xE2, index + 3 <= value.count,
            Bytes(start: value.start + index, count: 3).equals([0xE2, 0x80, 0xAF])
        {
            index += 3
        }
    }

    private mutating func digits() -> Part {
        var (number, count) = (0, 0)
        while index < value.count && value.start[index] &- 48 < 10 && count < 9 {
            number = number * 10 + Int(value.start[index] &- 48)
            count += 1
            index += 1
        }
        return (number, count)
    }

    private mutating func pair() -> Int? {
        let part = digits()
        return part.digits == 2 ? part.number : nil
    }

    private mutating func letters() -> Bytes {
        let start = index
        while isLetter(next) { index += 1 }
        return Bytes(start: value.start + start, count: index - start)
    }

    private mutating func name(among names: [String]) -> Int? {
        let word = letters().text.lowercased()
        return word.utf8.count < 3 ? nil : names.firstIndex { $0.utf8.starts(with: word.utf8) }
    }
}
