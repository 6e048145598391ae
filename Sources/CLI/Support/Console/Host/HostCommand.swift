// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import FoundationEssentials
package import Glibc
internal import Programs

/// Programs of the host.
package enum HostCommand {
    /// Runs it to its end.
    /// - Throws: `CLIError` with what it wrote when it fails or is not installed.
    package static func run(_ arguments: String...) throws(CLIError) {
        let (status, text) = try output(arguments)
        guard status == 0 else {
            throw CLIError(.general, "`\(arguments.joined(separator: " "))` failed: \(text)")
        }
    }

    /// Its exit code and what it wrote, at most 64 KiB of it.
    package static func output(_ arguments: [String]) throws(CLIError) -> (status: Int32, text: String) {
        let start = ProgramStart.command(arguments, files: [0: .nothing])
        let outcome: ProgramStart.Outcome?
        do { outcome = try start.run(bytesMax: 64 << 10, within: nil) } catch { throw cannotRun(arguments[0], error) }
        guard let outcome else { preconditionFailure("`\(arguments[0])` has no time limit") }
        return (outcome.status, outcome.text.split(separator: "\n").joined(separator: "; "))
    }

    /// Begins a program that outlives this one, in a session of its own, writing to the end of a file.
    /// - Returns: its process id.
    package static func begin(_ arguments: [String], log path: String) throws(CLIError) -> pid_t {
        let file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o640)
        guard file >= 0 else { throw fault("cannot open `\(path)`", errno) }
        defer { close(file) }
        let start = ProgramStart(
            arguments[0], Array(arguments.dropFirst()), environment: nil, files: [1: .open(file), 2: .same(as: 1)],
            company: .session)
        do { return try start.begin() } catch { throw cannotRun(arguments[0], error) }
    }

    private static func cannotRun(_ program: String, _ fault: ProgramFault) -> CLIError {
        CLIError(
            .general, "cannot run `\(program)`: \(fault)",
            hint: fault.number == ENOENT ? "install it: apt install iproute2 util-linux" : nil)
    }

    private static func fault(_ what: String, _ code: Int32) -> CLIError {
        CLIError(.general, "\(what): \(errorText(code))")
    }
}
