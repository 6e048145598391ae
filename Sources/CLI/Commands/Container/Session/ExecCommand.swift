// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model
internal import Parse

package struct ExecCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "exec", abstract: "Run a command in a running container.",
        discussion: """
            The target is APP, APP/SERVICE, APP.N (replica N) or a task ID. If it matches
            several containers, the first one that responds is used. Exits with the
            command's exit code, or 127 if the command is not found. Without -d, the
            command is terminated when the CLI exits.
            """,
        examples: "exec web -- ls -l /srv", "exec -it db.1 -- psql -U postgres",
        "exec -i db -- psql -U postgres < dump.sql")

    @Flag("Pass standard input to the command.", short: "i")
    var interactive = false
    @Flag("Allocate a terminal (TTY).", short: "t")
    var tty = false
    @Flag("Run the command in the background, without input or output.", short: "d")
    var detach = false
    @Option(
        "Set an environment variable; NAME alone uses your shell's value; repeatable.", valueName: "name[=value]",
        short: "e")
    var env: [String] = []
    @Option("User to run the command as.", valueName: "user[:group]", short: "u")
    var user: String?
    @Option("Working directory in the container.", valueName: "path", short: "w")
    var workdir: String?
    /// Of `docker compose exec`, which gives a program the input, and a terminal where there is one, unless told not to.
    @Flag(name: [.customShort("T"), .customLong("no-tty"), .customLong("no-TTY")], help: .hidden) var noTerminal = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption
    @Argument(
        parsing: .captureForPassthrough, help: "The target, followed by the command and its arguments.",
        completion: .custom(completeTargets))
    package var words: [String] = []

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        if CommandWords.asksForHelp(words) { throw CleanExit.helpRequest(self) }
        if let words = CommandWords.inOrder(words, terminal.arguments) { return try await Self.asyncParse(words).run() }
        let (subject, command) = CommandWords.split(words)
        guard let target = subject, target != "--" else {
            throw CLIError.usage("no app specified", hint: "use `hivemind exec APP -- PROGRAM`")
        }
        // A flag that is none of this verb's is taken for its first word.
        guard !target.hasPrefix("-") else {
            throw CLIError.usage("unknown option `\(target)`", hint: "see `\(Output.program) exec --help`")
        }
        guard !command.isEmpty else {
            throw CLIError.usage(
                "no command specified",
                hint: "add a command, such as `hivemind exec \(target)\(scope.flag) -- ls`, or run "
                    + "`hivemind shell \(target)\(scope.flag)`")
        }
        let client = global.client(scope)
        let task = try await TaskTarget.named(target).container(client, terminal)
        let isOfCompose = terminal.project != nil
        let hasInput = !detach && (interactive || isOfCompose || noTerminal)
        let wantsTerminal = tty || isOfCompose && !noTerminal && terminal.isInputTTY
        let run = ProgramRun(
            client: client, terminal: terminal, isInteractive: hasInput,
            wantsTerminal: wantsTerminal && !detach)
        let variables = try env.map {
            try EnvironmentParser.variable($0, flag: "--env", environment: terminal.environment)
        }
        let program = ProgramSpec(
            command: command, terminal: run.size, hasInput: hasInput,
            environment: run.environment.merging(variables) { $1 }, user: user, workingDirectory: workdir,
            isDetached: detach ? true : nil)
        try await run.run(.run(program), in: task.id).asExitCode()
    }
}
