// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminAnswerNames: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "answer-names", abstract: "Serve DNS for containers while the daemon is stopped.",
        discussion: """
            The daemon starts this command when it shuts down. The command exits when the
            next daemon takes over.

            Example:
              hivemind admin answer-names /var/lib/hivemind/state.sqlite --sockets 3 --file 4711
            """, shouldDisplay: false)

    @Argument(help: "Path of the stopped daemon's state database.", completion: .file())
    package var state: String
    @Option(help: ArgumentHelp("Number of DNS server sockets passed to this process.", valueName: "n"))
    package var sockets: Int

    @Option(
        help: ArgumentHelp(
            "Inode of the Unix socket on which the next daemon requests the DNS sockets.", valueName: "n"))
    package var file: UInt64

    package init() {}
}
