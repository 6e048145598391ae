// SPDX-License-Identifier: Apache-2.0

/// When things are measured: at whole tens of seconds of the wall clock, so that each step of an answer has as many values.
package enum MeasuringTime {
    private static let interval: Int64 = 10_000

    /// - Parameter now: in milliseconds since 1970.
    /// - Returns: how long to wait: at least half an interval, as rates of a moment say little.
    package static func pause(now: Int64) -> Int64 {
        let rest = interval - now % interval
        return rest >= interval / 2 ? rest : rest + interval
    }

    /// The beginning, in seconds, of the interval that is over about now.
    package static func begin(now: Int64) -> Int64 { ((now + interval / 2) / interval - 1) * interval / 1000 }
}
