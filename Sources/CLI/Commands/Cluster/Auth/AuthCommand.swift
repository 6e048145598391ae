// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AuthCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "auth", abstract: "Manage API tokens and single sign-on, and check permissions.",
        subcommands: [
            AuthTokenCommand.self, AuthOIDCCommand.self, AuthGrantCommand.self, AuthCanI.self, AuthWhoAmI.self,
            AuthLogout.self,
        ])
}

struct AuthTokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Manage tokens for remote API access.",
        subcommands: [AuthTokenCreate.self, AuthTokenList.self, AuthTokenRotate.self, AuthTokenRevoke.self])
}
