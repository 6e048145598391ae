// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import VolumeData

@Suite struct SnapshotPlanTests {
    private static let plan = SnapshotPlan(key: ObjectKey(name: "data"), writer: "shop")

    @Test func `a copy without a freeze is consistent only if nothing writes`() {
        #expect(!Self.plan.unfrozen.isConsistent)
        #expect(SnapshotPlan(key: Self.plan.key).unfrozen.isConsistent)
    }

    @Test func `a failure names its cause and the explicit way out`() {
        let failure = SnapshotPlan.failure(of: Self.plan.key, Reason(.noSpace, "the disk is full"))
        #expect(failure.detail.hasSuffix("the disk is full") && failure.hint?.contains("--no-freeze") == true)
    }

    @Test func `another volume of the writer is named, and a managed database is frozen briefly`() {
        var plan = Self.plan
        expectEqual(plan.consistent(frozenMilliseconds: 5), CopyConsistency(isConsistent: true, frozenMilliseconds: 5))
        plan.separate = ObjectKey(name: "wal")
        #expect(plan.consistent(frozenMilliseconds: 5).notes.joined().contains("`wal`"))
        plan.isManaged = true
        expectEqual(plan.freezeLimit, .seconds(3))
    }
}
