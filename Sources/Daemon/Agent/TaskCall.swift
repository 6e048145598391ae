// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft

/// Calls about a node's containers and devices.
enum TaskCall: NodeCall {
    /// Why containers cannot have devices that it has. From feature level 5 on.
    case hiddenDevices
    /// A signal for a container of a task there. From feature level 5 on.
    case signal(SignalCall)
    /// What these tasks use there, measured for a second. From feature level 5 on, as what follows.
    case usage(Set<TaskID>)
    case processes(TaskID)

    struct Answer: Codable, Sendable {
        var obstacles: [Reason]?
        /// Of `signal`: whether there was a process to get it.
        var isSignalled: Bool?
        var usage: [TaskUsage]?
        var processes: [TaskProcess]?
    }
}

struct SignalCall: Codable, Sendable {
    var container: ContainerID
    /// Normalised.
    var name: String
}

extension TaskCall {
    /// CPU usage is measured over this time.
    static let usageInterval = Duration.seconds(1)

    static func register(with calls: NodeCalls, runtime: any Runtime) {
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
