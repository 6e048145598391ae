// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

/// Backups that the node of the volume makes, once or by itself.
struct RegularBackup: ParsableArguments {
    @Option(
        help: ArgumentHelp("Back it up regularly: minute, hour, day, month, weekday; or off.", valueName: "0 3 * * *"))
    var schedule: String?
    @Option(
        help: ArgumentHelp(
            "A directory of the volume's node, s3://bucket/prefix or restic:place.", valueName: "place"))
    var to: String?
    @Flag(name: .customLong("init"), help: "With --to restic:…: make the repository if there is none.")
    var creates = false
    @Option(help: ArgumentHelp("With --schedule: how many files stay (7).", valueName: "number"))
    var keep: Int?
    @Option(help: ArgumentHelp("With --schedule: whose clocks count (default UTC).", valueName: "Europe/Berlin"))
    var zone: String?
    @Option(help: ArgumentHelp("With --to: run this in the app's container first.", valueName: "command"))
    var before: String?
    @Option(help: ArgumentHelp("With --to: run this there afterwards, in any case.", valueName: "command"))
    var after: String?
    @Flag(help: "With --schedule: also make one at once.")
    var now = false
    @Flag(help: "With --schedule off: also forget the target and its endpoint. The files stay.")
    var forget = false

    var isEmpty: Bool { given == nil && schedule == nil && to == nil && !creates && before == nil && after == nil }

    /// What is for regular ones alone.
    private var given: String? {
        keep != nil ? "--keep" : zone != nil ? "--zone" : now ? "--now" : forget ? "--forget" : nil
    }

    /// Nil when none is asked for.
    /// - Throws: usage when something is named without a schedule or a place.
    func request(_ bucket: BucketOptions) throws -> Request? {
        guard let schedule else {
            if let given {
                throw CLIError.usage(
                    "\(given) is for regular backups, and there is no --schedule",
                    hint: "add --schedule \"0 3 * * *\"; one that is made now takes --to alone")
            }
            guard let to else {
                guard before == nil, after == nil, !creates, bucket.isEmpty else {
                    throw CLIError.usage(
                        "commands, credentials and --init are for backups that the node of the volume makes, and there is no --to",
                        hint: "say where they go: --to /mnt/backup, --to s3://backups/shop or --to restic:/mnt/restic")
                }
                return nil
            }
            return .once(
                VolumeBackupOrder(
                    directory: to, bucket: try bucket.access(to: to), creates: creates ? true : nil, before: before,
                    after: after))
        }
        guard schedule != "off" else { return .end(to: to, forgets: forget) }
        guard !forget else { throw CLIError.usage("--forget needs --schedule off", hint: "leave it out") }
        guard let to else {
            throw CLIError.usage(
                "where are the backups to go? --to is missing",
                hint: "name a directory of the volume's node, --to /mnt/backup, a bucket, --to s3://backups/shop, or a "
                    + "repository of restic, --to restic:/mnt/restic")
        }
        return .rule(
            VolumeBackupRule(
                schedule: schedule, zone: zone, keep: keep ?? 7, directory: to, bucket: try bucket.access(to: to),
                creates: creates ? true : nil, before: before, after: after),
            isFirstNow: now)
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
            try output.show(json: reply.body, names: [name]) { _ in
                "volume `\(name)` is not backed up \(target.map { "to `\($0)`" } ?? "regularly") any more; the files stay\n"
            }
        case .rule(let rule, let isFirstNow):
            let view = try await client.call(
                VolumeAPI.putBackupRule, name, query: [("now", isFirstNow ? "true" : nil)], body: rule,
                timeout: .seconds(60))
            let place = view.value.rule?.directory ?? rule.directory
            try output.show(json: view.body, names: [name]) { _ in
                "volume `\(name)` is backed up to `\(place)`\(place.hasPrefix("/") ? " of its node" : "")"
                    + (view.value.nextAt.map { ", next at \($0)" } ?? "") + "\n"
            }
            if let old = view.value.replaced, old.schedule != view.value.rule?.schedule || old.directory != place {
                output.note("note: this replaces the schedule `\(old.schedule)` to `\(old.directory)`")
            }
            for other in view.value.schedules ?? [] where other.rule.directory != place {
                output.note(
                    "note: the schedule to `\(other.rule.directory)` stays; remove it with "
                        + "`--schedule off --to \(other.rule.directory)`")
            }
            if rule.before == nil { await noteWriter(of: name, client, output) }
            if isFirstNow, let due = view.value.nextAt {
                try await wait(for: due, volume: name, to: place, client, output)
            }
            output.next("volume backup ls \(name)")
        }
    }

    private static func noteWriter(of name: String, _ client: Client, _ output: Output) async {
        // The schedule is set, and only a note depends on the answer.
        let users = try? await VolumePause(client: client, terminal: output.terminal, volume: name).look().running
        guard let app = users?.first?.text else { return }
        output.note(
            "note: `\(app)` goes on writing to it during each backup, so the files may be inconsistent; "
                + "let a database write a dump with --before")
    }

    /// Until the backup that was due then is made.
    private static func wait(
        for due: Timestamp, volume name: String, to place: String, _ client: Client, _ output: Output
    ) async throws {
        output.note("the first one is being made")
        let last: (BackupScheduleView, VolumeBackupFile?)? = try await output.terminal.untilInterrupted {
            while true {
                let view = try await client.call(VolumeAPI.backups, name).value
                let schedule = schedules(of: view).first { $0.rule.directory == place }
                if let schedule, let last = schedule.lastAt, last >= due {
                    return (schedule, view.files.first { $0.place == place })
                }
                guard schedule?.nextAt == due || schedule?.runningSince != nil else {
                    throw CLIError(
                        .conflict, "no backup is made now: somebody has changed when volume `\(name)` is backed up",
                        hint: "ask for it again")
                }
                try await output.terminal.sleep(.milliseconds(200))
            }
        }
        guard let (schedule, file) = last else {
            throw CLIError(.interrupted, "the backup goes on", hint: "hivemind volume backup ls \(name)")
        }
        if let reason = schedule.reason {
            throw CLIError(.general, "the backup was not made: \(reason.message)", hint: reason.hint)
        }
        if let file { output.note("\(Format.bytes(file.bytes)) are in `\(file.path)`") }
    }

    /// An older node sends its only schedule in the view itself.
    private static func schedules(of view: VolumeBackupsView) -> [BackupScheduleView] {
        guard view.schedules == nil, let rule = view.rule else { return view.schedules ?? [] }
        return [
            BackupScheduleView(
                rule: rule, nextAt: view.nextAt, runningSince: view.runningSince, lastAt: view.lastAt,
                reason: view.reason)
        ]
    }

    /// What there is, and how the last one went.
    static func show(volume name: String, _ client: Client, _ output: Output) async throws {
        let answer = try await client.call(VolumeAPI.backups, name, query: [("look", "true")])
        let view = answer.value, now = output.terminal.now()
        var blocks = [Block()]
        blocks[0].add("volume", view.volume)
        if view.rule == nil { blocks[0].add("when", "not regularly") }
        for (index, schedule) in schedules(of: view).enumerated() {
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
            blocks[index].add("keeps", "\(rule.keep)")
        }
        var table = Table(["MADE FOR", "SIZE", "NODE", "FILE"])
        table.rows = view.files.map {
            [
                Cell("\($0.at)"), Cell($0.bytes > 0 ? Format.bytes($0.bytes) : "-"),
                Cell($0.node.isEmpty ? "-" : $0.node), Cell($0.path),
            ]
        }
        try output.show(json: answer.body, names: view.files.map(\.path)) { style in
            blocks.map { $0.rendered(style) + "\n" }.joined() + table.rendered(style)
        }
        for fault in view.faults ?? [] {
            output.note("note: what should be there is shown: \(fault.message.printable)")
        }
        if !view.files.isEmpty { output.next("volume restore \(name) --from latest --stop", afterReading: true) }
    }
}
