// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminStopContainers: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "stop-containers", abstract: "Stop the containers left running by a stopped daemon.",
        discussion: """
            All containers get their stop signal at the same time, and SIGKILL after their
            service's grace period. Nothing is deleted: the next daemon starts the apps
            again. The systemd service runs this command when the machine shuts down.

            Examples:
              sudo hivemind admin stop-containers
              sudo hivemind admin stop-containers --timeout 5s
            """)

    @Option(help: ArgumentHelp("Maximum time to wait for a container to stop.", valueName: "time"))
    package var timeout = "30s"
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
