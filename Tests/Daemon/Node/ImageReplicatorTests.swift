// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Images

@Suite struct ImageReplicatorTests {
    @Test(arguments: [(0, 15), (3, 15), (90, 360), (1800, 1800)])
    func `the longer a failed copy took, the later it is repeated`(spent: Int64, pause: Int64) {
        expectEqual(ImageReplicator.pause(afterMilliseconds: spent * 1000, isComplete: false), pause * 1000)
        expectEqual(ImageReplicator.pause(afterMilliseconds: spent * 1000, isComplete: true), 120_000)
    }
}
