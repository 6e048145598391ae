// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import ContainerRuntime
internal import DaemonSupport
internal import Findings
internal import Model
package import NodeAgent
internal import Replication
internal import Secrets
internal import Store
package import WebRouting

/// The one call with which a node reports all that the rules need.
enum ObservationCall: NodeCall {
    case observe(ObservationRequest)

    typealias Answer = NodeObservation

    /// With the start of the CLI, an answer takes less than two seconds.
    static let deadline: Duration = .milliseconds(1_300)
    fileprivate static let partDeadline: Duration = .milliseconds(1_000)
    fileprivate static let logLines: Int = 40
    private static let lineBytesMax: Int = 1_000
    /// For all logs of one answer.
    fileprivate static let logBytesMax: Int = 256 << 10

    /// Keeps only the start of each line. A line can have 1 MiB, and the logs of many tasks are read together.
    static func shortLines(of batches: AsyncThrowingStream<TaskLogBatch, any Error>, _ filter: SecretFilter)
        async throws -> [TaskLogLine]
    {
        var lines: [TaskLogLine] = []
        for try await batch in batches {
            for line in batch.lines {
                let start = String(utf8: line.text.utf8.prefix(lineBytesMax))
                let text = filter.hide(in: start, isCut: line.text.utf8.count > lineBytesMax)
                lines.append(TaskLogLine(at: line.at, stream: line.stream, text: text))
            }
        }
        return lines
    }
}

/// Answers `ObservationCall` on this node.
package struct NodeObserver: Sendable {
    let backend: NodeBackend
    let requests: RequestLog
    private let publisher: Publisher
    private let webObstacles: WebObstacles

    package init(_ backend: NodeBackend, requests: RequestLog, publisher: Publisher, webObstacles: WebObstacles) {
        self.backend = backend
        self.requests = requests
        self.publisher = publisher
        self.webObstacles = webObstacles
    }

    package func register() {
        backend.calls.register(ObservationCall.self) { call, _ in
            switch call {
            case .observe(let request): try await observe(request)
            }
        }
    }

    private func observe(_ request: ObservationRequest) async throws -> NodeObservation {
        let own: NodeID = backend.identity.id
        let (tasks, callees): ([TaskRow], [TaskRow]) = try await backend.state.read { view in
            func rows(_ ids: [TaskID]) throws -> [TaskRow] { try ids.compactMap(view.task).filter { $0.node == own } }
            return (try rows(request.tasks), try rows(request.callees))
        }
        let limit: Duration = ObservationCall.partDeadline
        async let network = result(within: limit) {
            await observeNetwork(request, tasks: tasks, callees: callees)
        }
        async let containers = result(within: limit) { await observeContainers(tasks) }
        async let logs = result(within: limit) { await logEnds(of: tasks) }
        var seen = NodeObservation()
        (seen.network, seen.containers, seen.logs) = await (network, containers, logs ?? [:])
        seen.obstacles = backend.networkRepair.obstacles
        seen.lookups = backend.effects.names.lookups()
        seen.takenPorts = publisher.refusedPorts
        seen.webObstacles = webObstacles.all
        seen.diskCondition = backend.core.status.condition
        seen.disk = backend.state.path.flatMap { DiskRoom(at: $0) }.map {
            NodeObservation.Disk(freeBytes: $0.freeBytes, totalBytes: $0.totalBytes)
        }
        seen.disk?.writers = await (backend.effects.runtime as? ContainerdRuntime)?.reserve.usage
        seen.clockSkew = Clock.skew() == 0 ? nil : Clock.skew()
        return seen
    }

    /// A log that cannot be read is left out, which tells it from an empty one.
    private func logEnds(of tasks: [TaskRow]) async -> [TaskID: [TaskLogLine]] {
        var logs: [TaskID: [TaskLogLine]] = [:]
        for task in tasks where !Task.isCancelled {
            var query = TaskLogQuery(task: task.id, tail: ObservationCall.logLines)
            query.isEnding = task.status.state == .stopping && task.status.pid == nil
            var lines: [TaskLogLine] = []
            do {
                let filter = await backend.seal.filter(for: task.id)
                lines = try await ObservationCall.shortLines(of: backend.effects.runtime.logs(query), filter)
            } catch {
                backend.log.debug(
                    "cannot read the log of a task", metadata: ["task": "\(task.id)", "error": "\(error)"])
                continue
            }
            var room: Int = ObservationCall.logBytesMax / tasks.count
            var kept: [TaskLogLine] = []
            for line in lines.suffix(ObservationCall.logLines).reversed() where room > 0 {
                room -= line.text.utf8.count + 64
                kept.append(line)
            }
            logs[task.id] = kept.reversed()
        }
        return logs
    }
}
