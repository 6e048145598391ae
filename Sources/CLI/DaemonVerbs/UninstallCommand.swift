// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

/// Asks, then runs the installed script, which also works by itself where this program no longer runs.
package struct UninstallCommand: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "uninstall", abstract: "Take Hivemind off this machine: apps, network, data and program.",
        discussion: """
            Works with a daemon that is broken or gone, too. In a cluster let the node
            leave first: hivemind cluster leave. What came as a Debian package goes with
            apt: apt-get remove leaves apps and data, apt-get purge nothing.

            Examples:
              sudo hivemind uninstall
              sudo hivemind uninstall --keep-data
            """)

    @Flag(help: "Leave state, volumes, logs and images for a later installation.")
    package var keepData = false
    @Flag(name: [.customShort("y"), .long], help: "Do not ask.")
    package var yes = false
    @Option(
        help: ArgumentHelp("Data directory (default that of the daemon's configuration).", valueName: "dir"),
        completion: .directory)
    package var dataDir: String?

    package init() {}
}
