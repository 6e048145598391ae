// SPDX-License-Identifier: Apache-2.0
internal import Glibc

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
}
