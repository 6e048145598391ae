// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Model

/// `--every`, `--schedule` and `--off` of backups that run on a cron schedule.
package enum BackupPeriod {
    /// - Returns: a cron expression, `off`, or nil if none of the flags is given.
    package static func schedule(every: String?, schedule: String?, off: Bool) throws(CLIError) -> String? {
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
