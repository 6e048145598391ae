// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Parse

struct DatabaseBackup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "backup", abstract: "Back up a database to S3, now and continuously.",
        discussion: """
            Makes a full backup. From then on, the database archives every change and
            repeats the backup, so you can restore it to any later time. The destination
            is remembered. `hivemind database info` lists the backups.
            """,
        examples: "database backup db --to s3://backups/shop --credentials s3-keys", "database backup db",
        "database backup db --off")

    @OptionGroup var name: NameArgument
    @Option("Destination of the backups.", valueName: "s3://bucket/prefix") var to: String?
    @Option("Time between full backups (default: 24h).", valueName: "duration") var every: String?
    @Option("Make full backups on a cron schedule instead (minute, hour, day, month, weekday).", valueName: "0 3 * * *")
    var schedule: String?
    @Option("Time zone of the schedule (default: UTC).", valueName: "Europe/Berlin") var zone: String?
    @Option("Number of full backups to keep (default: the last 7, plus 7 daily and 4 weekly).", valueName: "count")
    var keep: Int?
    @Option("When to run `database verify`, or `off` (default: daily at 05:00 UTC).", valueName: "cron")
    var testSchedule: String?
    @Flag(help: "Turn off backups and archiving. The files stay in the bucket.") var off: Bool = false
    @OptionGroup(title: "Bucket") var bucket: RepositoryOptions
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try name.database()
        let watch: DatabaseWatch = try DatabaseWatch(global, scope, wait)
        var request: DatabaseBackupRequest = DatabaseBackupRequest(
            repository: try await bucket.repository(to, flag: "--to", of: name, watch.client),
            everySeconds: try every.map { try DurationParser.milliseconds($0, flag: "--every") / 1_000 }, keep: keep)
        (request.schedule, request.zone) = (schedule == "off" ? nil : schedule, zone)
        request.testSchedule = testSchedule
        if off || schedule == "off" {
            try refuseBesideOff([to, every, request.schedule, zone, keep?.description, testSchedule])
            let reply: APIReply = try await watch.client.send(DatabaseAPI.endBackups, name)
            return try watch.output.report(reply, name: name, "backups of database `\(name)` are off")
        }
        let first: Answer<DatabaseView> = try await watch.client.withoutVersionCheck.call(
            DatabaseAPI.backUp, name, body: request)
        let last: DatabaseView = try await watch.follow(first, "backup") {
            try DatabaseWatch.hasFinished(
                first.value, in: $0, hint: "check the bucket, its endpoint and its credentials")
        } text: { view, _ in
            "database `\(view.name)` is backed up to \(view.backup?.repository.url ?? "")\n"
        }
        for note in last.targets?.first(where: { !$0.cluster })?.notes ?? [] {
            watch.output.terminal.note("warning: \(note)")
        }
        watch.output.next("database restore \(name) --to-time TIME")
    }
}

struct RepositoryOptions: ParsableArguments {
    @Option("Secret that contains the bucket's access keys.", valueName: "secret") var credentials: String?
    @Option(
        "URL of an S3-compatible service (default: the one that the cluster knows for the bucket, or Amazon S3).",
        valueName: "URL")
    var endpoint: String?
    @Option(help: "Region of the bucket (default: us-east-1).") var region: String?
    @Option("CA certificate of the endpoint, if it is not a public one.", valueName: "file", completion: .file())
    var caFile: String?

    /// Nil for the database's current repository.
    func repository(_ url: String?, flag: String, of name: String, _ client: Client) async throws -> DatabaseRepository?
    {
        if [credentials, endpoint, region, caFile].allSatisfy({ $0 == nil }) {
            guard let url else { return nil }
            if try await client.call(DatabaseAPI.get, name).value.backup?.repository.url == url { return nil }
        }
        guard let url, url.hasPrefix(BucketPlace.scheme), let credentials else {
            throw CLIError.usage(
                "a bucket requires \(flag) s3://BUCKET/PREFIX and --credentials",
                hint: credentials != nil
                    ? "add \(flag) s3://BUCKET/PREFIX, also if the bucket stays the same"
                    : "run `hivemind secret set NAME <~/.aws/credentials`, then add --credentials NAME")
        }
        let authority: String? = try caFile.map { path in
            guard let data = fileContents(path) else {
                throw CLIError.usage("cannot read `\(path)`", hint: "check the path of --ca-file")
            }
            return String(utf8: data)
        }
        return DatabaseRepository(
            url: url, bucket: BucketAccess(credentials: credentials, endpoint: endpoint, region: region),
            authority: authority)
    }
}
