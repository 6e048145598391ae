// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelServeDiff: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "diff", abstract: "Show the changes that `model apply` would make.",
        discussion: """
            Shows how the definition differs from the served model, where it would run, and
            whether clients would be affected. Nothing is changed. Values of environment
            variables are hidden.
            """,
        examples: "model diff -f chat.yaml")

    @OptionGroup var source: ModelServeFileOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let model = try source.definition(Terminal.current)
        let plan = DeployPlan(app: model.name, request: PutAppRequest(services: [try model.service()]))
        let answer = try await plan.ask(client)
        var shown = answer.value
        // The label says again what the rest says.
        for index in shown.services.indices {
            shown.services[index].changes.removeAll { $0.field == "label \(ServedModelLabel.key)" }
        }
        try output.show(json: answer.body, names: [shown.id]) { DeployPlan.text(shown, $0) }
        for warning in shown.warnings ?? [] { output.note("warning: \(warning.message.printable)") }
    }
}
