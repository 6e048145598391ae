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

struct AdminLogCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log", abstract: "Look at the log of a data directory; nothing is changed.",
        subcommands: [AdminLogInspect.self, AdminLogVerify.self])
}
