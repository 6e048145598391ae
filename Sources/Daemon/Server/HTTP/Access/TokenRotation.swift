// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model

/// The secrets of an API token that was rotated or must be renewed regularly. They replace the hash in the token's row.
///
/// The row keeps the ID, the permissions and the expiry. So a new secret gains nothing, and revoking the token ends
/// all of its secrets.
package struct TokenRotation: Hashable, Codable, Sendable {
    package struct Previous: Hashable, Codable, Sendable {
        package var hash: String
        package var expiresAt: Timestamp
    }

    /// What a secret is good for.
    package enum Standing: Hashable, Sendable {
        case valid
        /// Valid, but its holder should renew it.
        case due
        /// Good only for its own renewal. So a client that was idle for a long time is not locked out.
        case overdue
        /// Its grace period is over.
        case replaced(Timestamp)
    }

    package static let graceMilliseconds: Int64 = 3_600_000
    package static let previousMax: Int = 8

    /// SHA-256 of the current secret, hexadecimal.
    package var hash: String
    package var issuedAt: Timestamp
    /// The holder must renew the secret this often. Nil: never.
    package var periodMilliseconds: Int64?
    /// Newest first. There are several, because an admin who lost a reply rotates again.
    package var previous: [Previous] = []

    package init(hash: String, issuedAt: Timestamp, periodMilliseconds: Int64? = nil) {
        self.hash = hash
        self.issuedAt = issuedAt
        self.periodMilliseconds = periodMilliseconds
    }

    package var renewAt: Timestamp? { periodMilliseconds.map { issuedAt + $0 } }

    /// The holder has a second period in which to renew the secret.
    package var overdueAt: Timestamp? { periodMilliseconds.map { issuedAt + 2 * $0 } }

    /// Nil for a secret that is not one of this token's.
    package func standing(of shown: String, now: Timestamp) -> Standing? {
        func matches(_ known: String) -> Bool { ConstantTime.isEqual(Array(known.utf8), Array(shown.utf8)) }
        if matches(hash) {
            guard let renewAt, let overdueAt, now >= renewAt else { return .valid }
            return now < overdueAt ? .due : .overdue
        }
        guard let old: Previous = previous.first(where: { matches($0.hash) }) else { return nil }
        return now < old.expiresAt ? .valid : .replaced(old.expiresAt)
    }

    /// Replaces the current secret. No earlier secret outlives the grace period, and none that has ended works again.
    package func rotated(to newHash: String, graceMilliseconds: Int64, now: Timestamp) -> TokenRotation {
        var next = TokenRotation(hash: newHash, issuedAt: now, periodMilliseconds: periodMilliseconds)
        // Without a grace period the secrets also end on a node whose clock is behind.
        guard graceMilliseconds > 0 else { return next }
        let end: Timestamp = now + graceMilliseconds
        let own: Timestamp = overdueAt.flatMap { $0 <= now ? $0 : nil } ?? end
        let all: [Previous] = [Previous(hash: hash, expiresAt: own)] + previous
        next.previous = all.prefix(Self.previousMax).map { Previous(hash: $0.hash, expiresAt: min($0.expiresAt, end)) }
        return next
    }
}
