// SPDX-License-Identifier: Apache-2.0

/// The clock and the output of work that waits for the cluster. It is the terminal in the CLI, and a reply stream in the daemon.
package protocol Reporter: Sendable {
    var isErrorTTY: Bool { get }
    var elapsed: @Sendable () -> Duration { get }
    var sleep: @Sendable (Duration) async throws -> Void { get }

    /// Writes a line to standard output.
    func print(_ text: String)
    /// Writes a line to standard error.
    func note(_ text: String)
    func progress() -> any ProgressDisplay
    /// Runs `operation`. Ctrl-C cancels it, and the result is nil.
    func untilInterrupted<Value: Sendable>(_ operation: @escaping @Sendable () async throws -> Value) async throws
        -> Value?
}

extension Reporter {
    /// Runs `operation`. A signal cancels it, and the result is nil.
    package func untilInterrupted<Value: Sendable>(
        by signals: AsyncStream<Void>, _ operation: @escaping @Sendable () async throws -> Value
    ) async throws -> Value? {
        try await withThrowingTaskGroup(of: Value?.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await operation() }
            group.addTask {
                for await _ in signals { return nil }
                throw CancellationError()
            }
            return try await group.next() ?? nil
        }
    }
}

/// The lines that show the progress of one wait.
package protocol ProgressDisplay {
    mutating func update(_ lines: [(key: String, text: String)])
    mutating func clear()
}

/// The messages of a command that only people read.
package struct StatusOutput: Sendable {
    package let terminal: any Reporter
    /// A program reads the output, so it gets no messages.
    package let isQuiet: Bool
    /// The flags with which a suggested command reaches the same objects, such as ` --namespace blue`.
    package let context: String

    package init(terminal: any Reporter, isQuiet: Bool, context: String) {
        self.terminal = terminal
        self.isQuiet = isQuiet
        self.context = context
    }

    private var isShown: Bool { !isQuiet && DryRun.current == nil }

    /// Reports a finished step on standard output.
    package func tell(_ text: String) { if isShown { terminal.print(text.printable) } }
    package func note(_ text: String) { if isShown { terminal.note(text) } }
}
