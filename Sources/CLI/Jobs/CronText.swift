// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Schedules as a person reads them.
enum CronText {
    static func table(_ crons: [CronView], now: Timestamp) -> Table {
        var table = Table(["NAME", .wide("NAMESPACE"), "SCHEDULE", "ZONE", "NEXT", "LAST", "RESULT", "IMAGE"])
        table.columns[1].isWide = !AppText.spansNamespaces(crons.map(\.namespace))
        table.rows = crons.map { cron in
            [
                Cell(cron.name), Cell(cron.namespace), Cell(cron.schedule), Cell(cron.zone),
                Cell(next(cron, now: now)), Cell(Format.age(cron.lastAt, now: now).map { "\($0) ago" }),
                cron.lastState.map { .state($0.rawValue) } ?? Cell(nil), Cell(cron.spec.service.image),
            ]
        }
        return table
    }

    /// `in 3h`, `paused`, `never`.
    static func next(_ cron: CronView, now: Timestamp) -> String {
        if cron.paused { return "paused" }
        return cron.nextAt.map { "in \(Format.duration(seconds: max(0, ($0 - now) / 1000)))" } ?? "never"
    }

    static func block(_ cron: CronView, now: Timestamp) -> Block {
        var block = Block()
        block.add("schedule", cron.name)
        block.add("namespace", cron.namespace)
        block.add("when", "\(cron.schedule) (\(cron.zone))")
        block.add("next", cron.nextAt.map { "\(next(cron, now: now)), \($0)" } ?? next(cron, now: now))
        block.add("last", cron.lastAt?.description)
        block.add("last job", cron.lastJob.map { "\($0) \(cron.lastState?.rawValue ?? "")" })
        block.add("overlap", cron.overlap.rawValue)
        block.add("image", cron.spec.service.image)
        block.add("command", cron.spec.service.command?.joined(separator: " "))
        block.add("parameters", ParameterOption.text(of: cron.spec.service))
        return block
    }
}
