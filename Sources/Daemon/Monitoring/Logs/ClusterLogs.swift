// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
package import Replication
package import Store
internal import WebRouting

/// What tasks wrote, wherever they run: the lines of this node's from its files, of the others' from the nodes that have them.
package struct ClusterLogs: Sendable {
    package let own: NodeID
    package let state: StateMachine
    package let local: LocalLogs
    package let calls: NodeCalls

    package init(own: NodeID, state: StateMachine, local: LocalLogs, calls: NodeCalls) {
        self.own = own
        self.state = state
        self.local = local
        self.calls = calls
    }

    package func read(_ selection: LogSelection) async throws -> LogLines {
        if let wanted = selection.requests { return try await read(wanted, selection) }
        var selection = selection
        if selection.follow {
            let tasks = try await state.read { [selection] in try selection.choices(in: $0)?.map(\.task) }
            selection.follow = !selection.isAtRest(tasks ?? [], now: Clock.now())
        }
        let share = try await LogMemory.share(of: selection, in: state)
        var now = try await sources(selection, share) ?? []
        if now.isEmpty, selection.isPrevious {
            now = [LogSource(id: "none", notice: "no previous container: the task has not been restarted")]
        }
        var rest = selection
        rest.tail = nil
        let later: @Sendable () async throws -> [LogSource]? = { [rest] in try await sources(rest, share, isLater: true)
        }
        return LogMerger.merge(now, follow: selection.follow, share: share, later: later)
    }

    /// What was asked of the web proxies of all nodes.
    private func read(_ wanted: LogSelection.Requests, _ selection: LogSelection) async throws -> LogLines {
        let share = try await LogMemory.share(of: selection, in: state)
        let sources: @Sendable (LogSelection) async throws -> [LogSource] = { [own, state, local, calls] selection in
            let nodes = try await state.read { try $0.nodes() }
            return try [local.source(wanted, selection)]
                + nodes.filter { $0.id != own }.map { node in
                    LogSource(id: "node \(node.id.raw)") {
                        RemoteLogs(node: node, selection: selection, calls: calls, share: share).stream()
                    }
                }
        }
        var rest = selection
        rest.tail = nil
        let later: @Sendable () async throws -> [LogSource]? = { [rest] in try await sources(rest) }
        var lines = LogMerger.merge(try await sources(selection), follow: selection.follow, share: share, later: later)
        // Each node gave so many.
        if let tail = selection.tail { lines = LastLines.last(tail, of: lines, share: share) }
        let names = Dictionary(
            try await state.read { try $0.nodes() }.map { ($0.id.raw, $0.name) }, uniquingKeysWith: { $1 })
        let reader = LogReader(lines)
        return AsyncThrowingStream {
            try await reader.next()?.map { line in
                guard line.notice == nil, let record = RequestRecord(line.text, endedAt: line.at) else { return line }
                return record.line(node: names[line.task.raw] ?? line.task.raw)
            }
        }
    }

    /// A source for each task here, and one for each other node that has some. Nil when nothing that is named is there any
    /// more.
    private func sources(_ selection: LogSelection, _ share: String?, isLater: Bool = false) async throws
        -> [LogSource]?
    {
        let (found, nodes) = try await state.read {
            (
                try isLater ? selection.choicesToCome(in: $0) : selection.choices(in: $0), try $0.nodes()
            )
        }
        guard let choices = found else { return nil }
        let elsewhere = Set(choices.map(\.task.node)).subtracting([own]).sorted()
        let silent: Set<String> = Set(
            choices.filter { !isLater && !$0.task.spec.storesLogs }.map {
                "`\($0.task.service)` of app `\($0.task.app)`"
            })
        let notices: [LogSource] = silent.sorted().map {
            LogSource(id: $0, notice: "service \($0) stores no logs, because its log driver is `none`")
        }
        return notices + local.sources(choices, selection)
            + elsewhere.map { id in
                guard let node = nodes.first(where: { $0.id == id }) else {
                    return LogSource(id: "node \(id.raw)") {
                        CopiedLogs(node: id, selection: selection, calls: calls).lines { copy in
                            let gone = "a node (id \(id.raw)) was removed from the cluster, and its logs with it"
                            return copy.map { "\(gone): \($0.words)" } ?? gone
                        }
                    }
                }
                return LogSource(id: "node \(id.raw)") {
                    RemoteLogs(node: node, selection: selection, calls: calls, share: share).stream()
                }
            }
    }
}
