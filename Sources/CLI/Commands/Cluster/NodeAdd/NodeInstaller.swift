// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Console
internal import Glibc

/// Installs Hivemind on another machine, if needed, and starts its daemon.
///
/// The machine undoes both unless `keep` is called. It needs no message for that, so a lost connection or a killed CLI is enough.
struct NodeInstaller {
    private let session: SSHSession
    /// False if the daemon was started in the background, and will not start at boot.
    private(set) var isService: Bool = false

    /// Returns when the daemon answers.
    /// - Parameter source: nil if Hivemind is installed.
    init(_ destination: SSHDestination, source: InstallSource?, name: String?) async throws {
        let body: String = (SSHSession.functions + InstallScript.text).singleQuoted
        let values: String = "\"$socket\" \"$data\" \"$program\" \(source?.kind ?? "none") \((name ?? "").singleQuoted)"
        let command: String = "sudo=; [ \"$(id -u)\" = 0 ] || sudo='sudo -n'\n$sudo sh -c \(body) sh \(values)"
        session = try await SSHSession(destination, script: MachineFacts.findData + command)
        for file in source?.files ?? [] { try await upload(file) }
        _ = try await reply()
        try await say("end")
        isService = try await reply(within: .seconds(1800)) == "service"
    }

    func keep() async throws {
        try await say("keep")
        _ = try await reply()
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
                .general, "cannot read `\(file.local)`: \(String(cString: strerror(errno)))", hint: "check the file")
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
