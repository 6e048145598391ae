// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import Model
internal import NetworkCommands
internal import Parse
internal import Projects

struct AppPlan: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Show what a deploy would do, and change nothing.",
        discussion: """
            Takes the flags of `hivemind app deploy`; without a name it is about the
            Compose file that `hivemind up` would run. Says which services change and how,
            on which nodes tasks would start, where these get the image, and whether
            clients notice.

            It ends with the id of the plan. A deploy with --plan ID does that, or refuses
            and says what has changed: the app, what is asked for, an image, a secret or
            config, the nodes. How busy these are does not count, so a task may start on
            another one all the same.

            Examples:
              hivemind app plan web --image nginx:1.28 --replicas 3
              hivemind app plan -f compose.yaml
              hivemind up --plan $(hivemind app plan -o name)
            """)

    @OptionGroup var app: AppNameArgument
    @Option(
        name: [.customShort("f"), .long],
        help: ArgumentHelp("Compose file, or - for standard input; later ones change earlier ones.", valueName: "file"),
        completion: .file(extensions: ["yaml", "yml"]))
    var file: [String] = []
    @Option(help: ArgumentHelp("Services of this profile of the Compose file, too; repeatable.", valueName: "name"))
    var profile: [String] = []
    @Option(help: ArgumentHelp("Name of the app of the Compose file.", valueName: "name"))
    var projectName: String?
    @OptionGroup(title: "What runs") var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "What runs") var health: HealthOptions
    @OptionGroup(title: "How a release comes in") var update: UpdateOptions
    @OptionGroup(title: "What few need") var container: ContainerFlags
    @Option(help: ArgumentHelp("Let a domain lead to it; repeatable.", valueName: "domain[/path]"))
    var domain: [String] = []
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    @Argument(parsing: .postTerminator, help: ArgumentHelp("After --: command and arguments in place of the image's."))
    var command: [String] = []

    func run() async throws {
        let terminal = Terminal.current
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        try update.refuseShare()
        var app = app
        var service = ServiceFlags(
            options: service, docker: docker, health: health, container: container, update: try update.rules(),
            beforeRelease: try update.command())
        if service.image == nil, app.nameOption != nil, app.name != app.nameOption {
            // As for Docker: `--name web nginx`.
            (service.image, app.name) = (app.name, nil)
        }
        if !file.isEmpty || service.image == nil && app.name == nil && app.nameOption == nil {
            try service.refuseBesideProject(domain + command, terminal)
            return try await planProject(client, output)
        }
        let name = try app.required()
        let routes = try DeployedRoutes(domain, app: name)
        let spec = try await service.checkingNetworks(client).spec(name: name, command: command, terminal: terminal)
        try await routes.check(client)
        let request = PutAppRequest(services: [spec], given: try routes.given())
        let plan = DeployPlan(app: name, request: request, routes: try await routes.due(client).map(\.route))
        try await plan.show(client, output, next: "app deploy \(name) …")
    }

    private func planProject(_ client: Client, _ output: Output) async throws {
        let source = ProjectSource(
            files: file, environmentFiles: service.envFile, profiles: profile, name: try projectName ?? app.optional(),
            directory: nil)
        let deploy = try await ProjectDeploy(
            try source.load(output.terminal), client, isSocket: try global.isSocket(output.terminal))
        try deploy.plan.refuse()
        let routes = DeployedRoutes(deploy.plan)
        try await routes.check(client)
        let plan = DeployPlan(
            app: deploy.plan.app, request: try await deploy.request(client),
            routes: try await routes.due(client).map(\.route))
        let isPlain =
            file.isEmpty && service.envFile.isEmpty && profile.isEmpty && projectName == nil
            && app.name == nil && app.nameOption == nil
        try await plan.show(client, output, next: isPlain ? "up" : "up …")
    }
}
