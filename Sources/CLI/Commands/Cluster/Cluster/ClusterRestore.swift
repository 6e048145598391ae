// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct ClusterRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a lost cluster, or a copy of one app, from a cluster backup.",
        discussion: """
            Run it on a new, empty node or cluster. It restores what `cluster backup`
            wrote: apps, secrets, routes, certificates, images, volumes and databases.
            Each app starts when its data is back. Afterwards this cluster backs up to
            the target.

            The restore continues if this command is interrupted. Run the same command
            again to follow it, or to retry what has failed.

            With --app and --into-namespace it restores a copy of one app, without its
            schedules and routes. This also works on the cluster that made the backup, and
            never writes to the target.

            Examples:
              hivemind cluster restore --from s3://backups/prod --credentials-file keys \\
                --recovery-code-file code
              hivemind cluster restore --from /mnt/backups --recovery-code-file code --dry-run
              hivemind cluster restore --from /mnt/backups --recovery-code-file code \\
                --app shop --into-namespace drill
            """)

    @Option(
        help: ArgumentHelp(
            "Target of the cluster backup: s3://BUCKET/PREFIX, a directory or restic:REPOSITORY.", valueName: "target"))
    var from: String
    @Option(
        help: ArgumentHelp(
            "File with the old cluster's recovery code, or - for standard input (default: prompt on a terminal).",
            valueName: "file"), completion: .file())
    var recoveryCodeFile: String?
    @Flag(help: "Read the recovery code from standard input.")
    var recoveryCodeStdin: Bool = false
    @Option(
        help: ArgumentHelp(
            "Backup of the state to restore; --dry-run lists them (default: the newest). The data is still the newest.",
            valueName: "id"))
    var backup: String?
    @Option(
        help: ArgumentHelp(
            "Restore the state and the data as they were at this time; UTC unless it has a zone.", valueName: "time"))
    var toTime: String?
    @Option(help: ArgumentHelp("Restore only this app, as a copy. Requires --into-namespace.", valueName: "name"))
    var app: String?
    @Option(help: ArgumentHelp("Namespace for the copy of the app.", valueName: "ns"))
    var intoNamespace: String?
    @Flag(help: "Restore although the old cluster seems to be running.")
    var force: Bool = false
    @Flag(help: "Check the backup and show what would be restored, without changing anything.")
    var dryRun: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup(title: "Buckets") var bucket: Bucket
    @OptionGroup(title: "Waiting") var wait: Wait
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    /// Unlike other verbs, this one may run on a cluster that has no secrets yet.
    struct Bucket: ParsableArguments {
        @Option(help: ArgumentHelp("Secret of this cluster that contains the target's keys.", valueName: "secret"))
        var credentials: String?
        @Option(
            help: ArgumentHelp(
                "File with the target's keys, such as ~/.aws/credentials, or - for standard input.", valueName: "file"),
            completion: .file())
        var credentialsFile: String?
        @Flag(help: "Read the target's keys from standard input.")
        var credentialsStdin: Bool = false
        @Option(
            help: ArgumentHelp(
                "URL of an S3-compatible service such as MinIO, Ceph, R2 or B2 (default: Amazon S3).", valueName: "URL")
        )
        var endpoint: String?
        @Option(help: ArgumentHelp("Region of the bucket (default: us-east-1).", valueName: "region"))
        var region: String?
    }

    /// A restore takes as long as its data needs, so it has no default timeout.
    struct Wait: ParsableArguments {
        @Flag(name: .customLong("no-wait"), help: "Return when the state is restored, without waiting for the data.")
        var isNotWaiting: Bool = false
        @Option(help: ArgumentHelp("Stop waiting after this time (default: no limit).", valueName: "duration"))
        var timeout: String?
    }

    private static let inputBytesMax: Int = 16 << 10

    mutating func validate() throws {
        recoveryCodeFile = try SecretFlags.path("recovery-code", file: recoveryCodeFile, stdin: recoveryCodeStdin)
        bucket.credentialsFile = try SecretFlags.path(
            "credentials", file: bucket.credentialsFile, stdin: bucket.credentialsStdin)
    }

    func run() async throws {
        let output: Output = try global.result(scope)
        let terminal: Terminal = output.terminal
        let limit: Int64? = try wait.timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") }
        let request: ClusterRestoreRequest = try request(terminal)
        if !dryRun {
            let question: String =
                app.map {
                    "restore a copy of app `\($0.printable)` into namespace `\((intoNamespace ?? "").printable)`"
                }
                ?? "restore the backup in `\(from.printable)` onto this cluster, and take over that target"
            try terminal.confirm(question, yes: yes)
        }
        output.note("reading the backup in `\(from.printable)`")
        let client: Client = global.client(scope)
        var answer: Answer<ClusterRestoreView> = try await client.call(
            ClusterRestoreAPI.start, body: request, timeout: .seconds(1_800))
        if let end = answer.value.finishedAt {
            terminal.note("note: this restore already finished at \(end); nothing was changed")
        }
        if !wait.isNotWaiting {
            let watch = RestoreWatch(client: client, output: output, limit: limit.map { .milliseconds($0) })
            answer = try await watch.follow(answer)
        }
        let view: ClusterRestoreView = answer.value
        try output.show(json: answer.body, names: [view.name]) { view.report(now: terminal.now(), $0) }
        for note in view.notes { output.note("note: \(note.printable)") }
        switch view.state {
        case .planned: output.note("dry run: nothing was changed")
        case .running: output.note("the restore continues; run the same command without --no-wait to follow it")
        case .failed: throw view.failure
        case .done: if app == nil { output.next("cluster risks") }
        }
    }

    private func request(_ terminal: Terminal) throws -> ClusterRestoreRequest {
        guard (app == nil) == (intoNamespace == nil) else {
            throw CLIError.usage(
                "--app and --into-namespace must be used together",
                hint: "for example --app shop --into-namespace drill"
            )
        }
        guard bucket.credentials == nil || bucket.credentialsFile == nil else {
            throw CLIError.usage("cannot use both --credentials and --credentials-file", hint: "use only one of them")
        }
        guard recoveryCodeFile != "-" || bucket.credentialsFile != "-" else {
            throw CLIError.usage(
                "cannot read both the recovery code and the keys from standard input", hint: "put one of them in a file"
            )
        }
        let time: Int64?
        do throws(Problem) {
            time = try DatabaseRestoreRequest(toTime: toTime, repository: nil, source: nil).microseconds()
        } catch { throw CLIError.usage(error.detail, hint: error.hint) }
        var request: ClusterRestoreRequest = ClusterRestoreRequest(from: from, recoveryCode: try recoveryCode(terminal))
        request.keys = try bucket.credentialsFile.map { try Self.read("keys", from: $0, terminal, isMultiline: true) }
        (request.credentials, request.endpoint, request.region) = (bucket.credentials, bucket.endpoint, bucket.region)
        (request.backup, request.toTime) = (backup, time.map { Timestamp(milliseconds: $0 / 1_000) })
        (request.app, request.intoNamespace, request.force, request.dryRun) = (app, intoNamespace, force, dryRun)
        return request
    }

    private func recoveryCode(_ terminal: Terminal) throws -> Secret {
        guard recoveryCodeFile != nil || terminal.canAsk else {
            throw CLIError.usage(
                "the recovery code of the old cluster is required", hint: "add --recovery-code-file FILE")
        }
        return try Self.read("recovery code", from: recoveryCodeFile ?? "-", terminal, isMultiline: false)
    }

    private static func read(_ name: String, from file: String, _ terminal: Terminal, isMultiline: Bool) throws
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
