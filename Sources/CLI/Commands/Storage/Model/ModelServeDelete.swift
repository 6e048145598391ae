// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ModelServeDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "undeploy", abstract: "Delete a served model but keep its weights.",
        discussion: """
            To remove installed weights, run `hivemind model uninstall`.
            """,
        examples: "model undeploy chat --yes")

    @OptionGroup var model: NameArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let terminal = Terminal.current
        let name = try model.required("model")
        let (client, output) = try global.connect(scope)
        let timeout = try wait.limit()
        let known = try await ModelServeApp.find(name, client)
        try terminal.confirm("delete served model `\(name)`", yes: yes)
        let started = terminal.elapsed()
        let reply = try await client.send(AppAPI.delete, name)
        if !wait.isNotWaiting {
            let watch = RolloutWatch(client: client, app: name, terminal: terminal, timeout: timeout, started: started)
            try await terminal.wait(
                interrupted: "stopped waiting; the deletion of `\(name)` continues",
                hint: "watch it with `hivemind model status\(output.context)`"
            ) {
                try await watch.gone()
            }
        }
        let result = wait.isNotWaiting ? "is being deleted" : "deleted"
        try output.report(reply, name: name, "model `\(name)` \(result)")
        if let volume = known.label.volume {
            output.note(
                "its weights remain in volume \(volume); run `hivemind model uninstall` to remove installed weights")
        }
    }
}
