// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct SystemCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "system", abstract: "See what lies on the disks of nodes, and remove what nobody needs.",
        subcommands: [SystemDiskUse.self, SystemPrune.self])
}
