// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerRuntime

@Suite struct DiskWritersTests {
    private func sample(_ estimate: inout DiskWriters, free: Int64, db: Int64, hog: Int64, late: Int64 = 0) {
        estimate.sample(
            freeBytes: free << 20, written: ["db.0": db << 20, "hog.0": hog << 20, "late.0": late << 20],
            isFull: free < 60)
    }

    @Test func `a task that overwrites its files is not blamed for what another adds`() {
        var estimate = DiskWriters()
        sample(&estimate, free: 1_000, db: 900_000, hog: 0)
        sample(&estimate, free: 990, db: 950_000, hog: 0)
        sample(&estimate, free: 100, db: 950_000, hog: 890)
        expectEqual(estimate.bytes.mapValues { ($0 + 1_000) >> 20 }, ["db": 10, "hog": 890])
        expectEqual(estimate.writers, ["hog"])
    }

    @Test func `a task that takes the reserve is a writer until the disk has room`() {
        var estimate = DiskWriters()
        sample(&estimate, free: 48, db: 0, hog: 900)
        sample(&estimate, free: 44, db: 0, hog: 900, late: 4)
        sample(&estimate, free: 44, db: 0, hog: 900, late: 4)
        expectEqual(estimate.writers, ["hog", "late"])
        sample(&estimate, free: 948, db: 0, hog: 900, late: 4)
        expectEqual(estimate.writers, [])
    }
}
