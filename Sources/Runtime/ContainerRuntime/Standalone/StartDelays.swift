// SPDX-License-Identifier: Apache-2.0
public import Model
internal import Synchronization

/// Delays the start of a stopped container while files are copied, because two mounts must not write one overlay.
public final class StartDelays: Sendable {
    private let counts: Mutex<[TaskID: Int]> = Mutex([:])

    /// A start that has already begun continues, so `body` must first check that the container is stopped.
    public func delaying<Value>(_ task: TaskID, _ body: () async throws -> Value) async rethrows -> Value {
        counts.withLock { $0[task, default: 0] += 1 }
        defer { counts.withLock { all in all[task] = all[task].flatMap { $0 > 1 ? $0 - 1 : nil } } }
        return try await body()
    }

    func wait(for task: TaskID) async throws {
        let end: ContinuousClock.Instant = .now + .seconds(300)
        while counts.withLock({ $0[task] != nil }) {
            guard ContinuousClock.now < end else {
                throw RuntimeError(
                    .volumeFailed, "a copy into the container has delayed its start for 5 minutes",
                    hint: "start it again when `docker cp` has finished")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}
