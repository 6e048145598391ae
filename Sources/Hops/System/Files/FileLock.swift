// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A lock on a file or directory, between threads and processes. It ends with this object, or when the process dies.
public final class FileLock: Sendable {
    private let descriptor: Int32

    /// - Returns: nil if `waits` is false and the lock is taken.
    public init?(_ path: String, shared: Bool = false, waits: Bool = true) throws {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Files.error("lock `\(path)`") }
        while flock(descriptor, (shared ? LOCK_SH : LOCK_EX) | (waits ? 0 : LOCK_NB)) != 0 {
            let number = errno
            if number == EINTR { continue }
            close(descriptor)
            if number == EWOULDBLOCK { return nil }
            throw Files.error("lock `\(path)`", number: number)
        }
        self.descriptor = descriptor
    }

    deinit {
        // A child that another thread is just starting holds a copy of the descriptor, so closing is not enough.
        flock(descriptor, LOCK_UN)
        close(descriptor)
    }
}
