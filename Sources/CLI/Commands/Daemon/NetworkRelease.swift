// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct NetworkRelease: DaemonVerb {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "release", abstract: "Remove Hivemind's rules from the host's firewalls.",
        discussion: """
            Use this command when you remove Hivemind from a machine. It deletes Hivemind's
            rules from Docker's chain, ufw and firewalld. Run it as root. Stop the daemon
            first, or it adds the rules again.

            Example:
              hivemind network release
            """)
}
