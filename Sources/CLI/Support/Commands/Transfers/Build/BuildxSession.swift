// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// Runs buildx on this machine, and carries its connection to the cluster's BuildKit through a session of the API.
final class BuildxSession: Sendable {
    private struct State {
        var socket: ConnectedSocket?
        var pid: Int32?
        var isOver: Bool = false
        var images: ItemList<ImageSummary>?
        var problem: Problem?
    }

    private let client: Client
    private let terminal: Terminal
    private let program: String
    private let log: BuildOutput
    private let state: Mutex<State> = Mutex(State())

    init(client: Client, terminal: Terminal, program: String) {
        (self.client, self.terminal, self.program, log) = (client, terminal, program, BuildOutput(terminal))
    }

    func run(_ build: ImageBuild) async throws -> ItemList<ImageSummary> {
        let directory = try TemporaryFile("build").directory
        defer { removeIfPossible(directory) }
        let folder = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(folder) }
        // The directory's own path may be too long for a socket.
        let path = "/proc/\(getpid())/fd/\(folder)/\(Buildx.socketName)"
        let listener = try ConnectedSocket.listen(at: path)
        let place: String = Laptop.shown(terminal.absolutePath(build.context))
        let key: String = "\(ProcessInfo.processInfo.hostName) \(place) \(BackdatedFiles.lastChange(in: build))"
        let buildx = try Buildx(build, in: directory, socket: path, contextKey: key)
        let opened = try await client.call(
            BuildAPI.connect, body: BuilderSessionRequest(names: build.names), timeout: .seconds(1_000))

        let (starts, start) = AsyncStream<Void>.makeStream()
        let running = Task {
            defer { listener.shutDown() }
            if await starts.first(where: { true }) != nil { try await execute(buildx) }
        }
        var streams = SessionClient.Streams(
            output: { bytes in self.state.withLock { $0.socket }?.writeBlocking(bytes) },
            errorOutput: { if try self.take(JSON.decode(BuildEvent.self, from: Data($0))) { start.yield() } })
        streams.laterSource = {
            // If buildx ends before it connects, an empty input ends the session.
            guard let socket = await listener.accept() else { return "/dev/null" }
            self.state.withLock { $0.socket = socket }
            return "/dev/fd/\(socket.descriptor)"
        }
        var failure: (any Error)?
        do { _ = try await SessionClient(client: client).run(opened, "the builder", streams) } catch { failure = error }
        start.finish()
        state.withLock { state in
            state.socket?.shutDown()
            state.isOver = true
            // It would try to connect again for 20 seconds.
            if failure != nil, let pid = state.pid { kill(pid, SIGKILL) }
        }
        try await running.value
        return try result(of: build, after: failure)
    }

    private func result(of build: ImageBuild, after failure: (any Error)?) throws -> ItemList<ImageSummary> {
        let (images, problem) = state.withLock { ($0.images, $0.problem) }
        if let images { return images }
        if let problem {
            let reply = APIReply(status: problem.status, body: Array(try JSON.encode(problem)))
            throw Client.error(reply, client.request(BuildAPI.connect.description))
        }
        let reason = log.tail.isEmpty ? "" : ": \(Buildx.reason(in: log.tail).printable)"
        throw failure
            ?? CLIError(
                .general, "image `\(build.image)` was not built\(reason)", hint: "check the builder's output above")
    }

    /// - Returns: whether the builder is ready now.
    private func take(_ event: BuildEvent) -> Bool {
        if let text = event.log { terminal.note(String(text.dropLast()).printable) }
        state.withLock { ($0.images, $0.problem) = (event.images ?? $0.images, $0.problem ?? event.error) }
        return event.ready == true
    }

    private func execute(_ buildx: Buildx) async throws {
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            let status = PlainThread.start { continuation.resume(with: Result { try self.runBlocking(buildx) }) }
            if status != 0 { continuation.resume(throwing: ProgramFault(number: status)) }
        }
    }

    /// On a terminal, buildx draws its own progress display.
    private func runBlocking(_ buildx: Buildx) throws {
        let pipe = try ProgramPipe()
        let output: ProgramStart.File = terminal.isErrorTTY ? .open(STDERR_FILENO) : .open(pipe.writer)
        let start = ProgramStart(
            program, buildx.arguments, environment: terminal.variables().merging(buildx.environment) { $1 },
            files: [1: output, 2: output], company: .ours)
        let pid = try state.withLock { state in
            if !state.isOver { state.pid = try start.begin() }
            return state.pid
        }
        pipe.closeWriter()
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        while case let count = read(pipe.reader, &buffer, buffer.count), count > 0 || count < 0 && errno == EINTR {
            log.show(Array(buffer[..<max(0, count)]))
        }
        if let pid { _ = ProgramStart.wait(for: pid) }
        state.withLock { $0.pid = nil }
    }
}
