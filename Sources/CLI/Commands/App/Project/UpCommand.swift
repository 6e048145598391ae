// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Compose
package import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import NetworkCommands
package import Projects

package struct UpCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "up", abstract: "Deploy or update an app from a Compose file.",
        discussion: """
            All services form one release. They start in depends_on order, and if one does
            not become healthy, all are rolled back. Keys that work differently in Hivemind
            are reported; `hivemind app check` shows a verdict for every key. If you name
            services, only they and their dependencies are deployed, and the others are not
            changed.

            Examples:
              hivemind up
              hivemind up web
              hivemind up -f compose.yaml -f production.yaml --env-file production.env
              hivemind up --dry-run
              hivemind up --plan 17-3fa9c1d2-88ab01cd-0c11aa20-5b7d9e10
            """)

    @OptionGroup(title: "Compose file") package var project: ProjectOptions
    @Argument(help: "Services to deploy (default: all). You can name them without a directory.")
    var services: [String] = []
    @Flag(help: "Show what would change or be rejected, without changing anything.")
    var dryRun = false
    @Option(help: ArgumentHelp("Apply this plan from `hivemind app plan`; fail if it is out of date.", valueName: "id"))
    var plan: String?
    @Flag(
        name: [.customShort("y"), .long],
        help: "Do not ask for confirmation before replacing an app that was not deployed from this file.")
    var yes = false
    @Flag(help: "Rebuild all images that have a `build` key, not only the missing ones.")
    var build = false
    @Flag(help: "Do not start or update the dependencies of the named services.")
    var noDeps = false
    @Option(help: ArgumentHelp("Set the number of replicas of a service; repeatable.", valueName: "service=n"))
    var scale: [String] = []
    @Flag(help: "Recreate tasks even if their configuration is unchanged.")
    var forceRecreate = false
    @Flag(name: [.customShort("V"), .long], help: "Create new anonymous volumes instead of reusing the old ones.")
    var renewAnonVolumes = false
    @Option(help: ArgumentHelp("When to pull images; overrides pull_policy.", valueName: "when"))
    var pull: PullPolicy?
    /// What `docker compose up` needs and this one does anyway.
    @Flag(name: [.customShort("d"), .customLong("detach")], help: .hidden) var detach = false
    @Flag(help: .hidden) var removeOrphans = false
    @Flag(name: .customLong("wait"), help: .hidden) var waits = false
    @Flag(help: .hidden) var quietPull = false
    @Flag(help: .hidden) var noBuild = false
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    private struct Report: Codable {
        var app: String
        var findings: [KeyFinding]
        var changes: [SpecChange]
    }

    package func run() async throws { try await run(loaded: nil) }

    /// - Parameter loaded: a project from a temporary checkout, whose paths cannot be mounted. Nil reads the options.
    package func run(loaded: Project?) async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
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
        let deploy = try await ProjectDeploy(
            try loaded ?? source.load(terminal, naming: names), client,
            isSocket: try loaded == nil && global.isSocket(terminal), chosen: chosen,
            pull: pull, recreates: forceRecreate, renewsAnonymousVolumes: renewAnonVolumes)
        let (made, services) = (deploy.plan, deploy.services)
        // These two ways end before the release, which is where a plan is looked at otherwise.
        if let plan, dryRun || !deploy.resting.isEmpty {
            let request = try await deploy.request(client)
            _ = try await DeployPlan(app: made.app, request: request).ask(client, holding: plan)
        }
        if dryRun { return try await show(deploy, client, output, timeout: timeout) }

        for remark in deploy.project.remarks { terminal.note("note: \(remark.description.printable)") }
        for finding in made.findings where finding.verdict == .changed { terminal.note(Self.text(finding)) }
        try made.refuse()
        for service in made.services where !scale.isEmpty {
            try terminal.warn(
                of: SharedWrites(from: deploy.current?.services.first { $0.name == service.name }, to: service),
                before: "run \(plural(service.replicas, "replica")) of `\(service.name)`", yes: yes)
        }
        if !deploy.resting.isEmpty {
            return try await start(deploy, client, output, started: started)
        }
        guard plan == nil || !build else {
            throw CLIError.usage(
                "--build cannot be used with --plan: it would replace the images that the plan was created for",
                hint: "remove one of the two flags")
        }
        let builds = try await builds(of: made, client)
        let login = LoginHandover(client: client, terminal: terminal)
        var request = try await deploy.request(client, builds: plan == nil ? builds : nil)
        let checked = try await deploy.check(request, holding: plan, client, login: login, timeout: timeout)
        if plan == nil, let current = deploy.current { try confirm(replacing: current, by: services, terminal) }
        if !builds.isEmpty { try await made.build(client, terminal, all: build) }
        let same = forceRecreate ? try await unchanged(deploy, client) : []
        try made.makeDirectories()
        try await FileUploads(files: made.files).send(with: &request, to: made.app, after: checked, client)
        // A new image, or a file that is written apart, changes what the plan was made from. It was checked just before.
        let condition = builds.isEmpty && (made.files.isEmpty || request.files != nil) ? plan : nil
        if condition == nil { request.given = nil }
        let answer: Answer<AppView>
        do {
            // What others have changed of the services that stay is not taken back. Files that were written apart change it too.
            let version = names.isEmpty || !made.files.isEmpty && request.files == nil ? nil : deploy.current?.version
            let headers = version.map { ["If-Match": "\"\($0)\""] } ?? [:]
            answer = try await login.retrying { [request] in
                try await client.call(
                    AppAPI.put, made.app, query: [("plan", condition)], body: request, headers: headers,
                    timeout: timeout)
            }
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: made.app, client: client)
        }
        var outcome = RolloutOutcome(client: client, output: output, app: made.app, verb: "deploy")
        outcome.toleratesDeclarations = loaded != nil
        outcome.changesFiles = checked?.changedFiles?.isEmpty == false
        outcome.namedMounts = Dictionary(
            services.map { ($0.name, Set($0.mounts.map(\.target))) }, uniquingKeysWith: { $1 })
        do { try await outcome.finish(answer, wait: wait, started: started) } catch let error as CLIError {
            if error.exit == .rolledBack, let text = ServiceSpec.hostPathsText(of: deploy.current?.services ?? []) {
                terminal.note("warning: \(text.printable)")
            }
            throw error
        }
        guard !same.isEmpty else { return }
        let life = ServiceLife(client: client, output: output, action: .restart)
        try await life.run(same.map { ServiceLife.Part(app: made.app, service: $0) }, wait: wait, started: started)
    }

    /// The images that this run builds.
    private func builds(of plan: ProjectPlan, _ client: Client) async throws -> [ImageBuild] {
        noBuild ? [] : try await plan.openBuilds(client, all: build)
    }

    /// Two directories of one name are one project, as with Docker: what the other one's file has is not taken away in silence.
    private func confirm(replacing current: CurrentApp, by services: [ServiceSpec], _ terminal: Terminal) throws {
        let names = Set(services.map(\.name)), gone = current.services.map(\.name).filter { !names.contains($0) }
        if current.services.allSatisfy({ $0.labels[OriginLabel.compose] == nil }) {
            try terminal.confirm("replace app `\(current.name)` (created without a Compose file)", yes: yes)
        } else if !gone.isEmpty {
            let list = gone.map { "`\($0)`" }.joined(separator: ", ")
            terminal.note(
                "note: removing services from app `\(current.name)` that are no longer in the Compose file: "
                    + "\(list)")
            if gone.count == current.services.count, terminal.canAsk {
                try terminal.confirm("replace all services of app `\(current.name)`", yes: yes)
            }
        }
    }

    /// Services that are there and that nothing would change.
    private func unchanged(_ deploy: ProjectDeploy, _ client: Client) async throws -> [String] {
        let changed = Set(try await changes(deploy, client).filter { !$0.isOfAutomation }.map(\.service))
        let there = Set((deploy.current?.services ?? []).map(\.name))
        return deploy.plan.services.map(\.name).filter { there.contains($0) && !changed.contains($0) }
    }

    /// A release starts every service of an app. Where others are to stay stopped, those that are named are only started.
    private func start(
        _ deploy: ProjectDeploy, _ client: Client, _ output: Output, started: Duration
    ) async throws {
        try refuse(try await changes(deploy, client), besideStopped: deploy)
        let parts = deploy.plan.services.map { ServiceLife.Part(app: deploy.plan.app, service: $0.name) }
        try await ServiceLife(client: client, output: output, action: .start).run(parts, wait: wait, started: started)
    }

    private func refuse(_ changes: [SpecChange], besideStopped deploy: ProjectDeploy) throws(CLIError) {
        guard !changes.isEmpty else { return }
        let app = deploy.plan.app
        let rest = deploy.resting.map { "\(app)/\($0)" }.joined(separator: " ")
        let parts = deploy.plan.services.map { ServiceLife.Part(app: app, service: $0.name).text }
        throw CLIError(
            .conflict, "cannot deploy the changes in the Compose file without starting these stopped services: \(rest)",
            hint: "to deploy the changes, run `hivemind up`, then `hivemind stop \(rest)`; to start without them, "
                + "run `hivemind start \(parts.joined(separator: " "))`")
    }

    /// `note: web: volumes[/data]: … (compose.yaml:7)`
    package static func text(_ finding: KeyFinding) -> String {
        let file = finding.file.split(separator: "/").last ?? ""
        let key = (finding.service.map { "\($0): " } ?? "") + finding.key
        return "note: \(key): \(finding.message) (\(file):\(finding.line))".printable
    }

    /// What a deploy would change of the services it is about.
    private func changes(_ deploy: ProjectDeploy, _ client: Client) async throws -> [SpecChange] {
        let (plan, current) = (deploy.plan, deploy.current)
        // As the daemon writes them.
        let wanted = try deploy.services.filter { !deploy.kept.contains($0.name) }.map { service throws(CLIError) in
            do throws(Problem) { return try Validation.service(service) } catch {
                throw CLIError.usage(error.detail, hint: error.hint)
            }
        }
        let before = (current?.services ?? []).filter { !deploy.kept.contains($0.name) }.map { service in
            var plain = service
            plain.forgetImageDigests()
            // One that the file names may be called as the image's would be: `redis-data` at /data of `redis`.
            let named = Set(wanted.first { $0.name == service.name }?.mounts.map(\.target) ?? [])
            plain.mounts.removeAll { !named.contains($0.target) && current?.isOfImage($0, service.name) == true }
            for kind in FileKind.allCases { plain[kind] = service[kind].map(Self.newest) }
            return plain
        }
        var changes = try SpecChange.between(before, wanted)
        if current != nil {
            for file in plan.files where file.kind == .config {
                guard try await file.isNew(client) else { continue }
                changes.append(SpecChange(service: "-", field: "config \(file.name)", from: nil, to: "new content"))
            }
        }
        for (route, known) in try await DeployedRoutes(plan).due(client) {
            changes.append(
                SpecChange(
                    service: route.spec.service ?? plan.app, field: "route \(route.address)",
                    from: known.map(RouteText.goal), to: "\(plan.app)/\(route.spec.service ?? plan.app)"))
        }
        return changes
    }

    /// Changes that only the daemon can tell: tags that name another image by now, and new content of secrets.
    private func changes(in planned: AppPlanView?, _ deploy: ProjectDeploy, besides known: [SpecChange]) -> [SpecChange]
    {
        guard let planned else { return [] }
        let files = deploy.services.flatMap(\.fileKeys).filter { planned.changedFiles?.contains("\($0)") == true }
        let contents = Set(files).sorted().map {
            SpecChange(service: "-", field: "\($0.kind.rawValue) \($0.name)", from: nil, to: "new content")
        }
        return contents.filter { !known.contains($0) }
            + Self.newImages(of: deploy.current?.services ?? [], in: planned.services)
    }

    static func newImages(of services: [ServiceSpec], in planned: [ServicePlanView]) -> [SpecChange] {
        services.compactMap { service -> SpecChange? in
            guard let image = planned.first(where: { $0.name == service.name })?.image, image.name == service.image,
                let old = service.imageDigest, let new = image.digest, old != new
            else { return nil }
            return SpecChange(service: service.name, field: "image_digest", from: old, to: new)
        }
    }

    private func show(_ deploy: ProjectDeploy, _ client: Client, _ output: Output, timeout: Duration) async throws {
        let plan = deploy.plan, written = try await self.changes(deploy, client)
        // The report comes first, also when the deploy would be refused.
        var planned: AppPlanView?, refusal: CLIError?
        do {
            if !deploy.resting.isEmpty {
                try refuse(written, besideStopped: deploy)
            } else if plan.refused.isEmpty {
                let request = try await deploy.request(client, builds: try await builds(of: plan, client))
                planned = try await deploy.check(request, holding: nil, client, login: nil, timeout: timeout)
            }
        } catch let error as CLIError { refusal = error }
        let real: [SpecChange] = written.filter { !Self.isKeptByDaemon($0, planned) }
        let changes = real + self.changes(in: planned, deploy, besides: written)
        let report = Report(app: plan.app, findings: plan.findings, changes: changes)
        try output.show(json: Array(try JSON.encode(report)), names: [plan.app]) { style in
            guard !changes.isEmpty else { return "app `\(plan.app)` is up to date: nothing would change\n" }
            let rows = changes.map { change in
                let isHidden = change.isOfEnvironment
                return [
                    Cell(change.service), Cell(change.field), Cell(isHidden && change.from != nil ? "…" : change.from),
                    Cell(isHidden && change.to != nil ? "…" : change.to),
                ]
            }
            return Table(["SERVICE", "FIELD", "IS", "WOULD BE"], rows).rendered(style)
        }
        for remark in deploy.project.remarks { output.note("note: \(remark.description.printable)") }
        for finding in plan.findings where finding.verdict == .changed { output.note(Self.text(finding)) }
        try plan.refuse("nothing would be deployed")
        if let refusal { throw refusal }
    }

    /// The daemon keeps an autoscaled size or replica count, and skips a declaration that repeats a manual object.
    private static func isKeptByDaemon(_ change: SpecChange, _ planned: AppPlanView?) -> Bool {
        guard change.field.hasPrefix("resources.") || change.field == "replicas" || change.isOfAutomation,
            let service = planned?.services.first(where: { $0.name == change.service })
        else { return false }
        return !service.changes.contains { $0.field == change.field }
    }

    private static func newest(_ file: FileSpec) -> FileSpec {
        var file = file
        file.version = nil
        return file
    }
}
