// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct DatabaseShell: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "shell", abstract: "Run psql on the primary of a database.",
        discussion: """
            Arguments after -- go to psql. Exits with the exit code of psql. It connects as
            the superuser, also when apps have taken all connections.
            """,
        examples: "database shell db", "database shell db -- -At -c 'select count(*) from orders'",
        "database shell db < script.sql")

    @OptionGroup var name: NameArgument
    @Option("Run this SQL and exit; repeatable.", valueName: "sql", short: "c")
    var command: [String] = []
    @Option(help: "Connect to this replica (name, number or node) instead.") var replica: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @Argument(parsing: .postTerminator, help: "Arguments for psql.") var arguments: [String] = []

    func run() async throws {
        let terminal: Terminal = Terminal.current
        let client: Client = global.client(scope)
        let view: DatabaseView = try await client.call(DatabaseAPI.get, try name.database()).value
        var task: TaskID?
        if let word = replica ?? view.primary {
            do throws(Problem) { task = try view.member(word).task } catch {
                throw CLIError(.notFound, error.detail, hint: error.hint)
            }
        }
        guard let task else {
            throw CLIError(
                .conflict,
                replica == nil ? "database `\(view.name)` has no reachable primary" : "that replica is not running",
                hint: "run `hivemind why \(view.app)\(scope.flag)`")
        }
        let run: ProgramRun = ProgramRun(
            client: client, terminal: terminal, isInteractive: true,
            wantsTerminal: terminal.isInputTTY && terminal.isOutputTTY)
        let words: [String] = DatabaseService.program + ["psql"] + command.flatMap { ["-c", $0] } + arguments
        try await run.run(
            .run(ProgramSpec(command: words, terminal: run.size, hasInput: true, environment: run.environment)),
            in: task
        ).asExitCode()
    }
}
