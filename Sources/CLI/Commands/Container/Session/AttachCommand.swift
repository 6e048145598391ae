// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct AttachCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "attach", abstract: "Attach to the input and output of a container.",
        discussion: """
            Shows the container's output from now on, and exits with its exit code. Ctrl-C
            and other signals are forwarded to the container. Ctrl-P Ctrl-Q detaches and
            leaves it running. Most apps have no standard input; a container started with
            `hivemind run -dit` receives your input.
            """,
        examples: "attach web", "attach web.2 --sig-proxy=false")

    @Argument(help: .taskTarget, completion: .custom(completeTargets))
    var target: String
    @Option(
        name: .customLong("sig-proxy"),
        help: ArgumentHelp(
            "Forward signals to the container; if false, a signal stops only this command.", valueName: "true|false"))
    var passesSignals = true
    @Flag(help: "Do not attach standard input.") var noStdin = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        let client = global.client(scope)
        let task = try await TaskTarget.named(target).one(client, terminal)
        let whom = AppLogLine.name(app: task.app, service: task.service, replica: task.replica, task: task.id)
        let app = try await client.call(AppAPI.get, task.app)
        let spec: ServiceSpec? = app.value.services.first { $0.name == task.service }?.spec
        let attachment = Attachment(client: client, terminal: terminal, task: task, passesSignals: passesSignals)
        let code: Int??
        if let mode = spec?.attach ?? (spec?.storesLogs == false ? .pipes : nil) {
            var ended = try await attachment.talk(mode, readsInput: !noStdin && spec?.attach != nil)
            // The container's record may go before its code is read: the task knows it, too.
            if ended == 0 { ended = try await attachment.exitCode() ?? 0 }
            code = ended.map { .some($0) }
        } else {
            if !noStdin {
                terminal.note(
                    "note: `\(whom)` has no standard input; use `hivemind exec -it` to run an interactive command")
            }
            code = try await attachment.watch()
        }
        guard let code else { return terminal.note("note: detached; `\(whom)` is still running") }
        try (code ?? 0).asExitCode()
    }
}
