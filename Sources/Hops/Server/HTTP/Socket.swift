// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Blocking reads and writes on a connection that the caller closes.
final class Socket {
    /// The client has disconnected or stalled.
    struct Closed: Error {}

    /// How long a client may be idle, or stall in a request or a response.
    static let patienceSeconds = 75

    private static let capacity = 1 << 16
    private let descriptor: Int32
    private let buffer = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)

    init(_ descriptor: Int32) {
        self.descriptor = descriptor
        var isOn: Int32 = 1
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &isOn, 4)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] { setTimeout(option, seconds: Self.patienceSeconds) }
    }

    deinit { buffer.deallocate() }

    /// Waits for bytes. They are valid only during `use`.
    func read<Result>(_ use: (UnsafeRawBufferPointer) -> Result) throws -> Result {
        var count: Int
        repeat { count = recv(descriptor, buffer, Self.capacity, 0) } while count < 0 && errno == EINTR
        guard count > 0 else { throw Closed() }
        return use(UnsafeRawBufferPointer(start: buffer, count: count))
    }

    func write(_ bytes: [UInt8]) throws {
        var offset = 0
        while offset < bytes.count {
            let count = bytes.withUnsafeBytes {
                send(descriptor, $0.baseAddress?.advanced(by: offset), $0.count - offset, Int32(MSG_NOSIGNAL))
            }
            guard count > 0 || errno == EINTR else { throw Closed() }
            offset += max(count, 0)
        }
    }

    /// Discards input for a moment. Closing with unread input would reset the connection before the client has read.
    func linger() {
        shutdown(descriptor, Int32(SHUT_WR))
        setTimeout(SO_RCVTIMEO, seconds: 5)
        let deadline = ContinuousClock.now + .seconds(5)
        while .now < deadline, recv(descriptor, buffer, Self.capacity, 0) > 0 {}
    }

    private func setTimeout(_ option: Int32, seconds: Int) {
        var time = timeval(tv_sec: seconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, option, &time, socklen_t(MemoryLayout<timeval>.size))
    }
}
