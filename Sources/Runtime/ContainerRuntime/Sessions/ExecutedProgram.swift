// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerdAPI
internal import CoreFoundation
internal import FoundationEssentials
internal import GRPCCore
internal import Glibc
internal import Model

/// A program that runs in a container beside its own.
struct ExecutedProgram: Sendable {
    let client: ContainerdClient
    let container: ContainerID
    /// containerd's name for it.
    let name: String
    let pid: pid_t

    /// The prefix of detached programs. Only `EventStream` waits for them.
    static let left = "left-"

    /// For what is gone already, or was never asked for.
    private static let exitLimit = Duration.seconds(10)

    /// A descriptor that is readable once the process has ended, or -1.
    static func end(of pid: pid_t) -> Int32 {
        let descriptor = hm_pidfd_open(pid)
        guard descriptor == -ESRCH else { return max(-1, descriptor) }
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { return -1 }
        Glibc.close(ends[1])
        _ = fcntl(ends[0], F_SETFD, FD_CLOEXEC)
        return ends[0]
    }

    func resize(_ size: TerminalSize) async throws {
        var request = Containerd_Services_Tasks_V1_ResizePtyRequest()
        request.containerID = container.raw
        request.execID = name
        request.width = UInt32(size.columns)
        request.height = UInt32(size.rows)
        // It may have ended just now.
        _ = try? await client.call(TasksRPC.resizePty, request)
    }

    func endInput() async throws {
        var request = Containerd_Services_Tasks_V1_CloseIORequest()
        request.containerID = container.raw
        request.execID = name
        request.stdin = true
        _ = try? await client.call(TasksRPC.closeIO, request)
    }

    func signal(_ text: String) async throws {
        guard let number = Signal.number(text) else {
            throw RuntimeError(.startFailed, "unknown signal `\(text)`", hint: "use a name like SIGINT, or a number")
        }
        if Self.endings.contains(Int32(number)), signalAll(Int32(number)) { return }
        var kill = Containerd_Services_Tasks_V1_KillRequest()
        kill.containerID = container.raw
        kill.execID = name
        kill.signal = number
        do { _ = try await client.call(TasksRPC.kill, kill) } catch let error as RPCError where error.code == .notFound
        {}
    }

    /// These go to the process group, so that a whole pipeline ends.
    private static let endings = [SIGINT, SIGQUIT, SIGTERM, SIGHUP]

    /// False for the main process, or without a group of its own.
    private func signalAll(_ number: Int32) -> Bool {
        let group: pid_t = getpgid(pid)
        guard !name.isEmpty, pid > 1, group > 1 else { return false }
        // With crun, the group's leader has already ended.
        return (group == pid || kill(group, 0) != 0) && kill(-group, number) == 0
    }

    /// Waits for its end, which is near.
    func exitCode() async throws -> Int {
        var wait = Containerd_Services_Tasks_V1_WaitRequest()
        wait.containerID = container.raw
        wait.execID = name
        do {
            let code = Int(try await client.call(TasksRPC.wait, wait, timeout: Self.exitLimit).exitStatus)
            // It takes until nobody holds its outputs any more, and that may be a server it has started.
            Task { await forget() }
            return code
        } catch let error as RPCError where error.code == .notFound {
            // Its container was removed, and it with it.
            return 137
        }
    }

    /// Takes it from containerd's list. What is left there goes with its container.
    func forget() async {
        let deadline = ContinuousClock.now + Self.exitLimit
        var request = Containerd_Services_Tasks_V1_DeleteProcessRequest()
        request.containerID = container.raw
        request.execID = name
        while true {
            do {
                _ = try await client.call(TasksRPC.deleteProcess, request)
                return
            } catch let error as RPCError
                where ![.notFound, .unavailable].contains(error.code) && ContinuousClock.now < deadline
            {
                // The shim has not heard of the end yet.
                do { try await Task.sleep(for: .milliseconds(2)) } catch { return }
            } catch { return }
        }
    }

    /// Ends it and all it has started.
    func end() async {
        // A shell that ends leaves behind what it has started: it is noted before.
        let started = ProcessTree().descendants(of: pid)
        for each in [pid] + started { kill(each, SIGHUP) }
        for _ in 0..<20 where ([pid] + started).contains(where: { kill($0, 0) == 0 }) {
            try? await Task.sleep(for: .milliseconds(10))
        }
        await ProcessTree.end(pid)
        for each in started { await ProcessTree.end(each) }
        _ = try? await exitCode()
    }
}

extension ContainerdRuntime {
    func run(_ program: ProgramSpec, in session: SessionSpec) async throws -> any ContainerSession {
        var process = try await process(of: session.container)
        let isLeft = program.isDetached == true
        let terminal = isLeft ? nil : program.terminal
        process.args = program.command
        process.terminal = terminal != nil
        process.consoleSize = terminal.map { OCIDocument.ConsoleSize(height: $0.rows, width: $0.columns) }
        try process.override(
            user: program.user, directory: program.workingDirectory, program.environment, pid: session.pid)

        let name = (isLeft ? ExecutedProgram.left : "exec-") + String(UInt64.random(in: 0 ... .max), radix: 36)
        let stem = "\(files.directory(session.container))/\(name)"
        let pipes = isLeft ? nil : try ProgramPipes(stem, hasInput: program.hasInput, hasErrors: terminal == nil)
        defer { pipes?.unlink() }
        var exec = Containerd_Services_Tasks_V1_ExecProcessRequest()
        exec.containerID = session.container.raw
        exec.execID = name
        if let pipes { (exec.stdin, exec.stdout, exec.stderr) = pipes.paths }
        exec.terminal = process.terminal
        exec.spec.typeURL = "types.containerd.io/opencontainers/runtime-spec/1/Process"
        exec.spec.value = try JSONEncoder().encode(process)
        var start = Containerd_Services_Tasks_V1_StartRequest()
        start.containerID = session.container.raw
        start.execID = name
        let pid: pid_t
        do {
            _ = try await client.call(TasksRPC.exec, exec)
            pid = try await execGate.admit(session.container) {
                pid_t(bitPattern: try await client.call(TasksRPC.start, start).pid)
            }
        } catch {
            pipes?.close()
            let forgotten = ExecutedProgram(client: client, container: session.container, name: name, pid: 0)
            Task { await forgotten.forget() }
            return try EndedProgram(Self.explained(error, program.command[0]))
        }
        guard let pipes else { return EndedProgram() }
        let running = ExecutedProgram(client: client, container: session.container, name: name, pid: pid)
        // runc gives a terminal its size from the specification only from 1.2 on.
        if let size = terminal { try await running.resize(size) }
        var ends = pipes.ends
        ends.process = ExecutedProgram.end(of: pid)
        return PipeSession(
            ends,
            PipeSession.Peer(
                endInput: running.endInput, resize: running.resize, signal: running.signal,
                exitCode: running.exitCode, end: running.end))
    }

    /// How the container's own process was started.
    func process(of container: ContainerID) async throws -> OCIDocument.Process {
        struct Document: Decodable { var process: OCIDocument.Process }
        var get = Containerd_Services_Containers_V1_GetContainerRequest()
        get.id = container.raw
        return try await explaining("find container `\(container)`") {
            let record = try await client.call(ContainersRPC.get, get).container
            return try JSONDecoder().decode(Document.self, from: record.spec.value).process
        }
    }

    private static func explained(_ error: any Error, _ command: String) -> any Error {
        guard let error = error as? RPCError, error.code == .unknown || error.code == .internalError else {
            return RuntimeError.make(error, doing: "run `\(command)`")
        }
        var reason = StartFailure.reason(text: StartFailure.inRuncWords(error.message, program: command))
        if reason.code == .startFailed {
            reason.message = "`\(command)` did not start: \(RuntimeError.shortened(error.message))"
        }
        return RuntimeError(reason)
    }
}

extension OCIDocument.Process {
    /// - Parameter pid: the container's main process, in whose files the user is looked up.
    mutating func override(user name: String?, directory: String?, _ variables: [String: String], pid: Int32) throws {
        if let directory { cwd = directory }
        if let name {
            user = try ContainerFiles(pid: pid).users().resolve(name)
            // runc then sets the home directory of the new user.
            env.removeAll { $0.hasPrefix("HOME=") }
        }
        for (key, value) in variables.sorted(by: { $0.key < $1.key }) {
            env.removeAll { $0.hasPrefix("\(key)=") }
            env.append("\(key)=\(value)")
        }
    }
}

/// A session with nothing to wait for: its program goes on by itself, or cannot be run.
private actor EndedProgram: ContainerSession {
    private var outputs: [SessionOutput]

    init() { outputs = [.ended(code: 0)] }

    /// Tells it as a shell does: in words and by exit code, 127 when there is none of that name and 126 for one that cannot be
    /// executed.
    /// - Throws: what is no fault of the program.
    init(_ error: any Error) throws {
        guard let reason = (error as? RuntimeError)?.reason,
            [.commandNotFound, .commandNotExecutable].contains(reason.code)
        else { throw error }
        let hint = reason.hint.map { "\nhint: \($0)" } ?? ""
        outputs = [
            .errorOutput(Array("error: \(reason.message)\(hint)\n".utf8)),
            .ended(code: reason.code == .commandNotFound ? 127 : 126),
        ]
    }

    func read() -> SessionOutput? { outputs.isEmpty ? nil : outputs.removeFirst() }
    func write(_ bytes: [UInt8], within limit: Duration) -> Int { bytes.count }
    func endInput() {}
    func resize(_ size: TerminalSize) {}
    func signal(_ signal: String) {}
    func close() {}
}

/// Named pipes between a program and its session, open on our side before the other is asked for.
private struct ProgramPipes {
    let paths: (String, String, String)
    let ends: PipeSession.Ends

    private static let bytesMax: Int32 = 1 << 20

    init(_ stem: String, hasInput: Bool, hasErrors: Bool) throws(RuntimeError) {
        paths = (hasInput ? "\(stem).in" : "", "\(stem).out", hasErrors ? "\(stem).err" : "")
        var ends = PipeSession.Ends(output: -1)
        do throws(RuntimeError) {
            ends.output = try Self.make(paths.1, O_RDONLY)
            if hasErrors { ends.errors = try Self.make(paths.2, O_RDONLY) }
            // For reading, too: so nobody is ended by a signal who writes to a program that is gone.
            if hasInput { ends.input = try Self.make(paths.0, O_RDWR) }
        } catch {
            self.ends = ends
            close()
            unlink()
            throw error
        }
        self.ends = ends
    }

    private static func make(_ path: String, _ mode: Int32) throws(RuntimeError) -> Int32 {
        guard mkfifo(path, 0o600) == 0 else { throw TaskFiles.failure("create", path) }
        let file = open(path, mode | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { throw TaskFiles.failure("open", path) }
        // F_SETPIPE_SZ. Less is slower, no more.
        _ = fcntl(file, 1031, bytesMax)
        return file
    }

    /// Both sides are open by then, or there is no other.
    func unlink() {
        for path in [paths.0, paths.1, paths.2] where !path.isEmpty { Glibc.unlink(path) }
    }

    func close() {
        for descriptor in [ends.input, ends.output, ends.errors] where descriptor >= 0 { Glibc.close(descriptor) }
    }
}
