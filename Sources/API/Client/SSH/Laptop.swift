// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// The user's computer, while the launcher runs this program on a node. Each request is a connection to the launcher,
/// which `ssh` forwards. All calls block. `packaging/launcher` has the other side.
package final class Laptop: Sendable {
    package struct Request: Encodable, Sendable {
        package var action: String
        package var words: [String]
    }

    package static let verb: String = "launcher"
    /// The laptop's paths start with this. Nothing can be created there, so no command can mistake a file of the node
    /// for one of the laptop. Output loses this text, so it is random.
    package static let root: String = "/proc/laptop-\(UInt64.random(in: 0 ... .max))"
    private static let connected: Mutex<Laptop?> = Mutex(nil)
    package static var current: Laptop? { connected.withLock { $0 } }

    /// This node, as the launcher has dialled it.
    package let destination: SSHDestination
    private let socket: String
    private let token: String

    package init(socket: String, token: String, destination: SSHDestination) {
        (self.socket, self.token, self.destination) = (socket, token, destination)
    }

    package func makeCurrent() { Self.connected.withLock { $0 = self } }

    /// The path as the user knows it.
    package static func shown(_ path: String) -> String { String(path.trimmingPrefix(root)) }

    /// Output with its paths as the user knows them. `replacing` alone would need 0.2 s for each megabyte.
    package static func withoutRoot(_ bytes: [UInt8]) -> [UInt8] {
        let mark: [UInt8] = Array(root.utf8)
        let hasPath: Bool = bytes.indices.contains { bytes[$0] == mark[0] && bytes[$0...].starts(with: mark) }
        return hasPath ? bytes.replacing(mark, with: [UInt8]()) : bytes
    }

    package func ask<Answer: Decodable>(_ action: String, _ words: [String]) throws(CLIError) -> Answer {
        let connection: Int32 = try open(action, words)
        defer { close(connection) }
        return try Self.answer(on: connection)
    }

    /// - Returns: the connection, on which the answer and then the data of the action follow.
    package func open(_ action: String, _ words: [String]) throws(CLIError) -> Int32 {
        let connection: Int32 = UnixSocket.connected(to: socket)
        guard connection >= 0, let json: Data = try? JSON.encodeExact(Request(action: action, words: words)) else {
            throw Self.lost
        }
        UnixSocket.removeTimeout(of: connection)
        let text: String = "\(token)\n\(String(utf8: json))\n"
        guard writeAll(Array(text.utf8), to: connection) else { throw Self.lost }
        return connection
    }

    package static func answer<Answer: Decodable>(on connection: Int32) throws(CLIError) -> Answer {
        guard let (kind, bytes) = frame(on: connection) else { throw lost }
        guard kind == 0 else { throw CLIError(.general, String(utf8: bytes).printable) }
        do { return try JSON.decodeExact(Answer.self, from: Data(bytes)) } catch {
            throw CLIError(.general, "cannot read the launcher's answer", hint: "use the launcher of this release")
        }
    }

    /// A byte for its kind, four for its length, and the content. Kind 0 is JSON, 1 is output and 2 is an error.
    package static func frame(on connection: Int32) -> (kind: UInt8, bytes: [UInt8])? {
        func next(_ count: Int) -> [UInt8]? {
            var (bytes, done): ([UInt8], Int) = ([UInt8](repeating: 0, count: count), 0)
            while done < count {
                let got: Int = bytes.withUnsafeMutableBytes {
                    read(connection, $0.baseAddress?.advanced(by: done), count - done)
                }
                guard got > 0 || got < 0 && errno == EINTR else { return nil }
                done += max(0, got)
            }
            return bytes
        }
        guard let head: [UInt8] = next(5) else { return nil }
        return next(head.dropFirst().reduce(0) { $0 << 8 | Int($1) }).map { (head[0], $0) }
    }

    /// The command that runs the laptop's `ssh`, which has the user's keys and settings.
    /// - Parameter mode: `settings`, `shell`, or the argument of `ssh -L`.
    func sshCommand(to target: SSHDestination, mode: String) -> [String] {
        if target == destination, mode == "shell" { return ["sh"] }
        return [ThisProcess.executablePath ?? "hivemind", Self.verb, socket, token, target.description, mode]
    }

    /// Performs that command with this process's input and output.
    /// - Returns: the exit code of `ssh`.
    package func relaySSH(mode: String) throws(CLIError) -> Int32 {
        let connection: Int32 = try open("ssh", [destination.description, mode])
        _ = PlainThread.start { SSHRelay.copy(STDIN_FILENO, to: connection) }
        while let (kind, bytes) = Self.frame(on: connection) {
            guard kind != 0 else { return Int32(String(utf8: bytes)) ?? 255 }
            _ = writeAll(bytes, to: Int32(kind))
        }
        return 255
    }

    private static let lost: CLIError = CLIError(.connection, "lost the connection to the launcher", hint: "try again")
}
