// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// An flock on a file, held until it is dropped or the process dies. It never waits.
package final class FileLock: Sendable {
    package struct Failure: Error, CustomStringConvertible {
        package var errno: Int32
        /// Somebody else holds it.
        package var isTaken: Bool { errno == EWOULDBLOCK }
        package var description: String { String(cString: strerror(errno)) }
    }

    package let descriptor: Int32

    /// - Parameters:
    ///   - isShared: others may hold it that way too. The file is then only read; else it is made when there is none.
    ///   - followsLink: whether `path` may be a symbolic link.
    package init(_ path: String, isShared: Bool = false, followsLink: Bool = true) throws(Failure) {
        let flags = (isShared ? O_RDONLY : O_RDWR | O_CREAT) | (followsLink ? 0 : O_NOFOLLOW) | O_CLOEXEC
        let opened = open(path, flags, 0o600)
        guard opened >= 0 else { throw Failure(errno: errno) }
        guard flock(opened, (isShared ? LOCK_SH : LOCK_EX) | LOCK_NB) == 0 else {
            let failure = Failure(errno: errno)
            close(opened)
            throw failure
        }
        descriptor = opened
    }

    deinit {
        // Closing alone leaves it to a program that another thread is starting: until its exec that has a copy of the descriptor.
        flock(descriptor, LOCK_UN)
        close(descriptor)
    }
}
