// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsModel

/// Buffered, blocking reads and writes on a connection that the caller closes.
final class Socket {
    /// The client has disconnected or stalled.
    struct Closed: Error {}

    /// How long a client may be idle, or stall in a request or a response.
    static let patienceSeconds = 75

    private static let capacity = 1 << 16
    private let descriptor: Int32
    private let buffer = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
    /// The bytes that have arrived and are not consumed.
    private var (start, end) = (0, 0)

    init(_ descriptor: Int32) {
        self.descriptor = descriptor
        var isOn: Int32 = 1
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &isOn, 4)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] { setTimeout(option, seconds: Self.patienceSeconds) }
    }

    deinit { buffer.deallocate() }

    /// The next line, without its CRLF.
    /// - Parameter deadline: keeps a client from holding the connection by sending a byte now and then.
    func readLine(deadline: ContinuousClock.Instant) throws -> String {
        while true {
            if let found = memchr(buffer + start, 10, end - start) {
                let (line, count) = (buffer + start, UnsafeMutableRawPointer(buffer + start).distance(to: found) - 1)
                start += count + 2
                // A proxy could read a bare CR or LF differently, and so disagree about where a request ends.
                guard count >= 0, memchr(line, 13, count + 1) == UnsafeMutableRawPointer(line + count),
                    memchr(line, 0, count) == nil
                else { throw HopsError(.invalid, "the request is not valid HTTP/1.1") }
                return String(decoding: UnsafeBufferPointer(start: line, count: count), as: UTF8.self)
            }
            guard end - start < Self.capacity else { throw HopsError(.invalid, "a line of the request is too long") }
            guard .now < deadline else { throw Closed() }
            try fill()
        }
    }

    /// Passes exactly `count` bytes to `receive`, in chunks.
    func read(_ count: Int64, into receive: ([UInt8]) throws -> Void) throws {
        var left = count
        while left > 0 {
            if start == end { try fill() }
            let chunk = UnsafeBufferPointer(start: buffer + start, count: Int(min(left, Int64(end - start))))
            (start, left) = (start + chunk.count, left - Int64(chunk.count))
            try receive(Array(chunk))
        }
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

    private func fill() throws {
        memmove(buffer, buffer + start, end - start)
        (start, end) = (0, end - start)
        var count: Int
        repeat { count = recv(descriptor, buffer + end, Self.capacity - end, 0) } while count < 0 && errno == EINTR
        guard count > 0 else { throw Closed() }
        end += count
    }

    private func setTimeout(_ option: Int32, seconds: Int) {
        var time = timeval(tv_sec: seconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, option, &time, socklen_t(MemoryLayout<timeval>.size))
    }
}
