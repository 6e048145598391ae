// SPDX-License-Identifier: Apache-2.0
package import Model
internal import NIOPosix

/// Threads for calls that wait for a disk. One that is slow, or never answers, has some of its own: so it keeps nobody
/// else from working.
package struct DiskThreads: Sendable {
    /// The compiler does not count a type that appears only in `throws(…)` as a use of its import.
    package typealias Failure = Problem

    private let pool = NIOThreadPool(numberOfThreads: 4)

    package init() { pool.start() }

    /// Also when the task is cancelled: what is left over has to go then.
    package func run<Value: Sendable>(_ work: @escaping @Sendable () throws(Failure) -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            pool.submit { _ in
                do throws(Problem) { continuation.resume(returning: try work()) } catch {
                    continuation.resume(throwing: error)
                }
            }
        }
    }
}
