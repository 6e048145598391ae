// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct KillCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "kill", abstract: "Send a signal to running containers.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N (replica N) or a task ID. If the signal
            terminates a container, it is restarted as after any other exit. To stop an app
            and keep it stopped, use `hivemind stop`.
            """,
        examples: "kill web.2", "kill -s HUP web")

    @Argument(help: "Apps, services, replicas or tasks to signal.", completion: .custom(completeTargets)) var targets:
        [String]
    @Option(name: .shortAndLong, help: "Name or number of the signal.")
    var signal = "KILL"
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        guard let name = SignalName.normalised(signal) else {
            throw CLIError.usage("invalid signal `\(signal)`", hint: "use a name such as TERM or HUP, or a number")
        }
        let (client, output) = try global.connect(scope)
        var tasks: [TaskView] = []
        // All are looked up before the first is touched.
        for target in try targets.map({ try TaskTarget.named($0) }) {
            let running = try await target.tasks(client).filter { $0.pid != nil }
            // `ps -q` also names what has done its work.
            guard !running.isEmpty || targets.count > 1 else { throw Self.idle(target.text) }
            if running.isEmpty { output.note("note: no container of `\(target.text)` is running") }
            tasks += running.filter { task in !tasks.contains { $0.id == task.id } }
        }
        guard !tasks.isEmpty else { throw Self.idle(targets.joined(separator: "`, `")) }
        for task in tasks {
            _ = try await client.send(TaskAPI.kill, task.id.raw, body: SignalRequest(signal: name))
        }
        try output.show(encoding: tasks.map(\.id), names: tasks.map(\.id.raw)) { _ in
            tasks.map { task in
                let whom = AppLogLine.name(app: task.app, service: task.service, replica: task.replica, task: task.id)
                return "\(name) sent to \(whom)\n"
            }.joined()
        }
    }

    private static func idle(_ targets: String) -> CLIError {
        CLIError(
            .conflict, "no container of `\(targets)` is running", hint: "run `hivemind ps --all` to list all tasks")
    }
}
