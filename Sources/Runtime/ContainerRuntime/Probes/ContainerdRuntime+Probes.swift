// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import CoreFoundation
internal import FoundationEssentials
internal import GRPCCore
internal import Glibc
internal import HTTPClient
internal import Logging
public import Model
internal import Synchronization

extension ContainerdRuntime {
    public func probe(_ request: ProbeRequest) async throws -> ProbeResult {
        let result: ProbeResult = try await probeOnce(request)
        // A check that timed out during a brief freeze is repeated after it.
        guard result.outcome == .failed, execGate.isClosed(request.container) else { return result }
        try await execGate.admit(request.container) {}
        return try await probeOnce(request)
    }

    private func probeOnce(_ request: ProbeRequest) async throws -> ProbeResult {
        switch request.question {
        case .listening(let ports):
            return await ListeningWait.result(
                for: ports, of: request.pid, withinMilliseconds: request.timeoutMilliseconds)
        case .idle:
            let sockets = try await SocketList(pid: request.pid)
            let ports = Set(ListeningPorts(sockets, [.tcp], pid: request.pid).all.map(\.number))
            guard !ports.isEmpty else { return ProbeResult(.passed) }
            return await OpenRequests(sockets, ports: ports).end(withinMilliseconds: request.timeoutMilliseconds) {
                await self.webSocketFrames(of: request.pid)
            }
        case .check(.disabled): return ProbeResult(.passed)
        case .check(.command(let words)):
            return try await run(words, in: request.container, timeoutMilliseconds: request.timeoutMilliseconds)
        case .check(.tcp(let port)):
            guard let port = await portToAsk(port, of: request) else { return Self.noPort }
            return await PortCheck.connect(
                to: request.address, port: port, timeoutMilliseconds: request.timeoutMilliseconds)
        case .check(.http(let path, let port, let https, let headers)):
            guard let port = await portToAsk(port, of: request) else { return Self.noPort }
            return await get(path, port, https: https, headers: headers, request)
        case .check(.grpc(let port, let service)):
            return await GRPCHealthCheck.call(
                request.address, port: port, service: service, timeoutMilliseconds: request.timeoutMilliseconds)
        }
    }

    /// Nil where they cannot be heard: requests are still waited for.
    private func webSocketFrames(of pid: Int32) async -> WebSocketFrames? {
        do throws(RuntimeError) {
            return try await WebSocketFrames(pid: pid)
        } catch {
            // Otherwise the process has ended, and nothing is left to wait for.
            guard error.reason.code == .networkFailed else { return nil }
            let isFirst: Bool = hasWarnedOfWebSockets.withLock { (hasWarned: inout Bool) -> Bool in
                let before: Bool = hasWarned
                hasWarned = true
                return !before
            }
            if isFirst {
                log.warning(
                    "cannot wait for WebSocket connections when a task stops",
                    metadata: ["error": "\(error.reason.message)"])
            }
            return nil
        }
    }

    private static let noPort = ProbeResult(
        .failed, "no port to check: neither the service nor its image specifies a port; add one to the health check")

    /// The first that takes connections, for a check that names none.
    private func portToAsk(_ named: UInt16?, of request: ProbeRequest) async -> UInt16? {
        if let named { return named }
        guard let sockets = try? await SocketList(pid: request.pid) else { return nil }
        return ListeningPorts(sockets, [.tcp], pid: request.pid).reachable.map(\.number).min()
    }

    private func get(
        _ path: String, _ port: UInt16, https: Bool, headers: [HealthCheck.Header], _ request: ProbeRequest
    ) async -> ProbeResult {
        var fields = HTTPHeaders()
        for header in headers { fields.add(header.name, header.value) }
        let limit = Duration.milliseconds(request.timeoutMilliseconds)
        do {
            let answer = try await checkClient.stream(
                HTTPRequest(
                    url: "\(https ? "https" : "http")://\(request.address):\(port)\(path)", headers: fields,
                    limits: HTTPLimits(connect: limit, total: limit, stall: nil, bodyBytesMax: 0),
                    followsRedirects: false, trust: https ? .unverified : .system))
            if (200..<400).contains(answer.status) { return ProbeResult(.passed) }
            let fault = ProbeResult.Fault(httpStatus: answer.status)
            return ProbeResult(.failed, "GET \(path) returned status \(answer.status)", fault: fault)
        } catch {
            // libcurl's text has the elapsed time, so each attempt would be reported as a new reason.
            if error.code == .couldNotConnect {
                return ProbeResult(.failed, "GET \(path): cannot connect to port \(port)", fault: .noConnection)
            }
            return ProbeResult(.failed, "GET \(path): \(error.message)")
        }
    }

    // MARK: - Commands

    /// Runs a command in the container as its own process runs.
    func run(_ words: [String], in container: ContainerID, timeoutMilliseconds: Int64) async throws -> ProbeResult {
        var get = Containerd_Services_Containers_V1_GetContainerRequest()
        get.id = container.raw
        let record = try await client.call(ContainersRPC.get, get).container
        let document = try JSONDecoder().decode(ProcessOf.self, from: record.spec.value)
        var process = document.process
        let names = (document.annotations?[ContainerLabel.expand] ?? "").split(separator: "\n").map(String.init)
        process.args = try OCISpec.expand(words, names, in: process.env)
        process.terminal = false
        return try await run(process, in: container, timeoutMilliseconds: timeoutMilliseconds)
    }

    /// - Parameter key: names a process that outlives this call if it is cancelled. The next call with the same key
    ///   waits for that process instead of starting another.
    func run(
        _ process: OCIDocument.Process, in container: ContainerID, timeoutMilliseconds: Int64, key: String? = nil,
        noun: String = "check"
    ) async throws -> ProbeResult {
        let limit = Duration.milliseconds(timeoutMilliseconds)
        let name = "check-\(key ?? String(UInt32.random(in: 0 ... .max)))"
        let earlier: Containerd_V1_Types_Process? = key == nil ? nil : try await status(of: container, exec: name)
        let output = try OutputPipe(path: "\(files.directory(container))/\(name)")
        let reader = Task { await output.tail() }
        defer { output.end() }
        var exec = Containerd_Services_Tasks_V1_ExecProcessRequest()
        exec.containerID = container.raw
        exec.execID = name
        exec.stdout = output.path
        exec.stderr = output.path
        exec.spec.typeURL = "types.containerd.io/opencontainers/runtime-spec/1/Process"
        exec.spec.value = try JSONEncoder().encode(process)
        if earlier == nil {
            try await uninterrupted { [client, exec] in _ = try await client.call(TasksRPC.exec, exec) }
        }
        let code = await Result.of { [self] in
            try await exitCode(of: name, in: container, within: limit, earlier: earlier, isResumable: key != nil)
        }
        output.end()
        let said = await reader.value
        switch code {
        case .failure(let error as RPCError) where error.code == .unknown:
            // runc's own words end with what went wrong.
            let text: String = StartFailure.withoutArguments(
                StartFailure.inRuncWords(error.message, program: process.args.first ?? ""))
            let why: String = String(
                text.split(separator: "process: ").last?.split(separator: "exec failed: ").last ?? "")
            return ProbeResult(.failed, "cannot run the \(noun): \(why)", fault: .cannotRun)
        case .failure(let error): throw error
        case .success(0): return ProbeResult(.passed, said)
        case .success(nil):
            return ProbeResult(
                .failed, "no response within \(DurationText.text(milliseconds: timeoutMilliseconds))", fault: .timeout)
        case .success(let code?):
            return ProbeResult(
                .failed, "exit code \(code)\(said.isEmpty ? "" : ": \(said)")", fault: code == 126 ? .cannotRun : .other
            )
        }
    }

    private struct ProcessOf: Decodable {
        var process: OCIDocument.Process
        var annotations: [String: String]?
    }

    /// - Returns: nil when it did not end in time; nothing of it is left unless it is to be resumed.
    private func exitCode(
        of exec: String, in container: ContainerID, within limit: Duration, earlier: Containerd_V1_Types_Process?,
        isResumable: Bool
    ) async throws -> Int? {
        var start = Containerd_Services_Tasks_V1_StartRequest()
        start.containerID = container.raw
        start.execID = exec
        var code: Int?
        var pid: pid_t = 0
        var failure: (any Error)?
        do {
            pid = try await execGate.admit(container) {
                try await uninterrupted { [client, start] in
                    if let earlier, earlier.status != .created { return pid_t(bitPattern: earlier.pid) }
                    return pid_t(bitPattern: try await client.call(TasksRPC.start, start).pid)
                }
            }
            var wait = Containerd_Services_Tasks_V1_WaitRequest()
            wait.containerID = container.raw
            wait.execID = exec
            code = Int(try await client.call(TasksRPC.wait, wait, timeout: limit).exitStatus)
        } catch let error as RPCError where error.code == .deadlineExceeded {
        } catch {
            failure = error
        }
        if isResumable { try Task.checkCancellation() }
        // Also when the caller was cancelled.
        await Task.detached { [self, code, pid] in
            if code == nil {
                await ProcessTree.end(pid)
                var kill = Containerd_Services_Tasks_V1_KillRequest()
                kill.containerID = container.raw
                kill.execID = exec
                kill.signal = Signal.kill
                // It may have ended, or its container with it.
                _ = try? await client.call(TasksRPC.kill, kill)
                var wait = Containerd_Services_Tasks_V1_WaitRequest()
                wait.containerID = container.raw
                wait.execID = exec
                _ = try? await client.call(TasksRPC.wait, wait, timeout: .seconds(5))
            }
            var delete = Containerd_Services_Tasks_V1_DeleteProcessRequest()
            delete.containerID = container.raw
            delete.execID = exec
            _ = try? await client.call(TasksRPC.deleteProcess, delete)
        }.value
        if let failure { throw failure }
        return code
    }
}

/// A named pipe that a command writes into; the end of what it wrote is kept.
private final class OutputPipe: Sendable {
    let path: String
    private let file: Int32
    /// The progress of a download is among them, and left out later.
    private static let bytesKept = 4000

    init(path: String) throws(RuntimeError) {
        self.path = path
        guard mkfifo(path, 0o600) == 0 || errno == EEXIST else { throw TaskFiles.failure("create", path) }
        // Open at both ends: nobody waits for the other, and the pipe ends with the last byte that was written by then.
        file = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else {
            unlink(path)
            throw TaskFiles.failure("open", path)
        }
    }

    deinit { close(file) }

    /// Reads until `end`, and then what is left.
    func tail() async -> String {
        var kept: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 4096)
        while true {
            let isEnding = access(path, F_OK) != 0
            while true {
                let count = read(file, &buffer, buffer.count)
                guard count > 0 else { break }
                kept = Array((kept + buffer.prefix(count)).suffix(Self.bytesKept))
            }
            if isEnding { break }
            try? await Task.sleep(for: .milliseconds(20))
        }
        return CheckOutput.text(kept)
    }

    func end() { unlink(path) }
}
