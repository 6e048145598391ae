// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import AppCommands
internal import ArgumentParser
internal import ClusterCommands
internal import Console
internal import ContainerCommands
internal import DaemonVerbs
internal import Glibc
internal import HTTPClient
internal import HelmCommands
internal import Model
internal import MonitoringCommands
internal import NetworkCommands
internal import ResourceCommands
internal import StorageCommands

struct Hivemind: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hivemind",
        abstract: "Run containers on one machine or a cluster.",
        discussion: RootHelp.discussion,
        version: "hivemind \(BuildInfo.version)",
        groupedSubcommands: [
            CommandGroup(
                name: "Common",
                subcommands: [
                    ShortForm<AppDeploy>.self, UpCommand.self, DownCommand.self, PsCommand.self, LogsCommand.self,
                    ExecCommand.self, RunCommand.self, WhyCommand.self, ShortForm<AppRestart>.self,
                    ShortForm<AppRollback>.self, ShortForm<AppStop>.self, ShortForm<AppStart>.self,
                    ShortForm<AppDelete>.self, AppCommand.self, UICommand.self,
                ]),
            CommandGroup(
                name: "Apps",
                subcommands: [
                    ServiceCommand.self, RolloutCommand.self, ShortForm<AppRename>.self, InspectCommand.self,
                    TemplateCommand.self, ImportCommand.self, HelmCommand.self,
                ]),
            CommandGroup(name: "Jobs and models", subcommands: [JobCommand.self, CronCommand.self, ModelCommand.self]),
            CommandGroup(
                name: "Containers",
                subcommands: [
                    ShellCommand.self, AttachCommand.self, CopyCommand.self, PortCommand.self, PortForwardCommand.self,
                    TopCommand.self, WaitCommand.self, KillCommand.self, PauseCommand.self, UnpauseCommand.self,
                ]),
            CommandGroup(
                name: "Data and images",
                subcommands: [
                    VolumeCommand.self, ConfigCommand.self, SecretCommand.self, ImageCommand.self, RegistryCommand.self,
                    BuildCommand.self, DatabaseCommand.self, ResourceCommand.self,
                ]),
            CommandGroup(name: "Networking", subcommands: [RouteCommand.self, NetworkCommand.self]),
            CommandGroup(
                name: "Monitoring",
                subcommands: [
                    StatusCommand.self, DoctorCommand.self, StatsCommand.self, MetricsCommand.self, EventsCommand.self,
                    TimelineCommand.self, AlertCommand.self, NotifyCommand.self, LogTargetCommand.self,
                    QueryCommand.self,
                ]),
            CommandGroup(
                name: "Cluster",
                subcommands: [
                    NodeCommand.self, ClusterCommand.self, FleetCommand.self, QuotaCommand.self, SystemCommand.self,
                    DaemonCommand.self, AdminCommand.self, DevCommand.self,
                ]),
            CommandGroup(
                name: "Access control",
                subcommands: [
                    LoginCommand.self, ContextCommand.self, AuthCommand.self, SecurityCommand.self, AuditCommand.self,
                    PolicyCommand.self, ComplianceCommand.self,
                ]),
            CommandGroup(
                name: "Other",
                subcommands: [VersionCommand.self, CompletionCommand.self, PluginCommand.self, UninstallCommand.self]),
        ]
    )

    static func start(_ arguments: [String], on given: Terminal, isManager: Bool = false) async -> Int32 {
        var terminal: Terminal = given
        terminal.remote = { (context: Context) -> any Transport in
            SSHContextTransport(context, file: ContextFile(given), note: given.note) ?? RemoteTransport(context)
        }
        defer { fflush(nil) }
        return await Terminal.$current.withValue(terminal) {
            await (isManager ? executeAsManager(arguments) : execute(arguments))
        }
    }

    /// Runs a command line in the words of model managers.
    static func executeAsManager(_ arguments: [String]) async -> Int32 {
        if arguments.first == ManagerCompletion.request {
            for word in await ManagerCompletion.candidates(Array(arguments.dropFirst())) {
                Terminal.current.print(word)
            }
            return CLIExitStatus.ok.rawValue
        }
        switch ManagerName.read(arguments) {
        case .command(let words):
            let terminal = ManagerTransport.around(Terminal.current)
            return await Output.$program.withValue(ManagerName.program) {
                await Terminal.$current.withValue(terminal) { await execute(words, asManager: arguments) }
            }
        case .text(let text): Terminal.current.print(text)
        case .refused(let error): return Terminal.current.report(error)
        }
        return CLIExitStatus.ok.rawValue
    }

    /// Runs one command line and gives its exit code.
    /// - Parameter asManager: the command line of `mllm` that it stands for.
    static func execute(_ typed: [String], asManager: [String]? = nil) async -> Int32 {
        let leading = LeadingOptions(typed)
        if RootHelp.asksForFullList(leading.rest) {
            Pager.print(helpMessage(), on: Terminal.current)
            return CLIExitStatus.ok.rawValue
        }
        let given =
            DockerImport.translated(leading.rest) ?? HelmCommand.translated(leading.rest)
        let isKnown = UsageError.isKnown(given, root: tree(for: given))
        let command = isKnown ? given : inOwnWords(given)
        let verbWords: Int? = UsageError.verb(command, root: tree(for: command))?.words
        let end = EndTime(command, verbWords: verbWords)
        let moved: [String] = leading.moved(into: end.words, verbWords: verbWords)
        var terminal = Terminal.current
        let arguments: [String], server: Context?
        do {
            (arguments, server) = try await ServerOptions.apply(
                to: moved, verb: UsageError.verb(moved, root: tree(for: moved)), terminal)
        } catch { return terminal.report(error as? CLIError ?? CLIError(.general, "\(error)")) }
        terminal.arguments = arguments
        terminal.project = isKnown ? nil : DockerVerbs.source(given)
        if let remark = end.remark ?? (isKnown ? nil : DockerVerbs.remark(given)) { terminal.note(remark) }
        do {
            let (command, words) = try await parsed(arguments)
            do {
                return try await terminal.exitCode {
                    if command is any DaemonVerb { return try await terminal.execDaemonProgram(words) }
                    try await Terminal.$current.withValue(terminal) {
                        try await Pager.around(command) {
                            try await Target.$server.withValue(server) {
                                try await DryRun.around(command, arguments) { try await run(command) }
                            }
                        }
                    }
                }
            } catch {
                return finish(error, arguments, asManager, terminal, otherwise: .general)
            }
        } catch {
            return finish(error, arguments, asManager, terminal, otherwise: .usage)
        }
    }

    /// The verbs that scripts call in loops. Loading the types of the whole tree takes 7 % of the CPU time of `ps`.
    private struct FrequentVerbs: ParsableCommand {
        static let configuration = CommandConfiguration(subcommands: [PsCommand.self, ExecCommand.self])
    }

    /// The smallest tree in which the verb can be looked up.
    private static func tree(for words: [String]) -> any ParsableCommand.Type {
        UsageError.verb(words, root: FrequentVerbs.self) == nil ? Hivemind.self : FrequentVerbs.self
    }

    static func isCommand(_ name: String) -> Bool { UsageError.isKnown([name], root: tree(for: [name])) }

    private static func inOwnWords(_ given: [String]) -> [String] {
        let words = DockerVerbs.translated(given) ?? given
        return UsageError.renamed(words, root: Hivemind.self) ?? words
    }

    /// The verb, read without the tree of all commands: making that is much of a short command's time. Nil for help and for what is wrong, whose
    /// texts need the tree.
    private static func parsedAlone(_ arguments: [String]) async -> (any ParsableCommand)? {
        guard let found = UsageError.verb(arguments, root: tree(for: arguments)), !arguments.contains("--version"),
            let verb = found.type as? any AsyncParsableCommand.Type,
            let command = try? await verb.asyncParseAsRoot(Array(arguments.dropFirst(found.words)))
        else { return nil }
        return ObjectIdentifier(type(of: command)) == ObjectIdentifier(found.type) ? command : nil
    }

    /// Also returns the words that parsed: they differ from `arguments` if Docker's flags were translated.
    private static func parsed(_ arguments: [String]) async throws -> (any ParsableCommand, words: [String]) {
        if let command = await parsedAlone(arguments) { return (command, arguments) }
        do { return (try await parsedInTree(arguments), arguments) } catch {
            guard !exitCode(for: error).isSuccess, let words = DockerFlags.translated(arguments) else { throw error }
            // What is wrong with the words as they were written is what helps.
            do { return (try await parsedInTree(words), words) } catch _ { throw error }
        }
    }

    /// In the tree, `image scan` would take `ls` for an image, and `cluster backup ls` would ignore the flags of a backup.
    private static func parsedInTree(_ words: [String]) async throws -> any ParsableCommand {
        guard let verb = UsageError.verb(words, root: Hivemind.self), verb.words > 2, !words.contains("--version"),
            UsageError.verb(Array(words.prefix(2)), root: Hivemind.self)?.words == 2
        else { return try await asyncParseAsRoot(words) }
        let command: any ParsableCommand = try verb.type.parseAsRoot(Array(words.dropFirst(verb.words)))
        if ObjectIdentifier(type(of: command)) == ObjectIdentifier(verb.type) { return command }
        return try await asyncParseAsRoot(["help"] + words.prefix(verb.words))
    }

    private static func run(_ command: any ParsableCommand) async throws {
        if var command = command as? any AsyncParsableCommand {
            try await command.run()
        } else {
            var command = command
            try command.run()
        }
    }

    /// Help, version and completions are asked for by errors as well.
    private static func finish(
        _ error: any Error, _ arguments: [String], _ asManager: [String]?, _ terminal: Terminal,
        otherwise: CLIExitStatus
    ) -> Int32 {
        let manager: ManagerHelp? = asManager.map { ManagerHelp(typed: $0, arguments: arguments) }
        if exitCode(for: error).isSuccess {
            let text = ShortFormHelp.mended(fullMessage(for: error))
            Pager.print(
                RootHelp.isFullList(text) ? RootHelp.overview : manager?.help(text) ?? text, on: terminal)
            return CLIExitStatus.ok.rawValue
        }
        if otherwise == .usage {
            let usage: CLIError = UsageError.describe(error, arguments: arguments, root: Hivemind.self)
            return terminal.report(manager?.error(usage) ?? usage)
        }
        return terminal.report(CLIError(otherwise, "\(error)", hint: Hints.generic))
    }
}

/// The entry point of `hivemind`. It runs on the main actor so that no thread starts before `hivemind daemon` is replaced.
@MainActor
package func runClientProgram() async -> Never {
    let arguments = Array(CommandLine.arguments.dropFirst())
    if arguments.count == 2, arguments[0] == SSHRelay.verb {
        SSHRelay.run(socket: arguments[1])
        _exit(0)
    }
    if arguments.first == Laptop.verb, (4...5).contains(arguments.count) {
        do { _exit(try await LauncherSession.run(Array(arguments.dropFirst()))) } catch {
            _exit(Terminal.current.report(error as? CLIError ?? CLIError(.general, "\(error)")))
        }
    }
    if arguments.count == 2, arguments[0] == SSHRelay.dockerVerb { _exit(SSHRelay.dial(socket: arguments[1])) }
    let isManager = ManagerName.isMeant(by: CommandLine.arguments.first ?? "")
    if !isManager, arguments.first == "daemon", (try? DaemonCommand.parse(Array(arguments.dropFirst()))) != nil {
        do { try DaemonProgram.exec(arguments) } catch { _exit(Terminal.current.report(error)) }
    }
    let program: String = isManager ? ManagerName.program : Output.program
    do {
        try await Output.$program.withValue(program) { try await PluginLaunch.execIfNamed(arguments) }
    } catch { _exit(Terminal.current.report(error as? CLIError ?? CLIError(.general, "\(error)"))) }
    // Only a remote cluster needs libcurl, which then loads while the arguments are parsed.
    if arguments.contains("--context") {
        HTTPClient.prepare()
    } else if case .context? = try? Target.chosen(socket: nil, context: nil, Terminal.current) {
        HTTPClient.prepare()
    }
    _exit(await Hivemind.start(arguments, on: Terminal.current, isManager: isManager))
}
