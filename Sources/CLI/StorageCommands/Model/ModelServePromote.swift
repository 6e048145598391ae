// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelServePromote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "promote", abstract: "Promote a model's canary to all replicas.",
        discussion: """
            Completes a rollout started with `model apply --canary`. To roll back instead,
            run `hivemind app abort NAME`.

            Example:
              hivemind model promote chat
            """)

    @OptionGroup var model: NameArgument
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let started = Terminal.current.elapsed()
        let name = try model.required("model")
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        _ = try await ModelServeApp.find(name, client)
        let answer = try await client.call(AppAPI.rollout, name, body: RolloutRequest(.promote))
        let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "promotion")
        try await outcome.finish(answer, wait: wait, started: started)
    }
}
