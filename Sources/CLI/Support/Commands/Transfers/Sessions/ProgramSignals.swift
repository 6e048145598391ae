// SPDX-License-Identifier: Apache-2.0
internal import Console
internal import Synchronization

/// What becomes of signals while this command waits for a program in a container. They are the program's, as with Docker: it may have
/// something to finish. A second Ctrl-C and a terminal that closes end the wait, and before there is a program everything does.
package final class ProgramSignals: Sendable {
    /// Ctrl-C is said to have had no effect when the program still runs so long after it.
    private static let patience = Duration.seconds(2)

    private let terminal: Terminal
    private let isRunning = Atomic(false)
    private let input: AsyncStream<String>.Continuation
    /// Names of those that are the program's.
    let passedOn: AsyncStream<String>

    init(_ terminal: Terminal) {
        self.terminal = terminal
        (passedOn, input) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(16))
    }

    /// Whether there is a program that they can go to.
    var hasProgram: Bool { isRunning.load(ordering: .relaxed) }

    /// There is one from now on.
    package func begin() { isRunning.store(true, ordering: .relaxed) }

    /// - Returns: nil when nobody waits for the end of `work` any more.
    func whileWaiting<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value? {
        let signals = terminal.signals()
        return try await withThrowingTaskGroup(of: Value?.self) { [self] group in
            defer { group.cancelAll() }
            group.addTask { try await work() }
            group.addTask { [self] in
                try await pass(signals)
                return nil
            }
            return try await group.next() ?? nil
        }
    }

    /// Returns when the wait is over.
    private func pass(_ signals: AsyncStream<String>) async throws {
        var reminder: Task<Void, Never>?
        defer { reminder?.cancel() }
        for await name in signals {
            let isSecond = name == "SIGINT" && reminder != nil
            if !hasProgram || isSecond || name == "SIGHUP" { return }
            input.yield(name)
            guard name == "SIGINT" else { continue }
            reminder = Task { [terminal] in
                do { try await terminal.sleep(Self.patience) } catch { return }
                terminal.note("note: the command is still running; press Ctrl-C again to terminate it")
            }
        }
        throw CancellationError()
    }
}
