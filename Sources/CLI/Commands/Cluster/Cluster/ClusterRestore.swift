// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct ClusterRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a lost cluster, a deleted app, or a copy of an app.",
        discussion: """
            Run it on a new, empty node or cluster. It restores what `cluster backup`
            wrote: apps, secrets, routes, certificates, images, volumes and databases.
            Each app starts when its data is back. Afterwards this cluster backs up to
            the target.

            The restore continues if this command is interrupted. Run the same command
            again to follow it, or to retry what has failed.

            With --app it brings a deleted app back from this cluster's last backup that
            has it: with its data, secrets, routes, schedules and git source. It needs no
            other option. `hivemind cluster backup ls` lists the deleted apps.

            With --app and --into-namespace it restores a copy of one app, without its
            schedules and routes. The copy cannot call the outside until you allow it. This
            also works on the cluster that made the backup, and never writes to the target.

            Volumes return to their last backup, and databases to their last commit. The
            plan names that gap for each app, and the --to-time that closes it. -o wide
            lists each image, volume and database.

            Examples:
              hivemind cluster restore --app shop
              hivemind cluster restore --from s3://backups/prod --credentials-file keys \\
                --recovery-code-file code
              hivemind cluster restore --from /mnt/backups --recovery-code-file code --dry-run
              hivemind cluster restore --from /mnt/backups --recovery-code-file code \\
                --app shop --into-namespace drill
            """)

    @Option(
        "Target of the cluster backup: s3://BUCKET/PREFIX, a directory or restic:REPOSITORY (default with --app: "
            + "this cluster's).", valueName: "target")
    var from: String?
    @Option(
        "File with the old cluster's recovery code, or - for standard input (default: prompt on a terminal).",
        valueName: "file", completion: .file())
    var recoveryCodeFile: String?
    @Flag(help: "Read the recovery code from standard input.")
    var recoveryCodeStdin: Bool = false
    @Option(
        "Backup of the state to restore; --dry-run lists them (default: the newest). The data is still the newest.",
        valueName: "id")
    var backup: String?
    @Option("Restore the state and the data as they were at this time; UTC unless it has a zone.", valueName: "time")
    var toTime: String?
    @Option("Restore only this app: a deleted one, or a copy.", valueName: "name") var app: String?
    @Option("Namespace for the copy of the app.", valueName: "ns") var intoNamespace: String?
    @Flag(help: "Restore although the old cluster seems to be running.")
    var force: Bool = false
    @Flag(help: "Check the backup and show what would be restored, without changing anything.")
    var dryRun: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup(title: "Buckets") var bucket: Bucket
    @OptionGroup(title: "Waiting") var wait: Wait
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    /// Unlike other verbs, this one may run on a cluster that has no secrets yet.
    struct Bucket: ParsableArguments {
        @Option("Secret of this cluster that contains the target's keys.", valueName: "secret") var credentials: String?
        @Option(
            "File with the target's keys, such as ~/.aws/credentials, or - for standard input.", valueName: "file",
            completion: .file())
        var credentialsFile: String?
        @Flag(help: "Read the target's keys from standard input.")
        var credentialsStdin: Bool = false
        @Option("URL of an S3-compatible service such as MinIO, Ceph, R2 or B2 (default: Amazon S3).", valueName: "URL")
        var endpoint: String?
        @Option(help: "Region of the bucket (default: us-east-1).")
        var region: String?
    }

    /// A restore takes as long as its data needs, so it has no default timeout.
    struct Wait: ParsableArguments {
        @Flag(help: "Return when the state is restored, without waiting for the data.")
        var noWait: Bool = false
        @Option("Stop waiting after this time (default: no limit).", valueName: "duration") var timeout: String?
    }

    private static let inputBytesMax: Int = 16 << 10

    mutating func validate() throws {
        recoveryCodeFile = try SecretFlags.path("recovery-code", file: recoveryCodeFile, stdin: recoveryCodeStdin)
        bucket.credentialsFile = try SecretFlags.path(
            "credentials", file: bucket.credentialsFile, stdin: bucket.credentialsStdin)
    }

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let terminal: Terminal = output.terminal
        let limit: Int64? = try wait.timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") }
        let request: ClusterRestoreRequest = try request(terminal)
        // A deleted app replaces nothing, so a script needs no --yes for it.
        let asks: Bool = !dryRun && !yes && (terminal.canAsk || app == nil || intoNamespace != nil)
        if asks, !terminal.canAsk { try terminal.confirm(question, yes: false) }
        output.note(from.map { "reading the backup in `\($0.printable)`" } ?? "reading the cluster's backups")
        if asks { try await confirmPlan(of: request, client, terminal) }
        var answer: Answer<ClusterRestoreView> = try await client.call(
            ClusterRestoreAPI.start, body: request, timeout: .seconds(1_800))
        if let end = answer.value.finishedAt {
            terminal.note("note: this restore already finished at \(end); nothing was changed")
        }
        if !wait.noWait {
            let watch = RestoreWatch(client: client, output: output, limit: limit.map { .milliseconds($0) })
            answer = try await watch.follow(answer)
        }
        let view: ClusterRestoreView = answer.value
        try output.show(json: answer.body, names: [view.name]) { view.report(now: terminal.now(), $0) }
        for line in view.noteLines(isWide: output.format == .wide) { output.note(line) }
        if app == nil, view.state != .planned {
            output.note(
                "note: this cluster has its own CA and recovery code; contexts and CI need the new CA digest, which "
                    + "`hivemind auth token create` prints")
        }
        switch view.state {
        case .planned: output.note("dry run: nothing was changed")
        case .running: output.note("the restore continues; run the same command without --no-wait to follow it")
        case .failed: throw view.failure
        case .done: if app == nil { output.next("cluster risks") }
        }
    }

    private var question: String {
        guard let app = app?.printable else {
            return "restore the backup in `\((from ?? "").printable)` onto this cluster, and take over that target"
        }
        return intoNamespace.map { "restore a copy of app `\(app)` into namespace `\($0.printable)`" }
            ?? "restore the deleted app `\(app)`"
    }

    /// The apps start as soon as their data is back, so this is the last moment to choose another time.
    private func confirmPlan(of request: ClusterRestoreRequest, _ client: Client, _ terminal: Terminal) async throws {
        var request: ClusterRestoreRequest = request
        request.dryRun = true
        let plan: ClusterRestoreView = try await client.call(
            ClusterRestoreAPI.start, body: request, timeout: .seconds(1_800)
        ).value
        terminal.writeError(Array(plan.report(now: terminal.now(), .plain).utf8))
        for line in plan.noteLines(isWide: false) { terminal.note(line) }
        try terminal.confirm(question, yes: false)
    }

    private func request(_ terminal: Terminal) throws -> ClusterRestoreRequest {
        guard app != nil || intoNamespace == nil else {
            throw CLIError.usage(
                "--into-namespace requires --app", hint: "for example --app shop --into-namespace drill")
        }
        guard app != nil || from != nil else {
            throw CLIError.usage(
                "--from is required to restore a cluster",
                hint: "add --from TARGET, or restore a deleted app with --app")
        }
        guard bucket.credentials == nil || bucket.credentialsFile == nil else {
            throw CLIError.usage("cannot use both --credentials and --credentials-file", hint: "use only one of them")
        }
        guard recoveryCodeFile != "-" || bucket.credentialsFile != "-" else {
            throw CLIError.usage(
                "cannot read both the recovery code and the keys from standard input", hint: "put one of them in a file"
            )
        }
        let time: Int64? = try checkingUsage {
            try DatabaseRestoreRequest(toTime: toTime, repository: nil, source: nil).microseconds()
        }
        var request: ClusterRestoreRequest = ClusterRestoreRequest(from: from, recoveryCode: try recoveryCode(terminal))
        request.keys = try bucket.credentialsFile.map { try Self.read("keys", from: $0, terminal, isMultiline: true) }
        (request.credentials, request.endpoint, request.region) = (bucket.credentials, bucket.endpoint, bucket.region)
        (request.backup, request.toTime) = (backup, time.map { Timestamp(milliseconds: $0 / 1_000) })
        (request.app, request.intoNamespace, request.force, request.dryRun) = (app, intoNamespace, force, dryRun)
        return request
    }

    private func recoveryCode(_ terminal: Terminal) throws -> Secret? {
        // The cluster has the code of its own backups.
        if recoveryCodeFile == nil, app != nil, from == nil || intoNamespace == nil { return nil }
        guard recoveryCodeFile != nil || terminal.canAsk else {
            throw CLIError.usage(
                "the recovery code of the old cluster is required", hint: "add --recovery-code-file FILE")
        }
        return try Self.read("recovery code", from: recoveryCodeFile ?? "-", terminal, isMultiline: false)
    }

    static func read(_ name: String, from file: String, _ terminal: Terminal, isMultiline: Bool) throws
        -> Secret
    {
        let source = InputSource(argument: file)
        let bytes: [UInt8] = try terminal.readSecret(name, from: source, isMultiline: isMultiline)
        guard bytes.count <= inputBytesMax else {
            throw CLIError.usage("\(source.name) is too large for a recovery code or keys", hint: "check the path")
        }
        return Secret(try TextFile.text(bytes, name: source.name))
    }
}
