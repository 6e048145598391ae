// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// The end of a tunnel on the daemon's machine: `hivemind ssh-relay SOCKET`. Only the CLI runs it, so the help does not list it.
package enum SSHRelay {
    package static let verb: String = "ssh-relay"

    /// Returns when standard input ends.
    package static func run(socket: String) {
        signal(SIGPIPE, SIG_IGN)
        let greeting: String = "\n\(SSHSession.marker)relay \(socket)\n"
        guard write(STDOUT_FILENO, greeting, greeting.utf8.count) > 0 else { return }
        for descriptor in [STDIN_FILENO, STDOUT_FILENO] { _ = fcntl(descriptor, F_SETFL, O_NONBLOCK) }
        var multiplexer: Multiplexer = Multiplexer(.relay(socket: socket), input: STDIN_FILENO, output: STDOUT_FILENO)
        multiplexer.run()
    }

    /// `hivemind dial-stdio SOCKET` does for `docker -H ssh://NODE` what `docker system dial-stdio` does.
    package static let dockerVerb: String = "dial-stdio"

    /// - Returns: the exit code.
    package static func dial(socket path: String) -> Int32 {
        let socket: Int32 = UnixSocket.connected(to: path)
        guard socket >= 0 else {
            let text: String =
                "error: cannot connect to the Docker socket \(path): \(errorText(-socket))\n"
            _ = writeAll(Array(text.utf8), to: STDERR_FILENO)
            return CLIExitStatus.connection.rawValue
        }
        UnixSocket.removeTimeout(of: socket)
        _ = PlainThread.start { copy(STDIN_FILENO, to: socket) }
        copy(socket, to: STDOUT_FILENO)
        return 0
    }

    static func copy(_ source: Int32, to target: Int32) {
        var buffer: [UInt8] = [UInt8](repeating: 0, count: 1 << 16)
        while case let count = read(source, &buffer, 1 << 16), count > 0, writeAll(Array(buffer[..<count]), to: target)
        {}
        shutdown(target, Int32(SHUT_WR))
    }
}
