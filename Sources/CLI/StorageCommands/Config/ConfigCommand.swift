// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ConfigCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Keep small versioned documents.",
        subcommands: [ConfigSet.self, ConfigGet.self, ConfigList.self, ConfigDelete.self])
}
