// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import DaemonVerbs

package struct AdminCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "admin", abstract: "Back up, restore and troubleshoot the cluster.",
        subcommands: [
            AdminBackup.self, AdminRestore.self, AdminBundle.self, AdminLogCommand.self, AdminStopContainers.self,
            AdminAnswerNames.self, AdminProfile.self,
        ])
}
