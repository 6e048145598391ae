// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Orchestrator
internal import Replication
internal import Sessions
internal import Store
internal import Workers

/// Two-way streams into running tasks, on whichever node they are.
extension Tasks {
    /// Opens a two-way stream into a running task.
    /// - Throws: `notFound`, `conflict` for a task that does not run, `invalidSpec` for a program that cannot be run there.
    package func openSession(_ purpose: SessionPurpose, in id: TaskID, sparse: Bool? = nil) async throws
        -> any ContainerSession
    {
        let (task, nodes) = try await backend.state.read { (try $0.task(id.pod), try $0.nodes()) }
        guard let task, (id.memberIndex ?? -1) < task.spec.otherContainers.count else {
            throw Problem(.notFound, "no task `\(id)`", hint: "run `hivemind ps --all` to list the tasks")
        }
        // Whoever attaches may come when it has ended already: its output waits.
        let isLate = purpose == .attach && [.stopping, .stopped, .failed].contains(task.status.state)
        // Only its node knows the process of a pod's member.
        let member = id.memberIndex == nil ? nil : ContainerID(task: id, attempt: 0)
        guard isLate || member != nil || task.status.state == .running,
            let container = member ?? task.status.container,
            let pid = task.status.pid ?? (isLate || member != nil ? 0 : nil)
        else {
            throw Problem(
                .conflict,
                "task `\(id)` of app `\(task.app.name)` is not running: its state is "
                    + "\(task.status.state.rawValue)",
                hint: "run `hivemind why task \(id)` to see the cause")
        }
        switch purpose {
        case .run, .readFiles, .writeFiles: CPUShare.countProcessStart()
        case .attach, .join, .port: break
        }
        var spec = SessionSpec(container: container, pid: pid, address: task.address, purpose: purpose)
        spec.sparse = sparse
        if task.node == backend.identity.id {
            do {
                return try await Worker.$share.withValue(task.app.namespace) {
                    try await backend.effects.runtime.open(spec)
                }
            } catch { throw backend.problem(for: error, absent: .notFound) }
        }
        guard let node = nodes.first(where: { $0.id == task.node }) else {
            throw Problem(.notFound, "the node of task `\(id)` of app `\(task.app.name)` was removed from the cluster")
        }
        return try await RemoteSession.open(
            SessionCall.openSession(spec), on: node, of: "task `\(id)` of app `\(task.app.name)`", backend.calls)
    }
}
