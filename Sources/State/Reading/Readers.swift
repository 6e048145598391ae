// SPDX-License-Identifier: Apache-2.0
internal import GRDB

extension StateMachine {
    /// Reads on a reader's thread, for callers that must not block.
    public func read<Value: Sendable>(_ body: @escaping @Sendable (StateView) throws -> Value) async throws -> Value {
        try await database.read { db in try body(StateView(db: db)) }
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
