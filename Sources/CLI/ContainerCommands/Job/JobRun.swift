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
        commandName: "run", abstract: "Run a job: containers that end.",
        discussion: """
            Takes the flags of `hivemind app deploy`. It waits for its turn, runs once, on
            any node, and is kept with its output; this command shows that and ends with
            its exit code. --no-wait prints its id and returns.

            With --replicas all copies have to end well; each finds its number, from 1 on,
            in HIVEMIND_REPLICA. A line `::progress 42 words` in the output says how far it
            is, and `::result TEXT` what came of it, for `hivemind job result`.

            Examples:
              hivemind job run migrate --image shop:1.4 -- ./manage.py migrate
              hivemind job run import --image loader:2 --replicas 20 --parallel 4 --retries 3 --deadline 2h
              hivemind job run report --image report:1 --after import-512 --no-wait
            """)

    @OptionGroup var job: NameArgument
    @OptionGroup(title: "Which job") var options: JobOptions
    @Option(help: ArgumentHelp("Start once this job has completed; repeatable.", valueName: "id"))
    var after: [String] = []
    @Option(help: ArgumentHelp("When to ask the registry (default missing).", valueName: "when"))
    var pull: PullPolicy?
    @OptionGroup(title: "What runs") var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "What runs") var health: HealthOptions
    @OptionGroup(title: "What few need") var container: ContainerFlags
    @Flag(name: .customLong("no-wait"), help: "Print its id and return at once.")
    var isNotWaiting = false
    @Option(help: ArgumentHelp("Stop waiting after this time (default: never).", valueName: "duration"))
    var timeout: String?
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption
    @Argument(parsing: .postTerminator, help: ArgumentHelp("After --: command and arguments in place of the image's."))
    var command: [String] = []

    func run() async throws {
        let terminal = Terminal.current
        let name = try job.required("job")
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let flags = try await ServiceFlags(options: service, docker: docker, health: health, container: container)
            .checkingNetworks(client)
        let spec = try options.spec(
            try JobService.spec(flags, name: name, command: command, terminal: terminal), after: after)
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
        if isNotWaiting || docker.detach {
            try output.show(json: made.body, names: [id]) { _ in "\(id)\n" }
            return output.next("job wait \(id)", "job info \(id)")
        }
        let watch = JobWatch(client: client, output: output)
        try watch.finish(try await watch.follow(id, within: limit, from: made))
    }
}
