// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What a node knows of whether one container answers, and when it asks again. One question at a time.
///
/// Pure: results and time go in. It needs no leader, so checks go on while the cluster cannot agree on anything.
struct Health: Hashable, Sendable {
    enum Verdict: Hashable, Sendable {
        case same
        /// `isReady` or `reason` did.
        case changed
        /// It is to be replaced by another container.
        case lost(Reason)
    }

    /// For one look at ports, which answers as soon as they are there.
    static let lookMilliseconds: Int64 = 2000
    /// What listens at some of its published ports gets traffic after so long, and what listens at others than its image names.
    static let partlyPatienceMilliseconds: Int64 = 10_000
    /// Between the first two checks, doubled three times, until one passes; never more than the interval.
    static let startPauseMilliseconds: Int64 = 250
    /// Between the first two looks at ports that were listened at, doubled while all is well.
    static let calmPauseMilliseconds: Int64 = 5_000
    static let calmPauseMillisecondsMax: Int64 = 40_000
    /// Until the second look, which has to agree with the first, and between those at ports where nothing listens any more.
    static let doubtPauseMilliseconds: Int64 = 1_000

    private let readiness: Readiness
    private var startedAt: Timestamp
    private(set) var isReady: Bool
    private(set) var reason: Reason?
    /// It has been ready before.
    private var hasAnswered: Bool
    /// In a row. Of ports that are looked at again: looks that found them otherwise than they were known to be.
    private var failures = 0
    /// At one of its ports, which an image may name in vain.
    private var hasListened = false
    private var calmPause = Self.calmPauseMilliseconds
    private var partlySince: Timestamp?
    /// When a refusal last had it asked.
    private var refusedAt: Timestamp?
    private var breaker = Breaker()
    private var isAsking = false
    /// Answers to come until one is of the time since `doubt`.
    private var answersAwaited = 0
    /// Of the next question; nil when there is nothing left to ask.
    private var due: Timestamp?
    /// Takes over for a check with separate probes; `due` is nil then.
    private var schedule: ProbeSchedule?
    private var isAdvisory: Bool = false

    /// - Parameter isKnownReady: it was ready when somebody looked last.
    init(_ readiness: Readiness, startedAt: Timestamp, isKnownReady: Bool, now: Timestamp) {
        self.readiness = readiness
        self.startedAt = startedAt
        switch readiness {
        case .running:
            (isReady, due) = (true, nil)
        case .listening(let listening):
            isReady = isKnownReady
            hasListened = isKnownReady && listening.patienceMilliseconds == nil
            // Not all at once after a start of the daemon.
            let offset = startedAt.milliseconds % Self.calmPauseMilliseconds
            due = isKnownReady ? now + (Self.calmPauseMilliseconds + offset) : now
        case .healthy(let check):
            let schedule = check.separate.map {
                ProbeSchedule(check, $0, startedAt: startedAt, isKnownReady: isKnownReady, now: now)
            }
            self.schedule = schedule
            (isReady, due) = (schedule?.isReady ?? isKnownReady, schedule == nil ? now : nil)
        }
        hasAnswered = isReady
    }

    /// Follows Docker's rules from now on: the check sets a status, and never replaces the container.
    mutating func makeAdvisory() {
        guard case .healthy(let check) = readiness else { return }
        isAdvisory = true
        due = startedAt + advisoryPause(check, now: startedAt)
    }

    private func isInStartPeriod(_ check: HealthCheck, now: Timestamp) -> Bool {
        !hasAnswered && now - startedAt < check.startPeriodMilliseconds
    }

    private func advisoryPause(_ check: HealthCheck, now: Timestamp) -> Int64 {
        min(check.intervalMilliseconds, isInStartPeriod(check, now: now) ? Self.doubtPauseMilliseconds : Int64.max)
    }

    private mutating func advise(_ result: ProbeResult, _ check: HealthCheck, now: Timestamp) {
        if result.outcome == .passed {
            (isReady, hasAnswered, failures, reason) = (true, true, 0, nil)
        } else if !isInStartPeriod(check, now: now) {
            failures += 1
            if failures == check.retries {
                (isReady, hasAnswered) = (false, true)
                reason = result.reason("its health check is failing", .checkFailed)
            }
        }
        due = now + advisoryPause(check, now: now)
    }

    var state: TaskHealth {
        guard isReady else { return hasAnswered ? .unhealthy : .starting }
        guard case .healthy = readiness else { return .none }
        return .healthy
    }

    /// When to ask; nil while a question is under way or none is left.
    var wakeAt: Timestamp? { schedule?.wakeAt ?? (isAsking ? nil : due) }

    var hasSeparateProbes: Bool { schedule != nil }

    /// Its startup probe has passed, or it has none.
    var hasStarted: Bool { schedule?.hasStarted ?? true }

    /// What to ask now, if it is time.
    mutating func question(now: Timestamp) -> (ProbeRequest.Question, timeoutMilliseconds: Int64)? {
        if let question = schedule?.question(now: now) { return question }
        guard let due, !isAsking, now >= due else { return nil }
        switch readiness {
        case .running: return nil
        case .listening(let listening):
            isAsking = true
            // One that is known is not waited for: a glance at the kernel's list is all it costs.
            return (.listening(listening.ports), hasAnswered ? 0 : Self.lookMilliseconds)
        case .healthy(let check):
            isAsking = true
            return (.check(check.probe), check.timeoutMilliseconds)
        }
    }

    /// The next question does not wait until the clock is where it was.
    mutating func clockWasSetBack(by milliseconds: Int64) {
        startedAt = startedAt + -milliseconds
        partlySince = partlySince.map { $0 + -milliseconds }
        refusedAt = refusedAt.map { $0 + -milliseconds }
        due = due.map { $0 + -milliseconds }
        breaker.clockWasSetBack(by: milliseconds)
        schedule?.clockWasSetBack(by: milliseconds)
    }

    /// It was changed, and has not been asked since.
    var isInDoubt: Bool { answersAwaited > 0 }

    /// It was changed: it is asked in a moment, whatever its interval.
    mutating func doubt(now: Timestamp) {
        guard due != nil else { return }
        answersAwaited = isAsking ? 2 : 1
        due = now + Self.doubtPauseMilliseconds
    }

    /// It has refused a connection: while it gets traffic it is asked at once. Not again and again, since clients may go on asking
    /// for a port that it never had.
    mutating func refused(now: Timestamp) {
        guard let due, isReady, !isAsking, !isInDoubt, failures == 0 else { return }
        if let refusedAt, now - refusedAt < Self.calmPauseMilliseconds { return }
        refusedAt = now
        self.due = min(due, now)
    }

    /// Its answer does not count; it is asked again.
    mutating func forgetQuestion() {
        isAsking = false
        schedule?.forgetQuestion()
    }

    mutating func observe(_ result: ProbeResult, now: Timestamp) -> Verdict {
        if var schedule {
            let before = (isReady, reason), lost = schedule.observe(result, now: now)
            self.schedule = schedule
            (isReady, hasAnswered, reason) = (schedule.isReady && lost == nil, schedule.hasBeenReady, schedule.reason)
            return lost.map(Verdict.lost) ?? (before == (isReady, reason) ? .same : .changed)
        }
        guard isAsking else { return .same }
        isAsking = false
        answersAwaited = max(0, answersAwaited - 1)
        defer { if isInDoubt { due = now + Self.doubtPauseMilliseconds } }
        let before = (isReady, reason)
        switch readiness {
        case .running: return .same
        case .listening(let listening): look(result, listening, now: now)
        case .healthy(let check) where isAdvisory: advise(result, check, now: now)
        case .healthy(let check):
            if let reason = judge(result, check, now: now) { return .lost(reason) }
        }
        return before == (isReady, reason) ? .same : .changed
    }

    private mutating func look(_ result: ProbeResult, _ listening: Listening, now: Timestamp) {
        if hasAnswered { return lookAgain(result, listening, now: now) }
        let isPartly =
            result.outcome == .partly || result.outcome == .elsewhere && listening.patienceMilliseconds != nil
        partlySince = isPartly ? partlySince ?? now : nil
        let isEnough =
            result.outcome == .passed
            || partlySince.map { now - $0 >= Self.partlyPatienceMilliseconds } ?? false
            || listening.patienceMilliseconds.map { now - startedAt >= $0 } ?? false
        if isEnough {
            (isReady, hasAnswered, reason) = (true, true, nil)
            hasListened = Self.listens(result)
            due = now + calmPause
        } else {
            due = now
            reason = Reason(.waiting, result.detail, hint: result.hint)
        }
    }

    private static func listens(_ result: ProbeResult) -> Bool {
        result.outcome == .passed || result.outcome == .partly
    }

    /// It gets no traffic while nothing listens at any of its ports. Never replaced for it: nobody said that it has to listen.
    private mutating func lookAgain(_ result: ProbeResult, _ listening: Listening, now: Timestamp) {
        if result.outcome == .unknown {
            due = now + Self.calmPauseMilliseconds
            return
        }
        let listens = Self.listens(result)
        hasListened = hasListened || listens
        let isWell = listens || !hasListened
        let ports = listening.ports.map(\.description).joined(separator: ", ")
        let silence = Reason(.waiting, "it stopped listening on port \(ports)")
        if isWell == isReady {
            failures = 0
            if !isReady { reason = silence }
            if isReady { calmPause = min(calmPause * 2, Self.calmPauseMillisecondsMax) }
            due = now + (isReady ? calmPause : Self.doubtPauseMilliseconds)
            return
        }
        failures += 1
        calmPause = Self.calmPauseMilliseconds
        due = now + Self.doubtPauseMilliseconds
        guard failures >= 2 else { return }
        if !isWell { breaker.leave(now: now) }
        reason = isWell ? breaker.admit(now: now) : silence
        isReady = reason == nil
        if isReady == isWell { failures = 0 }
    }

    /// - Returns: why it is to be replaced; nil when it is not.
    private mutating func judge(_ result: ProbeResult, _ check: HealthCheck, now: Timestamp) -> Reason? {
        if result.outcome == .passed {
            reason = breaker.admit(now: now)
            (isReady, hasAnswered, failures) = (reason == nil, true, 0)
            let next = now + check.intervalMilliseconds
            due = min(next, breaker.pauseEndsAt ?? next)
            return nil
        }
        if isReady { breaker.leave(now: now) }
        isReady = false
        failures += 1
        guard hasAnswered else {
            // Never replaced for it: a database that is being made would begin anew each time. A release that does not get
            // well fails as a whole.
            let pause = Self.startPauseMilliseconds << Int64(min(failures - 1, 3))
            due = now + min(check.intervalMilliseconds, pause)
            reason = result.reason(HealthCheck.unansweredText, .notYetHealthy)
            return nil
        }
        due = now + check.intervalMilliseconds
        if failures >= check.retries {
            return result.reason("its health check failed \(plural(failures, "time")) in a row", .checkFailed)
        }
        // The same words for each failure of a row: every change of them goes through the log.
        if failures == 1 { reason = result.reason("its health check is failing", .checkFailed) }
        return nil
    }
}
