// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Daemon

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

    func directory(_ terminal: Terminal) -> String {
        terminal.absolutePath(
            dataDir ?? terminal.setting("HIVEMIND_DATA_DIR") ?? DaemonConfiguration.standardDataDirectory)
    }

    func result() throws(CLIError) -> Output {
        let terminal = Terminal.current
        return Output(format: try OutputFormat.chosen(output, terminal), terminal: terminal)
    }
}
