// SPDX-License-Identifier: Apache-2.0
package import ContainerRuntime
package import Logging
package import Model
package import Replication
internal import Store
package import TaskLogs

/// A runtime whose logs can be read from their ends.
package protocol LogTailing: Sendable {
    func logNews(
        of tasks: [(task: TaskID, mark: TaskLogMark?)], bytesMax: Int, bytesWanted: Int
    ) async -> (news: [TaskLogNews], looked: Int)
}

extension ContainerdRuntime: LogTailing {}

/// Gives a neighbour what the tasks of this node wrote last, a little at a time, and clears away what is kept here for others.
package struct LogCopying: NodeLoop {
    /// Between two looks: what is written after the last one is lost with the node.
    package static let interval: Duration = Period.seconds(10)
    private static let looksBeforeClearing = 6
    private static let tasksMax = 256
    /// For each look.
    private static let callsMax = 4
    private static let callBytes = 1 << 20
    private static let patience = Duration.seconds(10)
    /// After a neighbour has said that it takes nothing.
    private static let rest = Duration.seconds(300)

    package let core: CoreOwner
    package let calls: NodeCalls
    package let runtime: any LogTailing
    package let copies: LogCopies
    package let log: Logger
    private var progress: Progress = Progress()
    private var looks: Int = 0

    package init(core: CoreOwner, calls: NodeCalls, runtime: any LogTailing, copies: LogCopies, log: Logger) {
        self.core = core
        self.calls = calls
        self.runtime = runtime
        self.copies = copies
        self.log = log
    }

    private struct Progress {
        /// That what follows was read at.
        var index: UInt64?
        var keeper: NodeRow?
        var tasks: [TaskID] = []
        /// What the keeper has of each.
        var marks: [TaskID: TaskLogMark] = [:]
        /// The task whose turn it is.
        var next = 0
        var restsUntil = ContinuousClock.now
    }

    package var pace: Pace { .pause(Self.interval) }

    package mutating func round() async -> Wake {
        await refresh()
        await send()
        looks += 1
        if looks % Self.looksBeforeClearing == 0 { await clear() }
        return .onTimer
    }

    private mutating func refresh() async {
        let index = core.proposals.appliedIndex, own = calls.own
        guard index != progress.index,
            // Without the state, what it said last will do.
            let (nodes, tasks) = try? await calls.state.read({
                (try $0.nodes(), try $0.loggedTasks(node: own))
            })
        else { return }
        let keeper = LogNeighbour.keepers(of: own, among: nodes).first
        if keeper?.id != progress.keeper?.id { (progress.marks, progress.restsUntil) = ([:], .now) }
        (progress.index, progress.keeper, progress.tasks) = (index, keeper, Self.choice(tasks))
        let kept = Set(progress.tasks)
        progress.marks = progress.marks.filter { kept.contains($0.key) }
        if progress.next >= progress.tasks.count { progress.next = 0 }
    }

    /// Those that run, and as there is room the last ones that have ended.
    static func choice(_ tasks: [LoggedTask]) -> [TaskID] {
        let running = tasks.filter { $0.endedAt == nil }.suffix(tasksMax)
        return (running + tasks.filter { $0.endedAt != nil }.suffix(tasksMax - running.count)).map(\.id)
    }

    private mutating func send() async {
        guard let keeper = progress.keeper, progress.restsUntil <= .now else { return }
        var left = progress.tasks.count
        for _ in 0..<Self.callsMax where left > 0 {
            let marks = progress.marks
            let order = (progress.tasks[progress.next...] + progress.tasks[..<progress.next]).prefix(left)
            let (news, looked) = await runtime.logNews(
                of: order.map { (task: $0, mark: marks[$0]) }, bytesMax: LogCopies.taskBytesMax,
                bytesWanted: Self.callBytes)
            if !news.isEmpty {
                do {
                    let answer = try await calls.ask(
                        LogCall.copyLogs(LogCopyCall(news)), of: keeper, deadline: Self.patience, isLong: true)
                    for one in news { progress.marks[one.task] = one.mark }
                    // It has lost what there was: the next look begins anew.
                    for task in answer.lacking ?? [] { progress.marks[task] = nil }
                } catch {
                    log.debug(
                        "cannot copy logs to another node", metadata: ["to": "\(keeper.name)", "reason": "\(error)"])
                    if error is Problem { progress.restsUntil = .now + Self.rest }
                    return
                }
            }
            left -= looked
            progress.next = (progress.next + looked) % progress.tasks.count
        }
    }

    private func clear() async {
        do { try await copies.clear(calls.state, own: calls.own) } catch {
            log.debug("cannot clean up log copies", metadata: ["reason": "\(error)"])
        }
    }
}
