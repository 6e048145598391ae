// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model
internal import Parse

struct CronCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a schedule that runs a job.",
        discussion: """
            The schedule is a five-field crontab expression, or @hourly, @daily, @weekly,
            @monthly or @yearly. Each scheduled time runs once, even if the leader changes.
            After an outage, only the last missed run is started. When daylight saving time
            skips an hour, a run in that hour starts at its end. When an hour repeats, the
            job runs once.

            Accepts the flags of `hivemind job run`. Each run resolves the image tag again.

            Examples:
              hivemind cron create backup --schedule "0 3 * * *" --zone Europe/Berlin --image backup:2 --volume data:/data:ro
              hivemind cron create report --schedule @weekly --overlap wait --image report:1 -- ./weekly.sh
            """)

    @OptionGroup var cron: NameArgument
    @Option(help: ArgumentHelp("Cron expression: minute, hour, day, month, weekday.", valueName: "0 3 * * *"))
    var schedule: String
    @Option("Time zone of the schedule (default: UTC).", valueName: "Europe/Berlin") var zone: String?
    @Option(
        help: """
            Action when a run is due and the previous job has not finished: skip the run, wait, or replace the \
            previous job (default: skip).
            """)
    var overlap: JobOverlap?
    @Option("Skip a missed run that is older than this (default: no limit).", valueName: "duration") var window: String?
    @Flag(help: "Replace the schedule of the same name; settings that you omit are reset.")
    var replace = false
    @OptionGroup(title: "Job options") var options: JobOptions
    @OptionGroup(title: "Service options") var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "Service options") var health: HealthOptions
    @OptionGroup(title: "Advanced options") var container: ContainerFlags
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption
    @Argument(parsing: .postTerminator, help: .commandOverride)
    var command: [String] = []

    func run() async throws {
        let terminal = Terminal.current
        let name = try cron.required("schedule")
        let (client, output) = try global.connect(scope)
        let flags = try await ServiceFlags(options: service, docker: docker, health: health, container: container)
            .checkingNetworks(client)
        var spec: ServiceSpec = try await options.service(flags, name: name, command: command, client)
        // Each run resolves the tag again, also with --from.
        spec.forgetImageDigests()
        let request = CronRequest(
            schedule: schedule, zone: zone, overlap: overlap,
            windowMilliseconds: try window.map { try DurationParser.milliseconds($0, flag: "--window") },
            spec: try options.spec(spec))
        if !replace, try await ifFound({ try await client.send(CronAPI.get, name) }) != nil {
            throw CLIError(
                .conflict, "schedule `\(name)` already exists",
                hint: "add --replace to overwrite it, or run `hivemind cron info \(name)\(scope.flag)` to see it")
        }
        let view: Answer<CronView>
        do {
            view = try await LoginHandover(client: client, terminal: terminal).retrying {
                try await client.call(CronAPI.put, name, body: request, timeout: .seconds(300))
            }
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: name, client: client)
        }
        let now = terminal.now()
        try output.report(
            view, name: name,
            "schedule `\(name)` runs \(CronText.next(view.value, now: now))"
                + (view.value.nextAt.map { ", at \($0)" } ?? ""))
        for doubt in CronText.doubts(about: schedule) { terminal.note("warning: \(doubt.printable)") }
        output.next("cron trigger \(name)", "cron info \(name)")
    }
}
