// SPDX-License-Identifier: Apache-2.0

/// Limits the UDP responses to each /24, so that queries with a forged sender cannot flood that network. Pure.
///
/// Networks share a fixed number of buckets, so forged senders cannot use up memory.
struct ResponseLimiter: Sendable {
    enum Verdict: Hashable, Sendable {
        case answer
        /// The response is no larger than the query, and a real resolver then asks over TCP.
        case truncate
        case drop
    }

    static let perSecond: Int64 = 100
    static let burst: Int64 = 200
    private static let bucketBits: UInt32 = 12

    /// For each bucket, the time at which it is full again.
    private var fullAt: [Int64] = Array(repeating: .min, count: 1 << Int(bucketBits))
    private var isTruncating: Bool = false
    private let factor: UInt32

    /// - Parameter seed: keeps outsiders from knowing which networks share a bucket.
    init(seed: UInt32) { factor = seed | 1 }

    /// - Parameter now: monotonic milliseconds.
    mutating func admit(_ client: UInt32, now: Int64) -> Verdict {
        let bucket = Int(((client >> 8) &* factor) >> (32 - Self.bucketBits))
        let cost = 1000 / Self.perSecond
        let next = max(fullAt[bucket], now) + cost
        guard next - now <= Self.burst * cost else {
            isTruncating.toggle()
            return isTruncating ? .truncate : .drop
        }
        fullAt[bucket] = next
        return .answer
    }
}
