// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import DaemonVerbs

package struct NetworkCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "network", abstract: "Manage network policies, and troubleshoot the cluster network.",
        subcommands: [
            NetworkList.self, NetworkInfo.self, NetworkPolicyCommand.self, NetworkIPAMCommand.self, NetworkDoctor.self,
            NetworkExposure.self,
            NetworkRelease.self,
        ])
}

struct NetworkIPAMCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ipam", abstract: "Check IP address allocation.", subcommands: [NetworkIPAMCheck.self])
}

struct NetworkPolicyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "policy", abstract: "Manage network policies.",
        subcommands: [
            NetworkPolicyCreate.self, NetworkPolicyListCommand.self, NetworkPolicyDelete.self,
            NetworkPolicyMatrixCommand.self, NetworkPolicyDefaultCommand.self,
        ])
}
