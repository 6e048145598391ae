// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import HTTPClient
internal import Model
internal import Programs
internal import Synchronization

/// One run of `restic` on this node. What it reads and writes goes over one socket.
final class ResticProcess: Sendable {
    private static let folders = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"]
    /// What its connections and files need to know of the daemon's own environment.
    private static let passed = ["SSL_CERT_FILE", "SSL_CERT_DIR", "TMPDIR", "XDG_CACHE_HOME"]
    private static let pieceBytes = 1 << 18
    /// When it has taken or said nothing for so long, it will not: it tries again itself for a quarter of an hour.
    static let silenceMax = Duration.seconds(1_200)
    /// For taking its lock off the repository, once it is told to end.
    private static let stopLimit = Duration.seconds(4)

    private enum Child { case runs(pid_t), ended(Int32) }

    let socket: Int32
    private let child: Mutex<Child>
    private let errors: Errors
    /// Not shared, because a process that waits for its repository keeps one busy.
    private let threads: DiskThreads = DiskThreads(idleMilliseconds: 1_000)

    /// - Parameter takesInput: it ends well only after `endInput`. If this daemon dies, restic saves no snapshot or an
    ///   empty one, never a part of the file.
    /// - Throws: `Problem` when there is no such program.
    init(
        _ arguments: [String], _ variables: [String: String], takesInput: Bool, program: String?,
        directory: String? = nil
    ) throws(Problem) {
        let candidates = [ShippedArchive.path(of: "restic")].compactMap(\.self) + Self.folders.map { "\($0)/restic" }
        guard let path = program ?? candidates.first(where: { access($0, X_OK) == 0 }) else {
            throw Problem(
                .conflict, "`restic` is not installed on the volume's node (lib/hivemind/restic is missing)",
                hint: "install Hivemind's package on that node; in a checkout, run: packaging/restic")
        }
        var ends: [Int32] = [-1, -1], said: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw Self.failure("open a socket for `restic`", errno)
        }
        guard pipe(&said) == 0 else {
            let number = errno
            for end in ends { close(end) }
            throw Self.failure("open a pipe for `restic`", number)
        }
        for end in said { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        // Closed while this lies there unread, a socket is broken for the other side, and not at its end.
        if takesInput { send(ends[1], "!", 1, Int32(MSG_NOSIGNAL)) }
        var second = timeval(tv_sec: 1, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(ends[0], SOL_SOCKET, option, &second, socklen_t(MemoryLayout<timeval>.size))
        }
        // Restic writes a megabyte at a time. With the default buffer, both sides would wake up for each small part.
        var bufferBytes: Int32 = 2 << 20
        setsockopt(ends[1], SOL_SOCKET, SO_SNDBUFFORCE, &bufferBytes, socklen_t(MemoryLayout<Int32>.size))
        var environment = variables.merging(HTTPProxies.environment().variables) { $1 }
        for name in Self.passed { if let value = getenv(name) { environment[name] = String(cString: value) } }
        environment["PATH"] = Self.folders.joined(separator: ":")
        environment["HOME"] = getenv("HOME").map { String(cString: $0) } ?? "/root"
        environment["LC_ALL"] = "C.UTF-8"
        environment["TZ"] = "UTC"
        // Go then collects its garbage sooner.
        environment["GOMEMLIMIT"] = "\(NodeMemory.read().spareBytes())"
        var start = ProgramStart(
            path, arguments, environment: environment,
            files: [0: .open(ends[1]), 1: .open(ends[1]), 2: .open(said[1])])
        start.directory = directory
        start.isExpendable = true
        defer {
            close(ends[1])
            close(said[1])
        }
        let pid: pid_t
        do throws(ProgramFault) { pid = try start.begin() } catch {
            close(ends[0])
            close(said[0])
            throw Self.failure("run `\(path)`", error.number)
        }
        socket = ends[0]
        child = Mutex(.runs(pid))
        errors = Errors(said[0])
    }

    deinit {
        close(socket)
        // One that nobody has waited for, as when the start of something else failed.
        if case .runs(let pid) = child.withLock({ $0 }) {
            kill(-pid, SIGKILL)
            var status: Int32 = 0
            while waitpid(pid, &status, 0) < 0, errno == EINTR {}
        }
    }

    private static func failure(_ doing: String, _ number: Int32) -> Problem {
        Problem(
            .internal, "cannot \(doing): \(errorText(number))",
            hint: "check the free memory of the node")
    }

    // MARK: - What goes in and comes out

    /// What it said of its faults; the last of it.
    var text: String { errors.text }

    /// - Returns: false when it takes no more: it has ended, and says why.
    func write(_ bytes: [UInt8]) async throws -> Bool {
        var (done, end) = (0, ContinuousClock.now + Self.silenceMax)
        while done < bytes.count {
            try Task.checkCancellation()
            let start = done
            let count = try await threads.run { [self] () throws(Problem) in
                let count = bytes.withUnsafeBytes {
                    send(socket, $0.baseAddress.map { $0 + start }, bytes.count - start, Int32(MSG_NOSIGNAL))
                }
                return count < 0 && [EAGAIN, EINTR].contains(errno) ? 0 : count
            }
            if count < 0 { return false }
            if count > 0 { end = ContinuousClock.now + Self.silenceMax }
            done += count
            guard ContinuousClock.now < end else { throw silent() }
        }
        return true
    }

    /// That was all of it.
    func endInput() { shutdown(socket, Int32(SHUT_WR)) }

    /// - Returns: nil at the end of what it writes.
    func read(until end: ContinuousClock.Instant) async throws -> [UInt8]? {
        while true {
            try Task.checkCancellation()
            let piece: [UInt8]? = try await threads.run { [self] () throws(Problem) in
                var count = 0
                let bytes = [UInt8](unsafeUninitializedCapacity: Self.pieceBytes) { buffer, initialized in
                    count = recv(socket, buffer.baseAddress, buffer.count, 0)
                    initialized = max(0, count)
                }
                // Broken is ended, too: its status says how.
                return count < 0 && [EAGAIN, EINTR].contains(errno) ? nil : bytes
            }
            if let piece { return piece.nilIfEmpty }
            guard ContinuousClock.now < end else { throw silent() }
        }
    }

    func silent() -> Problem {
        let last = text.split(separator: "\n").last.map { ": \($0.prefix(300))" } ?? ""
        return Problem(
            .timeout, "`restic` timed out without making progress\(last)",
            hint: "check the connection to the repository")
    }

    // MARK: - Its end

    /// - Returns: its exit code, or 128 and the signal that ended it; nil when it runs on.
    private func status(within limit: Duration) async -> Int32? {
        let end = ContinuousClock.now + limit
        while true {
            // On a thread: also for a task that is cancelled.
            let status = try? await threads.run { [self] () throws(Problem) -> Int32? in
                for _ in 0..<50 {
                    if let status = look() { return status }
                    usleep(10_000)
                }
                return nil
            }
            if let status { return status }
            if ContinuousClock.now >= end { return nil }
        }
    }

    private func look() -> Int32? {
        child.withLock { child in
            guard case .runs(let pid) = child else {
                guard case .ended(let status) = child else { return nil }
                return status
            }
            var status: Int32 = 0
            guard waitpid(pid, &status, WNOHANG) != 0 else { return nil }
            let code = ProgramStart.code(of: status)
            child = .ended(code)
            return code
        }
    }

    private func tell(_ signal: Int32, toGroup: Bool = false) {
        child.withLock { if case .runs(let pid) = $0 { kill(toGroup ? -pid : pid, signal) } }
    }

    /// Waits until it is over, which is soon after its last output.
    func end() async throws -> Int32 {
        let end = ContinuousClock.now + Self.silenceMax
        while true {
            if let status = await status(within: .zero) {
                await errors.wait()
                return status
            }
            try Task.checkCancellation()
            guard ContinuousClock.now < end else { throw silent() }
        }
    }

    /// Breaks it off: it leaves no lock and no backup. No error when it is over.
    func stop() async {
        tell(SIGINT)
        if await status(within: Self.stopLimit) == nil {
            tell(SIGKILL, toGroup: true)
            _ = await status(within: Self.stopLimit)
        }
    }
}

/// The last of what a program says of its faults, however much that is.
private final class Errors: Sendable {
    private static let bytesMax = 8_192

    private let said = Mutex<(bytes: [UInt8], isOver: Bool)>(([], false))

    var text: String { String(utf8: said.withLock { $0.bytes }) }

    /// - Parameter descriptor: closed at the end.
    init(_ descriptor: Int32) {
        let status = PlainThread.start { [self] in
            var part = [UInt8](repeating: 0, count: 4_096)
            while true {
                let count = read(descriptor, &part, part.count)
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { break }
                said.withLock { $0.bytes = Array(($0.bytes + part[..<count]).suffix(Self.bytesMax)) }
            }
            close(descriptor)
            said.withLock { $0.isOver = true }
        }
        guard status != 0 else { return }
        close(descriptor)
        said.withLock { $0.isOver = true }
    }

    /// For the rest of it, after the program has ended. What it started may hold the pipe for longer.
    func wait() async {
        for _ in 0..<50 where !said.withLock({ $0.isOver }) { try? await Task.sleep(for: .milliseconds(10)) }
    }
}
