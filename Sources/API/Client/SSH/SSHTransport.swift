// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// HTTP to the daemon's socket on another machine. All transports to one destination share one SSH connection.
package struct SSHTransport: Transport {
    private typealias Bytes = AsyncThrowingStream<[UInt8], any Error>

    private let destination: SSHDestination
    private let connectSeconds: Int

    package init(_ destination: SSHDestination, connectSeconds: Int = 20) {
        (self.destination, self.connectSeconds) = (destination, connectSeconds)
    }

    package func send(_ request: APIRequest) async throws -> APIReply {
        let tunnel: SSHTunnel = try await openTunnel()
        let reply: APIReply
        do { reply = try await tunnel.transport.send(request) } catch { throw explained(error, tunnel) }
        if let error = relayError(reply, tunnel) { throw error }
        return reply
    }

    package func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        let reader: Reader = Reader(transport: self) { $0.lines(request) }
        return Bytes { try await reader.next() }
    }

    package func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        let reader: Reader = Reader(transport: self) { $0.pieces(request) }
        return Bytes { try await reader.next() }
    }

    private func openTunnel() async throws -> SSHTunnel {
        try await Tunnels.shared.tunnel(to: destination, connectSeconds: connectSeconds)
    }

    private func relayError(_ reply: APIReply, _ tunnel: SSHTunnel) -> CLIError? {
        guard reply.status == 502, let number = reply.headers[Multiplexer.errorHeader].flatMap({ Int32($0) }) else {
            return nil
        }
        if number == EACCES || number == EPERM {
            return CLIError(
                .permission, "\(destination): permission denied on the daemon's socket \(tunnel.remoteSocket)",
                hint: "log in as root, or allow this user to run `hivemind` with sudo without a password")
        }
        let state: String = number == ENOENT || number == ECONNREFUSED ? "is not running" : "is not reachable"
        return CLIError(
            .connection,
            "\(destination): the daemon \(state): \(tunnel.remoteSocket): \(errorText(number))",
            hint: "start it there with `systemctl start hivemind`, or name its socket: ssh://user@host/PATH")
    }

    /// The socket's own errors would describe a daemon of this machine.
    private func explained(_ error: any Error, _ tunnel: SSHTunnel) -> any Error {
        if let refused = error as? RefusedReply { return relayError(refused.reply, tunnel) ?? error }
        guard var failure = error as? CLIError, failure.exit == .connection else { return error }
        failure.message = "\(destination): " + (failure.isAnswerLost ? failure.message : "lost the SSH connection")
        if !failure.isAnswerLost { failure.hint = "check that `ssh \(destination.typed)` works, then try again" }
        return failure
    }

    /// Opens the tunnel when the first element is read.
    private actor Reader {
        private let transport: SSHTransport
        private let open: @Sendable (SocketTransport) -> Bytes
        private var source: (tunnel: SSHTunnel, bytes: Bytes)?

        init(transport: SSHTransport, open: @escaping @Sendable (SocketTransport) -> Bytes) {
            self.transport = transport
            self.open = open
        }

        func next() async throws -> [UInt8]? {
            if source == nil {
                let tunnel: SSHTunnel = try await transport.openTunnel()
                source = (tunnel, open(tunnel.transport))
            }
            guard let source else { return nil }
            do {
                // The stream keeps the position, not its iterator.
                for try await element in source.bytes { return element }
                return nil
            } catch {
                throw transport.explained(error, source.tunnel)
            }
        }
    }
}

/// The open tunnels of this process. One that has ended is replaced at the next request.
private actor Tunnels {
    static let shared: Tunnels = Tunnels()

    private var tunnels: [SSHDestination: SSHTunnel] = [:]
    private var opening: Set<SSHDestination> = []
    private var failures: [SSHDestination: CLIError] = [:]

    func tunnel(to destination: SSHDestination, connectSeconds: Int) async throws -> SSHTunnel {
        let waits: Bool = opening.contains(destination)
        while opening.contains(destination) { try await Task.sleep(for: .milliseconds(5)) }
        if let tunnel = tunnels[destination], tunnel.isOpen { return tunnel }
        // Concurrent requests share one failed login. Servers lock out a client that fails often.
        if waits, let failure = failures[destination] { throw failure }
        opening.insert(destination)
        defer { opening.remove(destination) }
        do {
            let tunnel: SSHTunnel = try await SSHTunnel.open(destination, connectSeconds: connectSeconds)
            tunnels[destination] = tunnel
            failures[destination] = nil
            return tunnel
        } catch {
            failures[destination] = error as? CLIError
            throw error
        }
    }
}
