// SPDX-License-Identifier: Apache-2.0

/// Repairs as often as it takes, and less and less often where something undoes it at once, again and again. Pure.
struct RepairPace: Sendable {
    typealias Instant = ContinuousClock.Instant

    private struct History: Sendable {
        var count = 0
        var last: Instant
    }

    /// In a row, before it slows down: more than somebody tries by hand.
    static let freeRepairs = 10
    static let pauseMax = Duration.seconds(60)
    /// A repair that held for so long was not undone at once: its subject begins anew.
    static let held = Duration.seconds(2)
    /// The same in a fight, beyond the pause. Longer, so that a look that comes late does not end it.
    static let quiet = Duration.seconds(5)

    private var histories: [String: History] = [:]

    init() {}

    private static func pause(_ count: Int) -> Duration {
        count < freeRepairs ? .zero : min(.seconds(1 << min(count - freeRepairs + 1, 6)), pauseMax)
    }

    private static func isCurrent(_ history: History, at now: Instant) -> Bool {
        let span: Duration = history.count < freeRepairs ? held : pause(history.count) + quiet
        return now - history.last < span
    }

    private func current(_ subject: String, at now: Instant) -> History? {
        guard let history = histories[subject], Self.isCurrent(history, at: now) else { return nil }
        return history
    }

    func allows(_ subject: String, at now: Instant) -> Bool {
        current(subject, at: now).map { now - $0.last >= Self.pause($0.count) } ?? true
    }

    /// Something undoes it again and again.
    func isFighting(_ subject: String, at now: Instant) -> Bool {
        (current(subject, at: now)?.count ?? 0) >= Self.freeRepairs
    }

    mutating func count(_ subject: String, at now: Instant) {
        histories[subject] = History(count: (current(subject, at: now)?.count ?? 0) + 1, last: now)
        // Tasks come and go.
        if histories.count > 1_000 { histories = histories.filter { Self.isCurrent($0.value, at: now) } }
    }
}
