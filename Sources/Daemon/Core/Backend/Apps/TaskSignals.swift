// SPDX-License-Identifier: Apache-2.0
package import Model
internal import NodeAgent
internal import Orchestrator
internal import Replication
internal import Store

extension Tasks {
    private static let signalLimit = Duration.seconds(5)

    /// To the container of a task, on whichever node.
    /// - Parameter signal: a normalised name.
    /// - Throws: `conflict` when it does not run.
    package func signal(_ id: TaskID, _ signal: String) async throws {
        let (task, nodes) = try await backend.state.read { (try $0.task(id), try $0.nodes()) }
        guard let task else {
            throw Problem(.notFound, "no task `\(id)`", hint: "run `hivemind ps --all` to list the tasks")
        }
        guard task.status.state == .running || task.status.state == .stopping, let container = task.status.container,
            let node = nodes.first(where: { $0.id == task.node })
        else {
            throw Problem(
                .conflict,
                "task `\(id)` of app `\(task.app.name)` is not running: its state is "
                    + "\(task.status.state.rawValue)",
                hint: "run `hivemind why task \(id)` to see the cause")
        }
        let answer: TaskCall.Answer
        do {
            answer = try await backend.calls.ask(
                TaskCall.signal(SignalCall(container: container, name: signal)), ofAny: node, deadline: Self.signalLimit
            )
        } catch let error as PeerError {
            throw Problem(
                .timeout,
                "node `\(node.name)`, which runs task `\(id)` of app `\(task.app.name)`, is not responding: "
                    + "\(error)",
                hint: "run `hivemind why node \(node.name)` to see the cause"
            ).because(error)
        }
        guard answer.isSignalled == true else {
            throw Problem(
                .conflict, "task `\(id)` of app `\(task.app.name)` has just exited",
                hint: "hivemind ps \(task.app.argument) --all")
        }
    }
}
