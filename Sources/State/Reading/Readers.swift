// SPDX-License-Identifier: Apache-2.0
internal import GRDB

/// Limits how many of the state's readers one caller holds.
public protocol ReaderShare: Sendable {
    /// Waits until the caller may have another reader.
    func use<Value: Sendable>(_ read: @Sendable () async throws -> Value) async throws -> Value
    /// Runs on the reader's thread, and counts the CPU time of the read.
    func measure<Value>(_ read: () throws -> Value) throws -> Value
}

extension StateMachine {
    /// Reads that run at the same time.
    public static let readersMax: Int = 8

    /// Set while a task works for a caller who has a share of the readers.
    @TaskLocal public static var readerShare: (any ReaderShare)?

    /// Reads on a reader's thread, for callers that must not block.
    public func read<Value: Sendable>(_ body: @escaping @Sendable (StateView) throws -> Value) async throws -> Value {
        guard let share = Self.readerShare else { return try await readOnThread(body) }
        return try await share.use { try await readOnThread { view in try share.measure { try body(view) } } }
    }

    /// GRDB's asynchronous read changes threads four times. Dispatch also wakes its threads in turns, so none of them ends,
    /// and each keeps the stack and the malloc cache of its largest read.
    private func readOnThread<Value: Sendable>(_ body: @Sendable (StateView) throws -> Value) async throws -> Value {
        guard let readThreads else { return try await database.read { db in try body(StateView(db: db)) } }
        func readBlocking() throws -> Value {
            try Task.checkCancellation()
            return try read(body)
        }
        return try await withTaskExecutorPreference(readThreads) { try readBlocking() }
    }

    /// Reads the file of a state that another process may be using, and changes nothing in it.
    /// - Throws: also when it is of a newer version.
    public static func read<Value>(fileAt path: String, _ body: (StateView) throws -> Value) throws -> Value {
        var configuration = Configuration()
        configuration.readonly = true
        configuration.busyMode = .timeout(5)
        return try DatabaseQueue(path: path, configuration: configuration).read { db in try body(StateView(db: db)) }
    }
}
