// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Raft
package import Replication
package import Secrets

/// Calls about a node's containers and devices.
package enum TaskCall: NodeCall {
    /// Why containers cannot have devices that it has.
    case hiddenDevices
    /// A signal for a container of a task there.
    case signal(SignalCall)
    /// Measures the resource usage of these tasks for one second.
    case usage(Set<TaskID>)
    case processes(TaskID)

    package struct Answer: Codable, Sendable {
        package var obstacles: [Reason]?
        /// Of `signal`: whether there was a process to get it.
        package var isSignalled: Bool?
        package var usage: [TaskUsage]?
        package var processes: [TaskProcess]?
    }
}

package struct SignalCall: Codable, Sendable {
    package var container: ContainerID
    /// Normalised.
    package var name: String

    package init(container: ContainerID, name: String) {
        self.container = container
        self.name = name
    }
}

extension TaskCall {
    /// CPU usage is measured over this time.
    package static let usageInterval = Duration.seconds(1)

    package static func register(with calls: NodeCalls, runtime: any Runtime, seal: ClusterSeal) {
        calls.register(Self.self) { call, _ in
            switch call {
            case .hiddenDevices:
                let reason = await (runtime as? any DeviceFinding)?.hiddenDevices()
                return Answer(obstacles: reason.map { [$0] })
            case .signal(let call): return Answer(isSignalled: try await runtime.signal(call.container, call.name))
            case .usage(let tasks): return Answer(usage: try await runtime.usage(of: tasks, over: usageInterval))
            case .processes(let task): return Answer(processes: try await processes(of: task, runtime, seal))
            }
        }
    }

    /// The processes of a task on this node, without its secrets.
    package static func processes(of task: TaskID, _ runtime: any Runtime, _ seal: ClusterSeal) async throws
        -> [TaskProcess]
    {
        let found = try await runtime.processes(of: task)
        let filter = await seal.filter(for: task)
        return found.map { process in
            var shown = process
            // The runtime cuts a command at 4 KiB, and then drops the spaces at its end.
            shown.command = filter.hide(in: process.command, isCut: process.command.utf8.count > 4_000)
            return shown
        }
    }
}
