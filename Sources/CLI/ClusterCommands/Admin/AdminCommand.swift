// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct AdminCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "admin", abstract: "Back the cluster up, restore it, look into what a daemon left on disk.",
        subcommands: [
            AdminBackup.self, AdminRestore.self, AdminBundle.self, AdminLogCommand.self, AdminStopContainers.self,
            AdminAnswerNames.self,
        ])
}
