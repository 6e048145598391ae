// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import Console

/// Asks, then runs the installed script, which also works by itself where this program no longer runs.
package struct UninstallCommand: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "uninstall", abstract: "Remove Hivemind, its apps and data from this machine.",
        discussion: """
            Also removes Hivemind's network configuration. Works even if the daemon is
            broken or missing. If the node is in a cluster, run `hivemind cluster leave`
            first. If you installed the Debian package, use apt instead: `apt-get remove`
            keeps apps and data, and `apt-get purge` offers to delete them.

            Examples:
              sudo hivemind uninstall
              sudo hivemind uninstall --keep-data
            """)

    @Flag(help: "Keep state, volumes, logs and images for a later installation.")
    package var keepData = false
    @Flag(name: .yes, help: .skipPrompt)
    package var yes = false
    @Option("Data directory (default: from the daemon's configuration).", valueName: "dir", completion: .directory)
    package var dataDir: String?

    package init() {}
}
