// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct SecurityCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "security", abstract: "Look after what nodes show one another, and who may call whom.",
        subcommands: [SecurityCertsCommand.self, SecurityNetworkPolicyCommand.self])
}

struct SecurityNetworkPolicyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "network-policy", abstract: "Say which apps may call which.",
        subcommands: [
            SecurityNetworkPolicyCreate.self, SecurityNetworkPolicyList.self, SecurityNetworkPolicyDelete.self,
            SecurityNetworkPolicyMatrix.self, SecurityNetworkPolicyDefault.self,
        ])
}

struct SecurityCertsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certs", abstract: "Certificates of the nodes, and the authority that signs them.",
        subcommands: [SecurityCertsStatus.self, SecurityCertsRenew.self, SecurityCertsRotateCA.self])
}
