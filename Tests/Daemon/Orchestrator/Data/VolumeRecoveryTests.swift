// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Testing

@testable import Store

@Suite struct VolumeRecoveryTests {
    private static let app = ObjectKey(name: "db")
    private static let volume = ObjectKey(name: "data")
    private static let place = "s3://backups/shop"
    private static let access = BucketAccess(credentials: "keys", endpoint: "http://10.0.0.9:8333", region: "eu")

    private static func file(_ place: String, at seconds: Int64, node: String = "node-1") -> VolumeBackupFile {
        let at = Timestamp(milliseconds: seconds * 1_000)
        return VolumeBackupFile(
            at: at, path: "\(place)/\(VolumeBackupPlan.fileName(volume, at: at))", node: node, bytes: 1)
    }

    /// Three nodes. The app runs on the first one, and its first volume has a schedule and one backup.
    private static func ground(mounts: [String] = ["data"], replicas: Int = 1) throws -> Ground {
        var ground = try Ground(nodes: 3)
        for number in 1...3 {
            var node = Ground.node(number)
            node.version = BuildInfo.version
            try ground.apply(.putNode(node))
        }
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let keys = mounts.map { ObjectKey(name: ReplicaVolumes.isOwn($0) ? ReplicaVolumes.name($0, of: 1) : $0) }
        for key in keys { try ground.apply(.putVolume(PutVolume(volume: key, node: "n1"))) }
        var service = ServiceSpec(name: "db", image: "db:1", replicas: replicas)
        service.mounts = mounts.enumerated().map { MountSpec(source: .volume($1), target: "/\($0)") }
        try ground.deploy(app, [service])
        _ = try ground.settle(app)
        let rule = VolumeBackupRule(schedule: "@daily", directory: place, bucket: access)
        try ground.apply(
            .putVolumeBackup(PutVolumeBackup(volume: keys[0], rule: rule, zoneRule: "UTC0", nextAt: ground.now)))
        let made = file(place, at: ground.now.milliseconds / 1_000)
        try ground.apply(.putBackupPlace(PutBackupPlace(volume: keys[0], place: place, file: made)))
        return ground
    }

    private static func set(_ liveness: NodeRow.Liveness, _ ground: inout Ground) throws {
        try ground.apply(.setLiveness(SetLiveness(items: [SetLiveness.Item(node: "n1", liveness: liveness)])))
    }

    private static func step(_ step: RestoreVolume.Step, _ key: ObjectKey = volume, on node: NodeID = "n2") -> Change {
        .restoreVolume(RestoreVolume(volume: key, node: node, step: step))
    }

    private static func restore(_ key: ObjectKey = volume, on node: NodeID, _ ground: inout Ground) throws {
        for each in [RestoreVolume.Step.begin, .commit] { try ground.apply(step(each, key, on: node)) }
    }

    private static func alerts(_ ground: Ground) throws -> [Alert] {
        try ground.state.read { try AlertPlan.found($0, now: ground.now) }.filter { $0.kind == "volume" }
    }

    @Test(arguments: [false, true])
    func `a lost volume is restored elsewhere, its app follows and its schedule continues`(isRemoved: Bool) throws {
        var ground = try Self.ground()
        #expect(throws: Problem.self, "its node is up") { try ground.apply(Self.step(.begin)) }
        try isRemoved ? ground.apply(.removeNode(NodeChange(node: "n1"))) : Self.set(.down, &ground)
        ground.now = ground.now + 17_000
        let alert = try #require(try Self.alerts(ground).first)
        #expect(alert.rule == "volume_lost" && alert.message.contains("`node-1`") && alert.message.contains("17s old"))
        expectEqual(alert.hint?.hasSuffix("hivemind volume restore data --from latest --namespace default"), true)

        let keys = ObjectKey(name: "keys")
        #expect(try !ground.state.read { try $0.isBackupCredential(keys, on: "n2") })
        try ground.apply(Self.step(.begin))
        #expect(try ground.state.read { try $0.isBackupCredential(keys, on: "n2") })
        try ground.apply(Self.step(.commit))
        _ = try ground.settle(Self.app)
        #expect(try ground.places(Self.app) == ["n2"] && Self.alerts(ground).isEmpty)
        let row = try #require(try ground.state.read { try $0.volumeBackup(of: Self.volume) })
        #expect(row.rule.bucket == Self.access && row.nextAt != nil)
        try expectEqual(ground.state.read { try $0.oldCopies() }.count, (isRemoved ? 0 : 1))
    }

    @Test(arguments: ["auto", "manual"])
    func `a restore or a manual failover is offered only if no automatic failover is pending`(mode: String) throws {
        var ground = try Self.ground()
        ground.now = ground.now + 17_000
        let standby: String = """
            {"rule":{"failover":"\(mode)"},"is_armed":true,"copy":{"node":"n2","taken":{"wall":"\(ground.now)"}}}
            """
        let item = ChangeRecords.Item(
            kind: FeatureRecord.standbyKind, name: Self.volume.recordName, value: standby, condition: .none)
        try ground.apply(.changeRecords(ChangeRecords([item])))
        try Self.set(.down, &ground)
        func offered() throws -> [String]? { try #require(try Self.alerts(ground).first).actions?.map(\.action) }
        try expectEqual(offered(), mode == "auto" ? nil : ["volume.failover"])

        // Without the node of the copy, no failover can happen.
        try ground.apply(.setLiveness(SetLiveness(items: [SetLiveness.Item(node: "n2", liveness: .down)])))
        try expectEqual(offered()?.last, "volume.restore")
    }

    @Test func `the alert gives the age of a backup that outlives the node`() throws {
        var ground = try Self.ground()
        ground.now = ground.now + 17_000
        let local = Self.file("/b", at: ground.now.milliseconds / 1_000)
        try ground.apply(.putBackupPlace(PutBackupPlace(volume: Self.volume, place: "/b", file: local)))
        try Self.set(.down, &ground)
        let message = try #require(try Self.alerts(ground).first).message
        #expect(message.contains("17s old") && message.hasSuffix("a newer backup is in a directory on that node"))
    }

    @Test func `the alert of a lost volume ends as soon as it is restored`() throws {
        var (ground, plan) = (try Self.ground(), AlertPlan())
        func next() throws -> ChangeAlerts? {
            let (known, nodes) = try ground.state.read { (try $0.alerts(), try $0.nodes()) }
            return plan.next(try Self.alerts(ground), known: known, nodes: nodes, now: ground.now)
        }
        try Self.set(.down, &ground)
        let raised = try #require(try next())
        try ground.apply(.changeAlerts(raised))
        try Self.restore(on: "n2", &ground)
        try expectEqual(next()?.over, ["volume_lost/default/data"])
    }

    @Test func `a restore that was abandoned or overtaken changes nothing`() throws {
        var ground = try Self.ground()
        try Self.set(.down, &ground)
        for step in [RestoreVolume.Step.begin, .abandon] { try ground.apply(Self.step(step)) }
        #expect(throws: Problem.self) { try ground.apply(Self.step(.commit)) }
        try ground.apply(Self.step(.begin))
        try Self.set(.ready, &ground)
        #expect(throws: Problem.self, "the node is back") { try ground.apply(Self.step(.commit)) }
        try ground.apply(Self.step(.begin, ObjectKey(name: "new")))
        try expectEqual(ground.state.read { try $0.volumeHomes() }, [Self.volume: "n1"])
        #expect(try ground.state.read { try $0.volumes() }.count == 1 && ground.places(Self.app) == ["n1"])
    }

    @Test func `an old copy can be deleted once its node has set it aside`() throws {
        var ground = try Self.ground()
        try Self.set(.down, &ground)
        try Self.restore(on: "n2", &ground)
        let copy = try #require(try ground.state.read { try $0.pendingOldCopies(on: "n1") }.first)
        let delete = Change.deleteVolume(VolumeChange(volume: copy.volume))
        expectEqual(copy.directory, Self.volume)
        #expect(throws: Problem.self) { try ground.apply(delete) }
        try Self.set(.ready, &ground)
        try ground.apply(.recordOldCopy(RecordOldCopy(volume: copy.volume, node: "n1")))
        try ground.apply(delete)
        try ground.apply(.removeVolume(VolumeChange(volume: copy.volume)))
        #expect(try ground.state.read { try $0.oldCopies() }.isEmpty)
        try expectEqual(ground.state.read { try $0.volumeHomes() }, [Self.volume: "n2"])
    }

    @Test func `volumes of one container are restored onto one node`() throws {
        var ground = try Self.ground(mounts: ["data", "wal"])
        try Self.set(.down, &ground)
        try Self.restore(on: "n3", &ground)
        let wal = ObjectKey(name: "wal"), now = ground.now
        let hint = try Self.alerts(ground).first { $0.name == "wal" }?.hint
        expectEqual(hint?.contains("restore wal --empty"), true, "it has no backup")
        try expectEqual(
            ground.state.read { try VolumeRecovery.target(for: wal, preferred: "n2", in: $0, now: now) }?.id, "n3"
        )
        try Self.restore(wal, on: "n3", &ground)
        _ = try ground.settle(Self.app)
        try expectEqual(ground.places(Self.app), ["n3"])
    }

    @Test func `the volume of one replica is restored, and the other replica is left alone`() throws {
        var ground = try Self.ground(mounts: ["data-{replica}"], replicas: 2)
        let other = try #require(try ground.state.read { try $0.tasks() }.first { $0.replica == 2 })
        try Self.set(.down, &ground)
        try Self.restore(ObjectKey(name: "data-1"), on: "n3", &ground)
        _ = try ground.settle(Self.app)
        let wanted = try ground.state.read { try $0.tasks() }.filter { $0.goal == .run }
        expectEqual(wanted.first { $0.replica == 1 }?.node, "n3")
        #expect(wanted.contains { $0.id == other.id })
    }

    @Test func `a node that returns without a leader starts no task whose volume has backups`() throws {
        let ground = try Self.ground(), meta = try ground.state.read { try $0.meta() }
        var core = NodeCore(node: "n1", state: ground.state, seed: 1, meta: meta)
        func starts(_ events: NodeCore.Event...) throws -> Int {
            var count = 0
            for event in events {
                for case .perform(.start) in try core.step(event, now: ground.now) { count += 1 }
            }
            return count
        }
        let nothing = Inventory(token: 0, containers: [], attached: [], logged: [])
        try expectEqual(
            starts(.confirmed(false), .current(at: meta.appliedIndex), .observed(.inventory(nothing)), .tick), 0)
        try expectEqual(starts(.confirmed(true)), 1)
    }

    @Test func `a volume that was deleted and created again has an alert for its stopped backups`() throws {
        var ground = try Self.ground()
        let key = ObjectKey(name: "spare"), rule = VolumeBackupRule(schedule: "@daily", directory: "/b")
        try ground.apply(.putVolume(PutVolume(volume: key, node: "n1")))
        try ground.apply(
            .putVolumeBackup(PutVolumeBackup(volume: key, rule: rule, zoneRule: "UTC0", nextAt: ground.now)))
        try ground.apply(.deleteVolume(VolumeChange(volume: key)))
        try ground.apply(.removeVolume(VolumeChange(volume: key)))
        #expect(try Self.alerts(ground).isEmpty)
        try ground.apply(.putVolume(PutVolume(volume: key, node: "n1")))
        try expectEqual(Self.alerts(ground).map(\.rule), ["backup_stopped"])
    }

    @Test func `a suspended schedule of the cluster raises no alert`() throws {
        var ground = try Self.ground()
        var rule = VolumeBackupRule(schedule: "@daily", directory: "restic:/b/volumes/default")
        rule.bucket = .ofCluster
        let key = ObjectKey(name: "spare")
        try ground.apply(.putVolume(PutVolume(volume: key, node: "n1")))
        try ground.apply(.putVolumeBackup(PutVolumeBackup(volume: key, rule: rule, zoneRule: "UTC0", nextAt: nil)))
        #expect(try Self.alerts(ground).isEmpty)
    }

    @Test func `the latest backup is the newest one that can be read`() {
        let (local, remote) = (Self.file("/b", at: 20), Self.file(Self.place, at: 10))
        func latest(_ seen: [String: [VolumeBackupFile]], ready: Set<String> = ["node-2"]) -> [VolumeBackupFile?] {
            let found = VolumeRecovery.latest(known: [local, remote], seen: seen, on: "node-2", ready: ready)
            return [found.file, found.skipped]
        }
        expectEqual(latest([Self.place: [remote], "/b": []]).map { $0?.path }, [remote.path, local.path])
        expectEqual(latest([:]), [nil, local])
        expectEqual(latest([:], ready: ["node-1", "node-2"]), [local, nil])
        expectEqual(latest(["/b": [local]]), [Self.file("/b", at: 20, node: "node-2"), nil], "a share")
    }

    @Test func `keys for the user's own server are never sent to Amazon`() throws {
        let known = try Self.ground().state.read { try $0.backupPlaces(namespace: "default") }
        func access(_ place: String, _ given: BucketAccess? = nil) -> BucketAccess? {
            VolumeRecovery.access(to: place, given: given, for: ObjectKey(name: "other"), known: known)
        }
        for place in [Self.place, "\(Self.place)/deeper", "s3://backups", "s3://backups/blog"] {
            expectEqual(access(place), Self.access)
            expectEqual(access(place, BucketAccess(credentials: "keys")), Self.access)
            expectEqual(access(place, BucketAccess(credentials: "new"))?.endpoint, Self.access.endpoint)
        }
        expectEqual(access("s3://second", BucketAccess(credentials: "keys")), Self.access)
        expectEqual(access("s3://second"), nil)
        expectEqual(access("s3://second", BucketAccess(credentials: "amazon"))?.endpoint, nil)
        expectEqual(access("restic:/r", BucketAccess(credentials: "keys"))?.endpoint, nil)
        let named = BucketAccess(credentials: "keys", endpoint: "https://new.example")
        expectEqual(access(Self.place, named), named)
    }
}
