// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import Synchronization

/// Works on all servers at the same time, and shows one line of progress for each.
final class ServerBoard: Sendable {
    private struct State {
        var progress: Progress
        var lines: [(key: String, text: String)] = []
        var warnings: [String] = []
    }

    /// By default, the sshd of a jump host drops logins when more than 10 are under way.
    private static let concurrencyMax: Int = 8

    let output: Output
    private let state: Mutex<State>

    init(_ output: Output) {
        self.output = output
        state = Mutex(State(progress: Progress(terminal: output.terminal)))
    }

    /// - Parameter subject: a server, or the cluster.
    func show(_ subject: some CustomStringConvertible, _ activity: String) {
        guard !output.format.isForPrograms else { return }
        let line: (key: String, text: String) = (subject.description, "\(subject): \(activity)")
        state.withLock { state in
            if let index = state.lines.firstIndex(where: { $0.key == line.key }) {
                state.lines[index] = line
            } else {
                state.lines.append(line)
            }
            state.progress.update(state.lines)
        }
    }

    /// It is printed by `clear`, because the lines of progress would overwrite it.
    func warn(_ text: String) { state.withLock { $0.warnings.append(text) } }

    /// Makes way for other output.
    func clear() {
        state.withLock { state in
            state.progress.clear()
            for text in state.warnings { output.terminal.note(text) }
            state.warnings = []
        }
    }

    /// A server that fails does not stop the others, so the user learns of all problems in one run.
    /// - Returns: the results in the order of the servers.
    func results<Value: Sendable>(
        on servers: [SSHDestination], _ work: @escaping @Sendable (_ index: Int) async throws -> Value
    ) async throws -> [Result<Value, CLIError>] {
        let results = await withTaskGroup(of: (Int, Result<Value, CLIError>).self) { group in
            var results: [(Int, Result<Value, CLIError>)] = []
            for (index, server) in servers.enumerated() {
                if index >= Self.concurrencyMax, let result = await group.next() { results.append(result) }
                _ = group.addTaskUnlessCancelled { (index, await self.attempt(on: server) { try await work(index) }) }
            }
            for await result in group { results.append(result) }
            return results
        }
        try Task.checkCancellation()
        return results.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// Like `results`, but throws one error for all servers that failed.
    func each(on servers: [SSHDestination], _ work: @escaping @Sendable (_ index: Int) async throws -> Void)
        async throws
    {
        if let error = CLIError(all: try await results(on: servers, work).failures()) { throw error }
    }

    private func attempt<Value>(on server: SSHDestination, _ work: () async throws -> Value) async
        -> Result<Value, CLIError>
    {
        do { return .success(try await work()) } catch {
            var failure: CLIError = error as? CLIError ?? CLIError(.general, "\(error)")
            // Display only: the errors of a daemon speak of "this machine".
            if !failure.message.contains(server.host) { failure.message = "\(server): \(failure.message)" }
            let isNew: Bool = failure.code == SSHSettings.unknownHostKey
            if !Task.isCancelled { show(server, isNew ? "has an unknown host key" : "failed") }
            return .failure(failure)
        }
    }
}

extension Array {
    func successes<Value>() -> [Value] where Element == Result<Value, CLIError> { compactMap { try? $0.get() } }

    func failures<Value>() -> [CLIError] where Element == Result<Value, CLIError> {
        compactMap { result in
            guard case .failure(let error) = result else { return nil }
            return error
        }
    }
}
