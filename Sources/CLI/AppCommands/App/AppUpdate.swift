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
        commandName: "update",
        abstract: "Change what is named of an app and keep all the rest.",
        discussion: """
            Takes the flags of `hivemind app deploy`. Those that can be repeated add, or
            take the place of the same variable, label, path in the container or port;
            flags in -rm take away. The image stays as it is, also when its tag has moved,
            unless --image names it.

            Examples:
              hivemind app update web --image nginx:1.28
              hivemind app update web --image nginx:1.28 --canary 10%
              hivemind app update web --env LEVEL=debug --env-rm TOKEN --port 8081:80
              hivemind app update shop --service db --memory 2g --reset cpu
            """)

    @OptionGroup var app: AppNameArgument
    @Option(
        name: .customLong("service"),
        help: ArgumentHelp("Service of the app (default its only one, or the one named like it).", valueName: "name"))
    var serviceName: String?
    @OptionGroup(title: "What changes") var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "What changes") var health: HealthOptions
    @OptionGroup(title: "How a release comes in") var update: UpdateOptions
    @OptionGroup(title: "What few need") var container: ContainerFlags
    @OptionGroup(title: "What goes") var removals: RemovalOptions
    @Flag(name: [.customShort("y"), .long], help: "Do not ask before data is at risk.")
    var yes = false
    @Flag(help: "Say what would happen, as `hivemind app plan` does, and change nothing.")
    var dryRun = false
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    @Argument(parsing: .postTerminator, help: ArgumentHelp("After --: command and arguments in place of the image's."))
    var command: [String] = []

    /// A write that came after somebody else's is made again on the new version, so many times at most.
    static let attemptsMax = 5

    func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let word = try app.required()
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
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
                "what is to change? nothing is named",
                hint: "name it, as `hivemind app update \(name) --image nginx:1.28`; see --help")
        }
        if dryRun {
            try update.refuseShare()
            let (_, _, services) = try await changed(change, name, client)
            let plan = DeployPlan(app: name, request: PutAppRequest(services: services))
            return try await plan.show(client, output, next: nil)
        }
        let answer = try await write(change, canary, to: name, client, terminal, timeout: try wait.deadline())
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
                hint: "name one with --service: \(names)")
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
            if attempt == 1 {
                try terminal.warn(
                    of: SharedWrites(from: app.services[index], to: services[index]),
                    before: "update `\(name)` all the same", yes: yes)
            }
            do {
                return try await LoginHandover(client: client, terminal: terminal).retrying {
                    try await client.call(
                        AppAPI.put, name, body: PutAppRequest(services: services, canary: canary),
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
