// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ClusterMembership

@Suite struct ClockDifferencesTests {
    private static let now = Timestamp(milliseconds: 1_700_000_000_000)

    /// - Returns: whether the clock is taken for wrong after reports of so many seconds.
    private func isApart(_ difference: Int64, roundTrip: Int64 = 10, seconds: Int64 = 61) -> Bool? {
        var clocks = ClockDifferences()
        for second in 0...seconds {
            clocks.heard(
                of: "b", time: Self.now.milliseconds + difference, roundTrip: roundTrip, now: Self.now,
                at: second * 1000)
        }
        return clocks.isApart("b")
    }

    @Test func `a clock is wrong when it differs by more than a second for a minute`() {
        expectEqual(isApart(0), false)
        expectEqual(isApart(900), false)
        expectEqual(isApart(1_500), true)
        expectEqual(isApart(-1_500), true)
        expectEqual(isApart(1_500, seconds: 59), nil, "it may have been one late report")
        expectEqual(isApart(-2_500, roundTrip: 3_000), false, "the way here may have taken that long")
        expectEqual(isApart(Int64.max - Self.now.milliseconds, roundTrip: .max), true, "whatever a node says")
    }

    @Test func `one late report changes nothing`() {
        var clocks = ClockDifferences()
        for second in Int64(0)..<200 {
            let late: Int64 = second == 100 ? -5_000 : 0
            clocks.heard(
                of: "b", time: Self.now.milliseconds + late, roundTrip: 10, now: Self.now, at: second * 1000)
            #expect(clocks.isApart("b") != true)
        }
    }
}
