// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import DaemonSupport
internal import Logs
internal import Model
internal import Synchronization

/// `GET /containers/{name}/logs`
final class ContainerLogs: Sendable {
    private let container: DockerContainer
    private let streams: [TaskLogLine.Stream]
    private let hasTimestamps: Bool
    private let attributes: String
    private let until: Timestamp?
    /// Since when all lines have been sent; nil while some are being read or written.
    private let idleSince: Mutex<Int64?> = Mutex(nil)
    /// The time of the newest line that was read, and the number of lines with that time.
    private let newest: Mutex<(at: Timestamp?, count: Int)> = Mutex((nil, 0))

    init(_ container: DockerContainer, attributes: String, _ request: DockerRequest) throws {
        self.attributes = attributes
        self.container = container
        streams = TaskLogLine.Stream.allCases.filter { request.flag($0.rawValue) }
        hasTimestamps = request.flag("timestamps")
        until = try request.time("until").flatMap { $0.milliseconds > 0 ? $0 : nil }
        guard !streams.isEmpty else { throw DockerError(400, "you must choose at least one stream: stdout or stderr") }
        // Clients compare the status and this message.
        guard container.spec.storesLogs else {
            throw DockerError(501, "configured logging driver does not support reading")
        }
    }

    func reply(to request: DockerRequest, _ catalog: ContainerCatalog, _ logs: AppLogs) async throws -> DockerReply {
        let type: String = DockerReply.streamType(isTerminal: container.isTerminal || request.version < 42)
        let since: Timestamp? = try request.time("since")
        let tail: Int = request.query("tail") == "all" ? -1 : try request.integer("tail") ?? -1
        guard let task = container.task else { return .stream(type: type) { _ in } }
        let follows: Bool = request.flag("follow") && container.isUp && until.map { $0 > Clock.now() } ?? true
        let selection: LogSelection = LogSelection(
            namespace: container.namespace, targets: [LogSelection.Target(task: task.raw)], showsEnded: true,
            tail: (0...1_000_000).contains(tail) ? tail : nil, since: since, until: follows ? nil : until,
            follow: follows)
        let lines: LogLines = try await logs.read(selection)
        // A second read is faster and safer than waiting for the last lines, but it needs the log to stay and a known position.
        let readsRest: Bool =
            follows && selection.tail == nil && container.spec.standalone.map { $0.removesAtExit != true } == true
        return .stream(type: type) { [self] output in
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await self.copy(lines, to: output) }
                if follows { group.addTask { try await self.waitForEnd(catalog, pause: readsRest ? 100 : 1000) } }
                defer { group.cancelAll() }
                try await group.next()
            }
            guard readsRest else { return }
            let position: (at: Timestamp?, count: Int) = newest.withLock { $0 }
            var rest: LogSelection = selection
            (rest.follow, rest.since) = (false, position.at ?? since)
            guard let last = try? await logs.read(rest) else { return }
            try await copy(last, to: output, skipping: position.count)
        }
    }

    private func copy(_ lines: LogLines, to output: DockerStream, skipping: Int = 0) async throws {
        var (position, seen): ((at: Timestamp?, count: Int), Int) = ((nil, 0), 0)
        for try await batch in lines {
            var bytes: [UInt8] = []
            for line in batch where line.at <= until ?? line.at {
                if line.notice == nil {
                    position = (line.at, line.at == position.at ? position.count + 1 : 1)
                    seen += 1
                    if seen <= skipping { continue }
                }
                // A notice is not the container's output, but it explains why the log of a lost node is incomplete.
                guard streams.contains(line.stream), line.notice == nil || container.state == .dead else { continue }
                bytes += frame(line)
            }
            if !bytes.isEmpty { idleSince.withLock { $0 = nil } }
            try await output.write(bytes)
            newest.withLock { $0 = position }
            idleSince.withLock { $0 = $0 ?? Clock.monotonic() }
        }
    }

    private func frame(_ line: AppLogLine) -> [UInt8] {
        var text: [UInt8] = []
        if hasTimestamps {
            line.at.append(to: &text)
            text.removeLast()
            text += "000000Z ".utf8
        }
        text += attributes.utf8
        text += line.notice.map { Array("hivemind: \($0)".utf8) } ?? line.exact
        if line.partial != true { text += container.isTerminal ? [13, 10] : [10] }
        return container.isTerminal ? text : DockerStream.frame(line.stream == .stdout ? .stdout : .stderr, text)
    }

    /// Docker's stream ends with the process, whereas a task's log continues after a restart.
    private func waitForEnd(_ catalog: ContainerCatalog, pause: Int) async throws {
        try await catalog.wait(for: container.id) { current in
            !container.hasProcess(of: current) || until.map { $0 < Clock.now() } == true
        }
        // The last lines may still be on their way. A restarted container may never pause.
        for _ in 0..<(5000 / pause) {
            let start: Int64 = Clock.monotonic()
            repeat {
                try await Task.sleep(for: .milliseconds(pause))
            } while idleSince.withLock({ $0 }) == nil
            if idleSince.withLock({ $0 ?? .max }) <= start { return }
        }
    }
}
