// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A lock on a file or directory, between threads and processes. It ends with this object, or when the process dies.
package final class FileLock: Sendable {
    package let descriptor: Int32

    /// - Parameters:
    ///   - creates: creates a missing file.
    ///   - limit: the longest wait for another holder; nil for no limit.
    package init(
        _ path: String, isShared: Bool = false, creates: Bool = false, followsLink: Bool = true,
        within limit: Duration? = .zero
    ) throws(FileFault) {
        let flags = (creates ? O_RDWR | O_CREAT : O_RDONLY) | (followsLink ? 0 : O_NOFOLLOW) | O_CLOEXEC
        let opened = open(path, flags, 0o600)
        guard opened >= 0 else { throw FileFault("lock", path) }
        guard Self.acquire(opened, isShared: isShared, within: limit) else {
            defer { close(opened) }
            throw FileFault("lock", path)
        }
        descriptor = opened
    }

    deinit {
        // A child that another thread is just starting holds a copy of the descriptor, so closing is not enough.
        flock(descriptor, LOCK_UN)
        close(descriptor)
    }

    /// Locks an open file until all copies of its descriptor are closed.
    /// - Returns: false on failure, with `errno` set. EWOULDBLOCK means that another holder has the lock.
    package static func acquire(_ descriptor: Int32, isShared: Bool = false, within limit: Duration?) -> Bool {
        let operation = (isShared ? LOCK_SH : LOCK_EX) | (limit == nil ? 0 : LOCK_NB)
        let deadline = ContinuousClock.now + (limit ?? .zero)
        var pauseMilliseconds: UInt32 = 1
        while flock(descriptor, operation) != 0 {
            if errno == EINTR { continue }
            guard errno == EWOULDBLOCK, ContinuousClock.now < deadline else { return false }
            usleep(pauseMilliseconds * 1000)
            pauseMilliseconds = min(pauseMilliseconds * 2, 10)
        }
        return true
    }
}
