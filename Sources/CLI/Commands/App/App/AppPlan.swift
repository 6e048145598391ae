// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import Model
internal import Parse
internal import Projects

struct AppPlan: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "plan",
        abstract: "Preview the changes that a deploy would make.",
        discussion: """
            Accepts the flags of `hivemind app deploy`. Without an app name, it plans the
            Compose file that `hivemind up` would use. Shows which services change and how,
            which nodes would start tasks, where those nodes get the image, and whether
            clients would see an interruption. Nothing is changed.

            The output ends with a plan ID. A deploy with --plan ID applies that plan, or
            fails and reports what has changed since: the app, the request, an image, a
            secret, a config or the nodes. Node load is not part of the plan, so a task may
            still start on a different node.
            """,
        examples: "app plan web --image nginx:1.28 --replicas 3", "app plan -f compose.yaml",
        "up --plan $(hivemind app plan -o name)")

    @OptionGroup var app: AppNameArgument
    @Option(
        "Compose file, or - for standard input; later files override earlier ones.", valueName: "file", short: "f",
        completion: .file(extensions: ["yaml", "yml"]))
    var file: [String] = []
    @Option("Enable a profile of the Compose file; repeatable.", valueName: "name") var profile: [String] = []
    @Option("App name for the Compose project.", valueName: "name") var projectName: String?
    @OptionGroup var environment: EnvironmentOption
    @OptionGroup(title: "Service options") var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "Service options") var health: HealthOptions
    @OptionGroup(title: "Rollout options") var update: UpdateOptions
    @OptionGroup(title: "Advanced options") var container: ContainerFlags
    @Option("Route a domain to the app; repeatable.", valueName: "domain[/path]") var domain: [String] = []
    @OptionGroup var route: RouteOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    @Argument(parsing: .postTerminator, help: .commandOverride)
    var command: [String] = []

    mutating func validate() throws { try environment.choose(&scope) }

    func run() async throws {
        let terminal = Terminal.current
        let (client, output) = try global.connect(scope)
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
            try service.refuseBesideProject(domain + command + (route.route ? ["--route"] : []), terminal)
            return try await planProject(client, output)
        }
        let name = try app.required()
        let domains: [String]? = try AppDeploy.domains(try await route.adding(to: domain, app: name, client))
        let spec = try await service.checkingNetworks(client).spec(name: name, command: command, terminal: terminal)
        var request = PutAppRequest(services: [spec])
        request.domains = domains
        try await DeployPlan(app: name, request: request).show(client, output, next: "app deploy \(name) …")
    }

    private func planProject(_ client: Client, _ output: Output) async throws {
        let source = ProjectSource(
            files: file, environmentFiles: service.envFile, profiles: profile, name: try projectName ?? app.optional(),
            directory: nil, environment: environment.name)
        let deploy = try await ProjectDeploy(
            try source.record(output.terminal), client, isSocket: try global.isSocket(output.terminal))
        try deploy.release.check()
        let plan = DeployPlan(app: deploy.plan.app, request: try await deploy.request(client))
        let isPlain =
            file.isEmpty && service.envFile.isEmpty && profile.isEmpty && projectName == nil
            && app.name == nil && app.nameOption == nil
        try await plan.show(client, output, next: environment.up + (isPlain ? "" : " …"))
    }
}
