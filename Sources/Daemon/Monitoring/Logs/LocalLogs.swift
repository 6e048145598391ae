// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Model
package import Store
package import WebRouting

/// What tasks wrote on this node, and what was asked of its web proxy.
package struct LocalLogs: Sendable {
    package let own: NodeID
    package let state: StateMachine
    package let runtime: any Runtime
    package let requests: RequestLog

    package init(own: NodeID, state: StateMachine, runtime: any Runtime, requests: RequestLog) {
        self.own = own
        self.state = state
        self.runtime = runtime
        self.requests = requests
    }

    /// - Parameter resume: tasks whose lines the reader knows up to a time. `tail` does not apply to them.
    package func read(_ selection: LogSelection, resume: [TaskID: Timestamp] = [:]) async throws -> LogLines {
        if let wanted = selection.requests {
            return try source(wanted, selection, since: resume.values.max()).open()
        }
        let now = try await state.read { try selection.choices(in: $0) } ?? []
        // Tasks that replace these are followed, too; of them everything is new.
        var rest = selection
        rest.tail = nil
        let later: @Sendable () async throws -> [LogSource]? = { [rest] in
            try await state.read { try rest.choicesToCome(in: $0) }.map { sources($0, rest, resume: resume) }
        }
        let share = try await LogMemory.share(of: selection, in: state)
        return LogMerger.merge(
            sources(now, selection, resume: resume), follow: selection.follow, share: share, later: later)
    }

    /// Of this node's web proxy, as they are stored: whoever shows them makes more of them.
    /// - Parameter known: the reader has those up to then.
    package func source(
        _ wanted: LogSelection.Requests, _ selection: LogSelection, since known: Timestamp? = nil
    ) throws(Problem) -> LogSource {
        var query = TaskLogQuery(
            task: "", tail: known == nil ? selection.tail : nil, since: known ?? selection.since,
            follow: selection.follow)
        (query.until, query.pattern) = (selection.until, selection.pattern)
        do throws(LinePattern.Flaw) {
            query.scope = try RequestRecord.scope(namespace: selection.namespace, wanted.address)
        } catch { throw Problem(.badRequest, error.message, hint: error.hint) }
        let form = AppLogLine(
            task: TaskID(own.raw), service: "", at: Timestamp(milliseconds: 0), stream: .stdout, text: "")
        return LogSource(id: "node \(own.raw)") { [query, requests] in
            Self.lines(requests.lines(query), like: form, namesApp: false)
        }
    }

    /// Those of this node.
    package func sources(
        _ choices: [LogSelection.Choice], _ selection: LogSelection, resume: [TaskID: Timestamp] = [:]
    ) -> [LogSource] {
        Self.sources(choices.filter { $0.task.node == own }, selection, resume: resume) { [runtime] in
            runtime.logs($0)
        }
    }

    /// - Parameter read: gives what one task wrote.
    package static func sources(
        _ choices: [LogSelection.Choice], _ selection: LogSelection, resume: [TaskID: Timestamp] = [:],
        read: @escaping @Sendable (TaskLogQuery) -> AsyncThrowingStream<TaskLogBatch, any Error>
    ) -> [LogSource] {
        choices.flatMap { choice -> [LogSource] in
            let known = resume[choice.task.id]
            var query = TaskLogQuery(
                task: choice.task.id, tail: known == nil ? selection.tail : nil, since: known ?? selection.since,
                follow: selection.follow)
            (query.until, query.pattern, query.containers) = (selection.until, selection.pattern, choice.containers)
            query.isEnding = choice.task.status.state == .stopping && choice.task.status.pid == nil
            return selection.containers(of: choice.task).map { id, name in
                var query = query
                query.task = id
                // The state does not say which container of a pod has restarted.
                if id != choice.task.id, choice.containers == .last, choice.task.status.state == .running {
                    query.containers = .beforeLast
                }
                return source(query, of: choice.task, named: name, namesApp: selection.namesApps, read: read)
            }
        }
    }

    private static func source(
        _ query: TaskLogQuery, of task: TaskRow, named name: String, namesApp: Bool,
        read: @escaping @Sendable (TaskLogQuery) -> AsyncThrowingStream<TaskLogBatch, any Error>
    ) -> LogSource {
        var form = AppLogLine(task: task.id, service: name, at: task.createdAt, stream: .stdout, text: "")
        if namesApp { (form.app, form.namespace, form.replica) = (task.app.name, task.app.namespace, task.replica) }
        return LogSource(id: query.task.raw) { [form] in lines(read(query), like: form, namesApp: namesApp) }
    }

    private static func lines(
        _ stream: AsyncThrowingStream<TaskLogBatch, any Error>, like form: AppLogLine, namesApp: Bool
    ) -> LogLines {
        let batches = Batches(stream)
        return AsyncThrowingStream {
            while let batch = try await batches.next() {
                var lines: [AppLogLine] = []
                lines.reserveCapacity(batch.lines.count + 1)
                if let time = batch.keptSince, namesApp {
                    let text = "lines of `\(form.name)` before \(time) were deleted by log rotation"
                    lines.append(AppLogLine(notice: text, at: time))
                }
                for line in batch.lines {
                    var named = form
                    (named.at, named.stream, named.text, named.bytes) = (
                        line.at, line.stream, line.text, line.bytes
                    )
                    named.partial = line.partial
                    lines.append(named)
                }
                if !lines.isEmpty || batch.keptSince == nil { return lines }
            }
            return nil
        }
    }

    private actor Batches {
        private var iterator: AsyncThrowingStream<TaskLogBatch, any Error>.AsyncIterator

        init(_ stream: AsyncThrowingStream<TaskLogBatch, any Error>) { iterator = stream.makeAsyncIterator() }

        func next() async throws -> TaskLogBatch? {
            var current = iterator
            defer { iterator = current }
            return try await current.next(isolation: self)
        }
    }
}
