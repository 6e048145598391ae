// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct SecurityCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "security", abstract: "Manage certificates and network policies.",
        subcommands: [SecurityCertsCommand.self, SecurityNetworkPolicyCommand.self])
}

struct SecurityNetworkPolicyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "network-policy", abstract: "Manage network policies.",
        subcommands: [
            SecurityNetworkPolicyCreate.self, SecurityNetworkPolicyList.self, SecurityNetworkPolicyDelete.self,
            SecurityNetworkPolicyMatrix.self, SecurityNetworkPolicyDefault.self,
        ])
}

struct SecurityCertsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certs", abstract: "Manage node certificates and the cluster's CA.",
        subcommands: [SecurityCertsStatus.self, SecurityCertsRenew.self, SecurityCertsRotateCA.self])
}
