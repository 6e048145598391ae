// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Model
internal import Replication
internal import Store

/// A returning node is ready a moment before it reports the processes that ended in its absence. Until then the state shows them as
/// running, which would cause a false `start` event and a second `die`.
struct ReturningContainers: Sendable {
    private enum Call: NodeCall {
        case dockerRunningProcesses

        struct Answer: Codable, Sendable { var pids: [Int32] }
    }

    private let backend: NodeBackend

    init(backend: NodeBackend) {
        self.backend = backend
        backend.calls.register(Call.self) { [runtime = backend.effects.runtime] _, _ in
            var pids: [Int32] = []
            for case .running(let pid) in try await runtime.containers().map(\.state) { pids.append(pid) }
            return Call.Answer(pids: pids)
        }
    }

    /// A dead container stays dead if it is being stopped, or if its node no longer has its process.
    func confirmed(_ containers: [DockerContainer], after previous: ContainerSnapshot?) async -> [DockerContainer] {
        var result: [DockerContainer] = containers
        var answers: [NodeID: Call.Answer?] = [:]
        for (index, container) in containers.enumerated() {
            guard let pid = container.pid, var old = previous?[container.id], old.state == .dead,
                old.attempt == container.attempt
            else { continue }
            if !container.isStopping {
                if answers[container.node] == nil { answers[container.node] = .some(await ask(container.node)) }
                // Without an answer the state decides, because no later change may come to correct it.
                guard case let answer?? = answers[container.node], !answer.pids.contains(pid) else { continue }
            }
            old.name = container.name
            result[index] = old
        }
        return result
    }

    private func ask(_ node: NodeID) async -> Call.Answer? {
        guard let row = try? await backend.state.read({ try $0.node(node) }) else { return nil }
        return try? await backend.calls.ask(Call.dockerRunningProcesses, ofAny: row, deadline: .seconds(2))
    }
}
