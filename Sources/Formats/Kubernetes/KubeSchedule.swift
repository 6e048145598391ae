// SPDX-License-Identifier: Apache-2.0
internal import Idioms
internal import Model
internal import Projects

/// Translates the schedule of a CronJob, whose dialect differs from a crontab's in a few places.
enum KubeSchedule {
    static func read(_ node: KubeNode, _ draft: inout KubeDraft) -> (text: String, zone: String?)? {
        var fields = (node.text ?? "").split(whereSeparator: \.isWhitespace).map(String.init)
        var zone: String?
        if let first = fields.first, first.hasPrefix("TZ=") || first.hasPrefix("CRON_TZ=") {
            zone = String(fields.removeFirst().drop { $0 != "=" }.dropFirst())
        }
        if fields.count == 2, fields[0] == "@every" {
            guard let text = every(fields[1]) else {
                draft.refuse(node, "@every needs whole minutes that divide an hour, or whole hours that divide a day")
                return nil
            }
            draft.note(node, "converted to the fixed schedule `\(text)`")
            return (text, zone)
        }
        if fields.count == 5 { (fields[2], fields[4]) = days(fields[2], fields[4]) }
        let text = fields.joined(separator: " ")
        do throws(Schedule.Fault) { _ = try Schedule(text) } catch {
            draft.refuse(node, "invalid schedule: \(error.message); \(error.hint)")
            return nil
        }
        return (text, zone)
    }

    private static func every(_ duration: String) -> String? {
        (try? DurationText.milliseconds(duration)).flatMap(Schedule.expression(everyMilliseconds:))
    }

    /// When both are restricted, either day or weekday must match. Kubernetes counts `*/2` as restricted; a crontab does not.
    private static func days(_ day: String, _ weekday: String) -> (String, String) {
        func isAny(_ field: String) -> Bool {
            field.split(separator: ",").contains { ["*", "?", "*/1", "?/1"].contains($0) }
        }
        func spelled(_ field: String, all: String) -> String {
            field.hasPrefix("*/") || field.hasPrefix("?/") ? all + field.dropFirst() : field
        }
        // The week of Kubernetes ends with day 6, that of a crontab with 7.
        let weekday = weekday.parts(between: ",").map { part -> String in
            let halves = part.split(separator: "/")
            let isOpen = halves.count == 2 && !halves[0].contains { "*?-".contains($0) }
            return isOpen ? "\(halves[0])-6/\(halves[1])" : String(part)
        }.joined(separator: ",")
        guard !isAny(day), !isAny(weekday) else { return (isAny(day) ? "*" : day, isAny(weekday) ? "*" : weekday) }
        return (spelled(day, all: "1-31"), spelled(weekday, all: "0-6"))
    }
}
