// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsModel
internal import Programs

/// Runs a program that has a deadline and dies with this process. The process must ignore SIGPIPE.
public enum ChildProcess {
    /// - Parameter environment: nil passes on the environment of this process.
    /// - Returns: the exit code, or 128 plus the signal, and the last 64 KiB of standard error.
    public static func run(
        _ path: String, _ arguments: [String], environment: [String: String]? = nil, input: [UInt8] = [],
        timeout: Duration, output receive: ([UInt8]) throws -> Void
    ) throws -> (status: Int32, errors: String) {
        let (feed, output, errors, lifeline) = try (ProgramPipe(), ProgramPipe(), ProgramPipe(), ProgramPipe())
        let files: [Int32: ProgramStart.File] = [
            0: .open(feed.reader), 1: .open(output.writer), 2: .open(errors.writer), 3: .open(lifeline.reader),
        ]
        let pid: Int32
        do { pid = try ProgramStart(path, arguments, environment: environment, files: files).begin() } catch {
            throw Files.error("start `\(path)`", number: error.number)
        }
        // When our end of the lifeline closes, the kernel sends SIGKILL to the child's process group.
        // Unlike PR_SET_PDEATHSIG, this needs no code in the child and also reaches the children of a wrapper script.
        let setSignal: Int32 = 10  // F_SETSIG
        _ = fcntl(lifeline.reader, F_SETOWN, -pid)
        _ = fcntl(lifeline.reader, setSignal, SIGKILL)
        _ = fcntl(lifeline.reader, F_SETFL, O_ASYNC)
        _ = fcntl(feed.writer, F_SETFL, O_NONBLOCK)
        defer { withExtendedLifetime(lifeline) {} }
        feed.closeReader()
        output.closeWriter()
        errors.closeWriter()

        let deadline = ContinuousClock.now + timeout
        var (unsent, errorBytes) = (input[...], [UInt8]())
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        var watched = [(feed.writer, POLLOUT), (output.reader, POLLIN), (errors.reader, POLLIN)].map {
            pollfd(fd: $0, events: Int16($1), revents: 0)
        }
        do {
            while watched[1].fd >= 0 || watched[2].fd >= 0 {
                guard ContinuousClock.now < deadline else {
                    throw HopsError(.timedOut, "`\(path)` did not finish within \(timeout.components.seconds) seconds")
                }
                guard poll(&watched, 3, 500) > 0 else { continue }
                if watched[0].revents != 0 {
                    let count = unsent.withUnsafeBytes { write(feed.writer, $0.baseAddress, $0.count) }
                    unsent = count < 0 && errno == EPIPE ? [] : unsent.dropFirst(max(count, 0))
                    if unsent.isEmpty {
                        feed.closeWriter()
                        watched[0].fd = -1
                    }
                }
                for index in 1...2 where watched[index].revents != 0 {
                    let count = read(watched[index].fd, &buffer, 1 << 16)
                    if count <= 0 {
                        if count == 0 || errno != EINTR { watched[index].fd = -1 }
                    } else if index == 1 {
                        try receive(Array(buffer[..<count]))
                    } else {
                        errorBytes = Array((errorBytes + buffer[..<count]).suffix(1 << 16))
                    }
                }
            }
        } catch {
            kill(-pid, SIGKILL)
            _ = ProgramStart.wait(for: pid)
            throw error
        }
        withExtendedLifetime((output, errors)) {}
        return (ProgramStart.wait(for: pid), String(decoding: errorBytes, as: UTF8.self))
    }
}
