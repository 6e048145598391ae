// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
package import Console

/// On verbs that read a data directory and need no daemon.
package struct OfflineOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Data directory (HIVEMIND_DATA_DIR; default /var/lib/hivemind).", valueName: "dir"),
        completion: .directory)
    package var dataDir: String?

    @Option(
        name: [.customShort("o"), .long],
        help: ArgumentHelp("Output format (HIVEMIND_OUTPUT; default table).", valueName: "format"))
    package var output: OutputFormat?

    package init() {}

    package func result() throws(CLIError) -> Output {
        let terminal = Terminal.current
        return Output(format: try OutputFormat.chosen(output, terminal), terminal: terminal)
    }
}
