// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Keep small versioned documents.",
        subcommands: [ConfigSet.self, ConfigGet.self, ConfigList.self, ConfigDelete.self])
}
