// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminStopContainers: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "stop-containers", abstract: "End the containers that a stopped daemon left running.",
        discussion: """
            Each gets its stop signal and the time its service grants, all at once, then
            SIGKILL. Nothing is deleted: the next daemon starts the apps again. The service
            for systemd does this when the machine goes down.

            Examples:
              sudo hivemind admin stop-containers
              sudo hivemind admin stop-containers --limit 5s
            """)

    @Option(help: ArgumentHelp("The longest time any container gets (default 30s).", valueName: "time"))
    package var limit = "30s"
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
