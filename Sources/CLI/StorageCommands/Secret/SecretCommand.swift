// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct SecretCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "secret", abstract: "Keep passwords and keys for apps, sealed.",
        subcommands: [SecretSet.self, SecretList.self, SecretInfo.self, SecretDelete.self])
}
