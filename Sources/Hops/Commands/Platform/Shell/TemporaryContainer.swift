// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Dispatch
internal import Glibc
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal
internal import Model
internal import Programs
internal import Synchronization

/// An app that exists for one program, and only while this process does.
///
/// Its first process only waits. Hivemind deletes the app when the session that is attached to that process breaks, or
/// when the process ends because no session came. The program runs in a second session, whose output is not logged.
final class TemporaryContainer: Sendable {
    private let cluster: Cluster
    private let spec: ServiceSpec
    private let events = DispatchSemaphore(value: 0)
    private let outcome = Mutex<Result<Int32, any Error>?>(nil)
    private let session = Mutex<String?>(nil)

    init(cluster: Cluster, spec: ServiceSpec) {
        var spec = spec
        spec.command = ["bash", "-c", "read -t 120 && read"]
        (spec.attach, spec.restart, spec.stopSignal) = (.pipes, .no, "SIGKILL")
        RunRemoval.label(&spec)
        (self.cluster, self.spec) = (cluster, spec)
    }

    /// - Returns: the program's exit code, or 128 plus the number of a signal that ended this process's wait.
    func run(_ program: ProgramSpec) throws -> Int32 {
        let sources = [SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGWINCH].map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number)
            source.setEventHandler { [self] in number == SIGWINCH ? resize() : finish(.success(128 + number)) }
            source.resume()
            return source
        }
        defer { withExtendedLifetime(sources) { remove() } }
        try cluster.deploy(spec.name, services: [spec], timeout: nil)
        guard let task = try runningTask() else { return try wait() }
        let holder = try cluster.call(
            SessionAPI.create, query: [("remove", "true")], body: SessionRequest(task: task, purpose: .attach)
        ).id
        try start { [self] in _ = try receive(holder) }
        try send([10], to: holder)

        let id = try cluster.call(SessionAPI.create, body: SessionRequest(task: task, purpose: .run(program))).id
        if program.terminal != nil { session.withLock { $0 = id } }
        let restore = program.terminal == nil ? {} : LocalTerminal.makeRaw()
        defer { restore() }
        try start { [self] in finish(.success(try receive(id))) }
        try start { [self] in
            // Input fails when the program has ended. The output's reader reports how it ended.
            try? Files.read(nil) { try send($0, to: id) }
            try? send([], to: id)
        }
        return try wait()
    }

    /// Nil if a signal came first.
    private func runningTask() throws -> String? {
        var task: String?
        try cluster.poll("the terminal's container", timeout: .seconds(100), hint: "run `hops status`") {
            if let rollout = try cluster.call(AppAPI.get, spec.name).rollout, rollout.state == .failed {
                throw HopsError(
                    .failed,
                    "the terminal's container did not start: \(rollout.reason?.message ?? "no reason is known")",
                    hint: rollout.reason?.hint)
            }
            task = try cluster.call(TaskAPI.list, query: [("app", spec.name)]).items
                .first { $0.containerId != nil && $0.state == "running" }?.id.raw
            return task != nil || outcome.withLock { $0 != nil }
        }
        return outcome.withLock { $0 == nil } ? task : nil
    }

    private func start(_ work: @escaping @Sendable () throws -> Void) throws {
        let status = PlainThread.start { [self] in do { try work() } catch { finish(.failure(error)) } }
        guard status == 0 else { throw Files.error("start a thread", number: status) }
    }

    private func finish(_ result: Result<Int32, any Error>) {
        outcome.withLock { $0 = $0 ?? result }
        events.signal()
    }

    private func wait() throws -> Int32 {
        events.wait()
        return try outcome.withLock { $0 ?? .success(1) }.get()
    }

    /// Copies a session's output to this process's, and returns its exit code.
    private func receive(_ id: String) throws -> Int32 {
        try cluster.run { client in
            var (frames, code) = (SessionFrame.Reader(), Int32?.none)
            let (output, errors) = (FileWriter(dup(1), name: "standard output"), FileWriter(2, name: "standard error"))
            do {
                try await client.pieces(SessionAPI.output, id, timeout: nil) { piece in
                    frames.feed(piece)
                    while let frame = try frames.next() {
                        switch frame {
                        case .output(let bytes): try output.write(bytes)
                        case .errorOutput(let bytes): try errors.write(bytes)
                        case .ended(let ended): code = Int32(truncatingIfNeeded: ended)
                        case .failed(let problem):
                            let request = client.request(SessionAPI.output.description, [id])
                            throw Client.error(APIReply(status: 500, body: problem), request)
                        }
                        try output.flush()
                        try errors.flush()
                    }
                }
            } catch let error as HopsError where error == Files.error("write standard output", number: EPIPE) {
                return 128 + SIGPIPE
            }
            guard let code else {
                throw HopsError(.unreachable, "lost the connection to the terminal", hint: "run `hops status`")
            }
            return code
        }
    }

    /// No bytes end the input.
    private func send(_ bytes: [UInt8], to id: String) throws {
        var rest = bytes[...]
        repeat {
            let body = try cluster.send(
                SessionAPI.writeInput, id, query: [("end", bytes.isEmpty ? "true" : nil)], body: .bytes(Array(rest)))
            rest = rest.dropFirst(Int(clamping: max(0, try Value(json: body)["taken"]?.integer ?? .max)))
        } while !rest.isEmpty
    }

    private func resize() {
        guard let id = session.withLock({ $0 }) else { return }
        // The next change makes up for a size that was lost.
        _ = try? cluster.send(SessionAPI.resize, id, body: .json(LocalTerminal.size), timeout: .seconds(5))
    }

    private func remove() {
        do { try cluster.delete(app: spec.name, timeout: .seconds(30)) } catch {
            let error = HopsError(wrapping: error)
            if error.code != .notFound { Output.warn("cannot delete the app `\(spec.name)`: \(error.message)") }
        }
    }
}
