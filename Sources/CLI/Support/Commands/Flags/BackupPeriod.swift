// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

/// `--every`, `--schedule` and `--off` of backups that run on a cron schedule.
package struct BackupPeriod: ParsableArguments {
    @Option("Back up on a cron schedule (minute, hour, day, month, weekday).", valueName: "0 3 * * *")
    var schedule: String?
    @Option("Back up at this interval, such as 15m, 6h, 24h or 7d, counted from midnight.", valueName: "duration")
    var every: String?
    @Flag(help: "Stop the scheduled backups. Existing backups are kept.")
    var off: Bool = false

    package init() {}

    package var isEmpty: Bool { schedule == nil && every == nil && !off }

    /// - Returns: a cron expression, `off`, or nil if none of the flags is given.
    package func expression() throws(CLIError) -> String? {
        guard [every != nil, schedule != nil, off].count(where: \.self) <= 1 else {
            throw .usage("cannot combine --every, --schedule and --off", hint: "use only one of them")
        }
        guard let every else { return off ? "off" : schedule }
        let period: Int64 = try DurationParser.milliseconds(every, flag: "--every")
        guard let expression = Schedule.expression(everyMilliseconds: period) else {
            throw .usage(
                "--every must divide an hour or a day, or be 7d",
                hint: "use a period such as 15m, 6h or 24h, or --schedule with a cron expression")
        }
        return expression
    }
}
