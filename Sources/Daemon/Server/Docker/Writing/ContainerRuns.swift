// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import ContainerRuntime
internal import DockerReading
internal import Model
internal import NodeAgent
internal import Store

// Start, stop, restart, kill, pause and wait. Each replies when the state shows its result.
extension ContainerHandle {
    func start() async throws -> DockerReply {
        guard request.query("checkpoint") == nil else {
            throw DockerError(501, "Hivemind does not implement checkpoints; start the container without one")
        }
        if row.isPaused { throw DockerError(409, "cannot start a paused container; unpause it instead") }
        if row.status.pid != nil { return DockerReply(304) }
        guard let own = row.spec.standalone else { return try await startReplica() }
        guard let current = try await wait(until: { !$0.isCleaningUp }) else { throw gone }
        guard current.isAtRest else { return DockerReply(304) }
        do {
            if isLocal, !row.spec.ports.isEmpty,
                let port = await backend.effects.networking.portsInUse(row.spec.hostPorts).first
            {
                throw DockerError(
                    500, "cannot publish \(port.hostPort)/\(port.protocol.rawValue): address already in use")
            }
            try await write("start") { .startApp($1) }
        } catch {
            // `docker run --rm` waits for the removal. It needs the error of the start, not that of the removal.
            if own.removesAtExit == true { try? await write("delete") { .deleteApp($1) } }
            guard let problem = error as? Problem, problem.code == .portConflict else { throw error }
            throw DockerError(500, DockerError(problem).message)
        }
        try await awaitStart(of: current.openAttempt)
        return DockerReply(204)
    }

    private func awaitStart(of attempt: Int) async throws {
        // The image may have to come from another node.
        let task: TaskRow? = try await wait(limit: .seconds(600)) { $0.status.pid != nil || $0.openAttempt > attempt }
        if let id = task?.status.container, let pid = task?.status.pid, container.isTerminal,
            let size = TerminalSize(console: row.spec.standalone?["HostConfig", "ConsoleSize"])
        {
            // The process may have exited already.
            try? await runtime().attachInput(of: id, pid: pid).resize(size)
        }
        guard task?.status.pid == nil, let reason = try await exits().first(where: { $0.attempt == attempt })?.failure
        else { return }
        let text: String = reason.message + (reason.hint.map { " (hint: \($0))" } ?? "")
        // The docker CLI chooses its exit code by these phrases.
        switch reason.code {
        case .commandNotFound: throw DockerError(400, "executable file not found: \(reason.message)")
        case .commandNotExecutable: throw DockerError(400, "permission denied: \(text)")
        default: throw DockerError(500, text)
        }
    }

    func stop() async throws -> DockerReply {
        let stop: StandaloneSpec.Stop = try requestedStop()
        if row.isAtRest { return DockerReply(304) }
        guard row.spec.standalone != nil else { return try await stopReplica(stop) }
        try await endRun("stop", stop, Change.stopApp)
        return DockerReply(204)
    }

    func restart() async throws -> DockerReply {
        let stop: StandaloneSpec.Stop = try requestedStop()
        if row.isAtRest {
            _ = try await start()
        } else if row.spec.standalone == nil {
            try await replaceReplica(stop)
        } else {
            guard let next = try await endRun("restart", stop, Change.restartApp) else { throw gone }
            guard let run = next.spec.standalone?.run, run != row.spec.standalone?.run else {
                // The next run was refused. A start reports the reason.
                return try await ContainerHandle(request, catalog, name: container.id).start()
            }
            try await awaitStart(of: run)
        }
        try await publish("restart")
        return DockerReply(204)
    }

    func kill() async throws -> DockerReply {
        let signal: String = try requestedSignal() ?? "SIGKILL"
        if row.isAtRest { throw notRunning }
        if signal == "SIGKILL", row.spec.standalone != nil {
            // As in Docker, the restart policy does not apply.
            try await endRun("kill", StandaloneSpec.Stop(signal: signal), Change.stopApp)
        } else {
            try await publish(signal: signal)
            try await request.audited("kill", .app, row.app) { try await Tasks(backend).signal(row.id, signal) }
        }
        return DockerReply(204)
    }

    /// Writes a change that ends the current run, and waits for that end.
    @discardableResult
    func endRun(_ action: String, _ stop: StandaloneSpec.Stop, _ make: (AppChange) -> Change) async throws -> TaskRow? {
        if row.status.pid != nil, container.state != .dead {
            try await publish(signal: stop.signal ?? row.spec.stopSignal ?? "SIGTERM")
        }
        try await write(action) { _, target in
            var change: AppChange = target
            change.stop = stop
            return make(change)
        }
        if row.goal == .stop, row.status.pid != nil, stop.signal == "SIGKILL" || stop.timeoutMilliseconds == 0 {
            // The node is waiting for the timeout of an earlier stop. The process may have ended by now.
            try? await Tasks(backend).signal(row.id, "SIGKILL")
        }
        let grace: Duration = .milliseconds(stop.timeoutMilliseconds ?? row.spec.stopTimeoutMilliseconds)
        return try await wait(limit: grace + .seconds(120)) {
            $0.status.state.isTerminal || $0.spec.standalone?.run != row.spec.standalone?.run
        }
    }

    func pause(_ isPaused: Bool) async throws -> DockerReply {
        guard row.status.pid != nil else { throw notRunning }
        guard row.isPaused != isPaused else {
            throw DockerError(409, "Container \(container.id) is \(isPaused ? "already" : "not") paused")
        }
        try await request.audited(isPaused ? "pause" : "unpause", .app, row.app) {
            _ = try await Tasks(backend).pause(row.id, isPaused)
        }
        try await wait { ($0.status.reason?.code == .paused) == $0.isPaused || $0.status.pid == nil }
        return DockerReply(204)
    }

    /// The headers go out first, because the client starts the container only when it has them.
    func waitForExit() throws -> DockerReply {
        let condition: String = request.query("condition") ?? "not-running"
        guard ["not-running", "next-exit", "removed"].contains(condition) else {
            throw DockerError(
                400, "invalid condition \(Validation.shown(condition)): use not-running, next-exit or removed")
        }
        let attempt: Int = row.openAttempt - (condition == "not-running" && row.isAtRest ? 1 : 0)
        return .stream { stream in
            var code: Int? = row.status.exitCode
            try await wait(limit: nil) { task in
                code = task.status.exitCode ?? code
                return condition != "removed" && task.openAttempt > attempt && !task.isCleaningUp
            }
            let known: [ContainerExit] = try await exits()
            let exit: ContainerExit? = condition == "removed" ? known.last : known.first { $0.attempt >= attempt }
            try await stream.write(json: ["StatusCode": .number(exit?.code ?? code ?? 0), "Error": .null])
        }
    }

    private func publish(signal: String) async throws {
        try await publish("kill", ["signal": String(SignalName.number(signal) ?? 0)])
    }

    private func requestedStop() throws -> StandaloneSpec.Stop {
        StandaloneSpec.Stop(
            signal: try requestedSignal(),
            timeoutMilliseconds: try request.integer("t").map { ContainerDraft.stopTimeout(Int64($0)) })
    }

    private func requestedSignal() throws -> String? {
        try request.query("signal").map { text in
            guard let name = SignalName.normalised(text) else {
                throw DockerError(
                    400, "invalid signal \(Validation.shown(text)): use a name such as SIGTERM, or a number")
            }
            return name
        }
    }
}
