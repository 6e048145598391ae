// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import HTTPClient
internal import Logging
internal import Model
internal import Orchestrator
internal import Programs
internal import Replication
internal import Store
internal import Synchronization

/// A `ControllerLoop` of any controller.
protocol AnyControllerLoop: Sendable {
    var name: String { get }
    var metrics: ControllerMetrics { get }
    var failures: [ControllerFailure] { get }
    /// - Parameter term: nil while this node does not lead.
    func lead(in term: UInt64?)
    func listKeys()
    func note(_ touched: Touched, in state: StateView)
    func run() async
}

/// Runs the keys of one controller as its `WorkQueue` decides. Each controller has its own, so none waits for another.
final class ControllerLoop<C: Controller>: AnyControllerLoop {
    private struct EndedRun {
        var key: C.Key
        var memory: C.Memory
        var result: Result<NextRun, any Error>
        var duration: Duration
    }

    /// Messages from other tasks to the loop's task.
    private struct Inbox {
        var term: UInt64?
        var needsListing: Bool = false
        var changed: Set<C.Key> = []
        var ended: [EndedRun] = []
    }

    /// The state of the loop's task during one term.
    private struct Work {
        var queue: WorkQueue<C.Key>
        var memories: [C.Key: C.Memory] = [:]
        var runs: [C.Key: Task<Void, Never>] = [:]
        var overdue: Set<C.Key> = []
        var listAt: Int64 = 0
    }

    /// The listing finds keys whose change `Controller.keys` has missed.
    private static var listingMilliseconds: Int64 { 600_000 }
    private static var listingRetryMilliseconds: Int64 { 5_000 }

    private let controller: C
    private let state: StateMachine
    private let log: Logger
    private let inbox: Mutex<Inbox> = Mutex(Inbox())
    private let counts: Mutex<ControllerMetrics> = Mutex(ControllerMetrics())
    /// The key is nil for a failed listing.
    private let failed: Mutex<[C.Key?: ControllerFailure]> = Mutex([:])
    private let signals: AsyncStream<Void>
    private let signal: AsyncStream<Void>.Continuation

    init(_ controller: C, state: StateMachine, log: Logger) {
        self.controller = controller
        self.state = state
        self.log = log
        (signals, signal) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    var name: String { C.name }
    var failures: [ControllerFailure] { failed.withLock { Array($0.values) } }

    var metrics: ControllerMetrics {
        var metrics = counts.withLock { $0 }
        metrics.dueKeys += inbox.withLock { $0.changed.count }
        metrics.failingKeys = failed.withLock { $0.count }
        return metrics
    }

    func lead(in term: UInt64?) { post { ($0.term, $0.changed) = (term, []) } }
    func listKeys() { post { $0.needsListing = true } }

    func add(_ keys: [C.Key]) {
        if !keys.isEmpty { post { if $0.term != nil { $0.changed.formUnion(keys) } } }
    }

    func note(_ touched: Touched, in state: StateView) {
        // The listing reports the error if it lasts.
        do { add(try controller.keys(for: touched, in: state)) } catch { listKeys() }
    }

    private func post(_ change: (inout Inbox) -> Void) {
        inbox.withLock { change(&$0) }
        signal.yield()
    }

    func run() async {
        var signals = signals.makeAsyncIterator()
        while !Task.isCancelled {
            guard let term = inbox.withLock({ $0.term }) else {
                await signals.next()
                continue
            }
            var work = Work(queue: WorkQueue(limits: controller.limits))
            while !Task.isCancelled, await step(&work, in: term) {
                let delay = min(work.queue.wakeAt ?? .max, work.listAt) - Clock.monotonic()
                let timer = Task { [signal] in
                    try await Timeout.sleep(for: .milliseconds(max(1, delay)))
                    signal.yield()
                }
                await signals.next()
                timer.cancel()
            }
            await end(work)
        }
    }

    /// - Returns: false if the term has ended.
    private func step(_ work: inout Work, in term: UInt64) async -> Bool {
        let news: Inbox? = inbox.withLock { inbox in
            guard inbox.term == term else { return nil }
            defer { inbox = Inbox(term: term) }
            return inbox
        }
        guard let news else { return false }
        for run in news.ended { finish(run, &work) }
        var keys = Array(news.changed)
        if news.needsListing || Clock.monotonic() >= work.listAt { keys += await list(&work) }
        let now = Clock.monotonic()
        for key in keys { work.queue.add(key, namespace: controller.subject(of: key).namespace ?? "", now: now) }
        let (start, overdue) = work.queue.advance(to: now)
        for key in overdue {
            work.runs[key]?.cancel()
            work.overdue.insert(key)
            // Reported now, because a run that ignores its cancellation may never return.
            let seconds = Int(controller.limits.deadline?.components.seconds ?? 0)
            fail(key, Reason(.deadlineExceeded, "the work did not finish within \(plural(seconds, "second"))"))
        }
        for key in start {
            let memory = work.memories.removeValue(forKey: key) ?? controller.makeMemory()
            work.runs[key] = Task { await perform(key, memory, as: .leader(term: term)) }
        }
        counts.withLock { [queue = work.queue] in ($0.dueKeys, $0.runningKeys) = (queue.dueCount, queue.runningCount) }
        return true
    }

    private func list(_ work: inout Work) async -> [C.Key] {
        do {
            let keys = try await state.read { [controller] in try controller.allKeys(in: $0) }
            work.listAt = Clock.monotonic() + Self.listingMilliseconds
            failed.withLock { $0[nil] = nil }
            return keys
        } catch {
            work.listAt = Clock.monotonic() + Self.listingRetryMilliseconds
            if !Task.isCancelled { fail(nil, Reason(failure: error)) }
            return []
        }
    }

    private func perform(_ key: C.Key, _ memory: C.Memory, as leader: Authority) async {
        var memory = memory
        let start = ContinuousClock.now
        let result: Result<NextRun, any Error>
        do {
            // One namespace's silent server must not use up the connections for the keys of others.
            let share: String? = controller.subject(of: key).namespace.map { "controllers of \($0)" }
            let next: NextRun = try await HTTPClient.$share.withValue(share) {
                try await leader.perform { try await controller.reconcile(key, &memory, as: leader) }
            }
            result = .success(next)
        } catch { result = .failure(error) }
        let run = EndedRun(key: key, memory: memory, result: result, duration: .now - start)
        post { $0.ended.append(run) }
    }

    private func finish(_ run: EndedRun, _ work: inout Work) {
        work.runs[run.key] = nil
        counts.withLock {
            $0.runs += 1
            $0.duration += run.duration
        }
        var next: NextRun?
        if work.overdue.remove(run.key) == nil {
            do {
                next = try run.result.get()
                failed.withLock { $0[run.key] = nil }
            } catch {
                // Writes fail like this in every leader change, shortly before the run is cancelled.
                fail(run.key, Reason(failure: error), isExpected: error.hasCode(.noLeader))
            }
        }
        if next != .done { work.memories[run.key] = run.memory }
        work.queue.finish(run.key, next: next, now: Clock.monotonic())
    }

    private func fail(_ key: C.Key?, _ reason: Reason, isExpected: Bool = false) {
        let subject = key.map(controller.subject(of:)) ?? .cluster
        counts.withLock { $0.errors += 1 }
        let previous: ControllerFailure? = failed.withLock { failed in
            let previous = failed[key]
            failed[key] = ControllerFailure(
                controller: name, kind: subject.kind, namespace: subject.namespace, name: subject.name, reason: reason,
                count: (previous?.count ?? 0) + 1,
                since: previous?.since ?? Clock.now())
            return previous
        }
        let object = [subject.namespace, subject.name].compactMap(\.self).joined(separator: "/")
        log.log(
            level: isExpected || previous?.reason == reason ? .debug : .warning, "a controller failed and will retry",
            metadata: ["controller": "\(name)", "object": "\(object)", "error": "\(reason.message)"])
    }

    /// Waits for the cancelled runs, so that no key runs twice if this node leads again.
    private func end(_ work: Work) async {
        for run in work.runs.values { run.cancel() }
        failed.withLock { $0 = [:] }
        counts.withLock { $0.dueKeys = 0 }
        for run in work.runs.values { await run.value }
        inbox.withLock { $0.ended = [] }
        counts.withLock { $0.runningKeys = 0 }
        await controller.termEnded()
    }
}
