// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// Processes input from callers in child processes, with limits and without root (docs/decisions/0040-one-runner.md).
/// Each kind of work has its own slots, so that slow repositories delay no query.
package final class Runner: Sendable {
    /// `SourceSchedule` starts no more work than this.
    package static let git = Runner(of: "git commands", slots: 24, perShare: 10, patience: nil)

    private final class Cancellation: Sendable {
        let isSet = Atomic<Bool>(false)
    }

    private static let logBytesMax: Int = 32 << 10

    let slots: FairSlots
    let patience: Duration?

    /// - Parameters:
    ///   - noun: plural, for errors.
    ///   - patience: the longest wait for a slot.
    package init(of noun: String, slots: Int, perShare: Int, patience: Duration?) {
        self.slots = FairSlots(of: noun, limits: FairQueue.Limits(slots: slots, slotsPerShare: perShare))
        self.patience = patience
    }

    /// Waits for a slot and runs the job. None of its processes outlives this call or the daemon.
    /// - Parameter share: a namespace, or `Caller.share`.
    /// - Throws: `RunLimitError`, `CancellationError`, or a `Problem` if it gets no slot or cannot start.
    package func run(_ job: RunnerJob, for share: String) async throws -> RunOutcome {
        try await run(for: share) { job }
    }

    /// Creates the job only once it has a slot, so that a waiting caller holds no copy of a large input.
    func run(for share: String, _ makeJob: () throws -> RunnerJob) async throws -> RunOutcome {
        let slot: FairSlots.Slot = try await slots.take(for: share, within: patience)
        defer { slot.release() }
        try await CPUShare.waitForBudget()
        try Task.checkCancellation()
        let job: RunnerJob = try makeJob()
        let arguments = job.launcherArguments(for: share, running: slots.runningCount(of: share))
        let cancellation = Cancellation()
        let result: Result<RunOutcome, any Error> = await withTaskCancellationHandler {
            await Thread.value { Result { try Self.supervise(job, arguments, cancellation) } }
        } onCancel: {
            cancellation.isSet.store(true, ordering: .relaxed)
        }
        try Task.checkCancellation()
        return try result.get()
    }

    /// Enforces the limits on time and output; the launcher enforces the others. The thread must last as long as the child,
    /// because the kernel signals the launcher when the thread that started it ends.
    private static func supervise(_ job: RunnerJob, _ arguments: [String], _ cancellation: Cancellation) throws
        -> RunOutcome
    {
        let input = try ProgramPipe(), output = try ProgramPipe(), log = try ProgramPipe(), report = try ProgramPipe()
        var environment: [String: String] = job.environment
        environment["LD_LIBRARY_PATH"] = getenv("LD_LIBRARY_PATH").map { String(cString: $0) }
        let files: [Int32: ProgramStart.File] = [
            0: .open(input.reader), 1: .open(job.logsOutput ? log.writer : output.writer), 2: .open(log.writer),
            3: .open(report.writer),
        ]
        // This path is the running program, also after an upgrade has replaced its file.
        let pid: Int32 = try ProgramStart(
            "/proc/self/exe", arguments, environment: environment, files: files,
            company: .session
        ).begin()
        // The input's reading end stays open, so that a write raises no SIGPIPE.
        for pipe in [output, log, report] { pipe.closeWriter() }
        _ = fcntl(input.writer, F_SETFL, O_NONBLOCK)

        let deadline: ContinuousClock.Instant = .now + job.limits.time
        var unsent: ArraySlice<UInt8> = job.input[...]
        var outcome = RunOutcome(), reported: [UInt8] = [], outputBytes: Int = 0
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        var exceeded: RunLimitError.Limit?
        let readers: [ProgramPipe] = [output, log, report]
        while exceeded == nil, readers.contains(where: { $0.reader >= 0 }) {
            if unsent.isEmpty { input.closeWriter() }
            var waiting: [pollfd] = readers.map { pollfd(fd: $0.reader, events: Int16(POLLIN), revents: 0) }
            waiting.append(pollfd(fd: input.writer, events: Int16(POLLOUT), revents: 0))
            poll(&waiting, nfds_t(waiting.count), 50)
            if waiting[readers.count].revents != 0 {
                unsent = unsent.dropFirst(
                    max(0, unsent.withUnsafeBytes { write(input.writer, $0.baseAddress, $0.count) }))
            }
            for (pipe, state) in zip(readers, waiting) where state.revents != 0 {
                let count: Int = read(pipe.reader, &buffer, buffer.count)
                if count == 0 { pipe.closeReader() }
                let bytes: ArraySlice<UInt8> = buffer[..<max(0, count)]
                if pipe === report {
                    reported += bytes
                    continue
                }
                outputBytes += bytes.count
                if pipe === log {
                    job.onLog?(Array(bytes))
                    outcome.log += bytes
                    outcome.log.removeFirst(max(0, outcome.log.count - logBytesMax))
                } else {
                    // Growing by doubling would hold a large output twice. Reserved pages cost nothing until they are used.
                    if outputBytes > 1 << 20 { outcome.output.reserveCapacity(job.limits.outputBytes + buffer.count) }
                    outcome.output += bytes
                }
            }
            if .now >= deadline || cancellation.isSet.load(ordering: .relaxed) { exceeded = .time }
            if outputBytes > job.limits.outputBytes { exceeded = .output }
        }
        if exceeded != nil { kill(pid, SIGTERM) }
        outcome.status = ProgramStart.wait(for: pid)
        withExtendedLifetime(input) {}

        let cause = String(utf8: reported)
        if let limit = RunLimitError.Limit(rawValue: cause) ?? exceeded {
            throw RunLimitError(limit: limit, limits: job.limits, log: outcome.log)
        }
        guard cause.isEmpty else {
            throw Problem(
                .internal, "cannot start a child process: \(cause)", hint: "check the node with `hivemind doctor`")
        }
        return outcome
    }
}
