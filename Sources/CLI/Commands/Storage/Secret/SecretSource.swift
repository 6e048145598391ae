// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Glibc
internal import Model
internal import Programs

/// A command of this machine that prints a secret, as that of an external store.
///
/// Errors repeat neither its output nor the command, which may hold a token. What it writes to standard error goes to ours.
struct SecretSource {
    let command: String
    let environment: [String: String]
    var limit = Duration.seconds(60)

    /// What it printed, exactly. Blocks the thread.
    func read() throws(CLIError) -> [UInt8] {
        let pipe: ProgramPipe
        do { pipe = try ProgramPipe() } catch { throw Self.fault("could not be started: \(error)") }
        // Without a terminal: a question for a password fails at once.
        let start = ProgramStart(
            "/bin/sh", ["-c", command], environment: environment,
            files: [1: .open(pipe.writer), 2: .open(STDERR_FILENO)], company: .session)
        let pid: Int32
        do throws(ProgramFault) { pid = try start.begin() } catch { throw Self.fault("could not be started: \(error)") }
        pipe.closeWriter()
        let result: (output: [UInt8], code: Int32)
        do throws(CLIError) { result = try follow(pid, pipe) } catch {
            kill(-pid, SIGKILL)
            _ = ProgramStart.wait(for: pid)
            throw error
        }
        guard result.code == 0 else { throw Self.fault("exited with code \(result.code)") }
        guard result.output.contains(where: { !" \t\r\n".utf8.contains($0) }) else {
            throw Self.fault("printed nothing")
        }
        return result.output
    }

    /// Until nobody writes any more and it has ended.
    private func follow(_ pid: Int32, _ pipe: ProgramPipe) throws(CLIError) -> (output: [UInt8], code: Int32) {
        let end = ContinuousClock.now + limit
        if let output = pipe.receive(bytesMax: Validation.secretBytesMax + 1, drains: false, until: end) {
            guard output.count <= Validation.secretBytesMax else {
                throw Self.fault("printed more than \(Validation.secretBytesMax) bytes")
            }
            while ContinuousClock.now < end {
                var status: Int32 = 0
                if waitpid(pid, &status, WNOHANG) == pid { return (output, ProgramStart.code(of: status)) }
                usleep(2_000)
            }
        }
        throw Self.fault("did not finish within \(limit.components.seconds) s", exit: .timeout)
    }

    private static func fault(_ what: String, exit: CLIExitStatus = .general) -> CLIError {
        CLIError(
            exit, "the command in --from-command \(what)",
            hint: "nothing was changed; the command must print the secret and exit with code 0, without prompting "
                + "for input")
    }
}
