// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import DaemonVerbs

package struct NetworkCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "network", abstract: "Look at addresses and at what lies between nodes.",
        subcommands: [
            NetworkList.self, NetworkInfo.self, NetworkIPAMCommand.self, NetworkDoctor.self, NetworkExposure.self,
            NetworkRelease.self,
        ])
}

struct NetworkIPAMCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ipam", abstract: "Look after the addresses.", subcommands: [NetworkIPAMCheck.self])
}
