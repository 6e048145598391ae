// SPDX-License-Identifier: Apache-2.0
package import Logging
package import Model
package import Replication
internal import Store

/// How far all running jobs are, wherever they run. While somebody asks, it is looked at every second, once for all who do; nothing
/// is written to the log for it.
package struct JobProgressBoard: Sendable {
    /// For another node to answer. What it said last holds until it does.
    private static let patience = Duration.seconds(2)

    private let calls: NodeCalls
    private let local: LocalJobProgress
    private let log: Logger
    private let board = ProgressBoard<[ObjectKey: JobProgress]>(empty: [:], interval: .seconds(1))

    package init(calls: NodeCalls, local: LocalJobProgress, log: Logger) {
        self.local = local
        self.calls = calls
        self.log = log
    }

    /// What the last look found. Never waits: who asks for the first time hears nothing yet.
    package func current() async -> [ObjectKey: JobProgress] {
        await board.current(log: log) { known in try await self.found(after: known) }
    }

    /// The same, but waits for a look that is due.
    package func now() async -> [ObjectKey: JobProgress] {
        await board.now(log: log) { known in try await self.found(after: known) }
    }

    private func found(after known: [ObjectKey: JobProgress]) async throws -> [ObjectKey: JobProgress] {
        let copies = try await calls.state.read { try $0.runningJobCopies() }
        let own = calls.own
        var nodes = Set(copies.map(\.node))
        var said: [SaidProgress] = []
        if nodes.remove(own) != nil { said += try await local.look() }
        if !nodes.isEmpty {
            let answers = try await calls.askOthers(LogCall.jobProgress, among: nodes, deadline: Self.patience)
            for (_, answer) in answers {
                if case .success(let answer) = answer { said += answer.jobProgress ?? [] }
            }
        }
        let running = Set(copies.map(\.job))
        var progress = known.filter { running.contains($0.key) }
        // Of several copies the one that spoke last counts.
        for one in said.sorted(by: { $0.at < $1.at }) {
            if let now = JobProgress(one.line) { progress[one.job] = now }
        }
        return progress
    }
}
