// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct DatabaseRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a database to a point in time.",
        discussion: """
            The database keeps serving while the backup is restored beside its data. It
            switches to the restored data only if the recovery succeeds. Writes then wait
            until a standby has a copy. To leave a database as it is, create a second one
            and restore into that with --source.

            Examples:
              hivemind database restore db --to-time 2026-03-01T14:30:00Z
              hivemind database restore copy --source db --to-time 2026-03-01T14:30:00Z
              hivemind database restore db --from s3://backups/shop --credentials s3-keys
            """)

    @OptionGroup var name: NameArgument
    @Option(
        help: ArgumentHelp(
            "Time to restore; UTC unless it has a zone (default: the last archived change).", valueName: "time"))
    var toTime: String?
    @Option(help: ArgumentHelp("Restore the backups of another database.", valueName: "name")) var source: String?
    @Option(
        help: ArgumentHelp(
            "Location of the backups (default: the backup destination).", valueName: "s3://bucket/prefix")) var from:
        String?
    @Flag(name: [.customShort("y"), .long], help: "Do not ask for confirmation.") var yes: Bool = false
    @OptionGroup(title: "Bucket") var bucket: RepositoryOptions
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let watch: DatabaseWatch = try DatabaseWatch(global, scope, wait)
        var request: DatabaseRestoreRequest = DatabaseRestoreRequest(
            toTime: toTime, repository: nil, source: source.map { NameArgument.database($0) })
        let time: Int64?
        do throws(Problem) { time = try request.microseconds() } catch {
            throw CLIError.usage(error.detail, hint: error.hint)
        }
        let name: String = try await watch.client.call(DatabaseAPI.get, try name.database()).value.name
        request.repository = try await bucket.repository(from, flag: "--from", of: name, watch.client)
        var sourcePrimary: TaskID?
        if let other = request.source, from == nil {
            let view: DatabaseView = try await watch.client.call(DatabaseAPI.get, other).value
            (request.source, request.repository) = (view.name, view.backup?.repository)
            sourcePrimary = view.members.first { $0.role == .primary }?.task
        }
        let moment: String = time.map { Timestamp(milliseconds: $0 / 1_000).description } ?? "the last archived change"
        try watch.output.terminal.confirm(
            "replace the data of database `\(name)` with the state at \(moment)", yes: yes)
        if let sourcePrimary, !dry.dryRun {
            // The source's latest commits are not in the bucket yet.
            let run: ProgramRun = ProgramRun(
                client: watch.client, terminal: watch.output.terminal, isInteractive: false, wantsTerminal: false)
            try await run.run(.run(ProgramSpec(command: DatabaseService.program + ["archive"])), in: sourcePrimary)
                .asExitCode()
        }
        let first: Answer<DatabaseView> = try await watch.client.call(DatabaseAPI.restore, name, body: request)
        try await watch.follow(first, "restore") { view in
            try DatabaseWatch.hasFinished(
                first.value, in: view, hint: "the data was not changed; `hivemind database info` lists the backups")
                && (view.isComplete || view.status == .degraded && first.value.status != .healthy)
        } text: { _, _ in
            "database `\(name)` is restored to \(moment)\n"
        }
        watch.output.next("database shell \(name)")
    }
}
