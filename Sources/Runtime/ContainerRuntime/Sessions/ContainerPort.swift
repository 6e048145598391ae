// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model

/// A connection to a port of a container, made inside of its network: also to what listens on its 127.0.0.1 only.
enum ContainerPort {
    /// - Throws: `startFailed` when nothing takes it.
    static func connect(to port: UInt16, of pid: pid_t, at address: IPv4Address?) async throws -> PipeSession {
        let socket = try await NetworkThread.run(inNetworkOf: pid) { () throws(RuntimeError) in
            try open(port, at: address)
        }
        return PipeSession(PipeSession.Ends(input: socket, output: socket, isSocket: true), PipeSession.Peer())
    }

    private static func open(_ port: UInt16, at address: IPv4Address?) throws(RuntimeError) -> Int32 {
        var failure: Int32 = ECONNREFUSED
        let own = IPv4Address("127.0.0.1")
        for host in [own, address].compactMap({ $0 }) {
            let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
            guard socket >= 0 else { throw TaskFiles.failure("create", "a socket") }
            var limit = timeval(tv_sec: 5, tv_usec: 0)
            setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            var one: Int32 = 1
            setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &one, 4)
            var peer = sockaddr_in()
            peer.sin_family = sa_family_t(AF_INET)
            peer.sin_port = port.bigEndian
            peer.sin_addr.s_addr = host.value.bigEndian
            let status = withUnsafePointer(to: &peer) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    Glibc.connect(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
            if status == 0 { return socket }
            failure = errno
            close(socket)
        }
        throw RuntimeError(
            .startFailed, "cannot connect to port \(port) of the container: \(String(cString: strerror(failure)))",
            hint: "specify a TCP port that the container listens on")
    }
}
