// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

package struct ClusterBackup: AsyncParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Back up the whole cluster, once or on a schedule.",
        usage: "hivemind cluster backup [<options>]\nhivemind cluster backup <subcommand>",
        discussion: """
            Backs up the state with its secrets, every volume and database, every path that
            a Compose project mounts from its folder, and every image that no registry has.
            Previews are left out. The backup fails until you include or exclude each other
            host path that an app writes to. Everything is encrypted before it leaves a
            node. To restore, `cluster restore` needs only the target's credentials and the
            recovery code. A standalone node prints its recovery code here.

            Without --schedule, the command makes one backup and waits for it. With
            --schedule, the backups also cover volumes and databases that are created
            later, the state is saved about a minute after each change, and the backups
            are tested daily. An alert fires if a backup or a test fails.

            Examples:
              hivemind cluster backup --to s3://backups/prod --credentials backup-keys --schedule @daily --now
              hivemind cluster backup --to /mnt/backup
              hivemind cluster backup
              hivemind cluster backup ls
              hivemind cluster backup --test
              hivemind cluster backup exclude cache
              hivemind cluster backup --off
            """,
        subcommands: [
            ClusterBackupList.self, ClusterBackupExclude.self, ClusterBackupInclude.self, ClusterBackupExport.self,
            ClusterSnapshotCommand.self,
        ])

    struct Options: ParsableArguments {
        @Option(
            "Backup target: s3://bucket/prefix, a directory that all nodes share, or restic:LOCATION (default: "
                + "the last one).", valueName: "place")
        var to: String?
        @OptionGroup var period: BackupPeriod
        @Option(
            "Number of scheduled backups to keep (default: the last 7, plus 7 daily and 4 weekly).", valueName: "number"
        )
        var keep: Int?
        @Option("Time zone of the schedule (default: UTC).", valueName: "Europe/Berlin") var zone: String?
        @Flag(help: "With --schedule, also make a complete backup now and wait for it.")
        var now = false
        @Option("Secret that contains the target's access keys.", valueName: "secret") var credentials: String?
        @Option(
            "URL of an S3-compatible service (default: Amazon S3). Use {bucket} if the host name includes the "
                + "bucket.", valueName: "URL")
        var endpoint: String?
        @Option(help: "Region of the bucket (default: us-east-1).")
        var region: String?
        @Flag(name: .customLong("init"), help: "Also create the missing parents of the directory in --to.")
        var creates = false
        @Flag(help: "Claim a target that a restored or earlier copy of this cluster owns. That cluster stops writing.")
        var takeOver = false

        /// Whether an option other than --schedule and --to is set.
        var hasDetails: Bool {
            [zone, credentials, endpoint, region].contains { $0 != nil } || keep != nil || now || creates || takeOver
        }

        func request(schedule: String?, namespace: String?) throws(CLIError) -> ClusterBackupRequest {
            guard schedule != nil || keep == nil && zone == nil else {
                throw .usage("--keep and --zone require --schedule", hint: "add --schedule \"0 3 * * *\"")
            }
            guard to != nil || endpoint == nil && region == nil else {
                throw .usage("--endpoint and --region require --to", hint: "add --to s3://BUCKET/PREFIX")
            }
            var request: ClusterBackupRequest = ClusterBackupRequest()
            request.target = to.map { ClusterTarget(url: $0, endpoint: endpoint, region: region) }
            request.credentials = credentials.map {
                ObjectKey(namespace: namespace ?? ObjectKey.defaultNamespace, name: $0)
            }
            (request.schedule, request.zone, request.keep) = (schedule, zone, keep)
            (request.now, request.creates, request.takeOver) = (now, creates, takeOver)
            return request
        }
    }

    @Flag(help: "Read the newest backup of each piece of data back from the target.")
    var test = false
    @Flag(help: "Return when the backup or test has started.")
    var noWait = false
    @OptionGroup(title: "Targets and schedules") var options: Options
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    package func run() async throws {
        let (client, output) = try global.connect(scope)
        let report: ClusterBackupReport = ClusterBackupReport(client: client, output: output)
        let schedule = try options.period.expression()
        let hasOptions: Bool = options.hasDetails || options.to != nil || schedule != nil
        guard !test || !hasOptions else {
            throw CLIError.usage(
                "cannot combine --test and the options of a backup", hint: "run them as separate commands")
        }
        if test { return try await report.follow(try await client.call(ClusterBackupAPI.test), waits: !noWait) }
        if schedule == "off" { return try await turnOff(client, output) }
        let request: ClusterBackupRequest = try options.request(schedule: schedule, namespace: client.namespace)
        let answer: Answer<ClusterBackupView> = try await client.call(
            ClusterBackupAPI.put, body: request, timeout: .seconds(180))
        let (view, startsRun): (ClusterBackupView, Bool) = (answer.value, schedule == nil || options.now)
        let code: String? = view.recoveryCode.map {
            "recovery code (a restore needs it; store it outside this machine):\n  \($0)\n\n"
        }
        let next: String = view.nextAt.map { ", next at \($0)" } ?? ""
        let text: String =
            (code ?? "")
            + (schedule == nil ? "" : "scheduled backups of the cluster to `\(view.rule.target)`\(next)\n")
        // Before the wait, which may be interrupted. A format for programs has the code in its only document.
        if !output.format.isForPrograms || !startsRun {
            try output.show(json: answer.body, names: [view.rule.target.url]) { _ in text }
        }
        if options.to != nil, (try? await client.call(RecoveryCodeAPI.get))?.value.confirmedAt == nil {
            let source: String = code == nil ? "get it with `hivemind cluster recovery-code show`, " : ""
            output.note(
                "warning: a restore needs the cluster's recovery code; \(source)store it outside the cluster, and run "
                    + "`hivemind cluster recovery-code confirm`")
        }
        if startsRun { try await report.follow(answer, waits: !noWait) }
        output.next("cluster backup ls")
    }

    private func turnOff(_ client: Client, _ output: Output) async throws {
        guard !options.hasDetails else {
            throw CLIError.usage("--off accepts only --to", hint: "hivemind cluster backup --off")
        }
        let target: ClusterTarget = try await client.call(ClusterBackupAPI.get).value.rule.target
        if let to = options.to, (try? ClusterTarget(url: to).validated())?.url != target.url {
            throw CLIError(
                .notFound, "the cluster is not backed up to `\(to.printable)`, but to `\(target)`", hint: "omit --to")
        }
        let reply = try await client.send(ClusterBackupAPI.delete)
        try output.report(
            reply, name: target.url, "backups of the cluster to `\(target)` stopped; existing backups are kept")
    }
}
