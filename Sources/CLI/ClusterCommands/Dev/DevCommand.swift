// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct DevCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "dev", abstract: "Try things on this machine alone.", subcommands: [DevClusterCommand.self])
}

struct DevClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "A whole cluster on this machine.",
        subcommands: [DevClusterUp.self, DevClusterDown.self, DevClusterList.self])
}
