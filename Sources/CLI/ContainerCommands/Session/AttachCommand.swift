// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model
internal import Transfers

package struct AttachCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "attach", abstract: "Follow a running container, and talk to it where it listens.",
        discussion: """
            Shows what its program writes from now on and ends with its exit code. Ctrl-C
            and other signals are the program's; Ctrl-P Ctrl-Q leaves and lets it go on.
            Most apps have no input; what `hivemind run -dit` started gets yours.

            Examples:
              hivemind attach web
              hivemind attach web.2 --sig-proxy=false
            """)

    @Argument(
        help: "APP, APP/SERVICE, APP.N for its N-th replica, or the id of a task.",
        completion: .custom(completeTargets))
    var target: String
    @Option(
        name: .customLong("sig-proxy"),
        help: ArgumentHelp("Pass signals on; false: they end this command alone.", valueName: "true|false"))
    var passesSignals = true
    @Flag(help: "Leave its input alone.") var noStdin = false
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let client = global.client(namespace: scope.namespace)
        let task = try await TaskTarget.named(target).one(client, terminal)
        let whom = AppLogLine.name(app: task.app, service: task.service, replica: task.replica, task: task.id)
        let app = try await client.call(AppAPI.get, task.app)
        let mode = app.value.services.first { $0.name == task.service }?.spec.attach
        let attachment = Attachment(client: client, terminal: terminal, task: task, passesSignals: passesSignals)
        let code: Int??
        if let mode {
            var ended = try await attachment.talk(mode, readsInput: !noStdin)
            // The container's record may go before its code is read: the task knows it, too.
            if ended == 0 { ended = try await attachment.exitCode() ?? 0 }
            code = ended.map { .some($0) }
        } else {
            if !noStdin { terminal.note("note: `\(whom)` has no input; `hivemind exec -it` starts a program that has") }
            code = try await attachment.watch()
        }
        guard let code else { return terminal.note("note: `\(whom)` goes on") }
        try (code ?? 0).asExitCode()
    }
}
