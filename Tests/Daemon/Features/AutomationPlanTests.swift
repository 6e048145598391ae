// SPDX-License-Identifier: Apache-2.0
import AutomationPlan
import Expectations
import FeatureAPI
import Model
import Raft
import Testing

struct AutomationPlanTests {
    private static let app = ObjectKey(namespace: "default", name: "shop")
    private static let now = Timestamp(milliseconds: 0)
    private static let tidy = DeclarationID(.schedule, ObjectKey(namespace: "default", name: "tidy"))

    /// Every release has the schedule `tidy`; the bits of `number` choose the rest.
    private static func release(_ number: Int, isStopped: Bool = false) -> [Declaration] {
        var spec = ServiceSpec(name: "web", image: "web:\(number)", replicas: 1 + number % 3)
        spec.mounts = [MountSpec(source: .volume("data-{replica}"), target: "/data")]
        var all = ServiceAutomation()
        all.schedules = ["tidy", "job-\(number & 1)"].map { DeclaredSchedule(name: $0, schedule: "@daily") }
        let rule = VolumeBackupRule(schedule: "@daily", keep: 1 + number, directory: "/backups")
        if number & 2 != 0 { all.backups = [DeclaredBackup(mount: "/data", rule: rule)] }
        if number & 4 != 0 { all.standbys = [DeclaredStandby(mount: "/data", everySeconds: 60, failover: .auto)] }
        if number & 8 != 0 { all.autoscale = AutoscaleRequest(min: 1, max: number, cpuPercent: 70) }
        spec.automation = all
        return Declaration.all(of: spec, in: app).map {
            var item = $0
            item.isServiceStopped = isStopped
            return item
        }
    }

    private static func pass(_ plan: inout AutomationPlan, succeeds: () -> Bool = { true }) {
        for item in plan.items(now: now) where succeeds() {
            switch item.step {
            case .put(let settings): plan.existing[item.view.id, default: ExistingObject(settings)].settings = settings
            case .pause(let isPaused): plan.existing[item.view.id]?.isPaused = isPaused
            case .remove: plan.existing[item.view.id] = nil
            case nil: break
            }
        }
    }

    @Test(arguments: UInt64(1)...40)
    func `interrupted passes converge, and keep the objects and pauses of users`(seed: UInt64) {
        var random = SplitMix64(seed: seed), plan = AutomationPlan()
        let manual = DeclarationID(.standby, Self.app), object = ExistingObject(.standby(StandbyRule()))
        let isPausedByUser = seed.isMultiple(of: 2)
        plan.existing[manual] = object
        plan.declarations = Self.release(0)
        Self.pass(&plan)
        plan.existing[Self.tidy]?.isPaused = isPausedByUser
        var isStopped = false
        for _ in 0..<20 {
            isStopped = Bool.random(using: &random)
            plan.declarations = Self.release(Int.random(in: 0..<16, using: &random), isStopped: isStopped)
            Self.pass(&plan) { Bool.random(using: &random) }
        }
        for _ in 0..<3 { Self.pass(&plan) }
        #expect(plan.items(now: Self.now).allSatisfy { $0.view.state == .active && $0.step == nil })
        expectEqual(Set(plan.existing.keys), Set(plan.declarations.map(\.id) + [manual]))
        expectEqual(plan.existing[manual], object)
        expectEqual(plan.existing[Self.tidy]?.isPaused, (isPausedByUser || isStopped))
    }

    @Test func `a schedule that is due is updated after its run`() {
        var plan = AutomationPlan()
        plan.declarations = Self.release(0)
        Self.pass(&plan)
        plan.declarations = Self.release(2)
        for (due, isWritten) in [(Int64(-500), false), (500, false), (60_000, true)] {
            plan.existing[Self.tidy]?.nextAt = Self.now + due
            expectEqual(plan.items(now: Self.now).contains { $0.view.id == Self.tidy && $0.step != nil }, isWritten)
        }
    }

    @Test func `two apps that declare one object do not overwrite each other`() {
        var plan = AutomationPlan(), second = Self.release(1)[0]
        second.app.name = "other"
        plan.declarations = [Self.release(0)[0], second]
        Self.pass(&plan)
        expectEqual(plan.items(now: Self.now).map(\.view.state), [.active, .failed])
    }
}
