// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

/// Backups that the node of the volume makes, once or by itself.
struct RegularBackup: ParsableArguments {
    @OptionGroup var period: BackupPeriod
    @Option(
        "Backup target: a directory on the volume's node, s3://bucket/prefix or restic:REPOSITORY.", valueName: "place")
    var to: String?
    @Flag(name: .customLong("init"), help: "Create the restic repository in --to if it does not exist.")
    var creates = false
    @Option(
        "Number of scheduled backups to keep (default: the last 7, plus 7 daily and 4 weekly).", valueName: "number")
    var keep: Int?
    @Option("Time zone of the schedule (default: UTC).", valueName: "Europe/Berlin") var zone: String?
    @Option("Command to run in the app's container before the backup. Requires --to.", valueName: "command")
    var before: String?
    @Option(
        "Command to run in the app's container after the backup, even if it failed. Requires --to.",
        valueName: "command")
    var after: String?
    @Option(
        "Test-restore the latest backup after the first one, and then on this cron schedule. Requires a schedule.",
        valueName: "@weekly")
    var testSchedule: String?
    @Flag(help: "Also start a backup immediately. Requires a schedule.")
    var now = false
    @Flag(help: "With --off, also remove the saved target and endpoint. Existing backups are kept.")
    var forget = false

    var isEmpty: Bool {
        given == nil && period.isEmpty && to == nil && !creates && before == nil && after == nil
    }

    /// What is for regular ones alone.
    private var given: String? {
        if testSchedule != nil { return "--test-schedule" }
        return keep != nil ? "--keep" : zone != nil ? "--zone" : now ? "--now" : forget ? "--forget" : nil
    }

    /// Nil when none is asked for.
    /// - Throws: usage when something is named without a schedule or a place.
    func request(_ bucket: BucketOptions, freeze: Bool?) throws -> Request? {
        guard let schedule = try period.expression() else {
            if let given {
                throw CLIError.usage(
                    "\(given) requires --schedule",
                    hint: "add --schedule \"0 3 * * *\"; a one-time backup needs only --to")
            }
            guard let to else {
                guard before == nil, after == nil, !creates, bucket.isEmpty else {
                    throw CLIError.usage(
                        "--before, --after, --init and the bucket options require --to",
                        hint: "specify a target: --to /mnt/backup, --to s3://backups/shop or --to "
                            + "restic:/mnt/restic")
                }
                return nil
            }
            return .once(
                VolumeBackupOrder(
                    directory: to, bucket: try bucket.access(to: to), creates: creates ? true : nil, before: before,
                    after: after, freeze: freeze))
        }
        guard schedule != "off" else { return .end(to: to, forgets: forget) }
        guard !forget else { throw CLIError.usage("--forget requires --off", hint: "remove --forget") }
        guard let to else {
            throw CLIError.usage(
                "--schedule requires --to",
                hint: "specify a directory on the volume's node (--to /mnt/backup), a bucket (--to "
                    + "s3://backups/shop) or a restic repository (--to restic:/mnt/restic)")
        }
        var rule = VolumeBackupRule(
            schedule: schedule, zone: zone, keep: keep ?? 7, directory: to, bucket: try bucket.access(to: to),
            creates: creates ? true : nil, before: before, after: after)
        (rule.freeze, rule.testSchedule) = (freeze, testSchedule == "off" ? nil : testSchedule)
        rule.keepOnly = BackupRetention.keepOnly(for: keep)
        return .rule(rule, isFirstNow: now)
    }

    enum Request: Hashable, Sendable {
        case rule(VolumeBackupRule, isFirstNow: Bool)
        /// Without a target all schedules end.
        case end(to: String?, forgets: Bool)
        /// One at once.
        case once(VolumeBackupOrder)
    }

    static func send(_ request: Request, volume name: String, _ client: Client, _ output: Output) async throws {
        switch request {
        case .once: break
        case .end(let target, let forgets):
            let reply = try await client.send(
                VolumeAPI.deleteBackupRule, name, query: [("to", target), ("forget", forgets ? "true" : nil)])
            try output.report(
                reply, name: name,
                "scheduled backups of volume `\(name)`\(target.map { " to `\($0)`" } ?? "") stopped; existing "
                    + "backups are kept")
        case .rule(let rule, let isFirstNow):
            let view = try await client.call(
                VolumeAPI.putBackupRule, name, query: [("now", isFirstNow ? "true" : nil)], body: rule,
                timeout: .seconds(60))
            let place = view.value.rule?.directory ?? rule.directory
            try output.report(
                view, name: name,
                "scheduled backups of volume `\(name)` to `\(place)`\(place.hasPrefix("/") ? " on its node" : "")"
                    + (view.value.nextAt.map { ", next at \($0)" } ?? ""))
            if let old = view.value.replaced, old.schedule != view.value.rule?.schedule || old.directory != place {
                output.note("note: this replaces the schedule `\(old.schedule)` for `\(old.directory)`")
            }
            for other in view.value.schedules ?? [] where other.rule.directory != place && !other.rule.isOfCluster {
                output.note(
                    "note: the schedule for `\(other.rule.directory)` is still active; remove it with `--off "
                        + "--to \(other.rule.directory)`")
            }
            if rule.before == nil { await noteWriter(of: name, freeze: rule.freeze, client, output) }
            if isFirstNow, let due = view.value.nextAt {
                try await wait(for: due, volume: name, to: place, client, output)
            }
            output.next("volume backup ls \(name)")
        }
    }

    private static func noteWriter(of name: String, freeze: Bool?, _ client: Client, _ output: Output) async {
        // The schedule is set, and only a note depends on the answer.
        let users = try? await VolumePause(client: client, terminal: output.terminal, volume: name).look().running
        guard let app = users?.first?.text else { return }
        let effect: String =
            freeze == false
            ? "the files may be inconsistent; for a database, write a dump with --before"
            : "it is frozen briefly for a consistent copy"
        output.note("note: `\(app)` may write to the volume during each backup, so \(effect)")
    }

    /// Until the backup that was due then is made.
    private static func wait(
        for due: Timestamp, volume name: String, to place: String, _ client: Client, _ output: Output
    ) async throws {
        output.note("creating the first backup")
        let (schedule, file): (BackupScheduleView, VolumeBackupFile?) = try await output.terminal.wait(
            interrupted: "stopped waiting; the backup continues",
            hint: "hivemind volume backup ls \(name)\(client.namespaceFlag)"
        ) {
            while true {
                let view = try await client.call(VolumeAPI.backups, name).value
                let schedule = (view.schedules ?? []).first { $0.rule.directory == place }
                if let schedule, let last = schedule.lastAt, last >= due {
                    return (schedule, view.files.first { $0.place == place })
                }
                guard schedule?.nextAt == due || schedule?.runningSince != nil else {
                    throw CLIError(
                        .conflict,
                        "the backup did not start: the backup schedule of volume `\(name)` was changed in "
                            + "the meantime",
                        hint: "run the command again")
                }
                try await output.terminal.sleep(.milliseconds(200))
            }
        }
        if let reason = schedule.reason {
            throw CLIError(.general, "the backup failed: \(reason.message)", hint: reason.hint)
        }
        if let file { output.note("backed up \(Format.bytes(file.bytes)) to `\(file.path)`") }
    }

    /// What there is, and how the last one went.
    static func show(volume name: String, _ client: Client, _ output: Output) async throws {
        let answer = try await client.call(VolumeAPI.backups, name, query: [("look", "true")])
        let view = answer.value, now = output.terminal.now()
        var blocks = [Block()]
        blocks[0].add("volume", view.volume)
        if view.rule == nil { blocks[0].add("when", "not scheduled") }
        for (index, schedule) in (view.schedules ?? []).enumerated() {
            if index > 0 { blocks.append(Block()) }
            let (rule, failed) = (schedule.rule, schedule.reason == nil ? "" : ", failed")
            blocks[index].add("when", "\(rule.schedule) (\(rule.zone ?? "UTC"))")
            blocks[index].add("next", schedule.nextAt.map { "\($0)" } ?? "suspended until the volume is restored")
            blocks[index].add("running", Format.age(schedule.runningSince, now: now).map { "for \($0)" })
            blocks[index].add("last", Format.age(schedule.lastAt, now: now).map { "\($0) ago\(failed)" })
            blocks[index].add("error", Format.reason(schedule.reason))
            blocks[index].add("hint", schedule.reason?.hint)
            blocks[index].add("to", rule.directory)
            blocks[index].add("endpoint", rule.bucket?.endpoint)
            blocks[index].add("keeps", "\(rule.retention)")
            blocks[index].add("freeze", rule.freeze.map { $0 ? "always" : "never" })
            blocks[index].add("tests", rule.testSchedule)
            if let test = schedule.test, let age = Format.age(test.at, now: now) {
                let result: String = test.reason.map { "failed: \($0.message)" } ?? BackupNow.text(test)
                blocks[index].add("tested", "\(age) ago, \(result)")
                if schedule.reason?.hint == nil { blocks[index].add("hint", test.reason?.hint) }
            }
        }
        let table = Table(["MADE FOR", "SIZE", "NODE", "FILE"], of: view.files) {
            [
                Cell("\($0.at)"), Cell($0.bytes > 0 ? Format.bytes($0.bytes) : "-"),
                Cell($0.node), Cell($0.path),
            ]
        }
        try output.show(json: answer.body, names: view.files.map(\.path)) { style in
            blocks.map { $0.rendered(style) + "\n" }.joined() + table.rendered(style)
        }
        let live: [VolumeBackupFile] = view.files.filter { $0.isConsistent == false }
        if let newest = live.first {
            output.note(
                "note: \(plural(live.count, "backup")) may be inconsistent because an app was running; the newest is "
                    + "`\(newest.path.printable)`")
        }
        let byData: [DataID?: [VolumeBackupFile]] = Dictionary(grouping: view.files, by: \.dataId)
        let ids: [DataID] = byData.keys.compactMap { $0 }.sorted(on: \.raw)
        let volume: VolumeView? = try await ids.isEmpty ? nil : VolumeName.view(name, client)?.value
        // These backups may be all that is left of a lost volume.
        for id in ids where id != volume?.dataId && volume?.lost == nil {
            output.note(
                "note: the deleted or replaced data \(id) has \(plural(byData[id]?.count ?? 0, "backup")), and no "
                    + "expiry; to delete: hivemind volume backup \(name) --delete-data \(id)"
                    + ObjectKey.flag(namespace: view.namespace))
        }
        for fault in view.faults ?? [] {
            output.note("note: showing the recorded backups without checking the target: \(fault.message.printable)")
        }
        if !view.files.isEmpty { output.next("volume restore \(name) --from latest --stop", afterReading: true) }
    }
}
