// SPDX-License-Identifier: Apache-2.0
internal import Model

/// How long a container that has stopped answering stays out of service, even if it answers again: the more often, the longer. Each
/// time that it comes back in vain costs the requests until that is noticed.
///
/// Pure: time goes in.
struct Breaker: Hashable, Sendable {
    /// The second time; doubled with each further one. The first has none: most failures are one of a kind.
    static let pauseMilliseconds: Int64 = 5_000
    static let pauseMillisecondsMax: Int64 = 60_000
    /// One that was in service for so long was well: the times before are forgotten.
    static let forgivenAfterMilliseconds: Int64 = 120_000

    /// How often it has left in a row.
    private var times = 0
    /// Nil while it is in service.
    private(set) var pauseEndsAt: Timestamp?
    private var returnedAt: Timestamp?

    /// - Parameter times: that it has left in a row, this one among them.
    static func pause(afterLeaving times: Int) -> Int64 {
        times <= 1 ? 0 : min(pauseMillisecondsMax, pauseMilliseconds << Int64(min(times - 2, 10)))
    }

    /// It was in service, and does not answer.
    mutating func leave(now: Timestamp) {
        if let returnedAt, now - returnedAt >= Self.forgivenAfterMilliseconds { times = 0 }
        times += 1
        pauseEndsAt = now + Self.pause(afterLeaving: times)
    }

    /// It answers.
    /// - Returns: why it stays out all the same; nil when it is in service from now on.
    mutating func admit(now: Timestamp) -> Reason? {
        guard let end = pauseEndsAt else { return nil }
        guard now >= end else {
            let seconds = Self.pause(afterLeaving: times) / 1000
            return Reason(
                .waiting,
                "healthy again, but it failed \(plural(times, "time")) recently, so it receives no traffic "
                    + "for \(seconds) s")
        }
        (pauseEndsAt, returnedAt) = (nil, now)
        return nil
    }

    mutating func clockWasSetBack(by milliseconds: Int64) {
        pauseEndsAt = pauseEndsAt.map { $0 + -milliseconds }
        returnedAt = returnedAt.map { $0 + -milliseconds }
    }
}
