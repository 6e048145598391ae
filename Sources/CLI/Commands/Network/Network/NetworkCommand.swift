// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import DaemonVerbs

package struct NetworkCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "network", abstract: "Inspect and troubleshoot the cluster network.",
        subcommands: [
            NetworkList.self, NetworkInfo.self, NetworkIPAMCommand.self, NetworkDoctor.self, NetworkExposure.self,
            NetworkRelease.self,
        ])
}

struct NetworkIPAMCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ipam", abstract: "Check IP address allocation.", subcommands: [NetworkIPAMCheck.self])
}
