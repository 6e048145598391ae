// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct AdminLogCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log", abstract: "Look at the log of a data directory; nothing is changed.",
        subcommands: [AdminLogInspect.self, AdminLogVerify.self])
}
