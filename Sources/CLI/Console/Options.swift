// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Model

/// On every verb that talks to the daemon.
struct GlobalOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Socket of the daemon (HIVEMIND_SOCKET; default /run/hivemind/hivemind.sock).", valueName: "path"),
        completion: .file())
    var socket: String?

    @Option(help: ArgumentHelp("Cluster to talk to, see `hivemind context` (HIVEMIND_CONTEXT).", valueName: "name"))
    var context: String?

    @Option(
        name: [.customShort("o"), .long],
        help: ArgumentHelp("How data is shown (HIVEMIND_OUTPUT; default table).", valueName: "format"))
    var output: OutputFormat?

    func client(namespace: String? = nil) -> Client {
        let terminal = Terminal.current
        let transport: any Transport
        do {
            transport = terminal.transport(try Target.chosen(socket: socket, context: context, terminal))
        } catch {
            transport = ClosedTransport(error: error)
        }
        return Client(transport: transport, namespace: namespace ?? terminal.setting("HIVEMIND_NAMESPACE"))
    }

    /// The daemon of this machine is asked, not a node elsewhere.
    func isSocket(_ terminal: Terminal) throws(CLIError) -> Bool {
        if case .socket = try Target.chosen(socket: socket, context: context, terminal) { return true }
        return false
    }

    /// For verbs about this machine itself, whatever context is used.
    func localClient() -> Client {
        let terminal = Terminal.current
        guard context == nil else {
            let error = CLIError.usage(
                "this is about the machine itself: it takes no --context", hint: "run it on that machine")
            return Client(transport: ClosedTransport(error: error), namespace: nil)
        }
        let path = socket ?? terminal.setting("HIVEMIND_SOCKET") ?? Self.defaultSocket
        return Client(transport: terminal.connect(path), namespace: nil)
    }

    /// - Parameter namespace: as given by flag; one from the environment need not be repeated in suggestions.
    func result(namespace: String? = nil) throws -> Output {
        let terminal = Terminal.current
        let format = try OutputFormat.chosen(output, terminal)
        var suffix = ""
        if let namespace { suffix += " --namespace \(namespace)" }
        if let socket { suffix += " --socket \(socket)" } else if let context { suffix += " --context \(context)" }
        return Output(format: format, terminal: terminal, context: suffix)
    }
}

/// On verbs whose `-o` names a file: the rest of what all others take.
struct ConnectionOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Socket of the daemon (HIVEMIND_SOCKET; default /run/hivemind/hivemind.sock).", valueName: "path"),
        completion: .file())
    var socket: String?

    @Option(help: ArgumentHelp("Cluster to talk to, see `hivemind context` (HIVEMIND_CONTEXT).", valueName: "name"))
    var context: String?

    var global: GlobalOptions {
        var options = GlobalOptions()
        (options.socket, options.context, options.output) = (socket, context, nil)
        return options
    }
}

/// On verbs that talk to no daemon.
struct ShowOptions: ParsableArguments {
    @Option(
        name: [.customShort("o"), .long],
        help: ArgumentHelp("How data is shown (HIVEMIND_OUTPUT; default table).", valueName: "format"))
    var output: OutputFormat?

    func result() throws -> Output {
        let terminal = Terminal.current
        return Output(format: try OutputFormat.chosen(output, terminal), terminal: terminal)
    }
}

/// On verbs that show state.
struct ReadOption: ParsableArguments {
    enum Consistency: String, CaseIterable, ExpressibleByArgument { case linearizable, leader, local }

    @Option(
        help: ArgumentHelp(
            "How current what is shown must be (default linearizable for one object, local for lists).",
            valueName: "level"))
    var consistency: Consistency?

    var query: [(String, String?)] { [("consistency", consistency?.rawValue)] }
}

/// On verbs about apps, services, tasks, volumes and configs.
struct NamespaceOption: ParsableArguments {
    @Option(help: ArgumentHelp("Namespace (HIVEMIND_NAMESPACE; default `default`, lists show all).", valueName: "ns"))
    var namespace: String?
}

/// The object a verb is about: positional or `--name`.
struct NameArgument: ParsableArguments {
    @Argument(help: "Name of the object (or --name).", completion: .custom(completeNames))
    var name: String?

    @Option(name: .customLong("name"), help: .hidden)
    var nameOption: String?

    func required(_ what: String) throws -> String { try requireName(name, nameOption, what) }
}

/// The app a verb is about: positional or `--name`; shells complete it.
struct AppNameArgument: ParsableArguments {
    @Argument(help: "Name of the app (or --name).", completion: .custom(completeAppNames))
    var name: String?

    @Option(name: .customLong("name"), help: .hidden)
    var nameOption: String?

    func required() throws -> String { try requireName(name, nameOption, "app") }
    /// Nil where none is given.
    func optional() throws -> String? { name == nil && nameOption == nil ? nil : try required() }
}

/// The apps a verb is about, one or more.
struct AppNamesArgument: ParsableArguments {
    @Argument(help: "Names of apps, or ids of tasks (or --name).", completion: .custom(completeAppNames))
    var names: [String] = []

    @Option(name: .customLong("name"), help: .hidden)
    var nameOption: String?

    /// Each once.
    func required() throws -> [String] { try requireNames(names, nameOption, "app") }

    /// Without any, the app of the Compose file here.
    func requiredOrLocal(_ terminal: Terminal) throws -> [String] {
        let isNamed = !names.isEmpty || nameOption != nil
        guard terminal.project == nil else { return try LocalProject.meant(isNamed ? required() : [], terminal) }
        guard !isNamed, let app = LocalProject.app(terminal) else { return try required() }
        // A list that was to be put in here may have been empty.
        terminal.note("note: no app is named, so it is `\(app)`, that of the Compose file here")
        return [app]
    }
}

/// The objects a verb is about, one or more.
struct NamesArgument: ParsableArguments {
    @Argument(help: "Names of the objects (or --name).", completion: .custom(completeNames))
    var names: [String] = []

    @Option(name: .customLong("name"), help: .hidden)
    var nameOption: String?

    /// Each once.
    func required(_ what: String) throws -> [String] { try requireNames(names, nameOption, what) }

    /// As if it had been typed.
    static func named(_ name: String) -> Self {
        var argument = Self()
        (argument.names, argument.nameOption) = ([name], nil)
        return argument
    }
}

private func requireNames(_ names: [String], _ option: String?, _ what: String) throws -> [String] {
    guard names.count > 1 else { return [try requireName(names.first, option, what)] }
    guard option == nil else {
        throw CLIError.usage("--name stands for one \(what), and there are others", hint: "leave --name out")
    }
    var seen: Set<String> = []
    return try names.map { try requireName($0, nil, what) }.filter { seen.insert($0).inserted }
}

private func requireName(_ positional: String?, _ option: String?, _ what: String) throws -> String {
    if let positional, let option, positional != option {
        throw CLIError.usage(
            "two names for one \(what): `\(positional)` and `\(option)`", hint: "give the name once")
    }
    guard let name = positional ?? option, !name.isEmpty else {
        throw CLIError.usage("which \(what)? its name is missing", hint: "give it as the first argument")
    }
    return name
}

/// Names for the shell's completion. Silent when the daemon is away: an error would end up in the line being typed.
@Sendable
func completeAppNames(words: [String], index: Int, prefix: String) async -> [String] {
    await NameCompletion.items(AppAPI.list.description, AppView.self, words: words).map(\.name)
}

/// On verbs that start something and wait for its end.
struct WaitOptions: ParsableArguments {
    @Flag(name: .customLong("no-wait"), help: "Return at once instead of waiting for the end.")
    var isNotWaiting = false

    @Option(help: ArgumentHelp("Stop waiting after this time (default 5m).", valueName: "duration"))
    var timeout: String?

    func deadline() throws -> Duration {
        .milliseconds(try timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") } ?? 300_000)
    }
}
