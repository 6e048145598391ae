// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct AppUpdate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "update",
        abstract: "Change some settings of an app and keep the rest.",
        discussion: """
            Accepts the flags of `hivemind app deploy`. A repeatable flag adds an entry, or
            replaces the entry with the same environment variable, label, container path or
            port. Flags that end in -rm remove entries. The image changes only if you pass
            --image, even if its tag has moved.
            """,
        examples: "app update web --image nginx:1.28", "app update web --image nginx:1.28 --canary 10%",
        "app update web --env LEVEL=debug --env-rm TOKEN --port 8081:80",
        "app update shop --service db --memory 2g --reset cpu")

    @OptionGroup var app: AppNameArgument
    @Option(
        name: .customLong("service"),
        help: ArgumentHelp(
            "Service to update (default: the only service, or the one with the app's name).", valueName: "name"))
    var serviceName: String?
    @OptionGroup(title: "Service options") var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "Service options") var health: HealthOptions
    @OptionGroup(title: "Rollout options") var update: UpdateOptions
    @OptionGroup(title: "Advanced options") var container: ContainerFlags
    @OptionGroup(title: "Removal options") var removals: RemovalOptions
    @Flag(name: .yes, help: "Do not ask for confirmation before putting data at risk.")
    var yes = false
    @Flag(help: "Show the changes without applying them, like `hivemind app plan`.")
    var dryRun = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    @Argument(parsing: .postTerminator, help: .commandOverride)
    var command: [String] = []

    /// A write that came after somebody else's is made again on the new version, so many times at most.
    static let attemptsMax = 5

    func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let word = try app.required()
        let output = try global.result(scope)
        let client = global.client(scope).confirmingSharedWrites(yes: yes)
        let name = try await AppWords.app(word, client)
        let change = try await ServiceChange(
            ServiceFlags(
                options: service, docker: docker, health: health, container: container, update: try update.rules(),
                beforeRelease: try update.command()
            ).checkingNetworks(client),
            command: command, terminal: terminal)
        // Alone it changes the share of a canary that is out.
        let canary = try update.share()
        guard !change.isEmpty || !removals.isEmpty || canary != nil else {
            throw CLIError.usage(
                "nothing to update: no setting was specified",
                hint:
                    "specify a change, such as "
                    + "`hivemind app update \(name) --image nginx:1.28\(scope.flag)`; see --help"
            )
        }
        if dryRun {
            try update.refuseShare()
            let (app, index, services) = try await changed(change, name, client)
            var plan = DeployPlan(app: name, request: PutAppRequest(services: services))
            plan.isExactSize = services[index].resources != app.services[index].resources
            return try await plan.strict.show(client, output, next: nil)
        }
        let answer = try await write(change, canary, to: name, client, terminal, timeout: try wait.deadline())
        // The flags name the replicas and settings that they change.
        terminal.warn(
            of: (answer.value.losses ?? []).filter { $0.isGrave && ![.replicas, .variable, .limit].contains($0.kind) })
        let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "update")
        if canary != nil { await outcome.tellUnjudgedCanary(answer.value) }
        try await outcome.finish(answer, wait: wait, started: started)
    }

    /// The app as it is, which of its services is meant, and all of them as they are to be.
    private func changed(
        _ change: ServiceChange, _ name: String, _ client: Client
    ) async throws -> (app: CurrentApp, index: Int, services: [ServiceSpec]) {
        let app = CurrentApp(name: name, try await client.call(AppAPI.get, name))
        try app.checkThatAllIsKnown()
        guard let index = app.service(serviceName) else {
            let names = app.services.map(\.name).joined(separator: ", ")
            throw CLIError.usage(
                serviceName.map { "app `\(name)` has no service `\($0)`" } ?? "app `\(name)` has several services",
                hint: "select one with --service: \(names)")
        }
        if let fault = change.fault(of: app.services[index]) { throw fault }
        var services = app.services
        services[index] = change.applied(to: try removals.applied(to: services[index]))
        return (app, index, services)
    }

    private func write(
        _ change: ServiceChange, _ canary: String?, to name: String, _ client: Client, _ terminal: Terminal,
        timeout: Duration
    ) async throws -> Answer<AppView> {
        var attempt = 1
        while true {
            let (app, index, services) = try await changed(change, name, client)
            // The user names this size on purpose, even if it repeats an earlier deploy.
            let isResize: Bool = services[index].resources != app.services[index].resources
            var request: PutAppRequest = PutAppRequest(services: services, canary: canary)
            if try HiddenValues.hasPlaceholder(app.services) {
                request.services = []
                request.patches = [try ServicePatch(from: app.services[index], to: services[index])]
            }
            do {
                return try await LoginHandover(client: client, terminal: terminal).retrying { [request] in
                    try await client.call(
                        AppAPI.put, name, query: [("exact_size", isResize ? "true" : nil)],
                        body: request,
                        headers: ["If-Match": "\"\(app.version)\""], timeout: timeout)
                }
            } catch let error as CLIError
                where error.code == Problem.Code.preconditionFailed.rawValue && attempt < Self.attemptsMax
            {
                attempt += 1
            } catch let error as CLIError {
                throw await ImageProblem.deployError(error, app: name, client: client)
            }
        }
    }
}
