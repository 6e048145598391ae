// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
package import Console

/// On verbs that read a data directory and need no daemon.
package struct OfflineOptions: ParsableArguments {
    @Option("Data directory (HIVEMIND_DATA_DIR; default /var/lib/hivemind).", valueName: "dir", completion: .directory)
    package var dataDir: String?

    @Option("Output format (HIVEMIND_OUTPUT; default table).", valueName: "format", short: "o")
    package var output: OutputFormat?

    package init() {}

    package func result() throws(CLIError) -> Output {
        let terminal = Terminal.current
        return Output(format: try OutputFormat.chosen(output, terminal), terminal: terminal)
    }
}
