// SPDX-License-Identifier: Apache-2.0
internal import DockerReading
internal import Model
internal import Synchronization

/// Keeps a copy into a stopped container apart from other copies. Two mounts must not write one overlay.
final class FileSystemLocks: Sendable {
    private let held: Mutex<Set<TaskID>> = Mutex([])

    func holding<Value>(_ task: TaskID, _ body: () async throws -> Value) async throws -> Value {
        let end: ContinuousClock.Instant = .now + .seconds(300)
        while !held.withLock({ $0.insert(task).inserted }) {
            guard ContinuousClock.now < end else {
                throw DockerError(409, "another request is copying files to the container; try again later")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        defer { held.withLock { _ = $0.remove(task) } }
        return try await body()
    }
}
