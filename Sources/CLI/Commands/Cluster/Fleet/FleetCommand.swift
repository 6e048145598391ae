// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct FleetCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "fleet", abstract: "Connect this cluster to a hub that manages many clusters.",
        subcommands: [FleetConnect.self, FleetStatus.self, FleetDisconnect.self])

    package init() {}
}
