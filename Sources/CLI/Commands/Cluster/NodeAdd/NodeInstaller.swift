// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Console
internal import Glibc

/// Installs Hivemind on another machine, if needed, and starts its daemon.
///
/// The machine undoes both unless `start` succeeds. It needs no message for that, so a lost connection or a killed CLI is enough.
struct NodeInstaller: Sendable {
    private let session: SSHSession
    private let installs: Bool

    /// Uploads the files to a temporary directory, and checks that they suit the machine.
    /// - Parameter source: nil if Hivemind is installed.
    init(_ destination: SSHDestination, source: InstallSource?, name: String?) async throws {
        let body: String = (SSHSession.functions + InstallScript.text).singleQuoted
        let values: String = "\"$socket\" \"$data\" \"$program\" \(source?.kind ?? "none") \((name ?? "").singleQuoted)"
        let command: String = "$sudo sh -c \(body) sh \(values)"
        installs = source != nil
        session = try await SSHSession(destination, script: MachineFacts.prelude + command)
        for file in source?.files ?? [] { try await upload(file) }
        _ = try await reply()
        try await say("end")
        _ = try await reply(within: .seconds(600))
    }

    /// Installs the files and starts the daemon. Both are undone if `check`, which can call the daemon, fails.
    /// - Returns: a warning if the daemon runs without a service.
    func start(check: () async throws -> Void) async throws -> String? {
        try await say("start")
        let isService: Bool = try await reply(within: .seconds(1800)) == "service"
        do { try await check() } catch var error as CLIError {
            if await undo() {
                error.message += installs ? "\nthe installation was undone" : "\nthe daemon was stopped again"
            }
            throw error
        }
        // From here on the machine may become a member, which must not lose its programs.
        try await say("keep")
        _ = try await reply()
        guard !isService else { return nil }
        return "warning: \(session.destination) has no systemd service for Hivemind, so the daemon will not start at "
            + "boot; it runs in the background and logs to /var/log/hivemind.log"
    }

    /// Returns false if the machine did not confirm it.
    func undo() async -> Bool {
        try? await say("undo")
        return (try? await session.next(within: .seconds(180))) == "undone"
    }

    /// A script that fails reports `undone` and exits, and the session then throws its error.
    private func reply(within limit: Duration = .seconds(180)) async throws -> String {
        let text: String = try await session.next(within: limit)
        return text == "undone" ? try await session.next() : text
    }

    private func say(_ line: String) async throws { try await session.send(Array("\(line)\n".utf8)[...]) }

    private func upload(_ file: InstallSource.File) async throws {
        func unreadable() -> CLIError {
            CLIError(
                .general, "cannot read `\(file.local)`: \(errorText(errno))", hint: "check the file")
        }
        let descriptor: Int32 = open(file.local, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw unreadable() }
        defer { close(descriptor) }
        var left: Int = Int(lseek(descriptor, 0, SEEK_END))
        lseek(descriptor, 0, SEEK_SET)
        _ = try await reply()
        try await say("\(file.remote) \(left) \(access(file.local, X_OK) == 0 ? 755 : 644)")
        var buffer: [UInt8] = [UInt8](repeating: 0, count: 1 << 20)
        while left > 0 {
            let count: Int = read(descriptor, &buffer, min(left, 1 << 20))
            guard count > 0 else { throw unreadable() }
            try await session.send(buffer[..<count])
            left -= count
        }
    }
}
