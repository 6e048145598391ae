// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ConfigCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Manage configs (small versioned files for apps).",
        subcommands: [ConfigSet.self, ConfigGet.self, ConfigList.self, ConfigDelete.self])
}
