// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Synchronization

/// Follows a change of an app to its end.
///
/// Polls from 100 ms to 500 ms apart. The daemon may be away, or have no leader or no time to answer, for a minute meanwhile: a
/// rollout survives that.
package struct RolloutWatch: Sendable {
    package let client: Client
    package let app: String
    package let terminal: any Reporter
    /// On `terminal.elapsed`. All waits share it, because a pull may have moved it.
    private let deadline: SharedDeadline
    /// As given, for messages.
    package let timeout: Duration
    package var showsProgress: Bool = true

    private final class SharedDeadline: Sendable {
        let value: Mutex<WaitDeadline>

        init(_ deadline: WaitDeadline) { value = Mutex(deadline) }
    }

    /// A daemon that is upgraded is back before, also on a machine that is busy with that.
    package static let toleratedAbsence = Duration.seconds(60)
    /// A shorter absence is not worth a line.
    private static let untoldAbsence = Duration.seconds(1)

    package init(client: Client, app: String, terminal: any Reporter, timeout: WaitTimeout, started: Duration) {
        self.client = client
        self.app = app
        self.terminal = terminal
        self.timeout = timeout.duration
        deadline = SharedDeadline(WaitDeadline(timeout: timeout, started: started))
    }

    /// Until the operation is not `running` any more, or rests.
    /// - Throws: `CLIError` with `.timeout` when the time is over.
    package func operation(_ id: String) async throws -> RolloutView { try await follow(id).rollout }

    /// Like `operation`, with the outcome of the release's routes and declarations.
    /// - Parameters:
    ///   - listsTasks: false for an earlier rollout, whose tasks may have ended long ago.
    ///   - whenServing: called once, when every replica serves the release and it is only being watched.
    package func follow(
        _ id: String, listsTasks: Bool = true,
        whenServing: ((OperationView, _ remaining: Duration) async -> Void)? = nil
    ) async throws -> OperationView {
        var isAnnounced = false
        var progress = terminal.progress()
        var tasks = TaskLines()
        var watchEnd: Duration?
        func shortened(_ pause: Duration) -> Duration {
            watchEnd.map { Self.pause(atMost: pause, untilEnd: $0 - terminal.elapsed()) } ?? pause
        }
        return try await poll(&progress, pause: shortened) { progress in
            let view = try await client.call(OperationAPI.get, id)
            if let remaining = view.value.watchRemainingMs, remaining > 0 || watchEnd == nil {
                watchEnd = terminal.elapsed() + .milliseconds(remaining)
            }
            let rollout = view.value.rollout
            let ended: OperationView? = rollout.state == .running && rollout.rest == nil ? nil : view.value
            guard showsProgress else { return ended }
            // Without a namespace, a client gets the tasks of all.
            var listed: [TaskView] = []
            if listsTasks {
                listed = try await client.call(TaskAPI.list, query: [("app", app), ("all", "true")]).value.items
                listed.removeAll { $0.namespace != view.value.namespace }
            }
            let pulls = await pullLines(for: listed)
            progress.update(
                [("", "\(app): \(Format.progress(of: rollout))")]
                    + tasks.changes(listed, rollout: rollout) + pulls)
            if let whenServing, !isAnnounced, let remaining = view.value.watchRemainingMs, remaining > 0 {
                isAnnounced = true
                progress.clear()
                await whenServing(view.value, .milliseconds(remaining))
            }
            return ended
        }
    }

    /// Images that tasks wait for, a line for each node that fetches one. It changes on a terminal alone.
    private func pullLines(for tasks: [TaskView]) async -> [(key: String, text: String)] {
        let waiting = tasks.filter { $0.state == TaskState.preparing.rawValue }
        // Progress is not worth an error.
        guard !waiting.isEmpty,
            let pulls = try? await client.silent.call(ImageAPI.pulls, query: [("all", "true")]).value.items
        else { return [] }
        return pulls.compactMap { pull in
            guard let node = pull.node, pull.sizeBytes > 0,
                waiting.contains(where: { $0.node == node && $0.image == pull.image })
            else { return nil }
            let share =
                terminal.isErrorTTY
                ? Format.share(pull.receivedBytes, of: pull.sizeBytes) : Format.bytes(pull.sizeBytes)
            return (key: "pull \(node) \(pull.image)", text: "  pulling \(pull.image.printable): \(share) on \(node)")
        }
    }

    /// Aims the next poll just after the end of a release's watch period. If the result is late, the pauses grow again.
    /// - Parameter untilEnd: negative once the end has passed.
    private static func pause(atMost usual: Duration, untilEnd: Duration) -> Duration {
        let commitTime: Duration = .milliseconds(20)
        return min(usual, commitTime + (untilEnd > .zero ? untilEnd : untilEnd / -2))
    }

    /// The app after its rollout. A daemon that is briefly unavailable must not make a finished deploy fail.
    package func current() async throws -> Answer<AppView> {
        var progress = terminal.progress()
        return try await poll(&progress) { _ in try await client.call(AppAPI.get, app) }
    }

    /// Until the job has ended.
    package func job(_ id: String) async throws -> JobView {
        var progress = terminal.progress()
        return try await poll(&progress) { _ in
            let job = try await client.call(JobAPI.get, id).value
            return job.state.isEnded ? job : nil
        }
    }

    /// For a change that started no rollout: until as many replicas run as are wanted, or none will.
    package func settled() async throws -> AppView {
        var progress = terminal.progress()
        return try await poll(&progress) { progress in
            let view = try await client.call(AppAPI.get, app)
            // Services that were stopped one by one are not waited for.
            let stopped = view.value.services.reduce(0) { $0 + ($1.stopped == true ? $1.replicas.desired : 0) }
            // What runs once and has ended well does not answer any more.
            let finished = view.value.services.filter { $0.reason?.code == .completed && $0.stopped != true }
                .reduce(0) { $0 + $1.replicas.desired - $1.replicas.running }
            let (ready, wanted) = (view.value.replicas.ready, view.value.replicas.desired - stopped - finished)
            progress.update([("", "\(app): \(ready)/\(wanted) ready")])
            let isThere = ready == wanted && view.value.status != .deploying
            let isAtRest =
                [.failed, .completed, .stopped].contains(view.value.status)
                // It answers when somebody lets it go on.
                || view.value.status == .degraded && view.value.reason?.code == .paused
            return isThere || isAtRest ? view.value : nil
        }
    }

    /// Until every task of a stopped app has ended, but for those on nodes that do not answer: they end when these come back.
    package func stopped() async throws -> Answer<AppView> {
        var progress = terminal.progress()
        return try await poll(&progress) { progress in
            let view = try await client.call(AppAPI.get, app)
            progress.update([("", "\(app): \(view.value.reason?.message.printable ?? view.value.status.rawValue)")])
            return view.value.status == .stopped && view.value.reason?.code == .waiting ? nil : view
        }
    }

    /// The same.
    /// - Parameter told: what was answered to the order to stop it.
    /// - Returns: that, for an app that leaves nothing behind and is gone by now.
    package func stopped(_ told: Answer<AppView>) async throws -> Answer<AppView> {
        let isRemoved = told.value.services.contains { RunRemoval.isAsked(of: $0.spec) }
        guard isRemoved else { return try await stopped() }
        do {
            let view = try await stopped()
            if view.value.status != .deleting { return view }
        } catch  where error.hasExit(.notFound) {}
        var ended = told
        ended.value.reason = nil
        return ended
    }

    /// Until every task of one service has ended.
    package func stopped(service: String) async throws -> Answer<AppView> {
        var progress = terminal.progress()
        return try await poll(&progress) { progress in
            let tasks = try await client.call(TaskAPI.list, query: [("app", app)])
            var open: [TaskView] = tasks.value.items.filter { $0.service == service && $0.state != "unknown" }
            if open.contains(where: { $0.namespace != client.namespace ?? ObjectKey.defaultNamespace }) {
                let namespace: String = try await client.call(AppAPI.get, app).value.namespace
                open.removeAll { $0.namespace != namespace }
            }
            let left: Int = open.count
            progress.update([("", "\(app)/\(service): \(left) still stopping")])
            return left > 0 ? nil : try await client.call(AppAPI.get, app)
        }
    }

    /// Until the app is not found any more.
    package func gone() async throws {
        guard DryRun.current == nil else { return }
        var progress = terminal.progress()
        let _: Bool = try await poll(&progress) { progress in
            do {
                let view = try await client.call(AppAPI.get, app)
                let count = view.value.replicas.running
                let delay: String = view.value.reason.map { "; \($0.message.printable)" } ?? ""
                progress.update([("", "\(app): \(view.value.status.rawValue), \(count) running\(delay)")])
                return nil
            } catch  where error.hasExit(.notFound) {
                return true
            }
        }
    }

    /// What the app waits for, when that is known.
    private func reason() async -> Reason? {
        do {
            let view = try await client.call(AppAPI.get, app)
            return view.value.reason
        } catch {
            // The timeout is reported in any case, then without a reason.
            return nil
        }
    }

    /// The error of a daemon that stayed away, with what that means for whoever waited.
    private func lost(_ error: CLIError) -> CLIError {
        let time = Format.duration(seconds: Self.toleratedAbsence.components.seconds)
        var lost = error
        lost.message =
            "the result for `\(app)` is unknown, because the daemon did not respond for \(time): \(error.message)"
        return lost
    }

    private func poll<Value>(
        _ progress: inout any ProgressDisplay, pause adjusted: (Duration) -> Duration = { $0 },
        _ step: (inout any ProgressDisplay) async throws -> Value?
    ) async throws -> Value {
        defer { progress.clear() }
        var pause = Duration.milliseconds(100)
        var absentSince: Duration?
        var isTold = false
        var limit = deadline.value.withLock { $0 }
        defer { deadline.value.withLock { $0 = limit } }
        while true {
            do {
                if let value = try await step(&progress) { return value }
                absentSince = nil
            } catch let error as CLIError where error.mayPass {
                let since = absentSince ?? terminal.elapsed()
                absentSince = since
                let absence = terminal.elapsed() - since
                guard absence < Self.toleratedAbsence else { throw lost(error) }
                if !isTold, absence >= Self.untoldAbsence {
                    isTold = true
                    // The lines of progress are drawn anew when there is something to show again.
                    progress.clear()
                    terminal.note("note: \(error.message.printable); waiting for the daemon to respond again")
                }
            }
            await limit.update(at: terminal.elapsed(), app: app, client)
            if let reason = await limit.downNode(at: terminal.elapsed(), app: app, client) {
                throw CLIError(
                    .timeout, "stopped waiting for `\(app)`: \(reason.message.printable)", hint: reason.hint?.printable)
            }
            guard terminal.elapsed() < limit.end else {
                let reason: Reason? = await reason()
                let remedy: String? = reason?.code == .nodeLost ? reason?.hint?.printable : nil
                throw CLIError(
                    .timeout,
                    "timed out after \(Format.duration(seconds: timeout.components.seconds)) waiting for `\(app)`"
                        + (reason.map { ": \($0.message.printable)" } ?? ""),
                    hint: remedy
                        ?? "the change continues; run `hivemind app info \(app)\(client.namespaceFlag)` or "
                        + "`hivemind ps \(app)\(client.namespaceFlag)` to see its progress"
                )
            }
            try await terminal.sleep(min(adjusted(pause), max(.milliseconds(1), limit.end - terminal.elapsed())))
            pause = min(pause * 3 / 2, .milliseconds(500))
        }
    }
}

/// Which tasks are worth a line while a rollout goes on: those of the new release, and old ones that change.
struct TaskLines {
    private var firstSeen: [TaskID: String] = [:]
    private var lively: Set<TaskID> = []

    mutating func changes(_ tasks: [TaskView], rollout: RolloutView) -> [(key: String, text: String)] {
        var lines: [(key: String, text: String)] = []
        for task in tasks.sorted(by: { ($0.createdAt, $0.id) < ($1.createdAt, $1.id) }) {
            if firstSeen[task.id] == nil { firstSeen[task.id] = task.state }
            let isNew = task.createdAt >= rollout.startedAt
            if isNew || firstSeen[task.id] != task.state { lively.insert(task.id) }
            guard lively.contains(task.id) else { continue }
            let reason = task.reason.map { ": \($0.message.printable)" } ?? ""
            let name = AppLogLine.name(app: task.app, service: task.service, replica: task.replica, task: task.id)
            lines.append((task.id.raw, "  \(name) on \(task.node) \(task.state)\(reason)"))
        }
        return lines
    }
}
