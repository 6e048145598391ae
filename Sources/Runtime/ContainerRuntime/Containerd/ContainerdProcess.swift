// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation  // Either this or Glibc owns C structs, by the order files are compiled in.
internal import FoundationEssentials
internal import Glibc
internal import Logging
internal import Model
internal import Programs
internal import Synchronization

/// Keeps one private containerd running below a data directory.
///
/// It lives in a session of its own and outlives the daemon; the next daemon of the same data directory adopts it. When
/// it dies it is started again, its containers go on through their shims meanwhile. Nothing is shared with a containerd
/// of the machine but the socket directory of the shims.
actor ContainerdProcess {
    nonisolated let files: ContainerdConfigFile
    private let remains: ContainerRemains
    private let group: RuntimeGroup
    private let log: Logger
    private let readyTimeout: Duration
    private var process: ProcessIdentity?
    /// Only a child can be reaped.
    private var isChild = false
    private var isStarting: Bool = false
    /// The inode of the program that this daemon has started. That may be a script which executes another.
    private nonisolated let programFile: Mutex<UInt64?> = Mutex(nil)
    private var supervisor: Task<Void, Never>?

    static let logBytesMax: Int64 = 4 << 20
    private static let searchPath = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"]

    /// - Parameter nodeName: part of its control group's path.
    init(
        dataDirectory: String, nodeName: String, readyTimeout: Duration = .seconds(30), log: Logger
    ) throws(RuntimeError) {
        files = try ContainerdConfigFile(dataDirectory: dataDirectory)
        remains = ContainerRemains(dataDirectory: dataDirectory, files: files)
        group = RuntimeGroup(node: GroupPlace(node: nodeName, dataDirectory: dataDirectory).own)
        self.readyTimeout = readyTimeout
        self.log = log
    }

    nonisolated var socket: String { files.socket }
    var runningPID: Int32? { process.flatMap { $0.isRunning ? $0.pid : nil } }
    /// Nil while it starts, which has its own deadline.
    var readyProcess: ProcessIdentity? { isStarting ? nil : process }

    /// Whether an update has replaced the program, or has installed another one that comes first in the search path.
    nonisolated func isOutdated(_ process: ProcessIdentity) -> Bool {
        guard let program = try? Self.find("containerd", package: "containerd") else { return false }
        return !process.replacedFiles.isEmpty
            || programFile.withLock { $0 }.map { $0 != Self.inode(of: program) } == true
    }

    /// Ends the process, and waits for the next one.
    func restart(_ old: ProcessIdentity, politely: Bool) async {
        await end(old, politely: politely)
        let deadline: ContinuousClock.Instant = .now + readyTimeout
        while readyProcess ?? old == old, ContinuousClock.now < deadline { await Self.pause(milliseconds: 10) }
    }

    private static func inode(of path: String) -> UInt64? {
        var info = stat()
        return stat(path, &info) == 0 ? UInt64(info.st_ino) : nil
    }

    /// Adopts the containerd of this data directory or starts one, and returns when its socket accepts.
    /// - Throws: `runtimeUnavailable` when a program is missing or it is not ready within 30 s.
    func start() async throws(RuntimeError) {
        if let found = findRunning() {
            process = found
            if await waitForSocket(timeout: .seconds(10)), await answers() {
                log.info("reconnected to running containerd", metadata: ["pid": "\(found.pid)"])
                supervise()
                return
            }
            log.warning("containerd is running but not responding, stopping it", metadata: ["pid": "\(found.pid)"])
            await end(found, politely: false)
        }
        try await launch()
        supervise()
    }

    /// Ends containerd, never a container: they live in their shims.
    func stop() async {
        supervisor?.cancel()
        await supervisor?.value
        supervisor = nil
        if let process { await end(process, politely: true) }
        process = nil
        unlink(files.pidFile)
    }

    /// Ends the watching only; containerd goes on as after a killed daemon.
    func leave() async {
        supervisor?.cancel()
        await supervisor?.value
        supervisor = nil
    }

    // MARK: Starting

    private func launch() async throws(RuntimeError) {
        isStarting = true
        defer { isStarting = false }
        let program = try Self.find("containerd", package: "containerd")
        programFile.withLock { $0 = Self.inode(of: program) }
        _ = try Self.find("containerd-shim-runc-v2", package: "containerd")
        _ = try Self.find("runc", package: "runc")
        try TaskFiles.makeDirectories(files.directory)
        chmod(files.directory, 0o711)
        if readText(files.path) != files.text { try TaskFiles.write(files.text, to: files.path) }
        // A socket file nobody listens on would only make the wait below connect in vain.
        unlink(files.socket)
        do {
            let dead = try await remains.clear()
            if !dead.isEmpty {
                log.info(
                    "cleaned up containers that stopped when the machine shut down",
                    metadata: ["count": "\(dead.count)"])
            }
        } catch {
            // The others start all the same.
            log.warning("cannot clean up a leftover container", metadata: ["error": "\(error)"])
        }
        try group.prepare()
        let pid = try spawn(program)
        guard let identity = ProcessIdentity(pid: pid) else { throw died() }
        process = identity
        isChild = true
        // On a full disk, the socket alone identifies the process.
        try? TaskFiles.write(identity.text, to: files.pidFile)
        guard await waitForSocket(timeout: readyTimeout) else {
            let gone = !identity.isRunning
            await end(identity, politely: false)
            process = nil
            if gone { throw died() }
            throw RuntimeError(
                .runtimeUnavailable, "containerd was not ready after \(readyTimeout)", hint: "see its log: \(files.log)"
            )
        }
        // A daemon that was killed right after starting containerd has left one that holds the database.
        if let server = socketServer, server != identity, server.holds(files.log, as: 1), getsid(server.pid) != pid {
            await end(identity, politely: false)
            (process, isChild) = (server, false)
        }
        log.info("containerd started", metadata: ["pid": "\(pid)", "socket": "\(files.socket)"])
    }

    private func died() -> RuntimeError {
        let lines = (HostFacts.text(files.log) ?? "").split(separator: "\n")
        return RuntimeError(
            .runtimeUnavailable,
            "containerd exited immediately: \(RuntimeError.shortened(lines.last.map(String.init) ?? "no output"))",
            hint: "see its log: \(files.log)")
    }

    static func find(_ name: String, package: String) throws(RuntimeError) -> String {
        for directory in pathDirectories() where access("\(directory)/\(name)", X_OK) == 0 {
            return "\(directory)/\(name)"
        }
        throw RuntimeError(
            .runtimeUnavailable, "`\(name)` is not installed (\(package) is missing)",
            hint: "run `apt-get install containerd runc`, or specify a running containerd with --containerd")
    }

    private static func pathDirectories() -> [String] {
        let own = (getenv("PATH").map { String(cString: $0) } ?? "").split(separator: ":").map(String.init)
        return own + searchPath.filter { !own.contains($0) }
    }

    private func spawn(_ program: String) throws(RuntimeError) -> pid_t {
        // Layers are unpacked and mount points made with its umask: under the daemon's, which shuts others out, the
        // root of every container would be closed to users that are not root. Only a shell sets one.
        // It enters the control groups as well, before there is anything that could stay outside.
        let shell = "/bin/sh"
        let script =
            "umask 022; for g in $GROUPS_TO_ENTER; do echo $$ >\"$g/cgroup.procs\"; done; unset GROUPS_TO_ENTER; "
            + "exec \"$@\""
        var environment = ProcessInfo.processInfo.environment
        environment["PATH"] = Self.pathDirectories().joined(separator: ":")
        // A supervisor's notifications are not for a child.
        environment["NOTIFY_SOCKET"] = nil
        environment["GROUPS_TO_ENTER"] = group.directories.joined(separator: " ")
        let log = ProgramStart.File.path(files.log, flags: O_WRONLY | O_CREAT | O_APPEND, mode: 0o640)
        let start = ProgramStart(
            shell, ["-c", script, "sh", program, "--config", files.path], environment: environment,
            files: [1: log, 2: .same(as: 1)], company: .session)
        do throws(ProgramFault) { return try start.begin() } catch {
            throw RuntimeError(
                .runtimeUnavailable, "cannot start `\(program)` through `\(shell)`: \(error)",
                hint: "run the daemon as root")
        }
    }

    /// Looks every few milliseconds: containerd is ready about 100 ms after its start, and all else waits for it.
    private func waitForSocket(timeout: Duration) async -> Bool {
        let deadline = ContinuousClock.now + timeout
        while ContinuousClock.now < deadline {
            if (try? ConnectedSocket.connect(to: files.socket)) != nil { return true }
            if let process, process.hasEnded { return false }
            try? await Task.sleep(for: .milliseconds(3))
            if Task.isCancelled { return false }
        }
        return false
    }

    /// A stopped process still accepts connections. A live one replies to the start of an HTTP/2 connection.
    private func answers() async -> Bool {
        for _ in 0..<5 {
            let socket: ConnectedSocket? = try? .connect(to: files.socket)
            if await socket?.answers("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") == true { return true }
        }
        return false
    }

    // MARK: Adopting

    /// The process that listens on this data directory's socket, or else the one that its PID file names.
    private func findRunning() -> ProcessIdentity? {
        socketServer ?? readText(files.pidFile).flatMap(ProcessIdentity.init(text:)).flatMap { $0.isRunning ? $0 : nil }
    }

    private var socketServer: ProcessIdentity? { (try? ConnectedSocket.connect(to: files.socket))?.server }

    // MARK: Watching

    private func supervise() {
        supervisor = Task { await self.watch() }
    }

    private func watch() async {
        var delay = Duration.milliseconds(100)
        var startedAt = ContinuousClock.now
        while !Task.isCancelled {
            do { try await process?.waitForEnd(milliseconds: 5_000) } catch { return }
            boundLog()
            guard let current = process, current.hasEnded else {
                if process != nil { continue }
                return
            }
            reap(current)
            if ContinuousClock.now - startedAt > .seconds(60) { delay = .milliseconds(100) }
            log.warning(
                "containerd exited, restarting it", metadata: ["pid": "\(current.pid)", "delay": "\(delay)"])
            repeat {
                do { try await Task.sleep(for: delay) } catch { return }
                delay = min(delay * 2, .seconds(10))
                do {
                    try await launch()
                    startedAt = .now
                    break
                } catch {
                    log.error("cannot start containerd", metadata: ["error": "\(error)"])
                }
            } while !Task.isCancelled
        }
    }

    private func reap(_ identity: ProcessIdentity) {
        guard isChild else { return }
        var status: Int32 = 0
        _ = waitpid(identity.pid, &status, WNOHANG)
    }

    private func end(_ identity: ProcessIdentity, politely: Bool) async {
        if identity.isRunning { kill(identity.pid, politely ? SIGTERM : SIGKILL) }
        let deadline = ContinuousClock.now + .seconds(10)
        var killed = !politely
        while identity.isRunning {
            if ContinuousClock.now > deadline {
                if killed { break }
                kill(identity.pid, SIGKILL)
                killed = true
            }
            // Must go on when the caller was cancelled: half ended is worse.
            await Self.pause(milliseconds: 5)
        }
        reap(identity)
    }

    private static func pause(milliseconds: Int) async {
        await Task.detached { try? await Task.sleep(for: .milliseconds(milliseconds)) }.value
    }

    /// containerd appends, so its file may be cut while it writes; one older part is kept.
    private func boundLog() {
        var info = stat()
        guard stat(files.log, &info) == 0, info.st_size > Self.logBytesMax else { return }
        let old = files.log + ".1"
        guard let text = FileManager.default.contents(atPath: files.log) else { return }
        _ = FileManager.default.createFile(atPath: old, contents: text.suffix(Int(Self.logBytesMax)))
        truncate(files.log, 0)
    }
}
