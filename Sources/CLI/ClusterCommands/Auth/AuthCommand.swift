// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AuthCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "auth", abstract: "Say who may use the cluster from elsewhere.",
        subcommands: [AuthTokenCommand.self, AuthCanI.self, AuthWhoAmI.self])
}

struct AuthTokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Tokens for the API over TCP.",
        subcommands: [AuthTokenCreate.self, AuthTokenList.self, AuthTokenRevoke.self])
}
