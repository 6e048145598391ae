// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Compose
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Model
internal import Parse
internal import Projects

struct AppRun: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "run", abstract: "Run a one-off command for a Compose service.",
        discussion: """
            Starts a new container with the service's image, environment variables,
            volumes, secrets, networks and DNS names, but without its published ports. The
            app need not be running: the service's dependencies are started first, and
            running services are not changed. The container's input, output and exit code
            are passed through, with a TTY if you use a terminal. Without --rm, the
            container remains listed until `hivemind down`.
            """,
        examples: "app run --rm web -- python manage.py migrate", "app run --rm -e RAILS_ENV=test web -- rails console",
        "app run --rm --no-deps --entrypoint sh web")

    @Flag(name: .customLong("rm"), help: "Remove the container when it exits.")
    var isRemoved = false
    @Flag(help: "Do not start the service's dependencies.")
    var noDeps = false
    @Option(
        "Set an environment variable (NAME alone uses your shell's value); repeatable.", valueName: "name[=value]",
        short: "e")
    var env: [String] = []
    @Option("User to run as in the container.", valueName: "user[:group]", short: "u")
    var user: String?
    @Option("Working directory in the container.", valueName: "path", short: "w")
    var workdir: String?
    @Option("Override the service's entrypoint; may include arguments.", valueName: "words") var entrypoint: String?
    @Option("Mount an additional volume or host path; repeatable.", valueName: "source:/path[:ro]", short: "v")
    var volume: [String] = []
    @Option("Publish a port; repeatable.", valueName: "[[address:]host:]container", short: "p")
    var publish: [String] = []
    @Flag("Publish the service's ports, which must be free.", short: "P")
    var servicePorts = false
    @Flag(
        name: [.customShort("T"), .customLong("no-tty")], help: "Do not allocate a TTY, even on a terminal.")
    var noTerminal = false
    @Flag(name: .customLong("no-TTY"), help: .hidden) var noTTY = false
    @Flag("Run the container in the background and print its name.", short: "d")
    var detach = false
    @Flag(help: "Build the service's image first (default).")
    var build = false
    @Option("App name for the one-off container (default: derived from the service name).", valueName: "name")
    var name: String?
    /// As it is anyway.
    @Flag(name: [.customShort("i"), .long], help: .hidden) var interactive = false
    @Flag(name: [.customShort("t"), .long], help: .hidden) var tty = false
    @Flag(help: .hidden) var removeOrphans = false
    @Flag(help: .hidden) var quietPull = false

    // Without the short name of a project's: `-p` is a port here, as with Docker.
    @Option(
        "Compose file; later files override earlier ones.", valueName: "file", short: "f",
        completion: .file(extensions: ["yaml", "yml"]))
    var file: [String] = []
    @Option(help: .projectVariables, completion: .file()) var envFile: [String] = []
    @Option(help: .projectProfile) var profile: [String] = []
    @Option(help: .projectName) var projectName: String?
    @Option(help: .projectDirectory, completion: .directory) var projectDirectory: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @Argument(
        parsing: .captureForPassthrough,
        help: ArgumentHelp("Service name, optionally followed by a command that overrides the service's."))
    var words: [String] = []

    func run() async throws {
        let terminal = Terminal.current
        if CommandWords.asksForHelp(words) { throw CleanExit.helpRequest(self) }
        // The verb is two words.
        if let words = CommandWords.inOrder(words, Array(terminal.arguments.dropFirst())) {
            return try await Self.asyncParse(words).run()
        }
        let (subject, command) = CommandWords.split(words)
        guard let service = subject, !service.hasPrefix("-") else {
            throw CLIError.usage(
                subject.map { "unknown option `\($0)`" } ?? "missing service name",
                hint: "use `hivemind app run --rm SERVICE -- COMMAND`")
        }
        guard !file.contains("-") else {
            throw CLIError.usage(
                "cannot read the Compose file from standard input, which is passed to the command",
                hint: "save the Compose file and pass it with -f FILE")
        }
        var source = try UpCommand.parse([]).project
        (source.file, source.envFile, source.profile) = (file, envFile, profile)
        (source.projectName, source.projectDirectory) = (projectName, projectDirectory)
        let project = try source.load(terminal, naming: [service])
        let client = global.client(scope)
        let current = try await CurrentApp.find(ObjectName.make(project.name), client)
        let ground = try await ProjectPlan.Ground.find(
            for: project, client, isSocket: try global.isSocket(terminal), present: current)
        let whole = ProjectPlan(project, on: ground)
        let plan = whole.part([service], of: project, replicas: [:])
        guard var given = plan.services.first else {
            throw CLIError.usage(
                "the Compose file has no service `\(service)`",
                hint: "use one of \(project.services.map(\.name).joined(separator: ", ")); to run an image, use "
                    + "`hivemind run`"
            )
        }
        let chosen: ChosenServices = try ChosenServices([service], takesDependencies: false, scale: [])
        let release: ProjectRelease = try ProjectRelease(project, on: ground, chosen: chosen)
        try release.check("nothing was run")
        // The cluster has the settings of a lone Dockerfile.
        if release.request.patches != nil {
            given = try release.request.services(of: plan.app, over: ground.present)[0]
        }
        let spec = try spec(from: given, of: plan.app, command: command, terminal)
        let needs = RunNeeds(service: given.name, project: project, plan: whole)
        var isUp = current != nil
        if !noDeps, try await start(needs, current, source, client, terminal) { isUp = true }
        try await plan.build(client, terminal)
        try plan.makeDirectories()
        var made: [ProjectPlan.GivenFile] = []
        for file in plan.files {
            let isThere = try await file.isThere(client)
            // A new version would be brought to all that have it, which is for `hivemind up`.
            if isThere, isUp { continue }
            try await file.put(client)
            if !isThere { made.append(file) }
        }
        let hasOwnProgram = !command.isEmpty || entrypoint != nil
        do { try await run(spec, plan.volumeClaims, hasOwnProgram: hasOwnProgram, client, terminal) } catch {
            await remove(made, after: spec.name, client, terminal)
            throw error
        }
        await remove(made, after: spec.name, client, terminal)
    }

    /// Secrets and configs that were made for this run go with it, unless something else has them by now.
    private func remove(
        _ files: [ProjectPlan.GivenFile], after run: String, _ client: Client, _ terminal: Terminal
    ) async {
        guard isRemoved, !detach else { return }
        let begun = terminal.elapsed()
        for file in files {
            do {
                while true {
                    let isEnding = try await Self.isEnding(run, client)
                    let isGone = try await file.remove(client)
                    if isGone || !isEnding || terminal.elapsed() - begun > .seconds(10) { break }
                    try await terminal.sleep(.milliseconds(100))
                }
            } catch {
                let why = (error as? CLIError)?.message ?? "\(error)"
                terminal.note("warning: cannot delete \(file.kind.rawValue) `\(file.name)`: \(why.printable)")
            }
        }
    }

    /// What is being deleted has its secrets until its container is gone.
    private static func isEnding(_ run: String, _ client: Client) async throws -> Bool {
        do {
            let view = try await client.call(AppAPI.get, run)
            return view.value.status == .deleting
        } catch  where error.hasExit(.notFound) { return false }
    }

    /// The one container.
    func spec(
        from service: ServiceSpec, of app: String, command: [String], _ terminal: Terminal
    ) throws(CLIError) -> ServiceSpec {
        let name = name ?? SingleRun.name(like: "\(app)-\(service.name)", ending: "-run")
        var spec = RunOf(app: app, service: service.name).spec(from: DatabaseService.client(service), named: name)
        for text in env {
            let (name, value) = try EnvironmentParser.variable(
                text, flag: "--env", environment: terminal.environment)
            spec.environment[name] = value
        }
        spec.user = user ?? spec.user
        spec.workingDirectory = workdir ?? spec.workingDirectory
        if let entrypoint {
            do throws(CommandText.Failure) { spec.entrypoint = try CommandText.split(entrypoint).words } catch {
                throw .usage("invalid --entrypoint `\(entrypoint)`: unclosed quote")
            }
            // The service's command is made for the program that it has.
            spec.command = nil
        }
        if !command.isEmpty { spec.command = command }
        for text in volume {
            let mount = try MountParser.volume(text, directory: Laptop.shown(terminal.workingDirectory))
            spec.mounts.removeAll { $0.target == mount.target }
            spec.mounts.append(mount)
        }
        if servicePorts { spec.ports = service.ports }
        spec.ports += try PortParser.ports(of: publish)
        return spec
    }

    private func run(
        _ spec: ServiceSpec, _ volumes: VolumeClaims?, hasOwnProgram: Bool, _ client: Client, _ terminal: Terminal
    ) async throws {
        var spec = spec
        // Another program on the same files is what is asked for; a second one like the first may be a database.
        var run = SingleRun(
            client: client, terminal: terminal, app: spec.name, isRemoved: isRemoved,
            warnsOfSharedVolumes: !hasOwnProgram)
        run.volumes = volumes
        if detach {
            try await run.begin(spec)
            terminal.print(spec.name)
            try await run.started()
            return
        }
        let program = ProgramRun(
            client: client, terminal: terminal, isInteractive: true,
            wantsTerminal: !noTerminal && !noTTY && terminal.isInputTTY && (terminal.isOutputTTY || tty))
        if program.hasTerminal { spec.environment.merge(program.environment) { own, _ in own } }
        spec.attach = program.hasTerminal ? .terminal : .pipes
        try await run.toItsEnd(spec, program).asExitCode()
    }

    /// Starts what is missing or stopped, and waits for what has to be healthy.
    /// - Returns: whether anything was started.
    private func start(
        _ needs: RunNeeds, _ current: CurrentApp?, _ source: ProjectOptions, _ client: Client, _ terminal: Terminal
    ) async throws -> Bool {
        let missing = needs.missing(in: current)
        if !missing.isEmpty {
            terminal.note("starting \(missing.joined(separator: ", "))")
            var up = try UpCommand.parse([])
            (up.project, up.services, up.noDeps) = (source, missing, true)
            // All words behind it are services then.
            up.project.directory = "."
            (up.global, up.scope) = (global, scope)
            up.global.output = .name
            // Standard output is the command's.
            var quiet = terminal
            quiet.write = { _ in }
            try await Terminal.$current.withValue(quiet) { [up] in try await up.run() }
        }
        try await needs.awaitHealth(client, terminal)
        return !missing.isEmpty
    }
}
