// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct DatabaseRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "restore", abstract: "Restore a database to a point in time.",
        discussion: """
            The database keeps serving while the backup is restored beside its data. It
            switches to the restored data only if the recovery succeeds. Writes then wait
            until a standby has a copy. To leave a database as it is, create a second one
            and restore into that with --source. A database whose data is lost waits for
            a restore, or for --empty.
            """,
        examples: "database restore db --to-time 2026-03-01T14:30:00Z",
        "database restore copy --source db --to-time 2026-03-01T14:30:00Z",
        "database restore db --from s3://backups/shop --credentials s3-keys")

    private static let cluster: String = "cluster"

    @OptionGroup var name: NameArgument
    @Option("Time to restore; UTC unless it has a zone (default: the last archived change).", valueName: "time")
    var toTime: String?
    @Option("Restore the backups of another database.", valueName: "name") var source: String?
    @Option(
        "Location of the backups, or `cluster` for the cluster's target (default: the database's bucket, or else that target).",
        valueName: "s3://bucket/prefix")
    var from: String?
    @Option("Choose among several databases that have had the same name.", valueName: "id") var dataId: String?
    @Flag(help: "Give up the data of a lost database, and start it empty. Its backups stay.") var empty: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup(title: "Bucket") var bucket: RepositoryOptions
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let watch: DatabaseWatch = try DatabaseWatch(global, scope, wait)
        var request: DatabaseRestoreRequest = DatabaseRestoreRequest(
            toTime: toTime, repository: nil, source: source.map { NameArgument.database($0) })
        let time: Int64? = try checkingUsage { try request.microseconds() }
        let current: DatabaseView = try await watch.client.call(DatabaseAPI.get, try name.database()).value
        let name: String = current.name
        if empty { return try await startEmpty(name, watch) }
        (request.dataId, request.fromCluster) = (dataId, from == Self.cluster ? true : nil)
        request.repository = try await bucket.repository(
            from == Self.cluster ? nil : from, flag: "--from", of: name, watch.client)
        var sourcePrimary: TaskID?
        if let other = request.source, from == nil || from == Self.cluster {
            let view: DatabaseView = try await watch.client.call(DatabaseAPI.get, other).value
            if view.backup == nil, view.targets?.isEmpty == false { request.fromCluster = true }
            (request.source, request.repository) = (
                view.name, request.fromCluster == nil ? view.backup?.repository : nil
            )
            sourcePrimary = view.name == name ? nil : view.members.first { $0.role == .primary }?.task
        }
        let moment: String = time.map { Timestamp(milliseconds: $0 / 1_000).description } ?? "the last archived change"
        try watch.output.terminal.confirm(
            "replace the data of database `\(name)` with the state at \(moment)", yes: yes)
        if let sourcePrimary, !dry.dryRun {
            // The source's latest commits are not in the bucket yet.
            let run: ProgramRun = ProgramRun(
                client: watch.client, terminal: watch.output.terminal, isInteractive: false, wantsTerminal: false)
            let words: [String] = request.fromCluster == true ? ["archive", Self.cluster] : ["archive"]
            try await run.run(.run(ProgramSpec(command: DatabaseService.program + words)), in: sourcePrimary)
                .asExitCode()
        }
        let first: Answer<DatabaseView> = try await watch.client.call(DatabaseAPI.restore, name, body: request)
        let last: DatabaseView = try await watch.follow(first, "restore") { view in
            try DatabaseWatch.hasFinished(
                first.value, in: view, hint: "the data was not changed; `hivemind database info` lists the backups")
                && (view.isComplete || view.status == .degraded && first.value.status != .healthy)
        } text: { view, _ in
            "database `\(name)` is restored to \(moment)\n" + (view.job?.result.map { "\($0.summary)\n" } ?? "")
        }
        for note in last.job?.result?.notes ?? [] { watch.output.terminal.note("warning: \(note)") }
        if last.backup == nil, last.targets?.isEmpty != false {
            let place: DatabaseRepository? = request.repository
            watch.output.terminal.note(
                "warning: the backups of `\(name)` are off; turn them on: hivemind database backup "
                    + "\(name)\(scope.flag) --to "
                    + "\(place?.url ?? "s3://BUCKET/PREFIX") --credentials \(place?.bucket.credentials ?? "SECRET")"
                    + (place?.bucket.endpoint.map { " --endpoint \($0)" } ?? "")
                    + (place?.bucket.region.map { " --region \($0)" } ?? "")
                    + (bucket.caFile.map { " --ca-file \($0)" } ?? "") + watch.output.context)
        }
        watch.output.next("database shell \(name)")
    }

    private func startEmpty(_ name: String, _ watch: DatabaseWatch) async throws {
        let others: [String?] = [toTime, source, from, dataId, bucket.credentials, bucket.endpoint]
        guard others.allSatisfy({ $0 == nil }) else {
            throw CLIError.usage("--empty restores no backup", hint: "remove the other options, or remove --empty")
        }
        try watch.output.terminal.confirm("give up the lost data of database `\(name)`, and start it empty", yes: yes)
        var request: DatabaseRestoreRequest = DatabaseRestoreRequest(toTime: nil, repository: nil, source: nil)
        request.empty = true
        let first: Answer<DatabaseView> = try await watch.client.call(DatabaseAPI.restore, name, body: request)
        try await watch.follow(first, "start") { view in
            [.healthy, .degraded].contains(view.status)
        } text: { _, _ in
            "database `\(name)` is empty; the backups of its lost data stay in their targets\n"
        }
    }
}

extension DatabaseRecovery {
    /// Names the backup and the time reached.
    var summary: String {
        guard let backup, let reachedAt else { return "from a copy of the primary's volume" }
        return "from backup \(backup) in \(url ?? "its bucket") (data ID \(dataId ?? "unknown")); reached \(reachedAt)"
    }
}
