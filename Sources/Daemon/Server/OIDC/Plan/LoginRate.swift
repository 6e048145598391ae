// SPDX-License-Identifier: Apache-2.0

/// Limits the login requests of each client address, because they need no token.
package struct LoginRate: Sendable {
    package static let requestsMaxPerWindow: Int = 100
    package static let windowMilliseconds: Int64 = 10_000
    private static let addressesMax: Int = 1_024

    private var window: Int64 = 0
    private var counts: [String: Int] = [:]

    package init() {}

    /// Counts a request, and returns whether it may proceed.
    /// - Parameter now: milliseconds of a monotonic clock.
    package mutating func admits(_ address: String, now: Int64) -> Bool {
        if now / Self.windowMilliseconds != window { (window, counts) = (now / Self.windowMilliseconds, [:]) }
        // Further addresses share one allowance.
        let key: String = counts[address] != nil || counts.count < Self.addressesMax ? address : ""
        counts[key, default: 0] += 1
        return counts[key, default: 0] <= Self.requestsMaxPerWindow
    }
}
