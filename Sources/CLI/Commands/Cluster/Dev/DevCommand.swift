// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct DevCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "dev", abstract: "Run a local cluster for development and testing.",
        subcommands: [DevClusterCommand.self])
}

struct DevClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Manage a multi-node dev cluster on this machine.",
        subcommands: [DevClusterUp.self, DevClusterDown.self, DevClusterList.self])
}
