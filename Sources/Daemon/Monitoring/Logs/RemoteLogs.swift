// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Model
internal import Replication
internal import Store

/// Lines another node has, fetched page by page. It throws only if the namespace exceeds its memory.
/// A notice reports a node that does not answer, so that the lines of the other nodes still arrive.
struct RemoteLogs: Sendable {
    /// For one page, the waiting of the other node included.
    static let pageDeadline = Duration.seconds(4)
    /// Between attempts to reach a node that is followed.
    static let retryInterval = Duration.seconds(1)
    /// Waiting here for the reader.
    static let pagesMax = 2

    /// A page counts against the memory of its namespace while it waits.
    private typealias Pages = AsyncThrowingStream<(lines: [AppLogLine], memory: LogMemory?), any Error>

    let node: NodeRow
    let selection: LogSelection
    let calls: NodeCalls
    /// From `LogMemory`.
    let share: String?

    func stream() -> LogLines {
        let (stream, output) = Pages.makeStream(bufferingPolicy: .bufferingOldest(Self.pagesMax))
        let work = Task {
            var progress = Progress()
            var isTold = false
            while !Task.isCancelled {
                do {
                    if try await follow(&progress, output, { isTold = false }) { break }
                } catch is CancellationError {
                    break
                } catch {
                    if !isTold { await giveRest(&progress, output, missing: Self.why(error)) }
                    isTold = true
                    guard selection.follow else { break }
                    do { try await Task.sleep(for: Self.retryInterval) } catch { break }
                }
            }
            output.finish()
        }
        output.onTermination = { _ in work.cancel() }
        return LogLines {
            var pages = stream.makeAsyncIterator()
            return try await pages.next()?.lines
        }
    }

    /// What a neighbour has in the place of the lines, unless some have been read already, and why they do not come.
    private func giveRest(_ progress: inout Progress, _ output: Pages.Continuation, missing why: String) async {
        let text = { @Sendable [node, selection] (copy: CopiedLogs.Copy?) -> String in
            let begin = "cannot get logs from node `\(node.name)`"
            if let copy { return "\(begin); \(copy.words)" + (selection.follow ? "; newer lines will follow" : "") }
            return "\(begin) (\(selection.follow ? "they will follow when it responds" : "its lines are missing")): "
                + "\(why)"
        }
        do {
            if progress.resume.isEmpty {
                for try await lines in CopiedLogs(node: node.id, selection: selection, calls: calls).lines(text) {
                    try await give(lines, output)
                    for line in lines where line.notice == nil { progress.take(line) }
                }
            } else {
                try await give([AppLogLine(notice: text(nil), at: Clock.now())], output)
            }
            // Nobody waits for what it has stored.
            try await give([], output)
        } catch {
            return  // Nobody reads any more.
        }
    }

    private static func why(_ error: any Error) -> String {
        (error as? Problem)?.detail ?? (error as? PeerError)?.message ?? "\(error)"
    }

    private func give(_ lines: [AppLogLine], _ output: Pages.Continuation) async throws {
        let memory = LogMemory(of: share)
        do { try memory?.add(lines) } catch {
            output.finish(throwing: error)
            throw CancellationError()
        }
        while case .dropped = output.yield((lines, memory)) { try await Task.sleep(for: .milliseconds(20)) }
    }

    /// What was read, so that a lost connection neither repeats lines nor loses some.
    private struct Progress {
        private var last: [TaskID: (at: Timestamp, lines: [AppLogLine])] = [:]

        var resume: [TaskID: Timestamp] { last.mapValues(\.at) }

        mutating func take(_ line: AppLogLine) {
            if last[line.task]?.at == line.at {
                last[line.task]?.lines.append(line)
            } else {
                last[line.task] = (line.at, [line])
            }
        }

        /// How often each line comes again after `resume`, because it was written in that millisecond.
        var repeated: [AppLogLine: Int] { last.values.flatMap(\.lines).reduce(into: [:]) { $0[$1, default: 0] += 1 } }
    }

    /// - Returns: whether the node has said everything.
    private func follow(
        _ progress: inout Progress, _ output: Pages.Continuation, _ heard: () -> Void
    ) async throws -> Bool {
        var repeated = progress.repeated
        let opened = try await calls.ask(
            LogCall.selectLogs(SelectedLogsCall(selection: selection, resume: progress.resume)), of: node,
            // A node that is down is asked all the same, but only briefly.
            deadline: node.liveness == .down ? .seconds(1) : Self.pageDeadline)
        guard let session = opened.session else { throw Problem(.internal, "the node returned no log session") }
        do {
            while true {
                let page = try await calls.ask(
                    LogCall.nextLogText(session: session), of: node, deadline: Self.pageDeadline)
                heard()
                var lines = try page.lines ?? page.text.map { try AppLogLine.lines(of: $0) } ?? []
                if !repeated.isEmpty {
                    lines.removeAll { line in
                        guard let count = repeated[line] else { return false }
                        repeated[line] = count > 1 ? count - 1 : nil
                        return true
                    }
                }
                if !lines.isEmpty { try await give(lines, output) }
                for line in lines { progress.take(line) }
                if selection.follow, page.isCurrent == true { try await give([], output) }
                if page.isEnd == true { return true }
                try Task.checkCancellation()
            }
        } catch {
            // Best effort: without it the session ends by itself, soon.
            Task { try? await calls.ask(LogCall.closeLogs(session: session), of: node, deadline: .seconds(1)) }
            throw error
        }
    }
}
