// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct ImportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Bring apps from elsewhere.", subcommands: [ImportKube.self])
}
