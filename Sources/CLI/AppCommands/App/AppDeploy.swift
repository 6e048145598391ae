// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model
internal import NetworkCommands
package import Parse

package struct AppDeploy: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "deploy",
        abstract: "Create an app or replace it by a new release.",
        discussion: """
            Waits until every replica runs the new release. Replicas are replaced one by
            one; a deploy that cannot succeed ends with 8 when the previous release runs
            again, with 9 when there is none. Flags of `docker run` are understood, as in
            --name web -d --cpus 2 --mount type=tmpfs,target=/run nginx.

            The app becomes what the flags say: what it has and they do not name is taken
            away, after a question on a terminal, else with a warning.
            `hivemind app update` keeps it.

            Examples:
              hivemind app deploy web --image nginx:1.27 --replicas 3 --port 8080:80 --env TOKEN
              hivemind app deploy db --image postgres:16 --volume data:/var/lib/postgresql/data
              hivemind app deploy tick --image busybox:1.36 --restart no -- echo hello
              hivemind app deploy web --image nginx:1.28 --replicas 10 --canary 10%
              hivemind app deploy web --image shop/web:2 --before-release 'python manage.py migrate'
              hivemind app deploy -f compose.yaml
            """)

    @OptionGroup package var app: AppNameArgument
    @Option(
        name: [.customShort("f"), .long],
        help: ArgumentHelp(
            "Compose file that says all of it, as for `hivemind up`; later ones change earlier ones.", valueName: "file"
        ),
        completion: .file(extensions: ["yaml", "yml"]))
    var file: [String] = []
    @Option(help: ArgumentHelp("Services of this profile of the Compose file, too; repeatable.", valueName: "name"))
    var profile: [String] = []
    @OptionGroup(title: "What runs") package var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "What runs") package var health: HealthOptions
    @OptionGroup(title: "How a release comes in") var update: UpdateOptions
    @OptionGroup(title: "What few need") var container: ContainerFlags
    @Option(
        help: ArgumentHelp(
            "Let a domain lead to it, over http and https; repeatable. A route that is there stays as it is.",
            valueName: "domain[/path]"))
    var domain: [String] = []
    @Flag(name: [.customShort("y"), .long], help: "Do not ask before something is taken away or at risk.")
    var yes = false
    @Flag(help: "Say what would happen, as `hivemind app plan` does, and change nothing.")
    var dryRun = false
    @Option(help: ArgumentHelp("Do what this plan of `hivemind app plan` says, or nothing.", valueName: "id"))
    var plan: String?
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    @Argument(parsing: .postTerminator, help: ArgumentHelp("After --: command and arguments in place of the image's."))
    package var command: [String] = []

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        var app = app
        var service = ServiceFlags(
            options: service, docker: docker, health: health, container: container, update: try update.rules(),
            beforeRelease: try update.command())
        if !file.isEmpty || !profile.isEmpty {
            try service.refuseBesideProject(domain + command + [update.canary].compactMap(\.self), terminal)
            return try await up()
        }
        let canary = try update.share()
        if dryRun || plan != nil { try update.refuseShare() }
        if service.image == nil, app.nameOption != nil, app.name != app.nameOption {
            // As for Docker: `--name web nginx`.
            (service.image, app.name) = (app.name, nil)
        }
        let name = try app.required()
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let timeout = try wait.deadline()
        let routes = try DeployedRoutes(domain, app: name)
        let spec = try await service.checkingNetworks(client).spec(name: name, command: command, terminal: terminal)
        try await routes.check(client)
        let request = PutAppRequest(services: [spec], given: try routes.given())
        if !dryRun { try await routes.checkPorts(client, of: [spec]) { request } }
        var planned = DeployPlan(app: name, request: request)
        // A daemon that knows no plans refuses here, and not by deploying all the same.
        if let plan { _ = try await planned.ask(client, holding: plan) }
        if dryRun {
            planned.routes = try await routes.due(client).map(\.route)
            return try await planned.show(client, output, next: "app deploy \(name) …")
        }
        let current = try await CurrentApp.find(name, client)
        let headers = try DeployReview(
            app: name, spec: try await current?.keepingScale(spec, client) ?? spec,
            change: ServiceChange(service, made: spec), current: current
        ).settle(terminal, yes: yes || plan != nil)
        let answer: Answer<AppView>
        do {
            answer = try await LoginHandover(client: client, terminal: terminal).retrying { [plan] in
                try await client.call(
                    AppAPI.put, name, query: [("plan", plan)],
                    body: plan == nil ? PutAppRequest(services: [spec], canary: canary) : request, headers: headers,
                    timeout: timeout)
            }
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: name, client: client)
        }
        var outcome = RolloutOutcome(client: client, output: output, app: name, verb: "deploy")
        outcome.steps = RouteSteps(routes, client, output)
        if canary != nil, domain.isEmpty { await outcome.tellUnjudgedCanary(answer.value) }
        try await outcome.finish(answer, wait: wait, started: started)
    }

    /// Does what `hivemind up` does with the same flags.
    private func up() async throws {
        var up = try UpCommand.parse([])
        (up.project.file, up.project.profile, up.project.envFile) = (file, profile, service.envFile)
        up.project.projectName = try app.optional()
        (up.dryRun, up.plan, up.yes) = (dryRun, plan, yes)
        (up.wait, up.global, up.scope) = (wait, global, scope)
        try await up.run()
    }
}
