// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Raft
package import Replication

/// Calls about a node's containers and devices.
package enum TaskCall: NodeCall {
    /// Why containers cannot have devices that it has. From feature level 5 on.
    case hiddenDevices
    /// A signal for a container of a task there. From feature level 5 on.
    case signal(SignalCall)
    /// What these tasks use there, measured for a second. From feature level 5 on, as what follows.
    case usage(Set<TaskID>)
    case processes(TaskID)

    package struct Answer: Codable, Sendable {
        package var obstacles: [Reason]?
        /// Of `signal`: whether there was a process to get it.
        package var isSignalled: Bool?
        package var usage: [TaskUsage]?
        package var processes: [TaskProcess]?

        package init(
            obstacles: [Reason]? = nil, isSignalled: Bool? = nil, usage: [TaskUsage]? = nil,
            processes: [TaskProcess]? = nil
        ) {
            self.obstacles = obstacles
            self.isSignalled = isSignalled
            self.usage = usage
            self.processes = processes
        }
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

    package static func register(with calls: NodeCalls, runtime: any Runtime) {
        calls.register(Self.self) { call, _ in
            switch call {
            case .hiddenDevices:
                let reason = await (runtime as? any DeviceFinding)?.hiddenDevices()
                return Answer(obstacles: reason.map { [$0] })
            case .signal(let call): return Answer(isSignalled: try await runtime.signal(call.container, call.name))
            case .usage(let tasks): return Answer(usage: try await runtime.usage(of: tasks, over: usageInterval))
            case .processes(let task): return Answer(processes: try await runtime.processes(of: task))
            }
        }
    }
}
