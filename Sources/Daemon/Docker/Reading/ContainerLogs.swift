// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import DockerHTTP
internal import Logs
internal import Model
internal import Synchronization

/// `GET /containers/{name}/logs`
final class ContainerLogs: Sendable {
    private let container: DockerContainer
    private let streams: [TaskLogLine.Stream]
    private let hasTimestamps: Bool
    private let until: Timestamp?
    /// Since when all lines have been sent; nil while some are being read or written.
    private let idleSince: Mutex<Int64?> = Mutex(nil)

    init(_ container: DockerContainer, _ request: DockerRequest) throws {
        self.container = container
        streams = TaskLogLine.Stream.allCases.filter { request.flag($0.rawValue) }
        hasTimestamps = request.flag("timestamps")
        until = try request.time("until").flatMap { $0.milliseconds > 0 ? $0 : nil }
        guard !streams.isEmpty else { throw DockerError(400, "you must choose at least one stream: stdout or stderr") }
    }

    func reply(to request: DockerRequest, _ catalog: ContainerCatalog) async throws -> DockerReply {
        let type: String = DockerReply.streamType(isTerminal: container.isTerminal || request.version < 42)
        let since: Timestamp? = try request.time("since")
        let tail: Int = request.query("tail") == "all" ? -1 : try request.integer("tail") ?? -1
        guard let task = container.task else { return .stream(type: type) { _ in } }
        let follows: Bool = request.flag("follow") && container.isUp && until.map { $0 > Clock.now() } ?? true
        let lines: LogLines = try await catalog.backend.logs(
            LogSelection(
                namespace: container.namespace, targets: [LogSelection.Target(task: task.raw)], showsEnded: true,
                tail: (0...1_000_000).contains(tail) ? tail : nil, since: since, until: follows ? nil : until,
                follow: follows))
        return .stream(type: type) { [self] output in
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await self.copy(lines, to: output) }
                if follows { group.addTask { try await self.waitForEnd(catalog) } }
                defer { group.cancelAll() }
                try await group.next()
            }
        }
    }

    private func copy(_ lines: LogLines, to output: DockerStream) async throws {
        for try await batch in lines {
            var bytes: [UInt8] = []
            for line in batch where line.at <= until ?? line.at {
                // A notice is not the container's output, but it explains why the log of a lost node is incomplete.
                guard streams.contains(line.stream), line.notice == nil || container.state == .dead else { continue }
                bytes += frame(line)
            }
            if !bytes.isEmpty { idleSince.withLock { $0 = nil } }
            try await output.write(bytes)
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
        text += line.notice.map { Array("hivemind: \($0)".utf8) } ?? line.exact
        if container.isTerminal, text.last != 13 { text.append(13) }
        text.append(10)
        return container.isTerminal ? text : DockerStream.frame(line.stream == .stdout ? .stdout : .stderr, text)
    }

    /// Docker's stream ends with the process, whereas a task's log continues after a restart.
    private func waitForEnd(_ catalog: ContainerCatalog) async throws {
        try await catalog.wait(for: container.id) { current in
            current?.isUp != true || current?.startedAt != container.startedAt || until.map { $0 < Clock.now() } == true
        }
        // The last lines may still be on their way. A restarted container may never pause.
        let isLocal: Bool = container.node == catalog.backend.identity.id
        for _ in 0..<(isLocal ? 16 : 5) {
            let start: Int64 = Clock.monotonic()
            repeat { try await Task.sleep(for: .milliseconds(isLocal ? 300 : 1000)) } while idleSince.withLock({ $0 }) == nil
            if idleSince.withLock({ $0 ?? .max }) <= start { return }
        }
    }
}
