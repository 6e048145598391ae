// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// A stream socket for async code without an event loop. It waits on a thread of its own, and is closed with its last
/// reference. Cancelling a task that waits for it shuts it down.
package final class ConnectedSocket: Sendable {
    /// It stays in blocking mode, so that other code can use it.
    package let descriptor: Int32

    /// Takes over a connected or listening socket.
    package init(descriptor: Int32) { self.descriptor = descriptor }

    package static func connect(to path: String) throws(ProgramFault) -> ConnectedSocket {
        try open(path) { socket, address, length in
            // The queue of a hung server fills up, and a blocking call would then wait forever.
            var limit = timeval(tv_sec: 2, tv_usec: 0)
            setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            guard Glibc.connect(socket, address, length) == 0 else { return -1 }
            limit = timeval()
            return setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
    }

    /// The process that listens at the other end, as the kernel reports it.
    package var server: ProcessIdentity? { ProcessIdentity(pid: hm_peer_pid(descriptor)) }

    /// Sends a request, and returns whether a reply begins within two seconds. The socket is then shut down.
    package func answers(_ request: String) async -> Bool {
        let timer = Task {
            try? await Timeout.sleep(for: .seconds(2))
            shutDown()
        }
        defer { timer.cancel() }
        guard (try? await write(Array(request.utf8))) != nil else { return false }
        return await read(bytesMax: 16 << 10) != nil
    }

    /// Creates a Unix socket, whose connections `accept` returns.
    package static func listen(at path: String) throws(ProgramFault) -> ConnectedSocket {
        try open(path) { bind($0, $1, $2) == 0 ? Glibc.listen($0, 8) : -1 }
    }

    deinit { close(descriptor) }

    /// Nil once the socket is shut down.
    package func accept() async -> ConnectedSocket? {
        await wait(for: POLLIN)
        let accepted = Glibc.accept(descriptor, nil, nil)
        guard accepted >= 0 else { return nil }
        _ = fcntl(accepted, F_SETFD, FD_CLOEXEC)
        return ConnectedSocket(descriptor: accepted)
    }

    /// Nil at the end of the stream, and after an error.
    package func read(bytesMax: Int = 128 << 10) async -> [UInt8]? {
        while true {
            var isWaiting = false
            let bytes = [UInt8](unsafeUninitializedCapacity: bytesMax) { buffer, count in
                let received = recv(descriptor, buffer.baseAddress, bytesMax, Int32(MSG_DONTWAIT))
                isWaiting = received < 0 && (errno == EAGAIN || errno == EINTR)
                count = max(0, received)
            }
            // A copy frees the unused capacity, because short messages may wait in a queue.
            guard isWaiting else { return bytes.isEmpty ? nil : bytes.withUnsafeBytes { Array($0) } }
            await wait(for: POLLIN)
        }
    }

    /// Reads the head of an HTTP message, and no byte after it. Nil if it is incomplete or longer than 16 KiB.
    package func readHead() async -> String? {
        var head: [UInt8] = []
        while head.suffix(4) != [13, 10, 13, 10] {
            guard head.count < 16 << 10, let byte = await read(bytesMax: 1) else { return nil }
            head += byte
        }
        return String(decoding: head, as: UTF8.self)
    }

    package func write(_ bytes: [UInt8]) async throws(ProgramFault) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let sent = rest.withUnsafeBytes {
                send(descriptor, $0.baseAddress, $0.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL))
            }
            guard sent >= 0 || errno == EAGAIN || errno == EINTR else { throw ProgramFault(number: errno) }
            rest = rest.dropFirst(max(0, sent))
            if sent < 0 { await wait(for: POLLOUT) }
        }
    }

    /// Blocks until the peer has taken the bytes or is gone.
    package func writeBlocking(_ bytes: [UInt8]) { _ = send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL)) }

    /// Ends both directions, and every wait.
    package func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }

    private func wait(for events: Int32) async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                let status = PlainThread.start {
                    var entry = pollfd(fd: self.descriptor, events: Int16(events), revents: 0)
                    while poll(&entry, 1, -1) < 0, errno == EINTR {}
                    continuation.resume()
                }
                guard status != 0 else { return }
                shutDown()
                continuation.resume()
            }
        } onCancel: {
            shutDown()
        }
    }

    private static func open(_ path: String, _ call: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32)
        throws(ProgramFault) -> ConnectedSocket
    {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        guard path.utf8.count < MemoryLayout.size(ofValue: address.sun_path) else {
            throw ProgramFault(number: ENAMETOOLONG)
        }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw ProgramFault(number: errno) }
        let opened = ConnectedSocket(descriptor: descriptor)
        let status = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                call(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        guard status == 0 else { throw ProgramFault(number: errno) }
        return opened
    }
}
