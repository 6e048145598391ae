// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
package import Model

/// One node's timers for automatic failover, in milliseconds of its monotonic clock. See ADR 29.
///
/// A lease counts from before the source asked for it, and is granted only by a state without a claim. The standby
/// waits longer than a lease after it has seen the claim. So every lease has expired before the takeover.
package struct LeaseBook: Sendable {
    private let leaseMilliseconds: Int64
    private var deadlines: [String: Int64] = [:]
    private var claims: [String: (number: UInt64, seenAt: Int64)] = [:]

    package init(leaseMilliseconds: Int64 = 15_000) { self.leaseMilliseconds = leaseMilliseconds }

    /// Notes new claims and forgets the timers that are no longer needed.
    /// - Parameter now: taken after the state was read.
    package mutating func observe(_ all: [StoredStandby], on node: NodeID, now: Int64) {
        let leased: Set<String> = Set(all.filter { $0.home == node && $0.record.needsLease }.map(\.record.id))
        deadlines = deadlines.filter { leased.contains($0.key) }
        let known: [String: (number: UInt64, seenAt: Int64)] = claims
        claims = [:]
        for record in all.map(\.record) {
            guard let number = record.claim else { continue }
            claims[record.id] = known[record.id]?.number == number ? known[record.id] : (number, now)
        }
    }

    package mutating func renew(_ id: String, askedAt: Int64) {
        deadlines[id] = max(deadlines[id] ?? 0, askedAt + leaseMilliseconds)
    }

    /// When the source must stop writing. Nil if no automatic failover can happen.
    package func deadline(of record: StandbyRecord) -> Int64? {
        record.needsLease ? deadlines[record.id] ?? (record.isArmed ? 0 : nil) : nil
    }

    /// The extra fifth covers the time to freeze, and clocks that run at different rates.
    package func allowsTakeover(of record: StandbyRecord, now: Int64) -> Bool {
        guard let claim = claims[record.id], claim.number == record.claim else { return false }
        return !record.needsLease || now - claim.seenAt >= leaseMilliseconds * 6 / 5
    }
}
