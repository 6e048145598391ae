// SPDX-License-Identifier: Apache-2.0
/// A long-running program of a node, which the supervisor replaces when it hangs and restarts after an update.
package protocol SupervisedProgram: Sendable {
    /// For events.
    var name: String { get }

    /// Nil while the program starts or is not needed. It never returns a process that is not proven to be ours.
    func process() async -> ProcessIdentity?
    /// Sends a real request, and waits about two seconds for the reply.
    func answers() async -> Bool
    /// Whether an update has replaced its program or one of its libraries.
    func isOutdated(_ process: ProcessIdentity) -> Bool
    /// Kills a hung process. Its owner starts the next one.
    func replace(_ process: ProcessIdentity) async
    /// Returns at a moment when `refresh` interrupts no work, or after a limit.
    func waitUntilIdle() async throws
    /// Switches to the updated files without a failed request.
    func refresh(_ process: ProcessIdentity) async throws
}

extension SupervisedProgram {
    package func isOutdated(_ process: ProcessIdentity) -> Bool { !process.replacedFiles.isEmpty }
    package func waitUntilIdle() async throws {}
}

/// Decides from the probes of one program whether to replace or to refresh it. Pure.
package struct ProgramWatch: Sendable {
    package enum Step: Hashable, Sendable { case replace, refresh }

    package struct Probe: Sendable {
        package var process: ProcessIdentity
        package var answers: Bool
        package var cpuTicks: Int64
        package var isOutdated: Bool

        package init(_ process: ProcessIdentity, answers: Bool, cpuTicks: Int64, isOutdated: Bool) {
            (self.process, self.answers, self.cpuTicks, self.isOutdated) = (process, answers, cpuTicks, isOutdated)
        }
    }

    private struct Silence: Sendable {
        var since: Int64
        /// When the process last used the CPU, and its CPU time then.
        var workedAt: Int64
        var cpuTicks: Int64
        var probes: Int = 0
    }

    package static let silenceMilliseconds: Int64 = 12_000
    /// For a program that still computes, as a proxy does while it loads thousands of certificates.
    package static let busyMilliseconds: Int64 = 120_000
    private static let retryMilliseconds: Int64 = 60_000
    /// An idle runtime's own timers use less.
    private static let workTicks: Int64 = 5
    /// After a pause of the whole machine, one failed probe would otherwise be enough.
    private static let probesMin: Int = 3

    private var process: ProcessIdentity?
    private var silence: Silence?
    private var wasOutdated: Bool = false
    private var refreshedAt: Int64?

    package init() {}

    /// - Parameter now: in milliseconds of a clock that never jumps.
    package mutating func next(_ probe: Probe, at now: Int64) -> Step? {
        if probe.process != process { self = ProgramWatch() }
        process = probe.process
        guard probe.answers else { return isHung(probe, at: now) ? .replace : nil }
        silence = nil
        // A package manager replaces several files, so the first probe that sees one may be too early.
        defer { wasOutdated = probe.isOutdated }
        if !probe.isOutdated { refreshedAt = nil }
        guard probe.isOutdated, wasOutdated, refreshedAt.map({ now - $0 >= Self.retryMilliseconds }) ?? true else {
            return nil
        }
        refreshedAt = now
        return .refresh
    }

    private mutating func isHung(_ probe: Probe, at now: Int64) -> Bool {
        var known: Silence = silence ?? Silence(since: now, workedAt: now, cpuTicks: probe.cpuTicks)
        known.probes += 1
        if probe.cpuTicks - known.cpuTicks >= Self.workTicks {
            (known.workedAt, known.cpuTicks) = (now, probe.cpuTicks)
        }
        let isOver: Bool =
            now - known.workedAt >= Self.silenceMilliseconds || now - known.since >= Self.busyMilliseconds
        let isHung: Bool = isOver && known.probes >= Self.probesMin
        silence = isHung ? nil : known
        return isHung
    }
}
