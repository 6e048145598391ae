// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

/// When schedules come due, by clocks that change.
@Suite struct ScheduleTests {
    private static let berlin = "CET-1CEST,M3.5.0,M10.5.0/3"
    private static let sydney = "AEST-10AEDT,M10.1.0,M4.1.0/3"

    /// The next times, without their seconds.
    private func times(_ schedule: String, _ zone: String, after text: String, count: Int = 1) throws -> [String] {
        let (schedule, zone) = (try Schedule(schedule), try #require(ZoneRule(zone)))
        var time = try #require(Timestamp(text + ":00Z")), found: [String] = []
        for _ in 0..<count {
            guard let next = schedule.next(after: time, in: zone) else { break }
            #expect(next > time && next.milliseconds % 60_000 == 0)
            found.append(String(next.description.prefix(16)))
            time = next
        }
        return found
    }

    @Test(
        arguments: [
            ("* * * * *", "2026-01-31T23:59", ["2026-02-01T00:00", "2026-02-01T00:01"]),
            ("*/20 8-9 * * mon-fri", "2026-05-01T09:30", ["2026-05-01T09:40", "2026-05-04T08:00"]),
            // From a Friday on.
            ("0 0 * * MON-SUN", "2026-05-01T09:30", ["2026-05-02T00:00", "2026-05-03T00:00", "2026-05-04T00:00"]),
            ("0 0 * * SAT-SUN", "2026-05-01T09:30", ["2026-05-02T00:00", "2026-05-03T00:00", "2026-05-09T00:00"]),
            ("0 0 * * 5-0", "2026-05-01T09:30", ["2026-05-02T00:00", "2026-05-03T00:00", "2026-05-08T00:00"]),
            ("0 0 * * sun-sun", "2026-05-01T09:30", ["2026-05-03T00:00", "2026-05-10T00:00"]),
            ("0 3 * * *", "2026-05-01T03:00", ["2026-05-02T03:00"]),
            ("@hourly", "2026-05-01T03:00", ["2026-05-01T04:00"]),
            ("0 0 29 2 *", "2026-05-01T03:00", ["2028-02-29T00:00", "2032-02-29T00:00"]),
            ("0 0 31 * *", "2026-01-31T00:00", ["2026-03-31T00:00"]), ("0 0 30 feb *", "2026-01-31T00:00", []),
            // Either of the two, where both are named; the day alone else.
            ("0 0 13 * fri", "2026-02-01T00:00", ["2026-02-06T00:00", "2026-02-13T00:00", "2026-02-20T00:00"]),
            ("0 0 */2 * 7", "2026-02-01T00:00", ["2026-02-15T00:00"]),
            ("5,10 0 1 1 ?", "2026-01-01T00:05", ["2026-01-01T00:10"]),
        ] as [(String, String, [String])])
    func `a schedule means what crontab says`(_ text: String, _ after: String, _ expected: [String]) throws {
        try expectEqual(times(text, "UTC0", after: after, count: max(1, expected.count)), expected)
    }

    @Test func `a time that clocks leave out comes when they go on, and one they show twice comes once`() throws {
        try expectEqual(
            times("30 2 * * *", Self.berlin, after: "2026-03-28T12:00", count: 2),
            ["2026-03-29T01:00", "2026-03-30T00:30"])
        try expectEqual(
            times("30 2 * * *", Self.berlin, after: "2026-10-24T12:00", count: 2),
            ["2026-10-25T00:30", "2026-10-26T01:30"])
        try expectEqual(
            times("0 * * * *", Self.berlin, after: "2026-10-24T23:30", count: 3),
            ["2026-10-25T00:00", "2026-10-25T01:00", "2026-10-25T02:00"], "every hour goes on")
        try expectEqual(
            times("10,20,40 2 * * *", Self.berlin, after: "2026-03-28T12:00", count: 2),
            ["2026-03-29T01:00", "2026-03-30T00:10"], "once at its end")
        try expectEqual(
            times("0 12 * * *", Self.sydney, after: "2026-04-04T12:00", count: 2),
            ["2026-04-05T02:00", "2026-04-06T02:00"])
        try expectEqual(times("0 12 * * *", Self.sydney, after: "2026-01-04T12:00"), ["2026-01-05T01:00"])
        try expectEqual(times("0 12 * * *", "<+0545>-5:45", after: "2026-01-04T12:00"), ["2026-01-05T06:15"])
        try expectEqual(
            times("0 12 * * *", "IST-1GMT0,M10.5.0,M3.5.0/1", after: "2026-07-04T12:00"), ["2026-07-05T11:00"])
    }

    /// A file as the zone database has it: times of the second part, from which on clocks are so many hours east of UTC.
    private func file(_ changes: [(String, Int)], rule: String) throws -> [UInt8] {
        func number(_ value: Int, _ count: Int) -> [UInt8] {
            (0..<count).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
        }
        func header(times: Int, kinds: Int) -> [UInt8] {
            var bytes = Array("TZif2".utf8) + [UInt8](repeating: 0, count: 15)
            for count in [0, 0, 0, times, kinds, 1] { bytes += number(count, 4) }
            return bytes
        }
        var bytes = header(times: 0, kinds: 1) + [UInt8](repeating: 0, count: 7)
        bytes += header(times: changes.count, kinds: 3)
        for (time, _) in changes {
            let moment = try #require(Timestamp(time + ":00Z"))
            bytes += number(Int(moment.milliseconds / 1000), 8)
        }
        for (_, hours) in changes { bytes.append(UInt8(hours)) }
        for hours in 0...2 { bytes += number(hours * 3600, 4) + [0, 0] }
        return bytes + [0] + Array("\n\(rule)\n".utf8)
    }

    @Test func `clocks that change year by year are followed from the table, and the rule holds after it`() throws {
        let changes = [
            ("2025-04-06T02:00", 1), ("2026-02-15T02:00", 0), ("2026-03-22T02:00", 1), ("2027-02-07T02:00", 0),
            ("2027-03-14T02:00", 1),
        ]
        let table = try #require(ZoneTable(try file(changes, rule: "<+01>-1")))
        let zone = table.rule(from: try #require(Timestamp("2026-01-01T00:00:00Z"))).description
        #expect(zone.hasPrefix("<+01>-1 1771120800:3600 1774144800:0 "))
        func daily(_ after: String) throws -> [String] { try times("30 2 * * *", zone, after: after, count: 3) }
        try expectEqual(
            daily("2026-02-13T12:00"), ["2026-02-14T01:30", "2026-02-15T01:30", "2026-02-16T02:30"],
            "once where it is shown twice")
        try expectEqual(
            daily("2026-03-20T12:00"), ["2026-03-21T02:30", "2026-03-22T02:00", "2026-03-23T01:30"],
            "at the end of the hour that is left out")
        try expectEqual(times("0 8 * * *", zone, after: "2027-02-20T12:00"), ["2027-02-21T08:00"])
        try expectEqual(times("0 8 * * *", zone, after: "2028-02-20T12:00"), ["2028-02-21T07:00"], "nobody knows yet")
    }

    @Test func `changes that the rule of a zone says itself are not written down`() throws {
        let changes = [("2026-03-29T01:00", 2), ("2026-10-25T01:00", 1), ("2027-03-28T01:00", 2)]
        let table = try #require(ZoneTable(try file(changes, rule: Self.berlin)))
        let time = try #require(Timestamp("2026-05-01T00:00:00Z"))
        expectEqual(table.rule(from: time).description, Self.berlin)
        #expect(ZoneTable(Array("TZif2".utf8)) == nil && ZoneTable([]) == nil)
    }

    @Test(arguments: [
        "", "* * * *", "* * * * * *", "60 * * * *", "* 24 * * *", "* * 0 * *", "* * * 13 *", "* * * * 8", "a * * * *",
        "5-1 * * * *", "*/0 * * * *", "*/x * * * *", "1,,2 * * * *", "-1 * * * *", "@reboot", "1.5 * * * *",
        "٣ * * * *",
        "* * * mon *", "5-0 * * * *", "* * * * fri-mon",
    ])
    func `what is not a schedule says which field is wrong`(text: String) {
        let fault = #expect(throws: Schedule.Fault.self) { try Schedule(text) }
        expectEqual(fault?.message.isEmpty, false)
        expectEqual(fault?.hint.isEmpty, false)
    }

    @Test(arguments: [
        "", "CET", "C-1", "CET-1CEST", "CET-1CEST,M3.5.0", "CET-1CEST,M13.5.0,M10.5.0", "CET-1CEST,M3.5.0,M10.5.0,x",
        "CET-1 ", "CET-1 5", "CET-1 5:x", "CET-1 5:99999999", "CET-1 5:0 5:0",
    ])
    func `what is not a rule of a zone is none`(text: String) { expectEqual(ZoneRule(text), nil) }
}
