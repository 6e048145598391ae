// SPDX-License-Identifier: Apache-2.0
import Foundation

/// Runs each on a thread of its own, to the end of all.
/// - Throws: what went wrong first.
func together(_ bodies: [@Sendable () throws -> Void]) throws {
    let done = DispatchGroup()
    let failure = Failure()
    for body in bodies {
        done.enter()
        Thread.detachNewThread {
            defer { done.leave() }
            do { try body() } catch { failure.keep(error) }
        }
    }
    done.wait()
    try failure.rethrow()
}

/// The first thing that went wrong in any thread.
final class Failure: @unchecked Sendable {
    private let lock = NSLock()
    private var error: (any Error)?
    func keep(_ new: any Error) { lock.withLock { error = error ?? new } }
    func rethrow() throws { if let error = lock.withLock({ error }) { throw error } }
}
