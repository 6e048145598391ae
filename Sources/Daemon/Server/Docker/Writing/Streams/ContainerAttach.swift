// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import Store

// The standard streams of a container's main process.
extension ContainerHandle {
    func attach(_ sessions: CallerPool) async throws -> DockerReply {
        let own: StandaloneSpec = try standalone(else: "attach")
        let runtime: ContainerdRuntime = try runtime()
        let keys: DetachKeys = try DetachKeys(request.query("detachKeys"))
        let relay: StreamRelay = StreamRelay(
            hasInput: request.flag("stdin") && own.hasInput == true, hasOutput: request.flag("stdout"),
            hasErrors: request.flag("stderr"), isFramed: !container.isTerminal, keys: container.isTerminal ? keys : nil)
        if row.isPaused { throw DockerError(409, "container \(container.name) is paused; unpause it first") }
        try await enter("attach", for: .join)
        try await publish("attach")
        // The log program of the last run must be gone, or it would end this client's output.
        if row.isCleaningUp { try await wait { !$0.isCleaningUp } }
        // The client of `run --rm` cannot read missed output from the log later.
        let patience: UInt8 = own.removesAtExit == true && row.isAtRest ? 60 : 5
        let output: AttachedOutput? =
            request.flag("stream") ? try runtime.attachOutput(of: row.id, patienceSeconds: patience) : nil
        let attachedAt: Timestamp = Clock.now()
        let slot: CallerPool.Slot = try sessions.take(for: request.caller)
        return .hijack(isTerminal: container.isTerminal) { stream in
            defer { slot.release() }
            if request.flag("logs") { try await replay(until: attachedAt, runtime, relay, stream) }
            if let output { try await follow(output, runtime, relay, stream) }
        }
    }

    func resize() async throws -> DockerReply {
        try standalone(else: "attach")
        let size: TerminalSize = try request.terminalSize()
        // Only a denial is audited, because clients resize often.
        if (try? await backend.permit(request.caller, toEnter: row.id, for: .join)) == nil {
            try await enter("resize", for: .join)
        }
        guard let id = row.status.container, let pid = row.status.pid else { throw notRunning }
        try await runtime().attachInput(of: id, pid: pid).resize(size)
        return DockerReply(200)
    }

    private func replay(
        until end: Timestamp, _ runtime: ContainerdRuntime, _ relay: StreamRelay, _ stream: DockerStream
    )
        async throws
    {
        var query: TaskLogQuery = TaskLogQuery(task: row.id)
        query.until = end
        for try await batch in runtime.logs(query) {
            for line in batch.lines {
                var bytes: [UInt8] = Array(line.bytes.flatMap { Data(base64Encoded: $0) } ?? Data(line.text.utf8))
                if line.partial != true { bytes += container.isTerminal ? [13, 10] : [10] }
                try await relay.send(line.stream == .stdout ? .output(bytes) : .errorOutput(bytes), to: stream)
            }
        }
    }

    private func follow(
        _ output: AttachedOutput, _ runtime: ContainerdRuntime, _ relay: StreamRelay, _ stream: DockerStream
    )
        async throws
    {
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                defer { output.finish() }
                try await wait(limit: nil) { $0.openAttempt > row.openAttempt }
            }
            group.addTask {
                if relay.hasInput, try await feed(runtime, relay, stream) { await output.close() }
                await stream.discardInput()
            }
            try await withTaskCancellationHandler {
                while let piece = try await output.read() { try await relay.send(piece, to: stream) }
            } onCancel: {
                Task { await output.close() }
            }
            if output.wasDropped {
                let text: [UInt8] = Array(
                    "detached, because the client stopped reading; the output is incomplete\n".utf8)
                return try await stream.write(relay.isFramed ? DockerStream.frame(.engineError, text) : text)
            }
            // Clients inspect the exit code when the stream ends. A process may also close its output and continue.
            try await wait(limit: nil) { $0.openAttempt > row.openAttempt }
        }
    }

    /// Input that arrives before the start waits in the socket.
    /// - Returns: whether the client has detached.
    private func feed(_ runtime: ContainerdRuntime, _ relay: StreamRelay, _ stream: DockerStream) async throws -> Bool {
        let task: TaskRow? = try await wait(limit: nil) { $0.status.pid != nil }
        guard let id = task?.status.container, let pid = task?.status.pid else { return false }
        let input: any ContainerSession = runtime.attachInput(of: id, pid: pid)
        // An error means that the client has disconnected, which also ends the input.
        if (try? await relay.receive(from: stream, into: input)) == true { return true }
        guard !container.isTerminal else { return false }
        guard row.spec.standalone?["Config", "StdinOnce"] == .bool(true) else { return true }
        try await Task { try await input.endInput() }.value
        return false
    }
}
