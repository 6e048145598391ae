// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct IdentifierTests {
    @Test func `each of the lower 59 bits changes an id, which keeps its form`() {
        let ids = ([0, UInt64.max] + (0..<59).map { UInt64(1) << UInt64($0) }).map { IdentifierMaker.make(bits: $0) }
        expectEqual(Set(ids).count, ids.count)
        #expect(ids.allSatisfy { $0.count == 12 && IdentifierMaker.mayMean($0) })
    }
}
