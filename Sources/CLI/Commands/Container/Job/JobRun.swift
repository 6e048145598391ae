// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct JobRun: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "run", abstract: "Run a job to completion.",
        discussion: """
            Accepts the flags of `hivemind app deploy`. The job is queued, runs once on any
            node, and is kept with its output. This command shows the output and exits with
            the job's exit code. With --no-wait, it prints the job ID and returns.

            With --replicas, the job runs several copies, and all of them must succeed.
            HIVEMIND_REPLICA holds the number of each copy, starting at 1. A job reports
            progress by printing a line such as `::progress 42 loading` (42 percent done),
            and a result for `hivemind job result` by printing `::result TEXT`.
            """,
        examples: "job run migrate --image shop:1.4 -- ./manage.py migrate",
        "job run cleanup --from shop/web -- ./manage.py clearsessions",
        "job run import --image loader:2 --replicas 20 --parallel 4 --retries 3 --deadline 2h",
        "job run report --image report:1 --after import-512 --no-wait")

    @OptionGroup var job: NameArgument
    @OptionGroup(title: "Job options") var options: JobOptions
    @Option("Start only after the job with this ID has completed; repeatable.", valueName: "id")
    var after: [String] = []
    @Option("When to pull the image (default: missing).", valueName: "when") var pull: PullPolicy?
    @OptionGroup(title: "Service options") var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "Service options") var health: HealthOptions
    @OptionGroup(title: "Advanced options") var container: ContainerFlags
    @Flag(help: "Print the job ID and return immediately.")
    var noWait = false
    @Option("Maximum time to wait for the job (default: no limit).", valueName: "duration") var timeout: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption
    @Argument(parsing: .postTerminator, help: .commandOverride)
    var command: [String] = []

    func run() async throws {
        let terminal = Terminal.current
        let name = try job.required("job")
        let (client, output) = try global.connect(scope)
        let flags = try await ServiceFlags(options: service, docker: docker, health: health, container: container)
            .checkingNetworks(client)
        let spec = try options.spec(
            try await options.service(flags, name: name, command: command, client), after: after)
        let limit = try timeout.map { Duration.milliseconds(try DurationParser.milliseconds($0, flag: "--timeout")) }
        let made: Answer<JobView>
        do {
            made = try await LoginHandover(client: client, terminal: terminal).retrying {
                try await client.beginJob(JobRequest(name: name, spec: spec, pull: pull), terminal)
            }
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: name, client: client)
        }
        let id = made.value.id
        if noWait || docker.detach {
            try output.report(made, name: id, id)
            return output.next("job wait \(id)", "job info \(id)")
        }
        let watch = JobWatch(client: client, output: output)
        try watch.finish(try await watch.follow(id, within: limit, from: made))
    }
}
