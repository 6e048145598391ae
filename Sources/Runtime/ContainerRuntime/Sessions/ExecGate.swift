// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Synchronization

/// Delays new commands in containers that are frozen for a moment. runc would reject them.
final class ExecGate: Sendable {
    private struct State {
        var closed: Set<TaskID> = []
        var starting: [TaskID] = []
    }

    private static let step: Duration = .milliseconds(5)
    private let state: Mutex<State> = Mutex(State())

    func admit<Value>(_ container: ContainerID, _ start: () async throws -> Value) async throws -> Value {
        guard let task = container.parts?.task.pod else { return try await start() }
        while !enter(task) { try await Task.sleep(for: Self.step) }
        defer {
            state.withLock { state in _ = state.starting.firstIndex(of: task).map { state.starting.remove(at: $0) } }
        }
        return try await start()
    }

    func isClosed(_ container: ContainerID) -> Bool {
        container.parts.map { parts in state.withLock { $0.closed.contains(parts.task.pod) } } ?? false
    }

    private func enter(_ task: TaskID) -> Bool {
        state.withLock { state in
            if state.closed.contains(task) { return false }
            state.starting.append(task)
            return true
        }
    }

    func closed<Value>(for tasks: Set<TaskID>, _ body: () async throws -> Value) async throws -> Value {
        state.withLock { $0.closed.formUnion(tasks) }
        defer { state.withLock { $0.closed.subtract(tasks) } }
        let end: ContinuousClock.Instant = .now + .seconds(5)
        while state.withLock({ !tasks.isDisjoint(with: $0.starting) }), ContinuousClock.now < end {
            try await Task.sleep(for: Self.step)
        }
        return try await body()
    }
}

extension ContainerdRuntime {
    /// The directories that contain the freezer cgroup of each container, named by its ID.
    public var freezerRoots: [String] { groups.freezerRoots }

    /// Runs `body` while no `exec` and no health check command starts in these tasks.
    public func delayingCommands<Value>(in tasks: Set<TaskID>, _ body: () async throws -> Value) async throws -> Value {
        try await execGate.closed(for: tasks, body)
    }
}
