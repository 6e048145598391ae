// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct ShellCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "shell", abstract: "Open a shell in a running container.",
        discussion: """
            Runs bash if the image has it, and sh otherwise.

            Examples:
              hivemind shell web
              hivemind shell db.2 --user postgres
            """, aliases: ["sh"])

    @Argument(help: .taskTarget, completion: .custom(completeTargets))
    var target: String
    @Option("User to run the shell as.", valueName: "user[:group]", short: "u")
    var user: String?
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let client = global.client(scope)
        let task = try await TaskTarget.named(target).container(client, terminal)
        let run = ProgramRun(
            client: client, terminal: terminal, isInteractive: true, wantsTerminal: terminal.isInputTTY)
        let program = ProgramSpec(
            command: ["sh", "-c", "command -v bash >/dev/null 2>&1 && exec bash; exec sh"], terminal: run.size,
            hasInput: true, environment: run.environment, user: user)
        try await run.run(.run(program), in: task.id).asExitCode()
    }
}
