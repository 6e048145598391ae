// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct RecordLevelTests {
    @Test func `feature records are not proposed while the cluster has released nodes`() {
        expectEqual(Change.changeRecords(ChangeRecords([])).level, .level6)
    }
}
