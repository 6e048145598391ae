// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import Synchronization

/// Keeps blocking reads apart from the closing of the state. GRDB gives a read that starts during the close a closed
/// connection, and then crashes.
final class ReadGate: Sendable {
    private let isClosed: Mutex<Bool> = Mutex(false)
    private let running: DispatchGroup = DispatchGroup()

    func pass<Value>(_ read: () throws -> Value) throws -> Value {
        try isClosed.withLock { isClosed in
            guard !isClosed else { throw StateMachine.Failure(description: "the cluster state is closed") }
            running.enter()
        }
        defer { running.leave() }
        return try read()
    }

    /// Rejects new reads, and calls `interrupt` until the running ones have ended.
    func close(interrupt: () -> Void) {
        isClosed.withLock { $0 = true }
        repeat { interrupt() } while running.wait(timeout: .now() + .milliseconds(50)) == .timedOut
    }
}
