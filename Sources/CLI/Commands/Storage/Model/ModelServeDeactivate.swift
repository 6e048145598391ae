// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelServeDeactivate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "deactivate", abstract: "Stop a model but keep its definition and weights.",
        discussion: """
            The model's memory and devices are released when its replicas have stopped.
            """,
        examples: "model deactivate chat")

    @OptionGroup var model: NameArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let started = terminal.elapsed()
        let name = try model.required("model")
        let (client, output) = try global.connect(scope)
        let timeout = try wait.limit()
        _ = try await ModelServeApp.find(name, client)
        var answer = try await client.call(AppAPI.stop, name)
        if !wait.isNotWaiting {
            let watch = RolloutWatch(client: client, app: name, terminal: terminal, timeout: timeout, started: started)
            answer = try await terminal.wait(
                interrupted: "stopped waiting; the replicas of `\(name)` are still stopping",
                hint: "watch them with `hivemind ps \(name)\(output.context)`"
            ) {
                try await watch.stopped()
            }
        }
        let result = wait.isNotWaiting ? "is being deactivated" : "deactivated"
        try output.report(answer, name: name, "model `\(name)` \(result)")
        output.next("model activate \(name)")
    }
}
