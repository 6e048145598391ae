// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Console
internal import Glibc
package import Model
internal import Programs

/// Takes TCP connections on this machine.
package final class PortListener: Sendable {
    package let port: UInt16
    private let socket: Int32

    /// - Parameters:
    ///   - port: 0 for one that is free.
    ///   - remote: where its connections lead.
    package init(_ address: IPv4Address, _ port: UInt16, to remote: UInt16) throws(CLIError) {
        if let laptop: Laptop = Laptop.current {
            (self.port, socket) = (try laptop.ask("listen", ["\(address)", "\(port)"]), -1)
            return
        }
        let socket = StreamSocket.open(family: AF_INET)
        var one: Int32 = 1
        setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &one, 4)
        var own = sockaddr_in()
        own.sin_family = sa_family_t(AF_INET)
        own.sin_port = port.bigEndian
        own.sin_addr.s_addr = address.value.bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = withUnsafeMutablePointer(to: &own) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(socket, $0, length) == 0 && listen(socket, 64) == 0 ? getsockname(socket, $0, &length) : -1
            }
        }
        guard status == 0 else {
            let number = errno
            close(socket)
            throw CLIError(
                number == EADDRINUSE ? .conflict : .general,
                "cannot listen on \(address):\(port): \(errorText(number))",
                hint: "choose another local port, such as \(port == .max ? 1024 : port + 1):\(remote)")
        }
        self.socket = socket
        self.port = UInt16(bigEndian: own.sin_port)
    }

    deinit { close(socket) }

    /// The next connection, waited for; nil when there can be none any more.
    package func next() async -> ForwardedConnection? {
        // The launcher answers this request when a connection arrives, and then relays it.
        let waiting: Int32? = try? Laptop.current?.open("accept", ["\(port)"])
        let socket: Int32 = waiting ?? socket
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let status = PlainThread.start {
                    guard waiting == nil else {
                        let relayed: ForwardedConnection = ForwardedConnection(socket)
                        return continuation.resume(returning: Laptop.frame(on: socket) == nil ? nil : relayed)
                    }
                    var connection: Int32
                    repeat {
                        connection = accept(socket, nil, nil)
                    } while connection < 0 && (errno == EINTR || errno == ECONNABORTED)
                    continuation.resume(returning: connection < 0 ? nil : ForwardedConnection(connection))
                }
                if status != 0 { continuation.resume(returning: nil) }
            }
        } onCancel: {
            // Wakes the thread that waits.
            shutdown(socket, Int32(SHUT_RDWR))
        }
    }
}

/// A connection of this machine that goes on in a container.
package final class ForwardedConnection: Sendable {
    private let socket: Int32

    package init(_ socket: Int32) {
        self.socket = socket
        var one: Int32 = 1
        setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &one, 4)
    }

    deinit { close(socket) }

    package func next() async -> [UInt8] { await StandardInput.next(of: socket) }

    package func write(_ bytes: [UInt8]) throws {
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes {
                StreamSocket.send(socket, $0.baseAddress.map { $0 + done }, count: $0.count - done)
            }
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw CancellationError() }
            done += count
        }
    }

    /// Wakes whoever waits for its input, too.
    package func end() { shutdown(socket, Int32(SHUT_RDWR)) }
}
