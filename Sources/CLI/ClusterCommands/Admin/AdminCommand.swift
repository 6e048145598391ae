// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import DaemonVerbs

package struct AdminCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "admin", abstract: "Back the cluster up, restore it, look into what a daemon left on disk.",
        subcommands: [
            AdminBackup.self, AdminRestore.self, AdminBundle.self, AdminLogCommand.self, AdminStopContainers.self,
            AdminAnswerNames.self,
        ])
}
