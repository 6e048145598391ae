// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import ContainerRuntime

@Suite struct PartialPullsTests {
    private func deleted(_ pulls: [(gibibytes: Int64, idleSeconds: Int64)]) -> [String] {
        let kept = pulls.enumerated().map {
            PartialPulls.Kept(lease: "\($0)", bytes: $1.gibibytes << 30, idleSeconds: $1.idleSeconds)
        }
        return PartialPulls.excess(kept).map(\.lease)
    }

    @Test func `the data of an interrupted pull expires after a day`() {
        expectEqual(deleted([(1, 86_399), (1, 86_400)]), ["1"])
    }

    @Test func `older data gives way above the limits, but an image that is being retried may be larger`() {
        expectEqual(deleted([(15, 2_000), (15, 1_000), (5, 3_000)]), ["0"])
        expectEqual(deleted([(30, 10), (30, 20), (1, 1_000)]), ["2"])
        expectEqual(deleted((0..<33).map { (0, Int64($0)) }), ["32"])
    }
}
