// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import Model
internal import Programs

/// The right to serve one socket path, held by an flock on `<path>.lock` until it is dropped.
///
/// Binding replaces a socket file that exists, so without the lock a second daemon would take the first one's clients.
/// The kernel gives the lock back when its holder dies. The lock file stays: removing it would let two
/// daemons hold locks on two files of one name.
package struct SocketLock: ~Copyable {
    /// The kernel allows no more.
    package static let pathBytesMax = 107

    private let lock: FileLock

    /// - Parameter lockPath: nil for `<path>.lock`. Whoever can open that file can hold the lock.
    /// - Throws: `socketInUse` when another process holds it, `socketPath` when no socket can be at `path`.
    init(socketPath path: String, lockPath: String? = nil) throws(APIServerError) {
        lock = try Self.locked(path, lockPath ?? path + ".lock")
    }

    deinit { withExtendedLifetime(lock) {} }

    /// Ends it; written down so that it cannot end earlier.
    package consuming func release() {}

    private static func locked(_ path: String, _ lockPath: String) throws(APIServerError) -> FileLock {
        guard path.hasPrefix("/") else {
            throw APIServerError(
                code: .socketPath, message: "socket path `\(path)` is not absolute",
                hint: "pass an absolute path to --socket")
        }
        guard path.utf8.count <= pathBytesMax else {
            throw APIServerError(
                code: .socketPath,
                message: "socket path `\(path)` has \(path.utf8.count) bytes, more than \(pathBytesMax)",
                hint: "choose a shorter --socket path; this limit comes from the kernel")
        }
        for path in [path, lockPath] {
            guard let slash = path.lastIndex(of: "/"), slash != path.startIndex else { continue }
            try ensureDirectory(String(path[..<slash]), mode: 0o755)
        }
        let lock: FileLock
        do { lock = try FileLock(lockPath, creates: true, followsLink: false) } catch {
            guard error.isTaken else { throw .system("lock", lockPath, error.number) }
            throw APIServerError(
                code: .socketInUse, message: "another daemon is using socket `\(path)`",
                hint: "stop it, or start this one with another --socket and --data-dir", errno: error.number)
        }
        try refuseForeignFile(path)
        return lock
    }

    /// A file that is not a socket is somebody's data and is never replaced.
    private static func refuseForeignFile(_ path: String) throws(APIServerError) {
        var status = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT != S_IFSOCK else { return }
        throw APIServerError(
            code: .socketPath, message: "`\(path)` exists and is not a socket",
            hint: "move the file, or choose another --socket")
    }
}
