// SPDX-License-Identifier: Apache-2.0
internal import Synchronization

/// Counts the calls to containerd, and holds new ones back during a planned restart.
final class CallGate: Sendable {
    private let state: Mutex<(calls: Int, isClosed: Bool)> = Mutex((0, false))

    var isIdle: Bool { state.withLock { $0.calls == 0 } }

    /// Call `leave` afterwards.
    func enter() async throws {
        while !tryToEnter() { try await Task.sleep(for: .milliseconds(10)) }
    }

    func leave() { state.withLock { $0.calls -= 1 } }

    /// Gives the calls in progress two seconds to finish, and then runs `body`.
    func whileClosed(_ body: () async throws -> Void) async throws {
        state.withLock { $0.isClosed = true }
        defer { state.withLock { $0.isClosed = false } }
        for _ in 0..<200 where !isIdle { try await Task.sleep(for: .milliseconds(10)) }
        try await body()
    }

    private func tryToEnter() -> Bool {
        state.withLock { state in
            if !state.isClosed { state.calls += 1 }
            return !state.isClosed
        }
    }
}
