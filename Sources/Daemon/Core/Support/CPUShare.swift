// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import Glibc
internal import Model
package import Programs
package import Store
internal import Synchronization

/// Decides how long a share must wait after it has used CPU time. Times are those of a monotonic clock.
struct CPUBudget: Sendable {
    /// An idle share saves up its part of this much time.
    private static let savedMax: Duration = .seconds(3)
    private static let pauseMax: Duration = .seconds(5)

    private let factor: Double
    /// The time from which the share may start more work.
    private(set) var due: ContinuousClock.Instant

    /// A share gets a sixth of the CPUs, but at least a third of one and at most a whole one.
    init(cpus: Int, now: ContinuousClock.Instant) { self.init(factor: 6 / Double(min(max(cpus, 2), 6)), now: now) }

    /// - Parameter factor: 8 gives an eighth of one CPU.
    init(factor: Double, now: ContinuousClock.Instant) {
        self.factor = factor
        due = now - Self.savedMax
    }

    mutating func spend(_ time: Duration, now: ContinuousClock.Instant) {
        due = min(max(due, now - time - Self.savedMax) + time * factor, now + Self.pauseMax)
    }
}

/// Runs the requests of one namespace on a thread of their own, so that they block no event loop, and limits their CPU time.
///
/// It delays only the start of a request, a read or a write. Any other pause could hold an actor that other namespaces need.
package final class CPUShare: TaskExecutor {
    @TaskLocal package static var current: CPUShare?
    /// The share of the streamed reply that the running task writes.
    @TaskLocal package static var ofStream: CPUShare?
    private static let all: Mutex<[String: CPUShare]> = Mutex([:])
    private static let patience: Duration = .seconds(30)
    /// The slots for writes keep changes fair that take less.
    private static let usualChange: Duration = .milliseconds(5)

    private let name: String
    private let openStreams: Atomic<Int> = Atomic(0)
    private let queue: DispatchQueue = DispatchQueue(label: "hivemind.share")
    private let budget: Mutex<CPUBudget> = Mutex(CPUBudget(cpus: sysconf(Int32(_SC_NPROCESSORS_ONLN)), now: .now))
    /// Requests start in order and one by one, so that each sees the cost of those before it. The limits on connections
    /// bound the queue.
    private let starts: FairSlots = CPUShare.slots(1)
    private let reads: FairSlots = CPUShare.slots(2)
    /// One thread applies the changes of all namespaces, however many CPUs the node has. A deploy waits for it
    /// several times.
    private let writeBudget: Mutex<CPUBudget> = Mutex(CPUBudget(factor: 16, now: .now))
    private let writes: FairSlots = CPUShare.slots(2)

    private init(_ name: String) { self.name = name }

    /// - Parameter name: nil for a caller without a share.
    /// - Throws: `busy` if the share's earlier requests take too long.
    package static func run<Value: Sendable>(for name: String?, _ body: () async throws -> Value) async throws -> Value
    {
        guard let name else { return try await body() }
        let share = named(name)
        // A request that another one makes is in the middle of that work.
        let turn = current == nil ? try await share.takeTurn(of: share.starts) : nil
        defer { turn?.release() }
        return try await $current.withValue(share) {
            try await withTaskExecutorPreference(share) {
                if turn != nil { try await waitForBudget() }
                turn?.release()
                return try await body()
            }
        }
    }

    /// Runs the body of a streamed reply. The streams of a namespace have their own thread and budget.
    package static func stream<Value>(for name: String?, _ body: () async throws -> Value) async throws -> Value {
        guard let name else { return try await body() }
        let share = named("streams of \(name)")
        share.openStreams.add(1, ordering: .relaxed)
        defer { share.openStreams.subtract(1, ordering: .relaxed) }
        return try await $ofStream.withValue(share) { try await withTaskExecutorPreference(share) { try await body() } }
    }

    /// Pauses a stream whose share has used up its time. The waiting streams continue one by one.
    package static func paceStream() async throws {
        guard current == nil, let share = ofStream, share.due > .now else { return }
        try await share.starts.withSlot(for: "", within: nil) { try await share.sleepUntilDue() }
    }

    /// Queues a blocking read of a namespace's logs. No task runs on that share's thread, so the thread itself can pause.
    package static func submitLogRead(of namespace: String, _ work: @escaping @Sendable () -> Void) {
        let share = named("logs of \(namespace)")
        share.submit {
            let pause = share.due - ContinuousClock.now
            if pause > .zero { usleep(UInt32(pause / .microseconds(1))) }
            work()
        }
    }

    /// Runs work that keeps another thread or node busy, such as reading all files of a volume. A share runs one at a
    /// time, and its whole duration counts against a budget for such work.
    /// - Throws: `busy`.
    package static func scan<Value>(_ body: () async throws -> Value) async throws -> Value {
        guard let name = current?.name else { return try await body() }
        let share = named("scans of \(name)")
        let turn = try await share.takeTurn(of: share.starts)
        defer { turn.release() }
        try await share.sleepUntilDue()
        let start = ContinuousClock.now
        defer { share.budget.withLock { $0.spend(ContinuousClock.now - start, now: .now) } }
        return try await body()
    }

    /// Takes a slot for the share of the running request; nil for a caller without a share.
    /// Use it for work on other threads or nodes, whose CPU time the share does not see.
    /// - Throws: `busy`.
    package static func takeSlot(of slots: FairSlots) async throws -> FairSlots.Slot? {
        guard let share = current else { return nil }
        return try await slots.take(for: share.name, within: patience)
    }

    /// Counts the start of a process against the running request's share, which cannot measure it.
    package static func countProcessStart() { current?.budget.withLock { $0.spend(.milliseconds(40), now: .now) } }

    /// Call before an expensive step of a request, while it holds nothing that others need.
    static func waitForBudget() async throws { try await current?.sleepUntilDue() }

    /// Like `Thread.value`, for work that mostly computes. It counts against the share of the running request.
    package static func value<Value: Sendable>(_ make: @escaping @Sendable () -> Value) async -> Value {
        guard let share = current else { return await Thread.value(make) }
        return await withCheckedContinuation { continuation in share.submit { continuation.resume(returning: make()) } }
    }

    /// Waits until the running request may read the state.
    package func takeReadSlot() async throws -> FairSlots.Slot {
        let slot = try await reads.take(for: "", within: nil)
        try await sleepUntilDue()
        return slot
    }

    /// Waits until the running request may propose a change. Hold the slot until the change is applied.
    /// - Throws: `busy`.
    package func takeWriteSlot() async throws -> FairSlots.Slot {
        let slot = try await takeTurn(of: writes)
        let due = writeBudget.withLock { $0.due }
        if due > .now { try await Task.sleep(until: due) }
        return slot
    }

    /// Counts the CPU time of a slow change against the writes of its namespace.
    package static func measure<Value>(_ change: Change, apply: () throws -> Value) rethrows -> Value {
        let before = threadTime()
        defer {
            let excess = threadTime() - before - usualChange
            if excess > .zero, let name = change.impact.namespace, let share = all.withLock({ $0[name] }) {
                share.writeBudget.withLock { $0.spend(excess, now: .now) }
            }
        }
        return try apply()
    }

    /// Counts the CPU time that `work` takes on the calling thread.
    package func measure<Value>(_ work: () throws -> Value) rethrows -> Value {
        let before = Self.threadTime()
        defer {
            let time = Self.threadTime() - before
            budget.withLock { $0.spend(time, now: .now) }
        }
        return try work()
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        submit { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }

    private func takeTurn(of slots: FairSlots) async throws -> FairSlots.Slot {
        do { return try await slots.take(for: "", within: Self.patience) } catch is Problem {
            throw Problem(
                .busy, "the requests of your namespace or token have used up their share of this node's CPU time",
                hint: "send fewer large requests at the same time, or use another node")
        }
    }

    private func submit(_ work: @escaping @Sendable () -> Void) {
        queue.async { self.measure(work) }
    }

    private static func slots(_ count: Int) -> FairSlots { FairSlots(of: "requests", slots: count, perShare: count) }

    private var due: ContinuousClock.Instant { budget.withLock { $0.due } }

    private func sleepUntilDue() async throws {
        if case let due = due, due > .now { try await Task.sleep(until: due) }
    }

    private static func named(_ name: String) -> CPUShare {
        all.withLock { all in
            if let known = all[name] { return known }
            let idleSince = ContinuousClock.now - .seconds(60)
            all = all.filter { $0.value.due > idleSince || $0.value.openStreams.load(ordering: .relaxed) > 0 }
            let share = CPUShare(name)
            all[name] = share
            return share
        }
    }

    package static func threadTime() -> Duration {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}
