// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs
internal import Synchronization

/// A socket of this process that is connected to the daemon's socket on another machine.
final class SSHTunnel: Sendable {
    /// Prefers the relay, which can run with sudo and needs no forwarding in sshd.
    private static let script: String = #"""
        if [ -n "$program" ]; then
            sudo=
            if [ ! -w "$socket" ] && [ "$(id -u)" != 0 ] && sudo -n "$program" --version >/dev/null 2>&1; then
                sudo='sudo -n'
            fi
            $sudo "$program" ssh-relay "$socket" 2>/dev/null && exit
        fi
        [ -e "$socket" ] || { [ -d "${socket%/*}" ] && [ ! -x "${socket%/*}" ]; } ||
            fail 3 "the daemon is not running: socket $socket does not exist" \
                "start Hivemind there, install it with \`hivemind node add\`, or name its socket: ssh://user@host/PATH"
        [ -w "$socket" ] || fail 5 "permission denied on the daemon's socket $socket" "log in as root"
        say "forward $socket"
        """#

    /// `O_PATH`, which glibc's headers show only to GNU sources.
    private static let pathOnly: Int32 = 0o10000000

    let remoteSocket: String
    let transport: SocketTransport
    private let session: SSHSession
    /// Keeps the socket reachable after its file is deleted, so nothing stays behind however this process ends.
    private let handle: Int32
    private let isStopped: Atomic<Bool> = Atomic(false)

    private init(_ session: SSHSession, local: String, remote: String) throws {
        let descriptor: Int32 = Glibc.open(local, Self.pathOnly | O_CLOEXEC)
        guard descriptor >= 0 else { throw SSHSession.systemError("open \(local)") }
        self.session = session
        handle = descriptor
        remoteSocket = remote
        transport = SocketTransport(socket: "/proc/self/fd/\(descriptor)")
    }

    deinit { close(handle) }

    var isOpen: Bool { !isStopped.load(ordering: .acquiring) && !session.hasEnded }

    static func open(_ destination: SSHDestination, connectSeconds: Int) async throws -> SSHTunnel {
        let session: SSHSession = try await SSHSession(destination, script: script, connectSeconds: connectSeconds)
        let greeting: String = try await session.next()
        let remote: String = String(greeting.drop { $0 != " " }.dropFirst())
        let directory: String = try privateDirectory()
        let local: String = directory + "/socket"
        defer {
            unlink(local)
            rmdir(directory)
        }
        guard greeting.hasPrefix("relay ") else {
            let forward: SSHSession = try await SSHSession.forwarding("\(local):\(remote)", destination)
            return try SSHTunnel(forward, local: local, remote: remote)
        }
        let listener: Int32 = UnixSocket.listening(at: local)
        guard listener >= 0 else { throw SSHSession.systemError("listen on \(local)") }
        do {
            let tunnel: SSHTunnel = try SSHTunnel(session, local: local, remote: remote)
            errno = PlainThread.start { tunnel.serve(listener) }
            guard errno == 0 else { throw SSHSession.systemError("start a thread") }
            return tunnel
        } catch {
            close(listener)
            throw error
        }
    }

    private func serve(_ listener: Int32) {
        var multiplexer: Multiplexer = Multiplexer(
            .client(listener: listener), input: session.stream, output: session.stream)
        multiplexer.run()
        isStopped.store(true, ordering: .releasing)
        close(listener)
    }

    private static func privateDirectory() throws -> String {
        // A socket's path is short, and `ssh -L` splits its argument at colons.
        let own: String = Client.processEnvironment("TMPDIR") ?? ""
        let parent: String = own.hasPrefix("/") && own.utf8.count < 70 && !own.contains(":") ? own : "/tmp"
        var template: [CChar] = Array("\(parent)/hivemind-ssh-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw SSHSession.systemError("create a directory in \(parent)") }
        return String(utf8: template.dropLast().map { UInt8(truncatingIfNeeded: $0) })
    }
}

extension SSHSession {
    /// Returns when `ssh -L` listens. It stops when the session is released or this process ends.
    package static func forwarding(_ forward: String, _ destination: SSHDestination) async throws -> SSHSession {
        let session: SSHSession = try await SSHSession(destination, script: "say ready; read -r _", forward: forward)
        _ = try await session.next()
        return session
    }
}
