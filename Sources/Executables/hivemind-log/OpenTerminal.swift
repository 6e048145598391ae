// SPDX-License-Identifier: Apache-2.0
import Glibc

/// The terminal of a container that people come to and leave again, by two named pipes. Its input is held open here, so
/// that it does not end when they go, nor when the daemon does.
struct OpenTerminal {
    /// Somebody who reads no more holds the container up so long with each piece, and misses it.
    private static let patienceMilliseconds: Int32 = 1_000

    private let output: String

    /// - Parameter path: of the pipes, without `.in` and `.out`.
    init(path: String) {
        output = path + ".out"
        // For as long as this program runs.
        _ = open(path + ".in", O_RDWR | O_NONBLOCK | O_CLOEXEC)
    }

    /// To whoever is there; nobody gets it later.
    func show(_ bytes: ArraySlice<UInt8>) {
        // Fails when nobody reads.
        let file = open(output, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { return }
        defer { close(file) }
        var rest = bytes
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { write(file, $0.baseAddress, $0.count) }
            if count > 0 {
                rest = rest.dropFirst(count)
                continue
            }
            if errno == EINTR { continue }
            var room = pollfd(fd: file, events: Int16(POLLOUT), revents: 0)
            guard errno == EAGAIN, poll(&room, 1, Self.patienceMilliseconds) > 0 else { return }
        }
    }
}
