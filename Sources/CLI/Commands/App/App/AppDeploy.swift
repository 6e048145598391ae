// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model
internal import Parse

package struct AppDeploy: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "deploy",
        abstract: "Create an app or deploy a new release of it.",
        discussion: """
            Replaces replicas one by one and waits until all run the new release. A failed
            deploy exits with code 8 if the previous release runs again, or with code 9 if
            there is no previous release. Accepts the flags of `docker run`, for example
            --name web -d --cpus 2 --mount type=tmpfs,target=/run nginx.

            The flags describe the whole app: existing settings that you do not repeat are
            removed, after a confirmation on a terminal or a warning otherwise. To change
            some settings and keep the rest, use `hivemind app update`.
            """,
        examples: "app deploy web --image nginx:1.27 --replicas 3 --port 8080:80 --env TOKEN",
        "app deploy db --image postgres:16 --volume data:/var/lib/postgresql/data",
        "app deploy tick --image busybox:1.36 --restart no -- echo hello",
        "app deploy web --image nginx:1.28 --replicas 10 --canary 10%",
        "app deploy web --image shop/web:2 --before-release 'python manage.py migrate'", "app deploy -f compose.yaml")

    @OptionGroup package var app: AppNameArgument
    @Option(
        name: [.customShort("f"), .long],
        help: "Deploy a Compose file, like `hivemind up`; later files override earlier ones.",
        completion: .file(extensions: ["yaml", "yml"]))
    var file: [String] = []
    @Option("Enable a profile of the Compose file; repeatable.", valueName: "name") var profile: [String] = []
    @OptionGroup(title: "Service options") package var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "Service options") package var health: HealthOptions
    @OptionGroup(title: "Rollout options") var update: UpdateOptions
    @OptionGroup(title: "Advanced options") var container: ContainerFlags
    @Option(
        "Route a domain, or a host below the cluster domain, to the app; repeatable. An existing route is not changed.",
        valueName: "domain[/path]")
    var domain: [String] = []
    @OptionGroup var route: RouteOption
    @Flag(
        name: .yes,
        help: "Do not ask for confirmation before removing settings or putting data at risk.")
    var yes = false
    @Flag(help: "Show the changes without applying them, like `hivemind app plan`.")
    var dryRun = false
    @Option("Apply this plan from `hivemind app plan`; fail if it is out of date.", valueName: "id") var plan: String?
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    @Argument(parsing: .postTerminator, help: .commandOverride)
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
        let output = try global.result(scope)
        let client = global.client(scope).confirmingSharedWrites(yes: yes)
        let timeout = try wait.deadline()
        let domains: [String]? = try Self.domains(try await route.adding(to: domain, app: name, client))
        let spec = try await service.checkingNetworks(client).spec(name: name, command: command, terminal: terminal)
        var request = PutAppRequest(services: [spec], canary: canary)
        request.domains = domains
        let planned = DeployPlan(app: name, request: request)
        if dryRun { return try await planned.strict.show(client, output, holding: plan, next: "app deploy \(name) …") }
        var review = DeployReview(
            app: name, request: request, change: ServiceChange(service, made: spec),
            current: try await CurrentApp.find(name, client))
        let login = LoginHandover(client: client, terminal: terminal), isConfirmed = yes || plan != nil
        let checked: AppPlanView? =
            plan != nil || review.needsPlan(terminal, yes: isConfirmed)
            ? try await planned.check(client, holding: plan, login: login, timeout: timeout) : nil
        let headers = try review.settle(checked, terminal, yes: isConfirmed)
        let answer: Answer<AppView>
        do {
            answer = try await login.retrying { [plan, request] in
                try await client.call(
                    AppAPI.put, name, query: [("plan", plan)], body: request, headers: headers, timeout: timeout)
            }
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: name, client: client)
        }
        review.report(answer.value, terminal)
        var outcome = RolloutOutcome(client: client, output: output, app: name, verb: "deploy")
        outcome.namedMounts = [name: Set(spec.mounts.map(\.target))]
        if canary != nil, domains == nil { await outcome.tellUnjudgedCanary(answer.value) }
        try await outcome.finish(answer, wait: wait, started: started)
    }

    /// The values of `--domain`, for `PutAppRequest.domains`.
    static func domains(_ texts: [String]) throws(CLIError) -> [String]? {
        do throws(Problem) {
            for text in texts { _ = try WebAddress(text) }
        } catch {
            throw CLIError.usage(
                "invalid --domain: \(error.detail)", hint: error.hint ?? "use a domain such as shop.example.com")
        }
        return texts.nilIfEmpty
    }

    /// Does what `hivemind up` does with the same flags.
    private func up() async throws {
        var up = try UpCommand.parse([])
        (up.project.file, up.project.profile, up.project.envFile) = (file, profile, service.envFile)
        up.project.projectName = try app.optional()
        up.route = route
        (up.dryRun, up.plan, up.yes) = (dryRun, plan, yes)
        (up.wait, up.global, up.scope) = (wait, global, scope)
        try await up.run()
    }
}
