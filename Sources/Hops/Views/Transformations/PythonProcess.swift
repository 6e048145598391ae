// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import CHopsUDF
internal import FoundationEssentials
internal import Glibc
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import Programs

/// A child `python3` that runs udf_runner.py and answers one request at a time. It dies with this object.
///
/// Requests and replies have their own pipes, so a function can print freely. Only one thread may use it at a time.
final class PythonProcess {
    /// The keys of the functions that the process has loaded.
    var loaded: Set<String> = []
    let sandbox: PythonSandbox?
    private var pid: Int32?
    private let (requests, replies, printed, lifeline): (ProgramPipe, ProgramPipe, ProgramPipe, ProgramPipe)
    private var splitter = LineSplitter()
    private var lastPrinted: [UInt8] = []
    private var buffer = [UInt8](repeating: 0, count: 1 << 16)

    /// The time that a function has to load, and to return from one call.
    static func timeoutSeconds() throws -> Int64 { try parseSeconds(environmentValue("HOPS_UDF_TIMEOUT") ?? "30s") }

    /// - Parameter transfers: the files of `descriptors(ofTransfer:)`. A sandbox cannot open them itself.
    init(_ sandbox: PythonSandbox?, transfers: [(input: String, output: String)] = []) throws {
        self.sandbox = sandbox
        (requests, replies, printed, lifeline) = try (ProgramPipe(), ProgramPipe(), ProgramPipe(), ProgramPipe())
        let program = environmentValue("HOPS_PYTHON") ?? "python3"
        var environment = ProcessInfo.processInfo.environment.filter { name, _ in
            !name.hasBytePrefix("HOPS_") && !name.hasBytePrefix("HIVEMIND_")
        }
        if let sandbox { environment = sandbox.environment(from: environment) }
        // Results must not depend on the process or on the machine's time zone.
        environment.merge(["PYTHONHASHSEED": "0", "TZ": "UTC", "PYTHONUTF8": "1"]) { $1 }
        // Files in the working directory must not hide modules.
        let start = "import sys; sys.path[:] = filter(None, sys.path); exec(open(3, 'rb', 0, closefd=False).read())"
        let source = try ProgramPipe()
        var files: [Int32: ProgramStart.File] = [
            1: .open(printed.writer), 2: .same(as: 1), 3: .open(source.reader), 4: .open(requests.reader),
            5: .open(replies.writer), 6: .open(lifeline.reader),
        ]
        for (index, transfer) in transfers.enumerated() {
            let numbers = Self.descriptors(ofTransfer: index)
            files[numbers.input] = .path(transfer.input, flags: O_RDONLY)
            files[numbers.output] = .path(transfer.output, flags: O_WRONLY | O_CREAT | O_EXCL, mode: 0o600)
        }
        let child: Int32
        do {
            child = try ProgramStart(program, ["-B", "-u", "-c", start], environment: environment, files: files).begin()
        } catch {
            if [ENOSPC, EDQUOT].contains(error.number) { throw Files.error("write a result", number: error.number) }
            throw HopsError(
                .failed, "cannot start `\(program)` for Python transformation functions: \(error)",
                hint: "install Python 3, or set HOPS_PYTHON to its path; on a cluster, run `hops setup --python PATH`")
        }
        pid = child
        ChildProcess.tie(child, toLifeline: lifeline.reader)
        _ = fcntl(requests.writer, F_SETFL, O_NONBLOCK)
        for pipe in [source, requests] { pipe.closeReader() }
        for pipe in [printed, replies] { pipe.closeWriter() }
        // The source fits in the pipe's buffer, so this does not block.
        source.send(Array(String(cString: hops_udf_runner()).utf8))
        try sandbox?.confine(self, inputBytes: transfers.map { Files.size($0.input) }.max() ?? 0)
    }

    deinit { stop() }

    static func descriptors(ofTransfer index: Int) -> (input: Int32, output: Int32) {
        (Int32(7 + 2 * index), Int32(8 + 2 * index))
    }

    /// A function's threads must not run between requests, when no deadline applies.
    func setPaused(_ isPaused: Bool) {
        if let pid, sandbox != nil { kill(-pid, isPaused ? SIGSTOP : SIGCONT) }
    }

    /// False once the process has exited or was stopped.
    var isUsable: Bool {
        var watched = pollfd(fd: replies.reader, events: Int16(POLLIN), revents: 0)
        return pid != nil && poll(&watched, 1, 0) == 0
    }

    /// - Parameter subject: starts the error messages.
    func request(_ verb: String, _ members: [Value.Member], subject: String) throws -> Value {
        let reply: Value
        do { reply = try exchange(verb, members, subject: subject) } catch {
            stop()
            throw error
        }
        guard let message = reply["error"]?.plainText else { return reply["result"] ?? .null }
        if reply["diskFull"] == .bool(true) { throw Files.error("write the result of \(subject)", number: ENOSPC) }
        let hint = reply["hint"].flatMap { $0.isNull ? nil : $0.plainText }
        throw HopsError(.invalid, "\(subject) failed: \(message)\(printedNote)", hint: hint)
    }

    private func exchange(_ verb: String, _ members: [Value.Member], subject: String) throws -> Value {
        let request = Value.object([.init("verb", .text(verb))] + members)
        let seconds = try Self.timeoutSeconds()
        // A function can forge progress and replies, so a sandbox also has limits for the whole request.
        let totalSeconds: Int64 = verb == "file" ? try EngineSettings.timeoutSeconds() : seconds * 10
        let end = ContinuousClock.now + .seconds(totalSeconds)
        var receivedBytes = 0
        var deadline = ContinuousClock.now + .seconds(seconds)
        var (unsent, reply) = ((request.jsonBytes + [10])[...], Value?.none)
        var watched = [(requests.writer, POLLOUT), (printed.reader, POLLIN), (replies.reader, POLLIN)].map {
            pollfd(fd: $0, events: Int16($1), revents: 0)
        }
        lastPrinted = []
        while true {
            if let reply { return reply }
            guard ContinuousClock.now < deadline else {
                throw HopsError(
                    .timedOut, "\(subject) did not return within \(seconds) seconds\(printedNote)",
                    hint:
                        "check the function for an endless loop, or set HOPS_UDF_TIMEOUT to a longer time, such as 10m")
            }
            guard sandbox == nil || ContinuousClock.now < end else {
                throw HopsError(
                    .timedOut, "\(subject) did not finish all rows within \(totalSeconds) seconds",
                    hint: "send fewer rows, or set a longer HOPS_\(verb == "file" ? "QUERY" : "UDF")_TIMEOUT")
            }
            guard poll(&watched, 3, 200) > 0 else { continue }
            if watched[0].revents != 0 {
                let count = unsent.withUnsafeBytes { write(requests.writer, $0.baseAddress, $0.count) }
                unsent = count < 0 && errno == EPIPE ? [] : unsent.dropFirst(max(count, 0))
                if unsent.isEmpty { watched[0].fd = -1 }
            }
            if watched[1].revents != 0 {
                if let chunk = read(printed) {
                    lastPrinted = (lastPrinted + chunk).suffix(300)
                } else {
                    watched[1].fd = -1
                }
            }
            guard watched[2].revents != 0 else { continue }
            guard let chunk = read(replies) else {
                throw HopsError(.failed, "\(subject) failed: Python exited with code \(stop())\(printedNote)")
            }
            receivedBytes += chunk.count
            guard sandbox == nil || receivedBytes <= 32 << 20 else {
                throw HopsError(
                    .failed, "\(subject) returned more than 32 MiB", hint: "request fewer entries at a time")
            }
            try splitter.feed(chunk) { line in
                // An empty line reports progress.
                if line.isEmpty { deadline = .now + .seconds(seconds) } else { reply = try Value(json: line) }
            }
        }
    }

    /// Nil at the end of the stream.
    private func read(_ pipe: ProgramPipe) -> [UInt8]? {
        let count = Glibc.read(pipe.reader, &buffer, 1 << 16)
        return count > 0 ? Array(buffer[..<count]) : count < 0 && errno == EINTR ? [] : nil
    }

    private var printedNote: String {
        let line = String(decoding: lastPrinted, as: UTF8.self).trimmed.splitBytes(at: "\n").last
        return line.map { "; its last output was: \($0)" } ?? ""
    }

    @discardableResult
    private func stop() -> Int32 {
        guard let child = pid else { return 0 }
        pid = nil
        kill(-child, SIGKILL)
        return ProgramStart.wait(for: child)
    }
}
