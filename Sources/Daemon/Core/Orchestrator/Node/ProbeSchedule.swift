// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Runs the startup, liveness and readiness probes of one container by the kubelet's rules, one probe at a time.
///
/// Pure: results and time go in.
struct ProbeSchedule: Hashable, Sendable {
    private enum Kind: String, CaseIterable, Sendable { case startup, liveness, readiness }

    /// After a restart was requested, so that a slow stop is not requested again with every probe.
    private static let restartPauseMilliseconds: Int64 = 30_000

    private let check: HealthCheck
    private let probes: SeparateProbes
    private var startedAt: Timestamp
    /// The startup probe has passed, or there is none.
    private(set) var hasStarted = false
    private(set) var isReady: Bool
    private(set) var hasBeenReady: Bool
    private(set) var reason: Reason?
    private var due: [Kind: Timestamp] = [:]
    /// In a row.
    private var failures: [Kind: Int] = [:]
    private var successes = 0
    /// Early probes since the start, which do not count as failures.
    private var earlyProbes = 0
    private var running: Kind?

    init(_ check: HealthCheck, _ probes: SeparateProbes, startedAt: Timestamp, isKnownReady: Bool, now: Timestamp) {
        self.check = check
        self.probes = probes
        self.startedAt = startedAt
        (isReady, hasBeenReady) = (isKnownReady, isKnownReady)
        if let startup = probes.startup, !isKnownReady {
            due[.startup] = max(now, startedAt + startup.initialDelayMilliseconds)
        } else {
            finishStartup(now: now)
        }
    }

    private mutating func finishStartup(now: Timestamp) {
        (hasStarted, reason, earlyProbes) = (true, nil, 0)
        due[.startup] = nil
        if let liveness = probes.liveness {
            // The kubelet's first probe comes within one period, and never at the very start.
            let first = max(liveness.initialDelayMilliseconds, liveness.intervalMilliseconds)
            due[.liveness] = max(now, startedAt + first)
        }
        if check.probe == .disabled {
            (isReady, hasBeenReady) = (true, true)
        } else {
            due[.readiness] = max(now, startedAt + probes.initialDelayMilliseconds)
        }
    }

    /// Nil while a probe runs or none is left.
    var wakeAt: Timestamp? { running == nil ? due.values.min() : nil }

    mutating func question(now: Timestamp) -> (ProbeRequest.Question, timeoutMilliseconds: Int64)? {
        guard let next = wakeAt, next <= now, let kind = Kind.allCases.first(where: { due[$0] == next }) else {
            return nil
        }
        running = kind
        let own = restartProbe(kind)
        return (.check(own?.probe ?? check.probe), own?.timeoutMilliseconds ?? check.timeoutMilliseconds)
    }

    mutating func forgetQuestion() { running = nil }

    mutating func clockWasSetBack(by milliseconds: Int64) {
        startedAt = startedAt + -milliseconds
        due = due.mapValues { $0 + -milliseconds }
    }

    /// - Returns: why the container must restart, or nil.
    mutating func observe(_ result: ProbeResult, now: Timestamp) -> Reason? {
        guard let kind = running else { return nil }
        running = nil
        guard let probe = restartProbe(kind) else {
            observeReadiness(result, now: now)
            return nil
        }
        due[kind] = now + probe.intervalMilliseconds
        if result.outcome == .passed {
            failures[kind] = 0
            if kind == .startup { finishStartup(now: now) }
            return nil
        }
        if kind == .startup {
            reason = result.reason("its startup probe has not passed yet", .checkFailed)
            if now - startedAt < probe.initialDelayMilliseconds + probe.intervalMilliseconds {
                due[kind] = now + earlyPause(probe.intervalMilliseconds)
                return nil
            }
        }
        let count = (failures[kind] ?? 0) + 1
        failures[kind] = count
        guard count >= probe.retries else { return nil }
        due[kind] = now + max(probe.intervalMilliseconds, Self.restartPauseMilliseconds)
        let cause: Problem.Cause = kind == .liveness ? .livenessFailed : .checkFailed
        return result.reason("its \(kind.rawValue) probe failed \(plural(count, "time")) in a row", cause)
    }

    private mutating func observeReadiness(_ result: ProbeResult, now: Timestamp) {
        due[.readiness] = now + check.intervalMilliseconds
        if result.outcome == .passed {
            (failures[.readiness], successes) = (0, successes + 1)
            if successes >= probes.successes { (isReady, hasBeenReady, reason) = (true, true, nil) }
            return
        }
        successes = 0
        failures[.readiness, default: 0] += 1
        if !hasBeenReady {
            due[.readiness] = now + earlyPause(check.intervalMilliseconds)
            reason = result.reason(HealthCheck.unansweredText, .notYetHealthy)
        } else if isReady, failures[.readiness, default: 0] >= check.retries {
            // Set once, because every new text goes through the log.
            (isReady, reason) = (false, result.reason("its readiness probe is failing", .checkFailed))
        }
    }

    /// Most programs answer soon after their start, and should not wait a whole period for traffic.
    private mutating func earlyPause(_ interval: Int64) -> Int64 {
        defer { earlyProbes += 1 }
        return min(interval, Health.startPauseMilliseconds << Int64(min(earlyProbes, 3)))
    }

    private func restartProbe(_ kind: Kind) -> RestartProbe? {
        switch kind {
        case .startup: probes.startup
        case .liveness: probes.liveness
        case .readiness: nil
        }
    }
}
