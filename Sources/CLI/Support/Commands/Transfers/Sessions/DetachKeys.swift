// SPDX-License-Identifier: Apache-2.0
internal import Synchronization

/// Ctrl-P Ctrl-Q among what is typed, as Docker has it: whoever presses them leaves, and what he has looked at goes on. Pure.
struct DetachKeys: Sendable {
    private static let first: UInt8 = 16
    private static let second: UInt8 = 17

    private var isHeld = false

    /// - Returns: what is the program's, and whether the keys were pressed behind it. A Ctrl-P waits for the next key.
    mutating func take(_ bytes: [UInt8]) -> (rest: [UInt8], isLeaving: Bool) {
        var rest: [UInt8] = []
        for byte in bytes {
            if isHeld {
                if byte == Self.second { return (rest, true) }
                rest.append(Self.first)
            }
            isHeld = byte == Self.first
            if !isHeld { rest.append(byte) }
        }
        return (rest, false)
    }
}

/// What is typed while somebody is attached, until the keys for leaving come.
final class DetachableInput: Sendable {
    private let source: @Sendable () async -> [UInt8]
    private let keys = Mutex(DetachKeys())
    private let bell: AsyncStream<Void>.Continuation
    /// Yields once, when they were pressed.
    let leaving: AsyncStream<Void>

    init(_ source: @escaping @Sendable () async -> [UInt8]) {
        self.source = source
        (leaving, bell) = AsyncStream.makeStream()
    }

    /// The next bytes for the program; none at the end of input.
    func next() async -> [UInt8] {
        while true {
            let bytes = await source()
            guard !bytes.isEmpty else { return [] }
            let (rest, isLeaving) = keys.withLock { $0.take(bytes) }
            if isLeaving { bell.yield() }
            if !rest.isEmpty || isLeaving { return rest }
        }
    }

    /// Until the end of `work`, or of whoever looks on.
    /// - Returns: nil when he has left.
    func whileStaying<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value? {
        try await withThrowingTaskGroup(of: Value?.self) { [leaving] group in
            defer { group.cancelAll() }
            group.addTask { try await work() }
            group.addTask {
                for await _ in leaving { return nil }
                throw CancellationError()
            }
            return try await group.next() ?? nil
        }
    }
}
