// SPDX-License-Identifier: Apache-2.0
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
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw Self.fault("cannot be run: \(ProgramFault(number: errno))") }
        defer { close(ends[0]) }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        // Without a terminal: a question for a password fails at once.
        let start = ProgramStart(
            "/bin/sh", ["-c", command], environment: environment,
            files: [1: .open(ends[1]), 2: .open(STDERR_FILENO)], company: .session)
        let pid: Int32
        do throws(ProgramFault) { pid = try start.begin() } catch {
            close(ends[1])
            throw Self.fault("cannot be run: \(error)")
        }
        close(ends[1])
        let result: (output: [UInt8], code: Int32)
        do throws(CLIError) { result = try follow(pid, ends[0]) } catch {
            kill(-pid, SIGKILL)
            _ = ProgramStart.wait(for: pid)
            throw error
        }
        guard result.code == 0 else { throw Self.fault("ended with \(result.code)") }
        guard result.output.contains(where: { !" \t\r\n".utf8.contains($0) }) else {
            throw Self.fault("printed nothing")
        }
        return result.output
    }

    /// Until nobody writes any more and it has ended.
    private func follow(_ pid: Int32, _ descriptor: Int32) throws(CLIError) -> (output: [UInt8], code: Int32) {
        let end = ContinuousClock.now + limit
        var output: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 1 << 16)
        var isOpen = true
        while ContinuousClock.now < end {
            guard isOpen else {
                var status: Int32 = 0
                if waitpid(pid, &status, WNOHANG) == pid { return (output, ProgramStart.code(of: status)) }
                usleep(2_000)
                continue
            }
            var waiting = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            guard poll(&waiting, 1, 100) > 0 else { continue }
            let count = Glibc.read(descriptor, &part, 1 << 16)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw Self.fault("cannot be heard: \(ProgramFault(number: errno))") }
            isOpen = count > 0
            output += part[..<count]
            guard output.count <= Validation.secretBytesMax else {
                throw Self.fault("printed more than \(Validation.secretBytesMax) bytes")
            }
        }
        throw Self.fault("did not end within \(limit.components.seconds) s", exit: .timeout)
    }

    private static func fault(_ what: String, exit: ExitStatus = .general) -> CLIError {
        CLIError(
            exit, "the command of --from-command \(what)",
            hint: "nothing was changed; it has to print the secret and end with 0, without asking anything")
    }
}
