// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

/// On verbs that read a data directory and need no daemon.
struct OfflineOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Data directory (HIVEMIND_DATA_DIR; default /var/lib/hivemind).", valueName: "dir"),
        completion: .directory)
    var dataDir: String?

    @Option(
        name: [.customShort("o"), .long],
        help: ArgumentHelp("How data is shown (HIVEMIND_OUTPUT; default table).", valueName: "format"))
    var output: OutputFormat?

    func result() throws(CLIError) -> Output {
        let terminal = Terminal.current
        return Output(format: try OutputFormat.chosen(output, terminal), terminal: terminal)
    }
}
