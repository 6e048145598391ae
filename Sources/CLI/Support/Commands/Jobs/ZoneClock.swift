// SPDX-License-Identifier: Apache-2.0
package import Model
package import Projects

/// What the clocks of a place show, by the zone database of this machine.
package struct ZoneClock: Sendable {
    package let rule: ZoneRule

    /// Nil where this machine does not know the zone: its nodes may, and times are still told in UTC.
    package static func named(_ zone: String, from now: Timestamp, files: LocalFiles = LocalFiles.real) -> ZoneClock? {
        if ["UTC", "Etc/UTC", "Z"].contains(zone) { return ZoneClock(rule: ZoneRule.utc) }
        guard let bytes = try? files.read("/usr/share/zoneinfo/\(zone)"), let table = ZoneTable(bytes) else {
            return nil
        }
        return ZoneClock(rule: table.rule(from: now))
    }

    /// `2026-03-29 03:00`
    package func text(of time: Timestamp) -> String {
        let ahead = Int64(rule.offset(at: Int(time.milliseconds / 1_000))) * 1_000
        let shown: String = (time + ahead).description
        return "\(shown.prefix(10)) \(shown.dropFirst(11).prefix(5))"
    }
}
