// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
internal import Model

/// Follows log lines and goes on where it was when the daemon that sent them starts again.
package struct TaskLogFollow {
    package let client: Client
    /// Nil: those that the query names.
    package let app: String?
    /// Without `since` and `tail`, which change with every connection.
    package let query: [(String, String?)]
    package let terminal: Terminal
    /// Of lines that are of no single app.
    package var endpoint = TaskAPI.logs

    /// Lines of other nodes may come so much later than they were written.
    private static let lateMilliseconds: Int64 = 5_000
    private static let pause = Duration.milliseconds(250)
    /// After a longer absence of the daemon the command fails.
    private static let patience = Duration.seconds(60)

    private typealias Last = (at: Timestamp, lines: [AppLogLine: Int])
    /// The last lines shown of each task, or node: all with the same time, and each with its count.
    private var shown: [String: Last] = [:]
    /// `shown` when the connection broke: the daemon sends these lines again.
    private var repeated: [String: Last] = [:]
    /// Those that `catchUp` has handed over.
    private var notices: Set<String> = []

    package init(client: Client, app: String?, query: [(String, String?)], terminal: Terminal) {
        self.client = client
        self.app = app
        self.query = query
        self.terminal = terminal
    }

    /// Until the app is gone, or all that is followed has ended for good.
    /// - Parameters:
    ///   - start: `since` and `tail` of the first lines.
    ///   - pause: called when each line that has come was handed over.
    package mutating func run(
        from start: [(String, String?)], pause: () -> Void, each: (AppLogLine, UnsafeRawBufferPointer) throws -> Void
    ) async throws {
        var range = start
        let (started, begun) = (terminal.elapsed(), terminal.now())
        func names(_ key: String) -> Bool { query.contains { $0.0 == key && $0.1 != nil } }
        let isOfTask = names("task") && !names("target")
        var hasBegun = false
        var lostAt: Duration?
        var failureCount: Int = 0
        // A daemon that goes down ends its answers, too: only one that is there and has nothing more to say is believed.
        var emptyCount = 0
        while true {
            do {
                var isLastWord = false, isEmpty = true
                try await client.logs(app: app, from: endpoint, query + range, timeout: nil, pause: pause) {
                    line, json in
                    isLastWord = line.notice != nil
                    (hasBegun, lostAt) = (true, nil)
                    if isNew(line) {
                        isEmpty = false
                        try each(line, json)
                    }
                }
                // Of a task whose node is gone there is nothing to come.
                if isLastWord, isOfTask { return }
                emptyCount = isEmpty ? emptyCount + 1 : 0
                if emptyCount == 2 { return }
                (hasBegun, lostAt) = (true, nil)
            } catch let error as CLIError where hasBegun && error.exit == .notFound {
                return
            } catch let error as CLIError
                where error.mayPass && (hasBegun || terminal.elapsed() - started > .seconds(1))
            {
                hasBegun = true
                let since = lostAt ?? terminal.elapsed()
                failureCount = lostAt == nil ? 1 : failureCount + 1
                // The daemon also breaks off the stream of a revoked token. Only the next request shows the cause.
                if failureCount == 2 {
                    terminal.note("note: the daemon is not responding; the logs continue when it is back")
                }
                lostAt = since
                guard terminal.elapsed() - since < Self.patience else { throw error }
            }
            try Task.checkCancellation()
            try await terminal.sleep(Self.pause)
            repeated = shown
            if let latest = shown.values.map(\.at).max() {
                range = [("since", (latest + -Self.lateMilliseconds).description)]
            } else {
                range = [("since", begun.description)]
            }
        }
    }

    /// Those that have come since the last call, once.
    /// What there is to know about the lines, such as a node that gives none, is said once, too.
    package mutating func catchUp(
        pause: () -> Void, each: (AppLogLine, UnsafeRawBufferPointer) throws -> Void
    ) async throws {
        repeated = shown
        let since = shown.values.map(\.at).max().map { ($0 + -Self.lateMilliseconds).description }
        try await client.logs(app: app, from: endpoint, query + [("since", since)], timeout: .seconds(60), pause: pause)
        {
            line, json in
            let isKnown = line.notice.map { !notices.insert($0).inserted } ?? false
            if !isKnown, isNew(line) { try each(line, json) }
        }
    }

    private mutating func isNew(_ line: AppLogLine) -> Bool {
        guard line.notice == nil else { return true }
        if let last = repeated[line.source]?.at, line.at <= last {
            if line.at < last { return false }
            if let count = repeated[line.source]?.lines[line], count > 0 {
                repeated[line.source]?.lines[line] = count - 1
                return false
            }
        }
        if shown[line.source]?.at == line.at {
            shown[line.source]?.lines[line, default: 0] += 1
        } else {
            shown[line.source] = (line.at, [line: 1])
        }
        return true
    }
}
