// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelCancel: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "cancel", abstract: "Cancel a model download and delete its files.", example: "model cancel qwen3-0-6b")

    @OptionGroup var model: NameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try model.required("model")
        let output = try global.result(scope)
        let reply = try await global.client(scope).send(WeightsAPI.delete, name, query: [("unfinished", "true")])
        try output.report(reply, name: name, "download of model `\(name)` cancelled and its volumes deleted")
        output.next("model ls")
    }
}
