// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "uninstall", abstract: "Remove an installed model and its volumes.",
        discussion: """
            If the model is being served, first stop serving it with
            `hivemind model undeploy`.
            """,
        examples: "model uninstall qwen3-0-6b")

    @OptionGroup var model: NameArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try model.required("model")
        let (client, output) = try global.connect(scope)
        var size = ""
        // One that does not exist is an error before the question.
        if !yes, output.terminal.canAsk {
            let view = try await client.call(WeightsAPI.get, name)
            size =
                " (\(Format.bytes(view.value.sizeBytes)) in "
                + "\(view.value.volumes.map { "`\($0.volume)`" }.joined(separator: ", ")))"
        }
        try output.terminal.confirm("remove model `\(name)`\(size)", yes: yes)
        let reply: APIReply
        do { reply = try await client.send(WeightsAPI.delete, name) } catch let error as CLIError
            where error.exit == .notFound
        {
            throw CLIError(
                .notFound, error.message,
                hint: "run `hivemind model ls` to list installed models; to delete a served model, use `hivemind "
                    + "model undeploy`")
        }
        try output.report(reply, name: name, "model `\(name)` removed")
        output.next("model ls")
    }
}
