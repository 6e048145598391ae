// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct NetworkRelease: DaemonVerb {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "release", abstract: "Take back what this machine's firewall lets through for containers.",
        discussion: """
            For a machine that Hivemind leaves: removes its rules from Docker's chain, ufw
            and firewalld. As root, with the daemon stopped, which would add them again.

            Example:
              hivemind network release
            """)
}
