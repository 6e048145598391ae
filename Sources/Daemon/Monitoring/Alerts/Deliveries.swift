// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Findings
internal import Idioms
internal import Logging
internal import Model
internal import Store
internal import Synchronization

/// Which message goes to whom now, and when one that was not taken is tried again.
///
/// Alerts and ends of jobs wait apart, and an alert that was answered with a refusal waits alone: none keeps other alerts back.
final class Deliveries: Sendable {
    typealias Send = @Sendable (Notifier.Message, NotifyTargetRow) async throws -> Void

    /// Who does not answer is tried again so often before the others are enough: for a quarter of an hour.
    static let triesMax = 6
    /// Of an alert that is refused for good: an address may be wrong for a moment. The end of a job has one, as others wait behind it.
    static let refusedTriesMax = 3
    // Finding `notify_failing`: notifications cannot be delivered to a target.
    /// Of the alert about who takes nothing.
    static let rule = "notify_failing"
    /// That alert begins so long after the first message that was not taken, and ends so long after the last one.
    static let patienceMilliseconds: Int64 = 60_000
    static let memoryMilliseconds: Int64 = 3_600_000
    /// Of ends of jobs, before it is noted how far somebody is.
    private static let roundLimit = Duration.seconds(5)
    private static let triesKept = 10_000

    /// An answer of HTTP that says no.
    struct Refusal: Error {
        var host: String
        var status: Int

        /// The same message would get the same answer.
        var isFinal: Bool { (400..<500).contains(status) && !isAboutPace }
        /// Any other message would get it, too.
        var isAboutPace: Bool { status == 408 || status == 429 }
        var problem: Problem {
            Problem(
                .conflict, "`\(host)` responded with status \(status)",
                hint: "check that the webhook URL is still valid")
        }
    }

    private enum Outcome { case taken, dropped, waiting }

    /// Of one message to one target.
    private struct Tries {
        var count = 0
        var until: Timestamp?
        var outcome = Outcome.waiting
    }

    private struct Lane: Hashable {
        var target: String
        var topic: NotifyTopic
    }

    /// Nothing was taken since.
    private struct Fault {
        var since: Timestamp
        var last: Timestamp
        var trouble: Notifier.Trouble
    }

    /// In this life of the daemon.
    private struct Memory {
        var tries: [String: Tries] = [:]
        var faults: [Lane: Fault] = [:]
        /// Targets that this node has spoken to.
        var tried: Set<String> = []
        /// Since when it goes by another leader's word that a target takes nothing.
        var inherited: [String: Timestamp] = [:]
    }

    private let log: Logger
    private let memory = Mutex(Memory())

    init(log: Logger) { self.log = log }

    // MARK: - Alerts

    /// What one target has heard now, and ids of alerts that it has yet to.
    private struct Round: Sendable {
        var heard: [ToldAlert] = []
        var waiting: Set<String> = []
    }

    /// Each target hears of a beginning once, and of an end only when it took the beginning.
    /// - Parameter incidents: a cause is sent with its consequences, which wait while it lasts.
    /// - Parameter namespaces: their alerts count as told, so their ends are not sent either.
    /// - Parameter told: what the state knows of that.
    /// - Returns: what the state is to note; nil when nothing is new.
    func tell(
        _ alerts: [AlertRow], _ incidents: Incidents = Incidents(), told: [ToldAlert], to targets: [NotifyTargetRow],
        muting namespaces: Set<String> = [], now: Timestamp, by send: @escaping Send
    ) async -> ChangeAlerts? {
        let due = alerts.filter { Self.isDue($0, now: now) && !incidents.holdsBack($0, now: now) }
        guard !due.isEmpty else { return nil }
        let wanted: [AlertRow] = due.filter { !namespaces.contains($0.alert.namespace) }
        let rounds: [Round] = await targets.filter { $0.topics.contains(.alerts) }.concurrentMap { target in
            let own = told.filter { $0.target == target.name }
            return await self.tellOne(wanted, incidents, told: own, to: target, now: now, by: send)
        }
        let heard = rounds.flatMap(\.heard), waiting = Set(rounds.flatMap(\.waiting))
        let done = due.map(\.alert.id).filter { !waiting.contains($0) }
        return done.isEmpty && heard.isEmpty ? nil : ChangeAlerts(told: done, heard: heard)
    }

    private static func isDue(_ row: AlertRow, now: Timestamp) -> Bool {
        if row.endedAt != nil { return !row.isEndTold }
        return !row.isTold && row.silencedUntil.map { $0 <= now } ?? true
    }

    private func tellOne(
        _ due: [AlertRow], _ incidents: Incidents, told: [ToldAlert], to target: NotifyTargetRow, now: Timestamp,
        by send: Send
    ) async -> Round {
        var result = Round()
        for row in due {
            let id = row.alert.id, isOver = row.endedAt != nil
            let known = told.first { $0.alert == id }
            let isNews: Bool = isOver ? known?.awaitsEnd == true : known?.since != row.since
            guard isNews else { continue }
            let message = Notifier.Message(
                event: isOver ? "alert.ended" : "alert.began", alert: incidents.message(about: row))
            let outcome = await deliver(
                message, to: target, topic: .alerts, key: "\(target.name) \(id) \(row.since) \(isOver)", about: id,
                now: now, by: send)
            if outcome == .waiting {
                result.waiting.insert(id)
            } else {
                let awaitsEnd = !isOver && outcome == .taken
                result.heard.append(ToldAlert(alert: id, target: target.name, since: row.since, awaitsEnd: awaitsEnd))
            }
        }
        return result
    }

    // MARK: - Jobs

    /// One after the other, until one is to be tried again or a few seconds have passed.
    /// - Returns: the last one that needs no other word; nil when there is none.
    func tell(_ ends: [JobEnd], to target: NotifyTargetRow, now: Timestamp, by send: Send) async -> JobEndPlace? {
        let until = ContinuousClock.now + Self.roundLimit
        var told: JobEndPlace?
        for end in ends where ContinuousClock.now < until {
            let key = "\(target.name) job \(end.place.index).\(end.place.sub)"
            let outcome = await deliver(
                Notifier.Message(JobEndView(end)), to: target, topic: .jobs, key: key, about: "job \(end.key)",
                now: now, by: send)
            guard outcome != .waiting else { break }
            // The state knows from now on.
            memory.withLock { $0.tries[key] = nil }
            told = end.place
        }
        return told
    }

    // MARK: - One message

    /// It took nothing of that a moment ago.
    func isLeftAlone(_ target: NotifyTargetRow, about topic: NotifyTopic, now: Timestamp) -> Bool {
        let lane = Lane(target: target.name, topic: topic)
        guard let fault = memory.withLock({ $0.faults[lane] }) else { return false }
        return fault.trouble.until > now
    }

    /// - Parameters:
    ///   - key: of this message there: its tries are counted.
    ///   - subject: for the journal.
    private func deliver(
        _ message: Notifier.Message, to target: NotifyTargetRow, topic: NotifyTopic, key: String,
        about subject: String, now: Timestamp, by send: Send
    ) async -> Outcome {
        var tries = memory.withLock { $0.tries[key] } ?? Tries()
        // The state may not have taken note of it.
        guard tries.outcome == .waiting else { return tries.outcome }
        guard (tries.until ?? now) <= now, !isLeftAlone(target, about: topic, now: now) else { return .waiting }
        let lane = Lane(target: target.name, topic: topic)
        tries.count += 1
        do {
            try await send(message, target)
            tries.outcome = .taken
            if memory.withLock({ $0.faults.removeValue(forKey: lane) }) != nil {
                log.notice("notification target is reachable again", metadata: ["target": "\(target.name)"])
            }
        } catch {
            let refusal = error as? Refusal
            let why: String = refusal?.problem.detail ?? (error as? Problem)?.detail ?? "\(error)"
            let isFinal = refusal?.isFinal == true
            let most = !isFinal ? Self.triesMax : topic == .alerts ? Self.refusedTriesMax : 1
            if tries.count >= most { tries.outcome = .dropped }
            let isAlone = isFinal || (topic == .alerts && refusal?.isAboutPace == false)
            if isAlone { tries.until = now + Notifier.Trouble.pauseMilliseconds(afterFailures: tries.count) }
            let isNew = noteFault(why, in: lane, holdsOthers: !isAlone, now: now)
            log.log(
                level: isNew ? .warning : .debug, "cannot send notification",
                metadata: [
                    "target": "\(target.name)", "subject": "\(subject)", "error": "\(why)", "attempt": "\(tries.count)",
                ])
        }
        let result = tries
        memory.withLock { memory in
            if memory.tries.count > Self.triesKept { memory.tries = [:] }
            memory.tries[key] = result
            memory.tried.insert(lane.target)
        }
        return result.outcome
    }

    /// - Returns: whether it is worth a word.
    private func noteFault(_ why: String, in lane: Lane, holdsOthers: Bool, now: Timestamp) -> Bool {
        memory.withLock { memory -> Bool in
            var fault = memory.faults[lane] ?? Fault(since: now, last: now, trouble: Notifier.Trouble(until: now))
            let isNew = fault.trouble.add(why, now: now)
            fault.last = now
            if !holdsOthers { fault.trouble = Notifier.Trouble(why: why, until: now) }
            memory.faults[lane] = fault
            return isNew
        }
    }

    // MARK: - Who takes nothing

    /// It took a message that was sent to try it.
    func forgive(_ target: String) {
        memory.withLock { memory in
            memory.faults = memory.faults.filter { $0.key.target != target }
            memory.tried.insert(target)
        }
    }

    /// Forgets targets that are gone.
    /// - Parameter known: the alerts of the state.
    func alerts(of targets: [NotifyTargetRow], known: [AlertRow], now: Timestamp) -> [Alert] {
        let names = Set(targets.map(\.name))
        return memory.withLock { memory -> [Alert] in
            memory.faults = memory.faults.filter { lane, fault in
                names.contains(lane.target) && now - fault.last < Self.memoryMilliseconds
            }
            memory.tried.formIntersection(names)
            var alerts: [Alert] = []
            var inherited: [String: Timestamp] = [:]
            for name in names.sorted() {
                let lasting = known.first { $0.alert.rule == Self.rule && $0.alert.name == name && $0.endedAt == nil }
                let faults = memory.faults.filter { $0.key.target == name }
                if let oldest = faults.min(by: { $0.value.since < $1.value.since }) {
                    guard lasting != nil || now - oldest.value.since >= Self.patienceMilliseconds else { continue }
                    alerts.append(
                        Alert(
                            rule: Self.rule, kind: "notify", name: name,
                            message:
                                "cannot send notifications about \(oldest.key.topic.rawValue) to target `\(name)`: "
                                + "\(oldest.value.trouble.why)",
                            advice: "\(FixAction(.notifyTest, [name]))"))
                } else if let lasting, !memory.tried.contains(name) {
                    let since = memory.inherited[name] ?? now
                    inherited[name] = since
                    if now - since < Self.memoryMilliseconds { alerts.append(lasting.alert) }
                }
            }
            memory.inherited = inherited
            return alerts
        }
    }
}
