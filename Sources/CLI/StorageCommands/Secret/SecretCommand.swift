// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct SecretCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secret", abstract: "Keep passwords and keys for apps, sealed.",
        subcommands: [SecretSet.self, SecretList.self, SecretInfo.self, SecretDelete.self])
}
