// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing
import VolumeDelta

@testable import VolumeData

@Suite struct SnapshotPlanTests {
    private static let full = Reason(.noSpace, "the disk is full")

    private static func plan(_ database: DatabaseFiles? = nil, bytes: Int64? = 5 << 30, freeze: Bool? = nil)
        -> SnapshotPlan
    {
        SnapshotPlan(key: ObjectKey(name: "data"), writer: "shop", freeze: freeze, database: database, bytes: bytes)
    }

    @Test func `databases and small volumes get a snapshot, unless the user decides`() {
        #expect(Self.plan(.mysql).wantsSnapshot && Self.plan(.mongo, bytes: nil).wantsSnapshot)
        #expect(Self.plan(bytes: 1 << 20).wantsSnapshot && Self.plan(freeze: true).wantsSnapshot)
        #expect(!Self.plan().wantsSnapshot && !Self.plan(bytes: nil).wantsSnapshot)
        #expect(!Self.plan(.postgres, freeze: false).wantsSnapshot)
    }

    @Test func `a plain copy never counts as consistent, and is a fault where the user depends on that`() {
        var hooked = Self.plan(.postgres)
        hooked.hasHook = true
        let cases = [
            (Self.plan(.postgres), true), (Self.plan(freeze: true), true), (Self.plan(), false), (hooked, false),
        ]
        for (plan, isFault) in cases {
            let (consistency, fault) = plan.inconsistent(Self.full)
            #expect(!consistency.isConsistent)
            expectEqual((fault != nil), isFault)
            let text: String = fault?.message ?? consistency.notes.joined()
            #expect(text.contains(Self.full.message))
        }
        let (off, fault) = Self.plan(freeze: false).inconsistent(nil)
        #expect(!off.isConsistent)
        expectEqual(fault, nil)
    }

    @Test func `a database without its other volume is not consistent, and a managed one is frozen briefly`() {
        var plan = Self.plan(.postgres, freeze: true)
        expectEqual(plan.consistent(frozenMilliseconds: 5), CopyConsistency(isConsistent: true, frozenMilliseconds: 5))
        (plan.separate, plan.isManaged) = (ObjectKey(name: "wal"), true)
        #expect(!plan.consistent(frozenMilliseconds: 5).isConsistent)
        expectEqual(plan.freezeLimit, .seconds(3))
    }
}
