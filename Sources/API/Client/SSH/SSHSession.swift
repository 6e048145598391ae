// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import Programs
internal import Synchronization

/// A shell script that runs on another machine, through the system's `ssh`. It has one caller at a time.
///
/// The script reports with `say TEXT` and gives up with `fail CODE MESSAGE HINT`. `$socket` is the daemon's socket and `$program`
/// the path of `hivemind`, or empty. Send it input only after it has reported something: until then the shell may read ahead.
package final class SSHSession: Sendable {
    static let marker: String = "hivemind-ssh: "

    /// Options on the command line override the user's configuration.
    private static let options: [String] = [
        "BatchMode=yes", "StrictHostKeyChecking=yes", "ServerAliveInterval=10",
        "ServerAliveCountMax=3", "LogLevel=ERROR", "RemoteCommand=none", "PermitLocalCommand=no",
    ]

    package static let functions: String = #"""
        PATH=$PATH:/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin
        say() { printf '\nhivemind-ssh: %s\n' "$*"; }
        fail() { printf 'error: %s\nhint: %s\n' "$2" "$3" >&2; exit "$1"; }
        value() {
            sed -n "s/^ *$2 *//p" "$1" 2>/dev/null | tail -n 1 | sed "s/ #.*//; s/ *\$//; s/^[\"']//; s/[\"']\$//"
        }
        setting() { # VARIABLE KEY DEFAULT
            found=$(value /etc/default/hivemind "$1=")
            file=$(value /etc/default/hivemind HIVEMIND_CONFIG=)
            [ -n "$found" ] || found=$(value "${file:-/etc/hivemind/daemon.yaml}" "$2:")
            printf '%s\n' "${found:-$3}"
        }
        program=$(command -v hivemind)

        """#

    package let destination: SSHDestination
    /// The script's standard input and output. It does not block.
    let stream: Int32
    private let errors: Int32
    private let pid: Int32
    private let status: Mutex<Int32?> = Mutex(nil)
    private let errorOutput: Mutex<[UInt8]> = Mutex([])

    /// - Parameter forward: the argument of `ssh -L`.
    package init(_ destination: SSHDestination, script: String, forward: String? = nil, connectSeconds: Int = 20)
        async throws
    {
        var (data, text): ([Int32], [Int32]) = ([-1, -1], [-1, -1])
        defer { for end in data + text where end >= 0 { close(end) } }
        guard StreamSocket.openPair(&data), StreamSocket.openPair(&text) else { throw Self.systemError("start ssh") }
        // A shared connection would keep the forward after this session.
        let forwarding: [String] =
            forward.map { ["-o", "ExitOnForwardFailure=yes", "-o", "ControlPath=none", "-L", $0] }
            ?? ["-o", "ClearAllForwardings=yes"]
        let settings: [String] = Self.options.flatMap { ["-o", $0] }
        // In a session of its own, `ssh` survives the Ctrl-C that a command handles. It exits when its input ends.
        let command: [String] =
            Laptop.current?.sshCommand(to: destination, mode: forward ?? "shell")
            ?? ["ssh", "-T", "-o", "ConnectTimeout=\(connectSeconds)"] + settings + forwarding + destination.arguments
            + ["sh"]
        let start: ProgramStart = ProgramStart(
            command[0], Array(command.dropFirst()), environment: nil,
            files: [0: .open(data[1]), 1: .open(data[1]), 2: .open(text[1])], company: .session)
        do { pid = try start.begin() } catch {
            throw CLIError(.general, "cannot run `ssh`: \(error)", hint: "install OpenSSH: apt install openssh-client")
        }
        self.destination = destination
        (stream, errors) = (data[0], text[0])
        for end in [data[0], text[0]] { _ = fcntl(end, F_SETFL, O_NONBLOCK) }
        close(data[1])
        close(text[1])
        (data, text) = ([], [])
        let socket: String =
            destination.socket?.singleQuoted
            ?? "${HIVEMIND_SOCKET:-$(setting HIVEMIND_SOCKET socket \(Target.defaultSocket))}"
        // The script goes through standard input, because the login shell may have other rules for quotes.
        try await send(Array("{\n\(Self.functions)socket=\(socket)\n\(script)\nexit\n}\n".utf8)[...])
    }

    deinit {
        if !hasEnded {
            kill(pid, SIGTERM)
            _ = ProgramStart.wait(for: pid)
        }
        close(stream)
        close(errors)
    }

    package var hasEnded: Bool {
        status.withLock { (status: inout Int32?) -> Bool in
            var raw: Int32 = 0
            guard status == nil, case let found = waitpid(pid, &raw, WNOHANG), found != 0 else { return status != nil }
            status = found == pid ? ProgramStart.code(of: raw) : 255
            return true
        }
    }

    /// The next text that the script reports. Other output, such as that of a login script, is skipped.
    package func next(within limit: Duration = .seconds(60)) async throws -> String {
        let deadline: ContinuousClock.Instant = .now + limit
        var line: [UInt8] = []
        while true {
            // One byte at a time: what follows the line may be for another reader.
            var byte: UInt8 = 0
            let count: Int = read(stream, &byte, 1)
            if count < 0, errno == EAGAIN || errno == EINTR {
                try await pause(until: deadline)
            } else if count <= 0 {
                throw try await failure()
            } else if byte != UInt8(ascii: "\n") {
                if line.count < 4096 { line.append(byte) }
            } else if line.starts(with: Self.marker.utf8) {
                return String(utf8: line.dropFirst(Self.marker.utf8.count))
            } else {
                line = []
                if ContinuousClock.now > deadline { throw timeout }
            }
        }
    }

    package func send(_ bytes: ArraySlice<UInt8>) async throws {
        var rest: ArraySlice<UInt8> = bytes
        var deadline: ContinuousClock.Instant = .now + .seconds(120)
        while !rest.isEmpty {
            let count: Int = rest.withUnsafeBytes { StreamSocket.send(stream, $0.baseAddress, count: $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
                deadline = .now + .seconds(120)
            } else if errno == EAGAIN || errno == EINTR {
                try await pause(until: deadline)
            } else {
                throw try await failure()
            }
        }
    }

    /// The script's input and output for another reader and writer, which block. Call `finish` when they are done.
    package func handOver() -> Int32 {
        _ = fcntl(stream, F_SETFL, 0)
        return stream
    }

    /// Waits until the script has ended successfully.
    /// - Returns: the rest of its output.
    @discardableResult
    package func finish(within limit: Duration = .seconds(600)) async throws -> String {
        _ = fcntl(stream, F_SETFL, O_NONBLOCK)
        let deadline: ContinuousClock.Instant = .now + limit
        var (output, buffer): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: 1 << 16))
        while case let count = read(stream, &buffer, buffer.count), count != 0, output.count < 64 << 20 {
            if count > 0 {
                output += buffer[..<count]
            } else {
                guard errno == EAGAIN || errno == EINTR else { break }
                try await pause(until: deadline)
            }
        }
        let error: CLIError = try await failure()
        guard status.withLock({ $0 }) == 0 else { throw error }
        return String(utf8: output)
    }

    private func failure() async throws -> CLIError {
        let deadline: ContinuousClock.Instant = .now + .seconds(30)
        while !hasEnded { try await pause(until: deadline) }
        readErrors()
        let output: String = String(utf8: errorOutput.withLock { $0 })
        return SSHFailure.error(status: status.withLock { $0 } ?? 255, output: output, destination)
    }

    private func pause(until deadline: ContinuousClock.Instant) async throws {
        readErrors()
        guard ContinuousClock.now < deadline else { throw timeout }
        try await Task.sleep(for: .milliseconds(3))
    }

    private func readErrors() {
        var buffer: [UInt8] = [UInt8](repeating: 0, count: 4096)
        while case let count = read(errors, &buffer, 4096), count > 0 {
            let piece: [UInt8] = Array(buffer[..<count])
            errorOutput.withLock { $0 = Array(($0 + piece).suffix(8192)) }
        }
    }

    private var timeout: CLIError {
        CLIError(.timeout, "timed out waiting for \(destination)", hint: "check that `ssh \(destination.typed)` works")
    }

    /// Uses `errno`.
    static func systemError(_ action: String) -> CLIError {
        CLIError(
            .general, "cannot \(action): \(errorText(errno))",
            hint: "check TMPDIR and the limits of this shell: ulimit -a")
    }
}
