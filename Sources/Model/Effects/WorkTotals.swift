// SPDX-License-Identifier: Apache-2.0

/// How often something was done since the daemon began, and what that took.
public struct WorkTotals: Hashable, Codable, Sendable {
    /// Of those that succeeded, like the time.
    public var done: Int64 = 0
    public var microseconds: Int64 = 0
    public var failed: Int64 = 0

    public init() {}

    public mutating func add(_ time: Duration) {
        done += 1
        microseconds += Int64(time / Duration.microseconds(1))
    }

    /// What one took on average since then; nil without any.
    public func meanMilliseconds(since before: WorkTotals) -> Double? {
        guard done > before.done else { return nil }
        return Double(microseconds - before.microseconds) / Double(done - before.done) / 1000
    }
}
