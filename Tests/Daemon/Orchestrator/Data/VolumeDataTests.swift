// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct VolumeDataTests {
    private static let app = ObjectKey(name: "shop")
    private static let key = ObjectKey(name: "data")

    private static func ground() throws -> Ground {
        var ground = try Ground(nodes: 2)
        for number in 1...2 {
            var node = Ground.node(number)
            node.version = BuildInfo.version
            try ground.apply(.putNode(node))
        }
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(.putVolume(PutVolume(volume: key, node: "n1")))
        if let id = try volume(ground).data?.id { try report(.found(id: id), &ground) }
        return ground
    }

    private static func volume(_ ground: Ground, _ key: ObjectKey = key) throws -> VolumeRow {
        try #require(try ground.state.read { try $0.volume(key) })
    }

    private static func id(_ ground: Ground) throws -> DataID { try #require(try volume(ground).data).id }

    private static func report(_ finding: RecordVolumeData.Finding, _ ground: inout Ground) throws {
        let version = try volume(ground).version
        try ground.apply(.recordVolumeData(RecordVolumeData(volume: key, version: version, finding: finding)))
    }

    private static func file(_ at: Timestamp, _ id: DataID?, of key: ObjectKey = key) -> VolumeBackupFile {
        var file = VolumeBackupFile(
            at: at, path: "/b/\(VolumeBackupPlan.fileName(key, at: at, data: id))", node: "", bytes: 0)
        file.dataId = id
        return file
    }

    /// Sets a declared schedule, and records that it has made `files`.
    private static func schedule(_ files: [VolumeBackupFile]?, _ ground: inout Ground) throws {
        var rule = VolumeBackupRule(schedule: "@daily", keep: 1, directory: "/b")
        rule.declared = true
        let due = ground.now
        try ground.apply(.putVolumeBackup(PutVolumeBackup(volume: key, rule: rule, zoneRule: "UTC0", nextAt: due)))
        guard let files else { return }
        let end = RecordVolumeBackup.End(at: due, next: due + 86_400_000, files: files, reason: nil)
        try ground.apply(.recordVolumeBackup(RecordVolumeBackup(volume: key, due: due, end: end)))
    }

    private static func expirable(_ ground: Ground) throws -> [VolumeBackupFile] {
        try ground.state.read { try $0.volumeBackups(of: key).flatMap(\.files) }
    }

    private static func alerts(_ ground: Ground) throws -> [Alert] {
        try ground.state.read { try AlertPlan.found($0, now: ground.now) }.filter { $0.kind == "volume" }
    }

    @Test func `a node uses only a directory that has the volume's data`() {
        func verdict(_ disk: VolumeDataRow.Disk, _ label: DataLabel?, files: Bool = true) -> VolumeDataRow.Verdict {
            VolumeDataRow(id: "a", disk: disk).verdict(on: StoredData(label: label, hasFiles: files))
        }
        expectEqual(VolumeDataRow(id: "a", disk: .new).verdict(on: nil), .adopt)
        expectEqual(VolumeDataRow(id: "a", disk: .unlabelled).verdict(on: nil), .lost(.missing))
        expectEqual(verdict(.unlabelled, nil), .adopt)
        expectEqual(verdict(.labelled, nil), .lost(.foreign))
        expectEqual(verdict(.labelled, nil, files: false), .lost(.missing))
        expectEqual(verdict(.labelled, DataLabel("a")), .found("a"))
        expectEqual(verdict(.labelled, DataLabel("b")), .lost(.foreign))
        expectEqual(verdict(.labelled, DataLabel("b", replaces: "a")), .found("b"), "a restore before a crash")
    }

    @Test func `an ID follows a rename, and a new volume of the same name gets another one`() throws {
        var ground = try Self.ground()
        let first = try Self.id(ground), notes = ObjectKey(name: "notes")
        try ground.apply(.renameVolume(RenameVolume(volume: Self.key, name: notes.name)))
        try ground.apply(.renameVolume(RenameVolume(volume: Self.key, name: notes.name, isDone: true)))
        try ground.apply(.putVolume(PutVolume(volume: Self.key, node: "n1")))
        try expectEqual(Self.volume(ground, notes).data?.id, first)
        #expect(try Self.id(ground) != first && first.isValid)
    }

    @Test func `no task is placed on lost data until it is back`() throws {
        var ground = try Self.ground()
        let (id, before) = (try Self.id(ground), try Self.volume(ground).version)
        try Self.report(.lost(fault: .missing), &ground)
        var service = ServiceSpec(name: "web", image: "web:1")
        service.mounts = [MountSpec(source: .volume("data"), target: "/data")]
        try ground.deploy(Self.app, [service])
        _ = try ground.settle(Self.app, steps: 2)
        #expect(try ground.places(Self.app).isEmpty)
        try expectEqual(
            Self.alerts(ground).map(\.message).first?.contains("its data is missing on node `node-1`"), true)
        try ground.apply(
            .recordVolumeData(RecordVolumeData(volume: Self.key, version: before, finding: .found(id: id))))
        try expectEqual(Self.volume(ground).data?.fault, .missing, "that report is out of date")
        try Self.report(.found(id: id), &ground)
        _ = try ground.settle(Self.app)
        #expect(try ground.places(Self.app) == ["n1"] && Self.alerts(ground).isEmpty)
    }

    @Test func `a declared schedule that comes back expires its earlier backups, but only those of the same data`()
        throws
    {
        var ground = try Self.ground()
        let first = try Self.id(ground), made = Self.file(ground.now, first)
        try Self.schedule([made], &ground)
        try ground.apply(.putVolumeBackup(PutVolumeBackup(volume: Self.key, rule: nil)))
        try Self.schedule(nil, &ground)
        try expectEqual(Self.expirable(ground), [made])
        try Self.report(.found(id: "other"), &ground)
        #expect(try Self.expirable(ground).isEmpty)
        try Self.report(.found(id: first), &ground)
        try expectEqual(Self.expirable(ground), [made])
        #expect(
            VolumeBackupPlan.sort([made], new: Self.file(ground.now + 1, "other"), keep: BackupRetention(keep: 1)).go
                .isEmpty)
        expectEqual(
            VolumeBackupPlan.sort([made], new: Self.file(ground.now + 1, first), keep: BackupRetention(keep: 1)).go,
            [made])
    }

    @Test func `a backup that is newer than the standby copy never expires after a failover`() throws {
        var ground = try Self.ground()
        let id = try Self.id(ground), copied = ground.now
        let (older, newer) = (Self.file(copied + -1_000, id), Self.file(copied + 1_000, id))
        try Self.schedule([newer, older], &ground)
        try ground.apply(.setLiveness(SetLiveness(items: [SetLiveness.Item(node: "n1", liveness: .down)])))
        var change = ChangeRecords([])
        change.takeover = VolumeTakeover(volumes: [Self.key], from: "n1", to: "n2")
        change.takeover?.copiedAt = copied
        try ground.apply(.changeRecords(change))
        #expect(try Self.volume(ground).node == "n2" && Self.id(ground) == id)
        try expectEqual(Self.expirable(ground), [older])
        try expectEqual(ground.state.read { try $0.ownBackups(of: Self.key) }, [newer, older])
    }

    @Test func `the latest backup is one of the volume's data, unless a new volume waits for a restore`() {
        let files = [Self.file(.init(milliseconds: 3_000), "new"), Self.file(.init(milliseconds: 2_000), "old")]
        expectEqual(files.map { VolumeBackupPlan.file(at: $0.path)?.file }, files, "a listing shows the ID")
        expectEqual(VolumeRecovery.candidates(among: files, for: "old"), [files[1]])
        expectEqual(VolumeRecovery.candidates(among: files, for: "new", isWaiting: true), [files[1]])
        expectEqual(VolumeRecovery.candidates(among: files, for: "none"), files)
        expectEqual(VolumeRecovery.others(than: files[0], among: files), [files[1]])
    }

    @Test func `a restore continues the data of its backup only under the same name`() throws {
        let ground = try Self.ground(), backup = Self.file(ground.now, "old")
        func continued(into key: ObjectKey) throws -> DataID? {
            try ground.state.read { try VolumeRecovery.continuedData(of: backup, into: key, in: $0) }
        }
        try expectEqual(continued(into: Self.key), "old")
        try expectEqual(continued(into: ObjectKey(name: "copy")), nil)
        try expectEqual(continued(into: ObjectKey(namespace: "staging", name: "data")), nil)
    }

    @Test func `the advice for a database's replica does not name a command that rejects it`() throws {
        var ground = try Self.ground()
        var service = ServiceSpec(name: "shop", image: "db:1", replicas: 2)
        service.labels[ServiceSpec.operatorLabel] = "postgres"
        service.mounts = [MountSpec(source: .volume("db-{replica}"), target: "/data")]
        try ground.apply(.putVolume(PutVolume(volume: ObjectKey(name: "db-1"), node: "n1")))
        try ground.deploy(Self.app, [service])
        try ground.apply(.setLiveness(SetLiveness(items: [SetLiveness.Item(node: "n1", liveness: .down)])))
        let alert = try #require(try Self.alerts(ground).first { $0.name == "db-1" })
        #expect(alert.message.hasSuffix("it holds a replica of database `shop`"))
        expectEqual(alert.hint?.contains("database info shop"), true)
        expectEqual(alert.hint?.contains("volume restore"), false)
    }
}
