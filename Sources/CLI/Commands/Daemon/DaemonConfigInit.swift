// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
package import Console

package struct DaemonConfigCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Manage the daemon's configuration file.",
        subcommands: [DaemonConfigInit.self])

    package init() {}
}

package struct DaemonConfigInit: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "init", abstract: "Write a checked configuration file for the daemon.",
        discussion: """
            Takes the flags of `hivemind daemon`, checks them as the daemon does, and
            writes them to the file of --config. Without settings, it prompts for the
            common ones on a terminal. It replaces a file only with --force.

            Examples:
              sudo hivemind daemon config init
              sudo hivemind daemon config init --data-dir /srv/hivemind --log-format json
              hivemind daemon config init --config ./daemon.yaml --node-name edge1 --force
            """)

    @OptionGroup package var daemon: DaemonCommand
    @Flag(help: "Replace the file if it exists.") package var force = false
    @Flag(name: .yes, help: "Use the defaults instead of prompting.") package var yes = false
    @Flag(help: "Print the file instead of writing it.") package var dryRun = false
    @OptionGroup(title: "Common") package var shown: ShowOptions

    package init() {}
}
