// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console

/// Through an SSH context, the login link names a port on the node's loopback address.
struct UIForward {
    private let destination: SSHDestination
    private let forward: String

    /// Nil for any other target.
    init?(link: String, _ global: GlobalOptions) throws {
        guard case .context(let context) = try Target.chosen(socket: global.socket, context: global.context, .current),
            let text = context.sshDestination, let host = link.split(separator: "/").dropFirst().first,
            link.hasPrefix("http://"),
            let port = host.split(separator: ":").last.flatMap({ UInt16($0) })
        else { return nil }
        // The link belongs to the node that has answered, which the context has just saved.
        destination = try SSHDestination(text)
        forward = "127.0.0.1:\(port):127.0.0.1:\(port)"
    }

    /// On a terminal, forwards the port until Ctrl-C. A script gets the command that does so.
    func run(_ output: Output, open: () -> Void) async throws {
        guard output.terminal.isOutputTTY, !output.format.isForPrograms else {
            return output.terminal.note("the link works while this runs: ssh -N -L \(forward) \(destination.typed)")
        }
        let session: SSHSession = try await SSHSession.forwarding(forward, destination)
        output.note("forwarding the web UI from \(destination); press Ctrl-C to stop")
        open()
        // The session reports nothing more, so this ends only with the connection.
        _ = try await output.terminal.untilInterrupted { try await session.next(within: .seconds(365 * 86_400)) }
    }
}
