// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct DatabaseCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Create a replicated PostgreSQL database.",
        discussion: """
            Apps reach the primary at NAME and the readers at NAME-ro. The secret
            NAME.app-url holds their URL. NAME.url and NAME.password are the superuser's.
            The database is also an app, so `logs`, `why`, `app scale` and
            `app update --image` work on it.
            """,
        examples: "database create db --engine postgres --replicas 3",
        "database create db --set max_connections=200 --port 5432:5432")

    @OptionGroup var name: NameArgument
    @Option(help: "Database engine.") var engine: String = DatabaseService.engine
    @Option(help: "Number of copies, including the primary.") var replicas: Int = DatabaseService.defaultReplicas
    @Option(help: "Any image with PostgreSQL 13 or later.") var image: String = DatabaseService.defaultImage
    @Flag(name: .customLong("async"), help: "Commit without waiting for a standby. A failover can then lose commits.")
    var isAsynchronous: Bool = false
    @Option(help: "Name of the superuser (default: postgres).") var user: String?
    @Option(help: "Name of the SQL database (default: the user's name).") var database: String?
    @Option(help: ArgumentHelp("Set a PostgreSQL parameter; repeatable.", valueName: "name=value")) var set: [String] =
        []
    @Option("Publish the primary on every node.", valueName: "[address:]host:5432", short: "p")
    var port: String?
    @Option("Memory limit of each replica.", valueName: "size") var memory: String?
    @Option("CPU limit of each replica.", valueName: "cores") var cpu: String?
    @Option(help: "Run only on nodes that match, such as node.labels.disk==ssd; repeatable.") var constraint: [String] =
        []
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try name.required("database")
        let watch: DatabaseWatch = try DatabaseWatch(global, scope, wait)
        var spec: DatabaseSpec = DatabaseSpec()
        (spec.engine, spec.image, spec.replicas, spec.synchronous) = (engine, image, replicas, !isAsynchronous)
        (spec.user, spec.database, spec.settings, spec.constraints) = (user, database, set, constraint)
        spec.ports = try port.map { try PortParser.ports($0) }
        spec.resources = Resources(
            cpuMillis: try cpu.map { try SizeParser.cpuMillis($0, flag: "--cpu") },
            memoryBytes: try memory.map { try SizeParser.bytes($0, flag: "--memory") })
        let login: LoginHandover = LoginHandover(client: watch.client, terminal: watch.output.terminal)
        let first: Answer<DatabaseView> = try await login.retrying {
            try await watch.client.call(DatabaseAPI.create, name, body: spec, timeout: .seconds(360))
        }
        if !wait.isNotWaiting { watch.output.note("starting \(plural(replicas, "replica")) of database `\(name)`") }
        try await watch.follow(first, "creation") { view in
            if view.isComplete { return true }
            var fault: Reason? = view.problems.first { $0.code == .startFailed }
            if fault == nil, let rollout = try await watch.client.call(AppAPI.get, name).value.rollout,
                rollout.state == .failed
            {
                fault = rollout.reason
            }
            guard let fault else { return false }
            throw CLIError(
                .deployFailed, "database `\(name)` did not start: \(fault.message)",
                hint:
                    "fix it with `hivemind app update \(name)\(scope.flag)`, or delete it with "
                    + "`hivemind database rm \(name)\(scope.flag)`"
            )
        } text: {
            DatabaseInfo.text($0, $1)
        }
        watch.output.next(
            "database shell \(name)", "deploy APP --image IMAGE --secret \(name).app-url",
            "database backup \(name) --to s3://BUCKET --credentials SECRET")
    }
}
