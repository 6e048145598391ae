// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ClusterMembership
@testable import DaemonSupport

@Suite struct ClockTrustTests {
    private static let day: Int64 = 86_400_000
    private let right: Int64 = 20_000 * day

    @Test(arguments: [70 * day, -70 * day, 600_000])
    func `a jump is not followed for a day, and its correction then is at once`(jump: Int64) {
        var trust = ClockTrust(boot: "a", offset: right)
        for now in [0, 45_000, Self.day - 1] { trust.observe(right + jump, isSynchronized: false, at: now) }
        expectEqual(trust.offset, right)
        trust.observe(right + jump, isSynchronized: false, at: Self.day)
        expectEqual(trust.offset, right + jump)
        trust.observe(right + 500, isSynchronized: false, at: Self.day + 1)
        expectEqual(trust.offset, right + 500)
    }

    @Test func `short jumps do not add up`() {
        var trust = ClockTrust(boot: "a", offset: right)
        for hour in Int64(0)..<100 {
            trust.observe(right + (hour % 2) * 70 * Self.day, isSynchronized: false, at: hour * 3_600_000)
            expectEqual(trust.offset, right)
        }
    }

    @Test func `a time service corrects a clock at once the first time, and later after ten minutes`() {
        var trust = ClockTrust(boot: "a", offset: right - 400 * Self.day)
        trust.observe(right, isSynchronized: true, at: 0)
        expectEqual(trust.offset, right)
        trust.observe(right + Self.day, isSynchronized: true, at: 1_000)
        expectEqual(trust.offset, right)
        trust.observe(right + Self.day, isSynchronized: true, at: 601_000)
        expectEqual(trust.offset, right + Self.day)
    }

    @Test(arguments: [(1_800_000, true), (70 * day, false), (-400 * day, false)])
    func `after a boot, only a plausible downtime is followed at once`(difference: Int64, isFollowed: Bool) {
        var trust = ClockTrust(boot: "a", offset: right)
        trust.rebooted(as: "b", after: 5_000)
        trust.observe(right + 5_000 + difference, isSynchronized: false, at: 0)
        expectEqual(trust.offset, right + 5_000 + (isFollowed ? difference : 0))
        trust.observe(right + 120_000, isSynchronized: false, at: 1_000)
        expectEqual(trust.offset, right + 120_000)
    }

    @Test func `the voters agree on a time only by a majority`() {
        var clocks = VoterClocks()
        let voters: [NodeID] = ["a", "b", "c"]
        clocks.heard(of: "a", system: right + 70 * Self.day, trusted: right, at: 0)
        clocks.heard(of: "b", system: right, trusted: right, at: 0)
        clocks.heard(of: "observer", system: right + 70 * Self.day, trusted: right, at: 0)
        expectEqual(clocks.agreed(by: voters, at: 1_000).system, nil)
        clocks.heard(of: "c", system: right + 900, trusted: right, at: 0)
        expectEqual(clocks.agreed(by: voters, at: 1_000).system, right)
        expectEqual(clocks.agreed(by: voters, at: 60_000).system, nil)
    }
}
