// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AuthCanI: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "can-i", abstract: "Check whether an action is allowed.",
        discussion: """
            Prints yes or no. Exits with code 5 if the action is not allowed.
            """,
        examples: "auth can-i deploy app", "auth can-i read configs --namespace shop")

    @Argument(help: "Action to check: read, write, or a command name such as deploy, scale, delete or drain.") var verb:
        String
    @Argument(help: "Object type, such as app, task, volume, config, image, node, token or snapshot.") var kind: String
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output = try global.result(scope)
        let answer = try await global.client(scope).call(TokenAPI.canI, query: [("verb", verb), ("kind", kind)])
        let text = answer.value.allowed ? "yes" : "no"
        try output.report(answer, name: text, text)
        guard answer.value.allowed else {
            throw CLIError(
                .permission, answer.value.reason ?? "permission denied",
                hint: answer.value.hint ?? Hints.problem(.forbidden))
        }
    }
}
