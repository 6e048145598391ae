// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct ClusterRuleTests {
    private static let volume = ObjectKey(name: "data")
    private static let place = ClusterTarget(url: "s3://b/p").volumesPlace("default")

    private static func put(_ place: String, _ bucket: BucketAccess? = nil, addressed: Bool = true) -> Change {
        let rule = VolumeBackupRule(schedule: "@daily", directory: place, bucket: bucket)
        return .putVolumeBackup(
            PutVolumeBackup(
                volume: volume, rule: rule, zoneRule: "UTC0", nextAt: Timestamp(milliseconds: 1),
                place: addressed ? place : nil))
    }

    @Test func `commands for a volume's own schedules leave the cluster's rule and target alone`() throws {
        let fixture = try StateFixture()
        func targets() throws -> [String] {
            try fixture.state.read { try $0.volumeBackups(of: Self.volume).map(\.rule.directory) }
        }
        try fixture.rise()
        try fixture.apply(.putVolume(PutVolume(volume: Self.volume, node: fixture.node)))
        try fixture.apply(Self.put(Self.place, .ofCluster))
        try fixture.apply(Self.put("/own", addressed: false))
        try expectEqual(targets(), ["/own", Self.place])
        for number in 2...8 { try expectEqual(fixture.refusal(Self.put("/own\(number)")), nil) }
        try expectEqual(fixture.refusal(Self.put("/own9"))?.code, .conflict)

        try fixture.apply(.putVolumeBackup(PutVolumeBackup(volume: Self.volume, rule: nil, forgets: true)))
        try expectEqual(targets(), [Self.place])
        try expectEqual(fixture.state.read { try $0.backupPlaces(namespace: "default").map(\.place) }, [Self.place])
    }

    @Test func `no request may have the mark of the cluster's target`() {
        var access = BucketAccess(credentials: "keys")
        access.cluster = true
        #expect(throws: Problem.self) { try VolumeBackupOrder(directory: Self.place, bucket: access).validated() }
    }
}
