// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct SecretCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "secret", abstract: "Manage secrets (encrypted passwords and keys).",
        subcommands: [
            SecretSet.self, SecretList.self, SecretInfo.self, SecretLink.self, SecretRefresh.self,
            SecretDelete.self,
        ])
}
