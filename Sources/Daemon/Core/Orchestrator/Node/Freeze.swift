// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Whether the processes of one container are frozen, and what is asked for so that they are as the cluster wants them.
///
/// Pure: one question at a time, and again after a while where it failed.
struct Freeze: Hashable, Sendable {
    /// As its node saw it last.
    private(set) var isFrozen = false
    /// Why it is not as it is wanted.
    private(set) var trouble: Reason?
    private var isUnderWay = false
    private var retryAt: Timestamp?

    static let retryMilliseconds: Int64 = 5_000

    init(isFrozen: Bool = false) { self.isFrozen = isFrozen }

    /// Shown for a task while it is frozen.
    static let reason = Reason(.paused, "paused: its processes are suspended", hint: "resume it: hivemind unpause APP")

    /// When to ask again; nil while nothing is wanted or a question is under way.
    var wakeAt: Timestamp? { isUnderWay ? nil : retryAt }
    /// It is frozen, or may be in a moment.
    var mayBeFrozen: Bool { isFrozen || isUnderWay }

    /// What to ask for now: true to freeze, false to let go on, nil for nothing.
    mutating func next(wanted: Bool, now: Timestamp) -> Bool? {
        guard !isUnderWay else { return nil }
        guard wanted != isFrozen else {
            (retryAt, trouble) = (nil, nil)
            return nil
        }
        if let retryAt, now < retryAt { return nil }
        isUnderWay = true
        return wanted
    }

    mutating func succeeded(_ frozen: Bool) {
        self = Freeze(isFrozen: frozen)
    }

    mutating func failed(_ frozen: Bool, _ reason: Reason, now: Timestamp) {
        isUnderWay = false
        retryAt = now + Self.retryMilliseconds
        trouble = Reason(
            reason.code, "it cannot be \(frozen ? "paused" : "resumed") yet: \(reason.message)", advice: reason.advice)
    }

    /// What a look at the node says; an answer that is on its way is newer.
    /// - Returns: whether that is new.
    mutating func observe(_ frozen: Bool) -> Bool {
        guard !isUnderWay, frozen != isFrozen else { return false }
        self = Freeze(isFrozen: frozen)
        return true
    }

    mutating func clockWasSetBack(by milliseconds: Int64) { retryAt = retryAt.map { $0 + -milliseconds } }
}
