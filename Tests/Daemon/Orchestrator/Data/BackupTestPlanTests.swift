// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct BackupTestPlanTests {
    private static let volume = ObjectKey(namespace: "team", name: "data")
    private static let hour: Int64 = 3_600_000

    @Test func `a test is due at first, on its schedule, and soon after a failure`() {
        let last = Timestamp(milliseconds: 25 * Self.hour)
        func isDue(after milliseconds: Int64, hasFailed: Bool = false, isOfNewest: Bool = true) -> Bool {
            BackupTestPlan.isDue("@daily", zone: "UTC0", last: (last, hasFailed, isOfNewest), now: last + milliseconds)
        }
        #expect(BackupTestPlan.isDue("@yearly", zone: "UTC0", last: nil, now: last))
        #expect(!isDue(after: 22 * Self.hour, isOfNewest: false) && isDue(after: 23 * Self.hour))
        #expect(!isDue(after: 1000, hasFailed: true) && isDue(after: Self.hour, hasFailed: true))
        #expect(isDue(after: 1000, hasFailed: true, isOfNewest: false))
    }

    @Test func `each target is tested after its first backup, and only its own success ends its alert`() throws {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(1)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(.putVolume(PutVolume(volume: Self.volume, node: "n1")))
        func due() throws -> [String] {
            try ground.state.read { try BackupTestPlan.due($0, on: "n1", now: ground.now) }.map(\.rule.directory)
        }
        func alerts() throws -> Int {
            try ground.state.read { try AlertPlan.found($0, now: ground.now) }.count { $0.rule == "backup_test_failed" }
        }
        func record(_ place: String, _ reason: Reason?) throws {
            let row = try #require(try ground.state.read { try $0.volumeBackup(of: Self.volume, to: place) })
            let proof = VolumeProof(at: ground.now, path: "\(place)/f", reason: reason)
            try ground.apply(try ground.state.read { try BackupTestPlan.change(proof, of: row, $0) })
        }
        for place in ["/a", "/b"] {
            var rule = VolumeBackupRule(schedule: "@daily", directory: place)
            rule.testSchedule = "@yearly"
            let at = ground.now
            let put = Change.putVolumeBackup(
                PutVolumeBackup(volume: Self.volume, rule: rule, zoneRule: "UTC0", nextAt: at, place: place))
            try ground.apply(put)
            #expect(try !due().contains(place))
            let file = VolumeBackupFile(at: at, path: "\(place)/f", node: node.name, bytes: 1)
            let end = RecordVolumeBackup.End(at: at, next: at + 24 * Self.hour, files: [file], reason: nil)
            try ground.apply(
                .recordVolumeBackup(RecordVolumeBackup(volume: Self.volume, due: at, end: end, place: place)))
        }
        try expectEqual(due(), ["/a", "/b"])
        try record("/a", Reason(.volumeFailed, "it is missing"))
        try record("/b", nil)
        #expect(try due().isEmpty && alerts() == 1)
        try record("/a", nil)
        try expectEqual(alerts(), 0)
    }
}
