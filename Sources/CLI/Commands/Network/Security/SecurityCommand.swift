// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct SecurityCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "security", abstract: "Manage the certificates of nodes.",
        discussion: "For network policies, see `hivemind network policy`.",
        subcommands: [SecurityCertsCommand.self])
}

struct SecurityCertsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certs", abstract: "Manage node certificates and the cluster's CA.",
        subcommands: [SecurityCertsStatus.self, SecurityCertsRenew.self, SecurityCertsRotateCA.self])
}
