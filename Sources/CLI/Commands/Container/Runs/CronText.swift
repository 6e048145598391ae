// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Model

/// Schedules as a person reads them.
enum CronText {
    private static let timesShown: Int = 3

    static func table(_ crons: [CronView], now: Timestamp) -> Table {
        Table(
            [
                "NAME", .namespace(crons.map(\.namespace)), "SCHEDULE", "ZONE", "NEXT", "LAST", "RESULT", "IMAGE",
            ], of: crons
        ) { cron in
            [
                Cell(cron.name), Cell(cron.namespace), Cell(cron.schedule), Cell(cron.zone),
                Cell(next(cron, now: now)), Cell(Format.age(cron.lastAt, now: now).map { "\($0) ago" }),
                cron.lastState.map { .state($0.rawValue) } ?? Cell(nil), Cell(cron.spec.service.image),
            ]
        }
    }

    /// `in 3h`, `paused`, `never`.
    static func next(_ cron: CronView, now: Timestamp) -> String {
        if cron.paused { return "paused" }
        return cron.nextAt.map { "in \(Format.duration(seconds: max(0, ($0 - now) / 1000)))" } ?? "never"
    }

    /// Where a valid schedule does not mean what it seems to.
    static func doubts(about schedule: String) -> [String] {
        let fields: [Substring] = schedule.split(whereSeparator: { $0.isWhitespace })
        guard fields.count == 5 else { return [] }
        let names: [String] = ["minute", "hour", "day", "month", "weekday"]
        // The longest steps that still are what they seem: `*/60` minutes is every hour.
        let stepsMax: [Int] = [60, 24, 31, 12, 7]
        var doubts: [String] = []
        for index in 0..<5 {
            for part in fields[index].split(separator: ",") {
                let halves: [Substring] = part.split(separator: "/")
                guard halves.count == 2, let step = Int(halves[1]), step > stepsMax[index] else { continue }
                let name: String = names[index]
                doubts.append(
                    "`\(part)` does not mean every \(step) \(name)s: a step applies only within its field, so only "
                        + "the first \(name) matches"
                )
            }
        }
        func isNamed(_ field: Substring) -> Bool { field.first != "*" && field.first != "?" }
        if isNamed(fields[2]), isNamed(fields[4]) {
            doubts.append(
                "the job runs when either the day is `\(fields[2])` or the weekday is `\(fields[4])`, not only "
                    + "when both match")
        }
        return doubts
    }

    /// `2026-03-28 03:00, 2026-03-29 03:00, 2026-03-30 03:00`; empty when none comes.
    static func times(of schedule: String, from first: Timestamp?, on clock: ZoneClock) -> String {
        // A newer node may understand more than this program.
        let parsed: Schedule? = try? Schedule(schedule)
        var times: [String] = []
        var next: Timestamp? = first
        while times.count < timesShown, let time = next {
            times.append(clock.text(of: time))
            next = parsed?.next(after: time, in: clock.rule)
        }
        return times.joined(separator: ", ")
    }

    static func retries(of spec: JobSpec) -> String {
        guard spec.retries > 0 else { return "none" }
        let each: String = spec.service.replicas > 1 ? " for each copy" : ""
        return "\(spec.retries)\(each), the first after \(DurationText.text(milliseconds: spec.retryPauseMilliseconds))"
    }

    static func block(_ cron: CronView, now: Timestamp) -> Block {
        var block = Block()
        block.add("schedule", cron.name)
        block.add("namespace", cron.namespace)
        block.add("when", "\(cron.schedule) (\(cron.zone))")
        block.add("next", cron.nextAt.map { "\(next(cron, now: now)), \($0)" } ?? next(cron, now: now))
        if let clock = ZoneClock.named(cron.zone, from: now) {
            let coming: String = times(of: cron.schedule, from: cron.nextAt, on: clock)
            if !coming.isEmpty { block.add("next runs", "\(coming) (\(cron.zone))") }
        }
        block.add("last", cron.lastAt?.description)
        block.add("last job", cron.lastJob.map { "\($0) \(cron.lastState?.rawValue ?? "")" })
        block.add("overlap", cron.overlap.rawValue)
        if let window = cron.windowMilliseconds { block.add("window", DurationText.text(milliseconds: window)) }
        block.add("retries", retries(of: cron.spec))
        if let limit = cron.spec.deadlineMilliseconds { block.add("deadline", DurationText.text(milliseconds: limit)) }
        block.add("image", cron.spec.service.image)
        block.add("command", cron.spec.service.command?.joined(separator: " "))
        block.add("parameters", ParameterOption.text(of: cron.spec.service))
        return block
    }
}
