// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsModel
internal import Programs

/// A program that dies with this object or this process. The process must ignore SIGPIPE.
///
/// Only one thread may use it at a time.
public final class ChildProcess {
    /// The exit code, or 128 plus the signal, and the last 64 KiB of standard error.
    public typealias Outcome = (status: Int32, errors: String)

    private let path: String
    private let (feed, output, errors, lifeline): (ProgramPipe, ProgramPipe, ProgramPipe, ProgramPipe)
    private var pid: Int32?

    /// - Parameter environment: nil passes on the environment of this process.
    public init(_ path: String, _ arguments: [String], environment: [String: String]? = nil) throws {
        self.path = path
        (feed, output, errors, lifeline) = try (ProgramPipe(), ProgramPipe(), ProgramPipe(), ProgramPipe())
        let files: [Int32: ProgramStart.File] = [
            0: .open(feed.reader), 1: .open(output.writer), 2: .open(errors.writer), 3: .open(lifeline.reader),
        ]
        let child: Int32
        do { child = try ProgramStart(path, arguments, environment: environment, files: files).begin() } catch {
            throw Files.error("start `\(path)`", number: error.number)
        }
        pid = child
        Self.tie(child, toLifeline: lifeline.reader)
        _ = fcntl(feed.writer, F_SETFL, O_NONBLOCK)
        feed.closeReader()
        output.closeWriter()
        errors.closeWriter()
    }

    deinit { stop() }

    /// Runs a program to its end.
    public static func run(
        _ path: String, _ arguments: [String], input: [UInt8] = [], timeout: Duration,
        output receive: ([UInt8]) throws -> Void
    ) throws -> Outcome {
        let process = try ChildProcess(path, arguments)
        let outcome = try process.send(input, isLast: true, timeout: timeout) { chunk in
            try receive(chunk)
            return false
        }
        return outcome ?? (0, "")
    }

    /// Makes the kernel kill a child's process group when the other end of a pipe closes.
    ///
    /// Unlike PR_SET_PDEATHSIG, this needs no code in the child and also reaches the children of a wrapper script.
    /// - Parameter reader: the end of the pipe that the child has inherited.
    public static func tie(_ pid: Int32, toLifeline reader: Int32) {
        let setSignal: Int32 = 10  // F_SETSIG
        _ = fcntl(reader, F_SETOWN, -pid)
        _ = fcntl(reader, setSignal, SIGKILL)
        _ = fcntl(reader, F_SETFL, O_ASYNC)
    }

    /// Nil if the program has ended.
    public var residentBytes: Int? {
        let fields = pid.flatMap { try? Files.text("/proc/\($0)/statm") }?.split(separator: " ")
        return fields?.dropFirst().first.flatMap { Int($0) }.map { $0 * Int(getpagesize()) }
    }

    /// Writes to the program and passes on its output. An error or a timeout kills the program.
    /// - Parameters:
    ///   - isLast: closes the program's standard input afterwards.
    ///   - receive: returns true once the answer is complete.
    /// - Returns: nil if the answer is complete and the program is still running.
    public func send(_ input: [UInt8], isLast: Bool, timeout: Duration, output receive: ([UInt8]) throws -> Bool) throws
        -> Outcome?
    {
        guard let child = pid else { throw HopsError(.failed, "`\(path)` has already ended") }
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
                    if unsent.isEmpty { watched[0].fd = -1 }
                    if unsent.isEmpty, isLast { feed.closeWriter() }
                }
                for index in 1...2 where watched[index].revents != 0 {
                    let count = read(watched[index].fd, &buffer, 1 << 16)
                    if count <= 0 {
                        if count == 0 || errno != EINTR { watched[index].fd = -1 }
                    } else if index == 2 {
                        errorBytes = Array((errorBytes + buffer[..<count]).suffix(1 << 16))
                    } else if try receive(Array(buffer[..<count])) {
                        return nil
                    }
                }
            }
        } catch {
            stop()
            throw error
        }
        pid = nil
        return (ProgramStart.wait(for: child), String(decoding: errorBytes, as: UTF8.self))
    }

    private func stop() {
        guard let child = pid else { return }
        pid = nil
        kill(-child, SIGKILL)
        _ = ProgramStart.wait(for: child)
    }
}
