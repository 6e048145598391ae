// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Model
internal import Store

/// Whether a disk is full or will be soon, by how fast it filled lately. Pure.
struct DiskFilling: Sendable {
    static let rule = AlertRule.diskFilling.rawValue
    private static let fullPercent: Int64 = 90
    /// It is full until then: one that stays near the threshold is one alert.
    private static let emptierPercent: Int64 = 85
    /// Below, what a first day of images and data brings is no trend.
    private static let halfFullPercent: Int64 = 75
    private static let windowMilliseconds: Int64 = 3_600_000
    /// With less known, one large image would fill the disk by evening.
    private static let leastMilliseconds: Int64 = 900_000
    private static let aheadMilliseconds: Int64 = 43_200_000
    /// What comes and goes within it is one alert, and its words change no more often. A daemon that began anew knows by then how
    /// fast the disk fills.
    private static let calmMilliseconds = leastMilliseconds + 60_000
    /// An end that moved by less is not worth a change.
    private static let movedMilliseconds: Int64 = 3_600_000
    private static let movedPercent: Int64 = 3

    private struct Finding: Sendable {
        var usedPercent: Int64
        var isFull: Bool
        /// If it goes on like this.
        var fullAt: Timestamp?
    }

    private struct Said: Sendable {
        var finding: Finding
        var message: String
        var at: Timestamp
    }

    private var readings: [(at: Timestamp, freeBytes: Int64)] = []
    /// Nil before the first look: what the state says then counts.
    private var isFull: Bool?
    private var foundAt: Timestamp?
    private var said: Said?

    /// What changes now; nil when nothing does.
    /// - Parameter known: the alert that lasts, as the state has it.
    mutating func next(_ room: DiskRoom, node: String, known: Alert?, now: Timestamp) -> ChangeAlerts? {
        guard let finding = find(room, isLasting: known != nil, now: now) else {
            guard let known else { return nil }
            let last = foundAt ?? now
            foundAt = last
            // Less than nothing: the clock was set back.
            let calm: Int64 = now - last
            guard calm < 0 || calm >= Self.calmMilliseconds else { return nil }
            (foundAt, said) = (nil, nil)
            return ChangeAlerts(over: [known.id])
        }
        foundAt = now
        if let known, let said, said.message == known.message, !Self.isNews(finding, since: said, now: now) {
            return nil
        }
        let message = Self.message(finding, node: node)
        said = Said(finding: finding, message: message, at: now)
        guard known?.message != message else { return nil }
        let alert = Alert(
            rule: Self.rule, kind: "node", name: node, message: message,
            advice: "see what uses it with `hivemind system df`, and remove unused data: \(FixAction(.systemPrune))")
        return ChangeAlerts(present: [alert])
    }

    private mutating func find(_ room: DiskRoom, isLasting: Bool, now: Timestamp) -> Finding? {
        if readings.last.map({ now - $0.at >= 60_000 || now < $0.at }) ?? true {
            readings.append((now, room.freeBytes))
        }
        readings.removeAll { now - $0.at > Self.windowMilliseconds || $0.at > now }
        let usedPercent: Int64 = room.totalBytes > 0 ? 100 - room.freeBytes * 100 / room.totalBytes : 0
        let wasFull = isFull ?? isLasting
        let isFullNow = usedPercent > (wasFull ? Self.emptierPercent : Self.fullPercent)
        isFull = isFullNow
        guard usedPercent >= Self.halfFullPercent else { return nil }
        var finding = Finding(usedPercent: usedPercent, isFull: isFullNow)
        if let first = readings.first, now - first.at >= Self.leastMilliseconds, first.freeBytes > room.freeBytes {
            let left = Double(room.freeBytes) * Double(now - first.at) / Double(first.freeBytes - room.freeBytes)
            let ahead: Int64 = isLasting ? 2 * Self.aheadMilliseconds : Self.aheadMilliseconds
            if left < Double(ahead) { finding.fullAt = now + Int64(left) }
        }
        return finding.isFull || finding.fullAt != nil ? finding : nil
    }

    private static func isNews(_ finding: Finding, since said: Said, now: Timestamp) -> Bool {
        let age: Int64 = now - said.at
        guard age < 0 || age >= calmMilliseconds else { return false }
        if abs(finding.usedPercent - said.finding.usedPercent) >= movedPercent { return true }
        guard let end = finding.fullAt, let saidEnd = said.finding.fullAt else {
            return finding.fullAt != said.finding.fullAt
        }
        let moved: Int64 = end - saidEnd
        return abs(moved) > movedMilliseconds
    }

    private static func message(_ finding: Finding, node: String) -> String {
        let what =
            finding.isFull
            ? "the disk of node `\(node)` is \(finding.usedPercent)% full" : "the disk of node `\(node)` is filling up"
        guard let end = finding.fullAt else { return what }
        return "\(what): at this rate it will run out of space at \(end.description.prefix(16)) UTC"
    }
}
