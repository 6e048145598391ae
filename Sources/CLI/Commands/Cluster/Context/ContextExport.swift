// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Console
internal import Model

struct ContextExport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "export", abstract: "Print a command that adds a context on another machine.",
        discussion: """
            Without --with-token, the printed command prompts for a token. Create a
            separate token for each user.
            """,
        examples: "context export prod", "context export prod --with-token")

    @Argument(help: "Name of the context.", completion: .custom(completeNames)) var name: String
    @Flag(help: "Include the token in the printed command.") var withToken = false
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let output = try shown.result()
        let context = try ContextFile(output.terminal).read().required(name)
        struct Exported: Encodable {
            var name: String
            var addresses: [String]
            var authorityDigest: String
            var authority: String?
            var token: String?
            var namespace: String?
        }
        let exported = Exported(
            name: name, addresses: context.shownAddresses, authorityDigest: context.digest,
            authority: context.authority,
            token: withToken ? context.token : nil, namespace: context.namespace)
        let line: String =
            context.sshDestination.map {
                "hivemind context create \(name) --ssh \($0.contains("[") ? $0.singleQuoted : $0)"
            }
            ?? Self.line(name: name, addresses: context.addresses, digest: context.digest, token: exported.token)
        try output.show(encoding: exported, names: [name]) { _ in
            line + (context.namespace.map { " --namespace \($0)" } ?? "") + "\n"
        }
    }

    static func line(name: String, addresses: [String], digest: String, token: String?) -> String {
        let flags = addresses.map { "--address \($0)" }.joined(separator: " ")
        return "hivemind context create \(name) \(flags) --ca-digest \(digest)\(token.map { " --token \($0)" } ?? "")"
    }
}
