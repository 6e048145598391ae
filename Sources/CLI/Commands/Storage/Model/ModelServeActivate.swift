// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelServeActivate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "activate", abstract: "Start a deactivated model.", example: "model activate chat")

    @OptionGroup var model: NameArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let started = Terminal.current.elapsed()
        let name = try model.required("model")
        let (client, output) = try global.connect(scope)
        _ = try await ModelServeApp.find(name, client)
        let answer = try await client.call(AppAPI.start, name)
        let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "start")
        try await outcome.finish(answer, wait: wait, started: started)
    }
}
