// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// `connected` and `listening` return a descriptor, or `errno` negated.
enum UnixSocket {
    static func connected(to path: String) -> Int32 {
        open(path) { (socket: Int32, address: UnsafePointer<sockaddr>, size: socklen_t) -> Bool in
            // Limits the wait for a daemon whose backlog is full.
            var limit: timeval = timeval(tv_sec: 5, tv_usec: 0)
            setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            return connect(socket, address, size) == 0
        }
    }

    /// For a stream whose reader may be slow.
    static func removeTimeout(of socket: Int32) {
        var none: timeval = timeval()
        setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &none, socklen_t(MemoryLayout<timeval>.size))
    }

    static func listening(at path: String) -> Int32 {
        open(path) { (socket: Int32, address: UnsafePointer<sockaddr>, size: socklen_t) -> Bool in
            bind(socket, address, size) == 0 && listen(socket, 128) == 0 && fcntl(socket, F_SETFL, O_NONBLOCK) == 0
        }
    }

    private static func open(_ path: String, _ use: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Bool) -> Int32 {
        var address: sockaddr_un = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        guard path.utf8.count < MemoryLayout.size(ofValue: address.sun_path) else { return -ENAMETOOLONG }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let socket: Int32 = StreamSocket.open(family: AF_UNIX)
        guard socket >= 0 else { return -errno }
        let size: socklen_t = socklen_t(MemoryLayout<sockaddr_un>.size)
        let works: Bool = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { use(socket, $0, size) }
        }
        if works { return socket }
        let number: Int32 = errno
        close(socket)
        return -number
    }
}
