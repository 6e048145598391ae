// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct SystemCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "system", abstract: "Show disk usage and remove unused data.",
        subcommands: [SystemDiskUse.self, SystemPrune.self])
}
