// SPDX-License-Identifier: Apache-2.0
package import Model

/// The replicated record of a command that changes something. Every write of it is a compare-and-set, so only one leader
/// can start the command, and only one can give it a result.
package struct CommandRecord: Codable, Sendable {
    /// Older records are deleted once they are obsolete.
    package static let kept: Int = 1000
    private static let dayMilliseconds: Int64 = 86_400_000

    /// The hub's URL.
    package var hub: String
    package var type: String
    package var createdAt: Timestamp
    package var expiresAt: Timestamp
    /// The idempotency key with which the current attempt makes its change.
    package var key: String
    /// Nil while the command runs.
    package var result: CommandResult?
    package var isDelivered: Bool = false

    package init(_ offer: Offer, hub: String, key: String) {
        (self.hub, self.key) = (hub, key)
        (type, createdAt, expiresAt) = (offer.type, offer.createdAt, offer.expiresAt)
    }

    /// A record must outlive its command, because the hub may offer that again. But the table has a limit, so commands that
    /// never expire must not stay forever.
    /// - Parameter age: milliseconds since the record was last written.
    package func isObsolete(age: Int64, hubNow: Timestamp) -> Bool {
        expiresAt <= hubNow || (isDelivered && age > Self.dayMilliseconds)
    }

    package enum Step: Sendable {
        /// Run it without a record, because it changes nothing.
        case read
        /// Write the record, then do the work.
        case start
        /// Another attempt has started the command. Find out whether its change was made.
        case resume
        case answer(CommandResult)
    }

    /// Decides what to do with a command.
    /// - Parameter record: the record with the command's id.
    package static func step(for offer: Offer, from hub: String, record: Self?, hubNow: Timestamp) -> Step {
        // Another hub may use the same id, and the same hub may have a new URL.
        if let record, record.hub == hub || record.createdAt == offer.createdAt {
            return record.result.map(Step.answer) ?? .resume
        }
        if let fault = offer.fault { return .answer(.failure(fault)) }
        guard offer.expiresAt > hubNow else { return .answer(.expired(at: offer.expiresAt)) }
        return offer.lane == nil ? .read : .start
    }
}

extension CommandResult {
    package static func success(_ output: String) -> Self {
        var result = Self(success: true)
        result.output = output
        return result
    }

    package static func failure(_ error: String) -> Self {
        var result = Self(success: false)
        result.error = String(decoding: error.utf8.prefix(2000), as: UTF8.self)
        return result
    }

    package static func failure(_ problem: Problem) -> Self {
        failure(problem.detail + (problem.hint.map { " (hint: \($0))" } ?? ""))
    }

    package static func expired(at time: Timestamp) -> Self {
        failure("the command expired at \(time), so it was not run")
    }
}
