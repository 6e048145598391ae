// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Console
internal import Glibc
internal import Programs

/// The OpenPGP keys whose signatures count: docs/decisions/0053-signed-releases.md. They never come from the release itself.
struct ReleaseKey: Sendable {
    let path: String
    /// The user named the file, so every package must be signed.
    let isRequired: Bool

    /// Nil if no key is named, and this program was not installed from a release.
    static func find(_ given: String?, _ terminal: Terminal) throws -> ReleaseKey? {
        if let name = given ?? terminal.setting("HIVEMIND_RELEASE_KEY") {
            let path: String = try terminal.localCopy(of: name)
            guard access(path, R_OK) == 0 else {
                throw CLIError(
                    .notFound, "cannot read the key `\(path.printable)`: \(errorText(errno))",
                    hint: "pass the publisher's release-key.gpg")
            }
            return ReleaseKey(path: path, isRequired: given != nil)
        }
        let path: String = try installationPrefix() + "/lib/hivemind/release-key.gpg"
        return access(path, F_OK) == 0 ? ReleaseKey(path: path, isRequired: false) : nil
    }

    /// Blocks. Debian 12 has gpgv, and Debian 13 has sqv.
    func verify(_ file: String, signature: String) throws(CLIError) {
        let isValid: Bool
        if let outcome = try Self.run("gpgv", ["--status-fd", "1", "--keyring", path, signature, file]) {
            // The exit code is also 0 for a key that has expired or was revoked.
            let lines: [Substring] = outcome.text.split(separator: "\n")
            isValid = outcome.status == 0 && lines.contains { $0.hasPrefix("[GNUPG:] GOODSIG ") }
        } else if let outcome = try Self.run("sqv", ["--keyring", path, "--signature-file", signature, file]) {
            isValid = outcome.status == 0
        } else {
            throw CLIError(
                .general, "cannot verify the release's signature: neither gpgv nor sqv is installed",
                hint: "install gpgv; nothing was changed")
        }
        guard isValid else {
            throw CLIError(
                .general, "the release's signature is wrong, or was not made with the key in `\(path.printable)`",
                hint: "nothing was changed; if the publisher has a new key, check it and set HIVEMIND_RELEASE_KEY=FILE")
        }
    }

    /// Nil if the program is not installed.
    private static func run(_ program: String, _ arguments: [String]) throws(CLIError) -> ProgramStart.Outcome? {
        let outcome: ProgramStart.Outcome?
        do { outcome = try ProgramStart(program, arguments).run(bytesMax: 1 << 16, within: .seconds(60)) } catch {
            if error.number == ENOENT { return nil }
            throw CLIError(.general, "cannot run \(program): \(error)", hint: "install it again")
        }
        guard let outcome else {
            throw CLIError(.timeout, "\(program) did not finish within a minute", hint: "check the key file")
        }
        return outcome
    }
}

/// The directory above that of this program, such as `/usr`.
func installationPrefix() throws -> String {
    try OwnProgram.path().split(separator: "/").dropLast(2).map { "/\($0)" }.joined()
}
