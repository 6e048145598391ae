// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
internal import Compose
package import Console
internal import Deploys
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
package import Projects

package struct UpCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "up", abstract: "Deploy or update an app from a Compose file or a Dockerfile.",
        discussion: """
            All services form one release. They start in depends_on order, and if one does
            not become healthy, all are rolled back. Keys that work differently in Hivemind
            are reported; `hivemind app check` shows a verdict for every key. If you name
            services, only they and their dependencies are deployed, and the others are not
            changed.

            Every service with a `build` key is built. If its files have not changed, the
            build takes a moment and restarts nothing.

            A directory with only a Dockerfile is deployed under the directory's name. Its
            exposed ports are published on 127.0.0.1 of the nodes. It keeps the variables
            of --env-file and the settings of `hivemind app update`.

            Examples:
              hivemind up
              hivemind up --no-build
              hivemind up --route
              hivemind up web
              hivemind up --environment staging
              hivemind up --environment production --images-from staging
              hivemind up -f compose.yaml -f production.yaml --env-file production.env
              git archive HEAD | hivemind up --archive - -p shop
              hivemind up --dry-run
              hivemind up --dry-run -o wide
              hivemind up --plan 17-3fa9c1d2-88ab01cd-0c11aa20-5b7d9e10
            """)

    @OptionGroup(title: "Compose file") package var project: ProjectOptions
    @Argument(help: "Services to deploy (default: all). You can name them without a directory.")
    var services: [String] = []
    @Flag(help: "Show what would change or be rejected, without changing anything.")
    var dryRun = false
    @Option("Apply this plan from `hivemind app plan`; fail if it is out of date.", valueName: "id") var plan: String?
    @Flag(
        name: .yes,
        help: "Do not ask for confirmation before replacing an app that was not deployed from this file.")
    var yes = false
    @Flag(help: "Build the images from the current files (default).")
    var build = false
    @Flag(help: "Build nothing; services keep the images that they run.")
    var noBuild = false
    @Option("Build nothing; deploy the images that run in this environment.", valueName: "name") var imagesFrom: String?
    @Option("Read the project from a tar archive, or - for standard input.", valueName: "file", completion: .file())
    var archive: String?
    @Option(
        "Route a domain, or a host below the cluster domain, to a service until `route rm` or `down`; repeatable.",
        valueName: "domain[=service[:port]]")
    var domain: [String] = []
    @OptionGroup var route: RouteOption
    @Flag(help: "Do not start or update the dependencies of the named services.")
    var noDeps = false
    @Option("Set the number of replicas of a service; repeatable.", valueName: "service=n") var scale: [String] = []
    @Flag(help: "Recreate tasks even if their configuration is unchanged.")
    var forceRecreate = false
    @Flag("Create new anonymous volumes instead of reusing the old ones.", short: "V")
    var renewAnonVolumes = false
    @Option("When to pull images; overrides pull_policy.", valueName: "when") var pull: PullPolicy?
    /// What `docker compose up` needs and this one does anyway.
    @Flag(name: [.customShort("d"), .customLong("detach")], help: .hidden) var detach = false
    @Flag(help: .hidden) var removeOrphans = false
    @Flag(name: .customLong("wait"), help: .hidden) var waits = false
    @Flag(help: .hidden) var quietPull = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    private struct Report: Codable {
        var app: String
        var findings: [KeyFinding]
        var losses: [DeployLoss]
        var changes: [SpecChange]
    }

    package mutating func validate() throws {
        try project.environment.choose(&scope)
        if imagesFrom != nil, build || noBuild || pull == .always || plan != nil {
            throw ValidationError("--images-from cannot be used with --build, --no-build, --pull always or --plan")
        }
    }

    package func run() async throws {
        guard let archive else { return try await deploy() }
        var inside: UpCommand = self
        // A file of variables often stays out of the archive.
        let paths: [String] = project.envFile.map(Terminal.current.absolutePath)
        inside.project.envFile = zip(paths, project.envFile).map { LocalFiles.real.kind($0) == .file ? $0 : $1 }
        try await ArchiveFolder.enter(archive, alsoReading: paths) { [inside] in try await inside.deploy() }
    }

    private func deploy() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let output = try global.result(scope)
        // Scripts pass --yes to replace an app, so it covers only the replicas that the command itself names.
        let client = global.client(scope).confirmingSharedWrites(yes: scale.isEmpty ? nil : yes)
        let timeout = try wait.deadline()
        let (source, names) = project.parted(from: self.services, terminal)
        let chosen = try ChosenServices(names, takesDependencies: !noDeps, scale: scale)
        guard plan == nil || names.isEmpty && scale.isEmpty else {
            throw CLIError.usage(
                "--plan cannot be used with service names or --scale: a plan covers the whole Compose file",
                hint: "remove --plan, or remove the service names and --scale")
        }
        guard plan == nil || !forceRecreate else {
            throw CLIError.usage(
                "--force-recreate cannot be used with --plan: it replaces tasks that the plan keeps",
                hint: "remove one of the two flags")
        }
        guard !build || !noBuild else {
            throw CLIError.usage("--build cannot be used with --no-build", hint: "remove one of the two flags")
        }
        var recorded: RecordedProject = try source.record(terminal, naming: names)
        if !names.isEmpty || !scale.isEmpty { recorded.kept.partial = true }
        try await addRoutes(to: &recorded, client)
        let deploy = try await ProjectDeploy(
            recorded, client, isSocket: try global.isSocket(terminal), chosen: chosen,
            pull: pull, recreates: forceRecreate, renewsAnonymousVolumes: renewAnonVolumes, keepsImages: noBuild,
            imagesFrom: imagesFrom)
        let made: ProjectPlan = deploy.plan
        guard plan == nil || deploy.builds == made.builds else {
            throw CLIError.usage(
                "--no-build cannot be used with --plan: the plan includes the builds",
                hint: "remove one of the two flags")
        }
        let login = LoginHandover(client: client, terminal: terminal)
        var checked: Checked?, refusal: CLIError?
        // The report comes first, also when the deploy is refused.
        do { checked = try await check(deploy, client, login: dryRun ? nil : login, timeout: timeout) } catch let error
            as CLIError
        {
            refusal = error
        }
        let (losses, changes): ([DeployLoss], [SpecChange]) = (
            checked?.plan.losses ?? [], checked?.plan.changes ?? []
        )
        // A moved tag or a failed task does not keep the named services from being started as they are.
        if !deploy.resting.isEmpty, changes.contains(where: { !["image_digest", "tasks"].contains($0.field) }) {
            refusal = refusal ?? Self.refusal(besideStopped: deploy, flag: scope.flag)
        }
        // A rejected deploy has no changes, which must not read as "up to date".
        if dryRun, checked != nil || output.format.isForPrograms {
            try show(
                Report(app: made.app, findings: made.findings, losses: losses, changes: changes), of: deploy, output)
        } else if refusal == nil {
            terminal.warn(of: losses.filter(\.isGrave))
        }
        let notes: [String] =
            deploy.project.remarks.map { "note: \($0.description.printable)" }
            + made.findings.filter { $0.verdict == .changed }.map(Self.text)
        for text in notes where !dryRun || !output.format.isForPrograms { terminal.note(text) }
        if let refusal { throw refusal }
        guard !dryRun, let checked else { return }

        // A release starts every service of an app. Where others are to stay stopped, the named ones are only started.
        guard deploy.resting.isEmpty else {
            let built: [String: String] = try await build(deploy, client)
            let changed: Bool = (deploy.current?.services ?? []).contains { old in
                made.services.contains { $0.name == old.name } && built[old.image].map { $0 != old.imageDigest } == true
            }
            if changed { throw Self.refusal(besideStopped: deploy, flag: scope.flag) }
            let parts = made.services.map { ServiceLife.Part(app: made.app, service: $0.name) }
            return try await ServiceLife(client: client, output: output, action: .start).run(
                parts, wait: wait, started: started)
        }
        if plan == nil, let current = deploy.current { try confirm(replacing: current, losses, terminal) }
        let answer: Answer<AppView> = try await apply(deploy, checked, client, login: login, timeout: timeout)
        if deploy.project.isLoneDockerfile, deploy.current == nil, made.routes.isEmpty {
            terminal.note("note: \(LoneDockerfile.note(app: made.app + output.context))")
        }
        // Another deploy may have come in between.
        terminal.warn(of: (answer.value.losses ?? []).filter(\.isGrave), besides: losses)
        var outcome = RolloutOutcome(client: client, output: output, app: made.app, verb: "deploy")
        outcome.changesFiles = changes.contains { $0.service == "-" }
        outcome.namedMounts = Dictionary(
            made.services.map { ($0.name, Set($0.mounts.map(\.target))) }, uniquingKeysWith: { $1 })
        // A build has its own time limit.
        let began = deploy.builds.isEmpty ? started : terminal.elapsed()
        do { try await outcome.finish(answer, wait: wait, started: began) } catch let error as CLIError {
            if error.exit == .rolledBack, let text = ServiceSpec.hostPathsText(of: deploy.current?.services ?? []) {
                terminal.note("warning: \(text.printable)")
            }
            throw error
        }
    }

    private func addRoutes(to recorded: inout RecordedProject, _ client: Client) async throws {
        let domains: [String] = try await route.adding(
            to: domain, app: ObjectName.make(recorded.project.name), environment: project.environment.name, client)
        do { try recorded.project.add(domains: domains) } catch let problem as Problem {
            throw CLIError.usage("invalid --domain: \(problem.detail)", hint: problem.hint)
        }
        recorded.kept.domains = domains
    }

    private struct Checked {
        var request: PutAppRequest
        var plan: AppPlanView
    }

    /// Finds every refusal of the deploy before anything is built or written. A dry run and the real one share it.
    private func check(_ deploy: ProjectDeploy, _ client: Client, login: LoginHandover?, timeout: Duration) async throws
        -> Checked
    {
        try deploy.release.check(dryRun ? "nothing would be deployed" : "nothing was deployed")
        let request: PutAppRequest = try await deploy.request(client)
        let planned: AppPlanView = try await DeployPlan(app: deploy.plan.app, request: request)
            .check(client, holding: plan, login: login, timeout: timeout)
        return Checked(request: request, plan: planned)
    }

    /// Builds the images, uploads large files, and sends the one request that changes the app.
    private func apply(
        _ deploy: ProjectDeploy, _ checked: Checked, _ client: Client, login: LoginHandover, timeout: Duration
    )
        async throws -> Answer<AppView>
    {
        let made: ProjectPlan = deploy.plan
        var request: PutAppRequest = checked.request
        if !deploy.builds.isEmpty { request.built = try await build(deploy, client) }
        try made.makeDirectories()
        try await FileUploads(files: made.files).send(with: &request, to: made.app, client)
        if plan == nil { request.given = nil }
        // CI systems name the commit that they have checked out.
        let commits: [String] = ["HIVEMIND_GIT_COMMIT", "GITHUB_SHA", "CI_COMMIT_SHA"].compactMap(
            Terminal.current.setting)
        if !noBuild { request.commit = commits.first }
        do {
            return try await login.retrying { [request] in
                try await client.call(
                    AppAPI.put, made.app, query: [("plan", plan)], body: request, timeout: timeout)
            }
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: made.app, client: client)
        }
    }

    /// - Returns: the digests by name.
    private func build(_ deploy: ProjectDeploy, _ client: Client) async throws -> [String: String] {
        guard !deploy.builds.isEmpty else { return [:] }
        do { return try await deploy.plan.build(client, Terminal.current) } catch var error as CLIError
            where error.code == Problem.Code.forbidden.rawValue
        {
            error.hint = "to keep the running images, add --no-build"
            throw error
        }
    }

    /// Two directories of one name are one project, as with Docker, so the other one's app is not replaced in silence.
    private func confirm(replacing current: CurrentApp, _ losses: [DeployLoss], _ terminal: Terminal) throws {
        let gone: Set<String> = Set(losses.filter { [.service, .database].contains($0.kind) }.map(\.name))
        if current.services.allSatisfy({ $0.labels[OriginLabel.compose] == nil }) {
            try terminal.confirm("replace app `\(current.name)` (created without a Compose file)", yes: yes)
        } else if current.services.allSatisfy({ gone.contains($0.name) }), terminal.canAsk {
            try terminal.confirm("replace all services of app `\(current.name)`", yes: yes)
        }
    }

    private static func refusal(besideStopped deploy: ProjectDeploy, flag: String) -> CLIError {
        let app = deploy.plan.app
        let rest = deploy.resting.map { "\(app)/\($0)" }.joined(separator: " ")
        let parts = deploy.plan.services.map { ServiceLife.Part(app: app, service: $0.name).text }
        return CLIError(
            .conflict, "cannot deploy the changes in the project without starting these stopped services: \(rest)",
            hint:
                "to deploy the changes, run `hivemind up\(flag)`, then `hivemind stop \(rest)\(flag)`; to start "
                + "without them, "
                + "run `hivemind start \(parts.joined(separator: " "))\(flag)`")
    }

    /// `note: web: volumes[/data]: … (compose.yaml:7)`
    package static func text(_ finding: KeyFinding) -> String { "note: \(finding.text)" }

    private func show(_ report: Report, of deploy: ProjectDeploy, _ output: Output) throws {
        try output.show(encoding: report, names: [report.app]) { style in
            guard !report.changes.isEmpty else { return "app `\(report.app)` is up to date: nothing would change\n" }
            let table = ChangeTable(changes: report.changes, present: (deploy.current?.services ?? []).map(\.name))
            return DeployPlan.text(report.losses) + (style.isWide ? table.fields : table.services).rendered(style)
        }
    }
}
