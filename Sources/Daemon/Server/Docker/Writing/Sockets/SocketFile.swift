// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import NIOCore

package enum SocketFile {
    /// Rejects a path that has another file, or a socket on which Docker or any other program listens.
    package static func requireFree(_ path: String) throws {
        var status: stat = stat()
        guard lstat(path, &status) == 0 else { return }
        let hint: String = "choose another --docker-socket, and set DOCKER_HOST=unix://PATH for Docker's clients"
        guard status.st_mode & S_IFMT == S_IFSOCK else {
            throw DaemonError("`\(path)` exists and is not a socket", hint: hint)
        }
        let probe: Int32 = try newSocket(for: path)
        defer { close(probe) }
        let isStale: Bool = try SocketAddress(unixDomainSocketPath: path).withSockAddr {
            connect(probe, $0, socklen_t($1)) != 0 && errno == ECONNREFUSED
        }
        guard isStale else { throw DaemonError("`\(path)` is already in use by Docker or another program", hint: hint) }
    }

    /// Replaces the file with a listening socket.
    static func listen(at path: String, mode: mode_t) throws -> Int32 {
        let address: SocketAddress = try SocketAddress(unixDomainSocketPath: path)
        let socket: Int32 = try newSocket(for: path)
        unlink(path)
        guard address.withSockAddr({ bind(socket, $0, socklen_t($1)) }) == 0, chmod(path, mode) == 0,
            Glibc.listen(socket, 1024) == 0
        else {
            defer { close(socket) }
            throw APIServerError.system("listen on", path, errno)
        }
        return socket
    }

    private static func newSocket(for path: String) throws -> Int32 {
        let made: Int32 = socket(
            AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        guard made >= 0 else { throw APIServerError.system("create a socket for", path, errno) }
        return made
    }
}
