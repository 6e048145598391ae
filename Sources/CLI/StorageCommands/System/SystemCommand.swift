// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct SystemCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "system", abstract: "See what lies on the disks of nodes, and remove what nobody needs.",
        subcommands: [SystemDiskUse.self, SystemPrune.self])
}
