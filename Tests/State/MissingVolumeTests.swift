// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import Testing

@Suite struct MissingVolumeTests {
    private let data: ObjectKey = ObjectKey(name: "data")

    /// App `shop` runs on `data`, and app `blog` on `posts`. The volume `unused` is on no node.
    private func fixture(at level: FeatureLevel = .newest) throws -> StateFixture {
        let fixture = try StateFixture()
        try fixture.apply(.initializeCluster(InitializeCluster(clusterID: "old", ranges: .standard)))
        var node = StateFixture.node("node1", subnet: "10.210.0.0/24")
        node.version = BuildInfo.version
        try fixture.apply(.putNode(node))
        try fixture.apply(.raiseLevel(RaiseLevel(level: level)))
        for (offset, (app, volume)) in [("shop", "data"), ("blog", "posts")].enumerated() {
            try fixture.apply(StateFixture.put(app, [StateFixture.service("web", volumes: [volume])]))
            try fixture.assign(app, "web", id: app, offset: offset + 2)
        }
        try fixture.apply(.putVolume(PutVolume(volume: ObjectKey(name: "unused"), node: nil)))
        return fixture
    }

    private func restore(_ fixture: StateFixture) throws {
        try fixture.state.restore(
            clusterID: "new", membership: Membership(voters: [77]),
            at: LogPosition(index: UInt64(fixture.log.count), term: 1), own: (fixture.node, 77))
    }

    private func start(_ fixture: StateFixture, with names: [String]) throws -> [String] {
        try fixture.state.loseVolumes(
            of: fixture.node, except: Set(names.map { ObjectKey(name: $0) }), now: fixture.now
        )
        .map(\.name)
    }

    @Test(arguments: [FeatureLevel.previous, .newest])
    func `only a volume whose data is missing is lost, and its task ends`(level: FeatureLevel) throws {
        let fixture = try fixture(at: level)
        try restore(fixture)
        try expectEqual(start(fixture, with: ["posts"]), ["data"])
        #expect(try start(fixture, with: ["posts"]).isEmpty, "a start after a crash repeats the check")
        let lost = try fixture.state.read { try $0.lostVolumes() }
        expectEqual(lost.map(\.volume.key), [data])
        expectEqual(lost.map(\.nodeName), ["node1"])
        try expectEqual(fixture.tasks("shop").map(\.status.state), [.failed])
        try expectEqual(fixture.tasks("blog").map(\.goal), [.run])
    }

    @Test func `a restore of the volume gives it back to the node`() throws {
        let fixture = try fixture()
        try restore(fixture)
        try expectEqual(start(fixture, with: []), ["data", "posts"])
        for step in [RestoreVolume.Step.begin, .commit] {
            let change = RestoreVolume(volume: data, node: fixture.node, step: step)
            try expectEqual(fixture.refusal(.restoreVolume(change)), nil)
        }
        try expectEqual(fixture.state.read { try $0.volume(data)?.node }, fixture.node)
        #expect(try fixture.state.read { try $0.oldCopies() }.isEmpty)
    }

    @Test func `a state that other nodes may have is never changed without the log`() throws {
        let fixture = try fixture()
        #expect(try start(fixture, with: []).isEmpty)
        try restore(fixture)
        try fixture.apply(.putVolume(PutVolume(volume: ObjectKey(name: "later"), node: fixture.node)))
        #expect(try start(fixture, with: []).isEmpty)
    }

    @Test func `a renamed volume is found under the name that its directory still has`() throws {
        let fixture = try fixture()
        try expectEqual(fixture.refusal(.renameVolume(RenameVolume(volume: data, name: "orders"))), nil)
        try restore(fixture)
        #expect(try start(fixture, with: ["data", "posts"]).isEmpty)
    }

    @Test func `the replica of a database keeps its node, but its empty volume is not backed up`() throws {
        let fixture = try fixture(), replica = ObjectKey(name: "db-1")
        var service = StateFixture.service("db", volumes: ["db-{replica}"])
        service.labels[ServiceSpec.operatorLabel] = "postgres"
        try fixture.apply(StateFixture.put("db", [service]))
        try fixture.apply(.putVolume(PutVolume(volume: replica, node: fixture.node)))
        let rule = VolumeBackupRule(schedule: "@daily", directory: "/backups")
        try fixture.apply(
            .putVolumeBackup(PutVolumeBackup(volume: replica, rule: rule, zoneRule: "UTC0", nextAt: fixture.now)))
        try restore(fixture)
        #expect(try start(fixture, with: ["data", "posts"]).isEmpty)
        try expectEqual(fixture.state.read { try $0.volumeBackups(of: replica) }.map(\.nextAt), [nil])
    }
}
