// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import DockerReading
internal import HTTPAPI
internal import Model
internal import Store
internal import Synchronization

/// Commands in running containers, on any node. As in Docker, their IDs exist only in the memory of the daemon that was asked.
final class ExecInstances: Sendable {
    private struct Instance: Sendable {
        var container: String
        var owner: Caller
        var program: ProgramSpec
        var bytes: Int
        var relay: StreamRelay
        var usedAt: ContinuousClock.Instant = .now
        var isStarted: Bool = false
        var session: (any ContainerSession)?
        var exitCode: Int?
    }

    private final class Client: Sendable { let hasDetached: Atomic<Bool> = Atomic(false) }

    /// For each namespace. The oldest instance that does not run is forgotten first.
    private static let keptMax: Int = 512
    private static let keptBytesMax: Int = 8 << 20
    private static let bytesMax: Int = 256 << 10

    private let catalog: ContainerCatalog
    private let sessions: CallerPool
    private let instances: Mutex<[String: Instance]> = Mutex([:])

    init(_ catalog: ContainerCatalog, sessions: CallerPool) {
        self.catalog = catalog
        self.sessions = sessions
    }

    func create(in handle: ContainerHandle) async throws -> DockerReply {
        let fields: RequestFields = RequestFields(try await handle.request.json())
        let program: ProgramSpec = try Self.program(fields)
        if try fields.flag("Privileged"), handle.row.spec.options?.privileged != true {
            throw DockerError(400, "a privileged exec requires a privileged container")
        }
        try Self.requireRunning(handle)
        // The docker CLI does not show the message of a failed start.
        if !handle.isLocal, try await handle.backend.state.read({ try $0.node(handle.row.node) })?.liveness == .down {
            throw handle.nodeIsDown
        }
        let caller: Caller = handle.request.caller
        let keys: DetachKeys = try DetachKeys(try fields.text("DetachKeys"))
        let relay: StreamRelay = StreamRelay(
            hasInput: program.hasInput, hasOutput: try fields.flag("AttachStdout"),
            hasErrors: try fields.flag("AttachStderr"), isFramed: true, keys: program.terminal == nil ? nil : keys)
        // Only a denial is audited here. The start has its own record.
        if (try? await handle.backend.permit(caller, toEnter: handle.row.id, for: .run(program))) == nil {
            try await handle.enter("exec", for: .run(program))
        }
        let id: String = DockerID.random()
        let bytes: Int = Self.memoryBytes(of: program)
        instances.withLock { all in
            let idle: [String: Instance] = all.filter { $1.owner.namespace == caller.namespace && $1.session == nil }
            let newest: [(key: String, value: Instance)] = idle.sorted { $0.value.usedAt > $1.value.usedAt }
            let count: Int = Self.keptCount(of: newest.map { $0.value.bytes }, beside: bytes)
            for old in newest.dropFirst(count) { all[old.key] = nil }
            all[id] = Instance(
                container: handle.container.id, owner: caller, program: program, bytes: bytes, relay: relay)
        }
        try await handle.publish("exec_create: \(Self.shown(program))", ["execID": id])
        // Clients repeat the container and an option of the start here.
        fields.skip("Container", "Detach", "ConsoleSize")
        return .json(["Id": .text(id), "Warnings": .texts(fields.warnings)], status: 201)
    }

    func start(_ request: DockerRequest) async throws -> DockerReply {
        let fields: RequestFields = RequestFields(try await request.json())
        var instance: Instance = try find(request)
        let isDetached: Bool = try fields.flag("Detach")
        instance.relay.isFramed = try !fields.flag("Tty")
        if isDetached { instance.program.hasInput = false }
        if instance.program.terminal != nil, let size = Self.consoleSize(fields) { instance.program.terminal = size }
        let handle: ContainerHandle = try await ContainerHandle(request, catalog, name: instance.container)
        try Self.requireRunning(handle)
        try await handle.enter("exec", for: .run(instance.program))
        let session: any ContainerSession
        let slot: CallerPool.Slot
        do { (session, slot) = try await open(instance.program, handle) } catch {
            let failure: DockerError = request.failure(error)
            guard !isDetached, failure.status == 400 else { throw failure }
            // As in Docker, the reason goes into the stream. The docker CLI would show only the status code.
            return .hijack(isTerminal: !instance.relay.isFramed) { [relay = instance.relay] stream in
                let text: [UInt8] = Array("\(failure.message)\r\n".utf8)
                try await stream.write(relay.isFramed ? DockerStream.frame(.stdout, text) : text)
            }
        }
        guard !isDetached else {
            // It ends with the command or its container.
            Task { await drain(session, slot, handle) { _ in } }
            return DockerReply(200)
        }
        return .hijack(isTerminal: !instance.relay.isFramed) { [relay = instance.relay] stream in
            await self.converse(session, slot, handle, relay, stream)
        }
    }

    func resize(_ request: DockerRequest) async throws -> DockerReply {
        let size: TerminalSize = try request.terminalSize()
        let instance: Instance = try find(request)
        if instance.program.terminal != nil { instances.withLock { $0[request.name]?.program.terminal = size } }
        try await instance.session?.resize(size)
        return DockerReply(200)
    }

    func inspect(_ request: DockerRequest) throws -> DockerReply {
        let instance: Instance = try find(request)
        let process: JSONValue = [
            "entrypoint": .text(instance.program.command[0]), "tty": .bool(instance.program.terminal != nil),
            "arguments": .texts(Array(instance.program.command.dropFirst())), "privileged": false,
            "user": .text(instance.program.user ?? ""),
        ]
        return .json([
            "ID": .text(request.name), "ContainerID": .text(instance.container), "ProcessConfig": process,
            "Running": .bool(instance.isStarted && instance.exitCode == nil),
            "ExitCode": instance.exitCode.map { JSONValue.number($0) } ?? .null, "Pid": 0, "CanRemove": false,
            "OpenStdin": .bool(instance.relay.hasInput), "OpenStdout": .bool(instance.relay.hasOutput),
            "OpenStderr": .bool(instance.relay.hasErrors), "DetachKeys": "",
        ])
    }

    private func find(_ request: DockerRequest) throws -> Instance {
        guard let instance = instances.withLock({ $0[request.name] }),
            instance.owner == request.caller || !request.caller.isRestricted
        else { throw DockerError.noSuch("exec instance", request.name) }
        return instance
    }

    private func open(_ program: ProgramSpec, _ handle: ContainerHandle) async throws
        -> (any ContainerSession, CallerPool.Slot)
    {
        let id: String = handle.request.name
        let slot: CallerPool.Slot = try instances.withLock { all in
            guard all[id]?.isStarted == false else { throw DockerError(409, "exec \(id) has already been started") }
            let slot: CallerPool.Slot = try sessions.take(for: handle.request.caller)
            all[id]?.isStarted = true
            all[id]?.usedAt = .now
            return slot
        }
        do {
            try await handle.publish("exec_start: \(Self.shown(program))", ["execID": id])
            let session: any ContainerSession = try await Tasks(handle.backend).openSession(
                .run(program), in: handle.row.id)
            instances.withLock { $0[id]?.session = session }
            return (session, slot)
        } catch {
            slot.release()
            instances.withLock { $0[id]?.exitCode = 126 }
            throw error
        }
    }

    /// Reads the output to its end, and records the exit code.
    private func drain(
        _ session: any ContainerSession, _ slot: CallerPool.Slot, _ handle: ContainerHandle,
        _ take: (SessionOutput) async throws -> Void
    ) async {
        // Without its client or its node, the command ends by SIGHUP.
        var code: Int = 129
        while let output = try? await session.read(), (try? await take(output)) != nil {
            if case .ended(let reported) = output { code = reported }
        }
        await session.close()
        slot.release()
        let id: String = handle.request.name
        instances.withLock { all in
            all[id]?.session = nil
            all[id]?.exitCode = code
            all[id]?.usedAt = .now
        }
        catalog.events.publish([DockerEvent("exec_die", handle.container, ["execID": id, "exitCode": String(code)])])
    }

    /// After the detach keys the command continues, so its output is read by a task that outlives the connection.
    private func converse(
        _ session: any ContainerSession, _ slot: CallerPool.Slot, _ handle: ContainerHandle, _ relay: StreamRelay,
        _ stream: DockerStream
    ) async {
        let client: Client = Client()
        let (ending, end) = AsyncStream<Void>.makeStream()
        Task {
            await drain(session, slot, handle) { output in
                if !client.hasDetached.load(ordering: .relaxed) { try await relay.send(output, to: stream) }
            }
            end.finish()
        }
        await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                if relay.hasInput {
                    guard try await relay.receive(from: stream, into: session) else {
                        return try await session.endInput()
                    }
                    client.hasDetached.store(true, ordering: .relaxed)
                    end.finish()
                }
                await stream.discardInput()
            }
            for await _ in ending {}
            group.cancelAll()
        }
        if Task.isCancelled, !client.hasDetached.load(ordering: .relaxed) { await Task { await session.close() }.value }
    }

    /// An estimate. Many short arguments take several times the size of their JSON.
    static func memoryBytes(of program: ProgramSpec) -> Int {
        var texts: [String] = program.command + [program.user ?? "", program.workingDirectory ?? ""]
        for (name, value) in program.environment { texts += [name, value] }
        return texts.reduce(0) { $0 + $1.utf8.count + 32 }
    }

    /// How many idle instances of a namespace stay when it adds another.
    /// - Parameter sizes: their `memoryBytes`, the newest first.
    static func keptCount(of sizes: [Int], beside added: Int) -> Int {
        var total: Int = added
        for (index, size) in sizes.enumerated() {
            total += size
            if total > keptBytesMax || index + 1 >= keptMax { return index }
        }
        return sizes.count
    }

    private static func program(_ fields: RequestFields) throws -> ProgramSpec {
        let command: [String] = try fields.texts("Cmd") ?? []
        let variables: [String] = try fields.texts("Env") ?? []
        guard command.first?.isEmpty == false else { throw DockerError(400, "no exec command specified") }
        guard fields.value.jsonLine.count <= bytesMax, !(command + variables).contains(where: { $0.utf8.contains(0) })
        else {
            throw DockerError(400, "the command and its environment must have at most 256 KiB and no NUL character")
        }
        let directory: String? = try fields.text("WorkingDir")
        guard directory?.hasPrefix("/") != false else { throw fields.invalid("WorkingDir", "an absolute path") }
        let hasTerminal: Bool = try fields.flag("Tty")
        return ProgramSpec(
            command: command, terminal: hasTerminal ? consoleSize(fields) ?? TerminalSize(columns: 0, rows: 0) : nil,
            hasInput: try fields.flag("AttachStdin"),
            environment: ContainerDraft.environment((hasTerminal ? ["TERM=xterm"] : []) + variables),
            user: try fields.text("User"), workingDirectory: directory)
    }

    private static func consoleSize(_ fields: RequestFields) -> TerminalSize? {
        TerminalSize(console: fields.value["ConsoleSize"])
    }

    /// Read-only sockets see events, so these leave out the arguments, which may be secret.
    private static func shown(_ program: ProgramSpec) -> Substring { program.command[0].prefix(200) }

    private static func requireRunning(_ handle: ContainerHandle) throws {
        guard handle.row.status.pid != nil else { throw handle.notRunning }
        if handle.row.isPaused {
            throw DockerError(409, "Container \(handle.container.id) is paused; unpause it first")
        }
    }
}
