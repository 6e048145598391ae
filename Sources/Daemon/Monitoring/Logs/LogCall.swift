// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Raft
package import Replication
internal import Store

/// Calls for the logs and job progress that a node has.
package enum LogCall: NodeCall {
    /// Begins to read what an app's tasks wrote there. Only nodes of 0.5.0 send this and `nextLogs`.
    case openLogs(LogsCall)
    /// The lines that follow, at most a page, after a second at the latest.
    case nextLogs(session: UInt64)
    /// The same, as text where that is quicker.
    case nextLogText(session: UInt64)
    case closeLogs(session: UInt64)
    /// As `openLogs`, of any tasks there.
    case selectLogs(SelectedLogsCall)
    /// How far the running jobs are whose copies are there.
    case jobProgress
    /// What tasks of the sender wrote last, to be kept for it.
    case copyLogs(LogCopyCall)
    /// As `selectLogs`, of what is kept there for a node that is away.
    case copiedLogs(CopiedLogsCall)

    package struct Answer: Codable, Sendable {
        package var session: UInt64?
        package var lines: [AppLogLine]?
        /// Lines as newline-delimited JSON.
        package var text: String?
        /// Nothing follows these lines.
        package var isEnd: Bool?
        /// All lines that were stored have been said.
        var isCurrent: Bool?
        package var jobProgress: [SaidProgress]?
        /// Of `copyLogs`: tasks of which there is nothing that the records go on with.
        var lacking: [TaskID]?
        /// Of `copiedLogs`: the time of the last line.
        var copiedUntil: Timestamp?
    }
}

package struct LogsCall: Codable, Sendable {
    package var key: ObjectKey
    package var filter: LogFilter
    /// Times up to which the reader knows the lines of a task.
    package var resume: [TaskID: Timestamp]
}

package struct SelectedLogsCall: Codable, Sendable {
    var selection: LogSelection
    /// Times up to which the reader knows the lines of a task.
    package var resume: [TaskID: Timestamp]
}

extension LogCall {
    package static func register(with calls: NodeCalls, logs: LocalLogs, progress: LocalJobProgress, copies: LogCopies)
    {
        let sessions = LogSessions()
        calls.register(Self.self) { call, member in
            switch call {
            case .openLogs(let call):
                let lines = try await logs.read(LogSelection(call.key, call.filter), resume: call.resume)
                return Answer(session: try await sessions.open(lines, for: member))
            case .selectLogs(let call):
                let lines = try await logs.read(call.selection, resume: call.resume)
                return Answer(session: try await sessions.open(lines, for: member))
            case .nextLogs(let session):
                let page = try await sessions.page(session, for: member)
                return Answer(lines: page.lines, isEnd: page.isEnd, isCurrent: page.isCurrent)
            case .nextLogText(let session):
                let page = try await sessions.page(session, for: member)
                var answer = Answer(isEnd: page.isEnd, isCurrent: page.isCurrent)
                if page.isLong { answer.lines = page.lines } else { answer.text = AppLogLine.text(of: page.lines) }
                return answer
            case .closeLogs(let session):
                await sessions.close(session, for: member)
                return Answer()
            case .copyLogs(let call):
                guard let sender = try await logs.state.read({ try $0.nodes() }).first(where: { $0.member == member })
                else { throw Problem(.forbidden, "Raft member \(member) does not belong to this cluster") }
                return Answer(lacking: try await copies.take(call, from: sender.id))
            case .copiedLogs(let call):
                let (lines, until) = try await copies.read(call.selection, of: call.node, logs.state)
                return Answer(session: try await sessions.open(lines, for: member), copiedUntil: until)
            case .jobProgress: return Answer(jobProgress: try await progress.look())
            }
        }
    }
}
