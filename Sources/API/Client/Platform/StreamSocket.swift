// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Stream sockets that child processes do not inherit and that never raise SIGPIPE. Linux and the BSDs need different flags for both.
package enum StreamSocket {
    private static let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)

    /// Returns the descriptor, or -1 with `errno` set.
    package static func open(family: Int32) -> Int32 { socket(family, type, 0) }

    /// Fills `ends` with two connected sockets. Returns false with `errno` set on failure.
    package static func openPair(_ ends: inout [Int32]) -> Bool { socketpair(AF_UNIX, type, 0, &ends) == 0 }

    /// Like `send(2)`; a closed connection fails with `EPIPE`.
    package static func send(_ socket: Int32, _ bytes: UnsafeRawPointer?, count: Int) -> Int {
        Glibc.send(socket, bytes, count, Int32(MSG_NOSIGNAL))
    }
}
