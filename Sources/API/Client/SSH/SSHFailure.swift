// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Explains why `ssh` or its script ended early.
enum SSHFailure {
    /// - Parameter output: the standard error of both.
    static func error(status: Int32, output: String, _ destination: SSHDestination) -> CLIError {
        let lines: [Substring] = output.split(whereSeparator: \.isNewline)
        let last: String = lines.last.map { String($0) } ?? "exit code \(status)"
        let login: String = "ssh \(destination.typed)"
        guard status == 255 else { return scriptError(lines, status: status, destination) }
        if output.containsBytes("HOST IDENTIFICATION HAS CHANGED") || output.containsBytes("REVOKED HOST KEY") {
            return CLIError(
                .connection, "the SSH host key of \(destination.host) has changed or was revoked; nothing was sent",
                hint: "another machine may be answering at this address. If the machine was reinstalled, run "
                    + "`\(login)`, which shows how to remove the old key")
        }
        if output.containsBytes("Host key verification failed") {
            let sudo: String = Client.processEnvironment("SUDO_USER") == nil ? "" : "sudo "
            return CLIError(
                .connection, "unknown SSH host key for \(destination.host); nothing was sent",
                hint: "run `\(sudo)\(login)` once, verify the fingerprint and accept it, which adds it to known_hosts",
                code: SSHSettings.unknownHostKey)
        }
        if output.containsBytes("Permission denied (") || output.containsBytes("Too many authentication failures") {
            let sudo: String = "; under sudo, ssh uses root's keys unless you add --preserve-env=SSH_AUTH_SOCK"
            return CLIError(
                .authentication, "SSH login to \(destination) failed: \(last)",
                hint: "the login must work without a prompt: install your key with `ssh-copy-id \(destination.typed)`, "
                    + "and load a key that has a passphrase with `ssh-add`"
                    + (Client.processEnvironment("SUDO_USER") == nil ? "" : sudo))
        }
        return CLIError(
            .connection, "cannot connect to \(destination) over SSH: \(last)", hint: "check that `\(login)` works")
    }

    /// Our scripts end with an `error:` and a `hint:` line. Earlier lines are the output of the program that failed.
    private static func scriptError(_ lines: [Substring], status: Int32, _ destination: SSHDestination) -> CLIError {
        let message: Int? = lines.lastIndex { $0.hasPrefix("error: ") }
        let hint: Substring? = lines.last { $0.hasPrefix("hint: ") }
        let details: [Substring] = Array(lines[..<(message ?? lines.count)].suffix(8))
        let head: String = message.map { String(lines[$0].dropFirst(7)) } ?? "the shell exited with code \(status)"
        return CLIError(
            CLIExitStatus(rawValue: status).flatMap { [.connection, .permission].contains($0) ? $0 : nil } ?? .general,
            "\(destination): \(head)" + details.map { "\n\($0)" }.joined(),
            hint: hint.map { String($0.dropFirst(6)) } ?? "check that `ssh \(destination.typed) sh` starts a shell")
    }
}
