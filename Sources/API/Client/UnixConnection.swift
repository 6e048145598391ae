// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// A non-blocking connection to a Unix socket. It is closed when the last reference goes.
final class UnixConnection: Sendable {
    struct Failure: Error { var number: Int32 }

    private let descriptor: Int32

    /// - Throws: `EAGAIN` while the server's backlog is full.
    init(path: String) throws(Failure) {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let bytes = Array(path.utf8)
        guard !bytes.isEmpty, bytes.count < MemoryLayout.size(ofValue: address.sun_path) else {
            throw Failure(number: ENAMETOOLONG)
        }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        let socket = StreamSocket.open(family: AF_UNIX)
        guard socket >= 0 else { throw Failure(number: errno) }
        _ = fcntl(socket, F_SETFL, O_NONBLOCK)
        let status = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(socket, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        guard status == 0 else {
            let number = errno
            close(socket)
            throw Failure(number: number)
        }
        descriptor = socket
    }

    deinit { close(descriptor) }

    /// Returns the number of bytes that were sent, or nil if the call would block.
    func send(_ bytes: ArraySlice<UInt8>) throws(Failure) -> Int? {
        try Self.checked(bytes.withUnsafeBytes { StreamSocket.send(descriptor, $0.baseAddress, count: $0.count) })
    }

    /// Returns the number of bytes that were read, 0 at the end, or nil if the call would block.
    func receive(into buffer: inout [UInt8]) throws(Failure) -> Int? {
        try Self.checked(read(descriptor, &buffer, buffer.count))
    }

    /// Waits on a thread of its own until the connection is readable, or writable if `orWritable` is set. It may return early.
    /// Cancelling the task shuts the connection down, which ends the wait.
    func wait(orWritable: Bool, limit: Duration?) async throws(Failure) {
        let events = Int16(POLLIN | (orWritable ? POLLOUT : 0))
        let milliseconds = limit.map { Int32(min(max($0 / .milliseconds(1), 0), 1e9)) + 1 } ?? -1
        let status = await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<Int32, Never>) in
                let status = PlainThread.start {
                    var entry = pollfd(fd: self.descriptor, events: events, revents: 0)
                    poll(&entry, 1, milliseconds)
                    continuation.resume(returning: 0)
                }
                if status != 0 { continuation.resume(returning: status) }
            }
        } onCancel: {
            shutdown(descriptor, Int32(SHUT_RDWR))
        }
        guard status == 0 else { throw Failure(number: status) }
    }

    private static func checked(_ count: Int) throws(Failure) -> Int? {
        guard count < 0 else { return count }
        guard errno == EAGAIN || errno == EINTR else { throw Failure(number: errno) }
        return nil
    }
}
