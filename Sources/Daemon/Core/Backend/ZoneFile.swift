// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
package import Model

/// The zone database of this machine.
package enum ZoneFile {
    private static let directory = "/usr/share/zoneinfo"

    /// - Parameter name: nil for UTC.
    package static func rule(named name: String?) throws(Problem) -> ZoneRule { try rule(of: name ?? "UTC") }

    /// What holds in a place from now on.
    /// - Throws: `badRequest` for a place that is not known here.
    static func rule(
        of zone: String, in directory: String = ZoneFile.directory, from now: Timestamp = Clock.now()
    ) throws(Problem) -> ZoneRule {
        if ["UTC", "Etc/UTC", "Z"].contains(zone) { return .utc }
        let isName = zone.parts(between: "/").allSatisfy { part in
            !part.isEmpty && part.utf8.count <= 40
                && part.unicodeScalars.allSatisfy {
                    $0.isASCII && ($0.properties.isAlphabetic || "0"..."9" ~= $0 || "_+-".unicodeScalars.contains($0))
                }
        }
        guard isName else { throw unknown(zone) }
        guard pathExists(directory) else {
            throw Problem(
                .badRequest, "cannot look up time zone \(Validation.shown(zone)): this node has no time zone database",
                hint: "install the database (apt install tzdata), or omit the time zone to use UTC")
        }
        guard let data = fileContents("\(directory)/\(zone)"),
            let table = ZoneTable(Array(data))
        else { throw unknown(zone) }
        return table.rule(from: now)
    }

    private static func unknown(_ zone: String) -> Problem {
        Problem(
            .badRequest, "unknown time zone \(Validation.shown(zone))",
            hint: "use a name such as Europe/Berlin (see `ls \(directory)`), or omit the time zone to use UTC")
    }
}

extension Schedule {
    /// Checks the fields `schedule` and `zone` of a request.
    package static func checked(_ text: String, zone: String) throws -> (Schedule, ZoneRule, next: Timestamp) {
        do throws(Problem) { _ = try Validation.cronExpression(text) } catch {
            throw Problem(.badRequest, error.detail, hint: error.hint).at("schedule")
        }
        let (schedule, rule) = (try Schedule(text), try Problem.at("zone", ZoneFile.rule(of: zone)))
        guard let next = schedule.next(after: Clock.now(), in: rule) else {
            throw Problem(
                .badRequest, "the schedule \(Validation.shown(text)) never matches a date",
                hint: "use a day that exists in the selected months"
            ).at("schedule")
        }
        return (schedule, rule, next)
    }
}
