// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AuthCanI: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "can-i", abstract: "Ask whether something may be done, without doing it.",
        discussion: """
            Prints yes or no; ends with 5 for no.

            Examples:
              hivemind auth can-i deploy app
              hivemind auth can-i read configs --namespace shop
            """)

    @Argument(help: "read, write, or what the command is called: deploy, scale, delete, drain…") var verb: String
    @Argument(help: "app, task, volume, config, image, node, token, snapshot…") var kind: String
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let output = try global.result(namespace: scope.namespace)
        let answer = try await global.client(namespace: scope.namespace).call(
            TokenAPI.canI, query: [("verb", verb), ("kind", kind)])
        let text = answer.value.allowed ? "yes" : "no"
        try output.show(json: answer.body, names: [text]) { _ in "\(text)\n" }
        guard answer.value.allowed else {
            throw CLIError(
                .permission, answer.value.reason ?? "it may not be done",
                hint: answer.value.hint ?? Hints.problem(.forbidden))
        }
    }
}
