// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What the clocks of a place show, by the zone database of this machine.
struct ZoneClock: Sendable {
    let rule: ZoneRule

    /// Nil where this machine does not know the zone: its nodes may, and times are still told in UTC.
    static func named(_ zone: String, from now: Timestamp, files: LocalFiles = LocalFiles.real) -> ZoneClock? {
        if ["UTC", "Etc/UTC", "Z"].contains(zone) { return ZoneClock(rule: ZoneRule.utc) }
        guard let bytes = try? files.read("/usr/share/zoneinfo/\(zone)"), let table = ZoneTable(bytes) else {
            return nil
        }
        return ZoneClock(rule: table.rule(from: now))
    }

    /// `2026-03-29 03:00`
    /// - Parameter time: a whole minute.
    func text(of time: Timestamp) -> String? {
        // An hour that comes twice is due only the first time; the second time has the offset of the hour after it.
        guard let ahead = offset(at: time) ?? offset(at: time + 3_600_000) else { return nil }
        let shown: String = (time + ahead).description
        return "\(shown.prefix(10)) \(shown.dropFirst(11).prefix(5))"
    }

    /// Milliseconds east of UTC. A rule keeps them to itself: they are those whose date and time, as a schedule, are due just then.
    private func offset(at time: Timestamp) -> Int64? {
        let before = Timestamp(milliseconds: time.milliseconds - 1_000)
        // From the east: what falls into a missing hour is due at its end, too.
        for quarters in stride(from: 56, through: -48, by: -1) {
            let ahead: Int64 = Int64(quarters) * 900_000
            let parts: [Substring] = (time + ahead).description.split(whereSeparator: { !$0.isNumber })
            guard parts.count > 4, let schedule = try? Schedule("\(parts[4]) \(parts[3]) \(parts[2]) \(parts[1]) *")
            else { continue }
            if schedule.next(after: before, in: rule) == time { return ahead }
        }
        return nil
    }
}
