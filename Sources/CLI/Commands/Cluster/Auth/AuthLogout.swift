// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct AuthLogout: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "logout", abstract: "End your single sign-on session.",
        discussion: """
            The context is kept, so `hivemind login --sso` can use its addresses again.
            """,
        examples: "auth logout --context prod")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        let who: Answer<IdentityView> = try await client.call(TokenAPI.whoAmI)
        _ = try await client.send(OIDCAPI.logOut)
        try output.report(who, name: who.value.name, "logged out `\(who.value.name)`")
    }
}
