// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser

/// On every verb that talks to the daemon.
package struct GlobalOptions: ParsableArguments {
    @Option(
        "Path of the daemon's socket (HIVEMIND_SOCKET; default /run/hivemind/hivemind.sock).", valueName: "path",
        completion: .file())
    package var socket: String?

    @Option("Context of the cluster to connect to; see `hivemind context` (HIVEMIND_CONTEXT).", valueName: "name")
    package var context: String?

    @Option("Output format (HIVEMIND_OUTPUT; default table).", valueName: "format", short: "o")
    package var output: OutputFormat?

    package init() {}

    package func client(namespace: String? = nil) -> Client {
        let terminal = Terminal.current
        let transport: any Transport
        var namespace: String? = namespace ?? terminal.setting("HIVEMIND_NAMESPACE")
        do {
            let target: Target = try Target.chosen(socket: socket, context: context, terminal)
            transport = terminal.transport(target)
            if case .context(let saved) = target { namespace = namespace ?? saved.namespace }
        } catch {
            transport = ClosedTransport(error: error)
        }
        return Terminal.client(transport: transport, namespace: namespace)
    }

    package func client(_ scope: NamespaceOption) -> Client { client(namespace: scope.namespace) }

    /// The client and the output of a verb.
    package func connect(_ scope: NamespaceOption? = nil) throws -> (Client, Output) {
        let output = try result(scope)
        return (client(namespace: scope?.namespace), output)
    }

    /// The daemon of this machine is asked, not a node elsewhere.
    package func isSocket(_ terminal: Terminal) throws(CLIError) -> Bool {
        if case .socket = try Target.chosen(socket: socket, context: context, terminal) { return true }
        return false
    }

    /// For verbs about one machine: the machine of an SSH context, else this one, whatever context is used.
    package func localClient() -> Client {
        let terminal = Terminal.current
        if case .context(let chosen)? = try? Target.chosen(socket: socket, context: context, terminal),
            chosen.sshDestination != nil
        {
            return Terminal.client(transport: terminal.remote(chosen), namespace: nil)
        }
        guard context == nil, Target.server == nil else {
            let error = CLIError.usage(
                "this command works only on the local machine and does not accept "
                    + (context == nil ? "--server" : "--context"),
                hint: "run the command directly on the target machine")
            return Terminal.client(transport: ClosedTransport(error: error), namespace: nil)
        }
        let path = socket ?? terminal.setting("HIVEMIND_SOCKET") ?? Target.defaultSocket
        return Terminal.client(transport: terminal.connect(path), namespace: nil)
    }

    /// - Parameter scope: suggested commands repeat its flag, but not a namespace from the environment.
    package func result(_ scope: NamespaceOption? = nil) throws -> Output {
        let terminal = Terminal.current
        let format = try OutputFormat.chosen(output, terminal)
        var suffix: String = scope?.flag ?? ""
        if let socket { suffix += " --socket \(socket)" } else if let context { suffix += " --context \(context)" }
        return Output(format: format, terminal: terminal, context: suffix)
    }
}

/// On verbs whose `-o` names a file: the rest of what all others take.
package struct ConnectionOptions: ParsableArguments {
    @Option(
        "Path of the daemon's socket (HIVEMIND_SOCKET; default /run/hivemind/hivemind.sock).", valueName: "path",
        completion: .file())
    package var socket: String?

    @Option("Context of the cluster to connect to; see `hivemind context` (HIVEMIND_CONTEXT).", valueName: "name")
    package var context: String?

    package init() {}

    package var global: GlobalOptions {
        var options = GlobalOptions()
        (options.socket, options.context, options.output) = (socket, context, nil)
        return options
    }
}

/// On verbs that talk to no daemon.
package struct ShowOptions: ParsableArguments {
    @Option("Output format (HIVEMIND_OUTPUT; default table).", valueName: "format", short: "o")
    package var output: OutputFormat?

    package init() {}

    package func result() throws -> Output {
        let terminal = Terminal.current
        return Output(format: try OutputFormat.chosen(output, terminal), terminal: terminal)
    }
}

/// On verbs that show state.
package struct ReadOption: ParsableArguments {
    package enum Consistency: String, CaseIterable, ExpressibleByArgument { case linearizable, leader, local }

    @Option(
        """
        How current the data must be: linearizable (confirmed by a majority), leader (the leader's copy, \
        without that confirmation) or local (this node's copy). The default is linearizable for one object and \
        local for lists.
        """, valueName: "level")
    package var consistency: Consistency?

    package init() {}

    package var query: [(String, String?)] { [("consistency", consistency?.rawValue)] }
}

/// On verbs about apps, services, tasks, volumes and configs.
package struct NamespaceOption: ParsableArguments {
    @Option("Namespace to use (HIVEMIND_NAMESPACE; default `default`, but lists show all namespaces).", valueName: "ns")
    package var namespace: String?

    package init() {}

    /// Makes a suggested command reach the same namespace.
    package var flag: String { namespace.map { " --namespace \($0)" } ?? "" }
}

extension NameSpecification {
    /// `-y` and `--yes`.
    package static var yes: Self { [.customShort("y"), .long] }
}

extension ArgumentHelp {
    package static var skipPrompt: Self { "Do not ask for confirmation." }
    package static var commandOverride: Self { "Command and arguments, after --, that override the image's command." }
    package static var taskTarget: Self { "APP, APP/SERVICE, APP.N (replica N) or a task ID." }
}
