// SPDX-License-Identifier: Apache-2.0

/// What the busiest replica of a service used. Times are seconds since 1970, and samples are sorted oldest first.
package struct UsageHistory: Hashable, Sendable {
    package struct Sample: Hashable, Sendable {
        package var start: Int64
        /// Older samples are longer than recent ones.
        package var seconds: Int64
        package var value: Double

        package init(start: Int64, seconds: Int64, value: Double) {
            self.start = start
            self.seconds = seconds
            self.value = value
        }
    }

    package struct Kill: Hashable, Sendable {
        package var at: Int64
        /// The memory limit in the task's spec. An in-place resize may have changed it since the kill.
        package var limit: Int64

        package init(at: Int64, limit: Int64) {
            self.at = at
            self.limit = limit
        }
    }

    /// Means, in thousandths of a core.
    package var cpu: [Sample] = []
    /// Peaks, in bytes.
    package var memory: [Sample] = []
    /// The share of the time at the CPU limit, from 0 to 1.
    package var throttled: [Sample] = []
    /// OOM kills.
    package var kills: [Kill] = []

    package init() {}

    package mutating func append(_ later: UsageHistory) {
        cpu += later.cpu
        memory += later.memory
        throttled += later.throttled
        kills += later.kills
    }

    /// Without the samples that ended before `start`.
    package func since(_ start: Int64) -> UsageHistory {
        var kept: UsageHistory = self
        for samples in [\UsageHistory.cpu, \.memory, \.throttled] {
            kept[keyPath: samples].removeAll { $0.start + $0.seconds <= start }
        }
        kept.kills.removeAll { $0.at < start }
        return kept
    }
}

extension [UsageHistory.Sample] {
    package var seconds: Int64 { reduce(0) { $0 + $1.seconds } }

    /// The value that usage did not exceed for this share of the time.
    func percentile(_ share: Double) -> Int64 {
        var rest: Double = share * Double(seconds)
        for sample in sorted(by: { $0.value < $1.value }) {
            rest -= Double(sample.seconds)
            if rest <= 0 { return Int64(sample.value.rounded(.up)) }
        }
        return 0
    }
}
