// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct VolumeBackupPlanTests {
    @Test func `an hourly schedule keeps days and weeks, unless the user has chosen a number`() {
        // Ten weeks from Monday, 5 January 1970.
        func hours(_ retention: BackupRetention) -> [Int64] {
            (96..<(96 + 70 * 24)).reduce([]) { (kept: [Int64], hour: Int64) in
                retention.kept([hour] + kept) { Timestamp(milliseconds: $0 * 3_600_000) }
            }.map { 96 + 70 * 24 - 1 - $0 }
        }
        let days: [Int64] = [1, 2, 3, 4, 5, 6, 7, 14, 21]
        expectEqual(hours(BackupRetention(keep: 7)), Array(0..<7) + days.map { $0 * 24 })
        expectEqual(hours(BackupRetention(keep: 7, keepOnly: true)), Array(0..<7))
        expectEqual(hours(BackupRetention(keep: 2)), [0, 1])
    }

    private static let volume = ObjectKey(namespace: "team", name: "data")
    private static let day: Int64 = 86_400_000

    private static func file(_ day: Int64) -> VolumeBackupFile {
        let at = Timestamp(milliseconds: day * Self.day)
        return VolumeBackupFile(
            at: at, path: "/b/\(VolumeBackupPlan.fileName(volume, at: at))", node: "n", bytes: day)
    }

    private static func ground() throws -> Ground {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(1)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(.putVolume(PutVolume(volume: volume, node: "n1")))
        return ground
    }

    @Test func `the newest files stay, and one that is made again counts once`() {
        let files = [Self.file(3), Self.file(2), Self.file(1)]
        let (stay, go) = VolumeBackupPlan.sort(files, new: Self.file(4), keep: BackupRetention(keep: 3))
        expectEqual(stay, [Self.file(4), Self.file(3), Self.file(2)])
        expectEqual(go, [Self.file(1)])
        let again = VolumeBackupPlan.sort(files, new: Self.file(3), keep: BackupRetention(keep: 3))
        expectEqual(again.stay, files)
        #expect(again.go.isEmpty)
        expectEqual(VolumeBackupPlan.sort(files, new: Self.file(4), keep: BackupRetention(keep: 1)).go.count, 3)
    }

    @Test func `one that is asked for among regular ones has their commands, unless it names some`() {
        let rule = VolumeBackupRule(schedule: "0 3 * * *", directory: "/b", before: "dump", after: "rm dump")
        func order(_ directory: String, _ before: String? = nil) -> VolumeBackupOrder {
            VolumeBackupOrder(directory: directory, before: before)
        }
        expectEqual(VolumeBackupPlan.order(order("/b"), among: rule), rule.order)
        for other in [order("/c"), order("/b", "flush")] {
            expectEqual(VolumeBackupPlan.order(other, among: rule), other)
        }
        expectEqual(VolumeBackupPlan.order(order("/b"), among: nil), order("/b"))
    }

    @Test func `a file is named after its volume and time`() {
        let time = Timestamp(milliseconds: 1_700_000_000_000)
        expectEqual(VolumeBackupPlan.fileName(Self.volume, at: time), "team.data.20231114T221320Z.tar")
        // Two that people ask for within a second are two files.
        expectEqual(VolumeBackupPlan.fileName(Self.volume, at: time + 7), "team.data.20231114T221320007Z.tar")
        for later in [0, 7, 999, 86_399_001] as [Int64] {
            let name = VolumeBackupPlan.fileName(Self.volume, at: time + later)
            expectEqual(VolumeBackupPlan.time(ofFile: name, Self.volume), time + later, "\(name)")
        }
        for name in [
            "team.data-2.20231114T221320Z.tar", "team.data.x.tar", "team.data.20231114T2213Z.tar", "team.data.Z.tar",
        ] {
            expectEqual(VolumeBackupPlan.time(ofFile: name, Self.volume), nil, "\(name)")
        }
    }

    @Test func `what was found counts, and what nobody could look at is believed`() {
        func file(_ day: Int64, _ place: String, _ node: String = "n1", bytes: Int64 = 5) -> VolumeBackupFile {
            let at = Timestamp(milliseconds: day * Self.day)
            return VolumeBackupFile(
                at: at, path: "\(place)/\(VolumeBackupPlan.fileName(Self.volume, at: at))", node: node, bytes: bytes)
        }
        var known = file(1, "/b")
        known.sha256 = "00"
        let (gone, unseen, elsewhere) = (file(2, "/b"), file(3, "s3://b/p"), file(4, "/b", "n2"))
        let seen = ["/b": [file(1, "/b", ""), file(5, "/b", "")], "s3://b/q": [file(6, "s3://b/q", "")]]
        let present = VolumeBackupPlan.present([known, gone, unseen, elsewhere], seen: seen, on: "n1")
        expectEqual(present, [file(6, "s3://b/q", ""), file(5, "/b"), elsewhere, unseen, known])
    }

    @Test func `a backup that is due or being made outlives a change of its schedule`() throws {
        var ground = try Self.ground()
        func put(_ schedule: String, next: Timestamp) throws {
            let rule = VolumeBackupRule(schedule: schedule, directory: "/b")
            try ground.apply(
                .putVolumeBackup(PutVolumeBackup(volume: Self.volume, rule: rule, zoneRule: "UTC0", nextAt: next)))
        }
        func row() throws -> VolumeBackupRow {
            try #require(try ground.state.read { try $0.volumeBackup(of: Self.volume) })
        }
        // Asked for now, and changed before the node has looked.
        let due = ground.now
        try put("@daily", next: due)
        try put("@hourly", next: ground.now + 3_600_000)
        try expectEqual(row().nextAt, due)
        try ground.apply(.recordVolumeBackup(RecordVolumeBackup(volume: Self.volume, due: due, end: nil)))
        try put("@weekly", next: ground.now + 7 * Self.day)
        #expect(try row().runningSince != nil && row().nextAt == due, "it goes on")
        // What comes next is a matter of the schedule as it is at the end.
        var end = RecordVolumeBackup.End(
            at: due, next: due + 3_600_000, schedule: "@hourly UTC0", files: [Self.file(1)], reason: nil)
        let record = { RecordVolumeBackup(volume: Self.volume, due: due, end: $0) }
        #expect(throws: (any Error).self) { try ground.apply(.recordVolumeBackup(record(end))) }
        (end.next, end.schedule) = (due + 7 * Self.day, try row().schedule)
        try ground.apply(.recordVolumeBackup(record(end)))
        #expect(try row().nextAt == due + 7 * Self.day && row().runningSince == nil && row().files == [Self.file(1)])
    }

    @Test func `a backup is due once, on the node that has the volume, and people hear of one that fails or is late`()
        throws
    {
        var ground = try Self.ground()
        let due = ground.now + 60_000
        try ground.apply(
            .putVolumeBackup(
                PutVolumeBackup(
                    volume: Self.volume, rule: VolumeBackupRule(schedule: "@daily", directory: "/b"), zoneRule: "UTC0",
                    nextAt: due)))
        func rows(at time: Timestamp, on node: NodeID = "n1") throws -> Int {
            try ground.state.read {
                VolumeBackupPlan.due(try $0.volumeBackups(), on: node, homes: try $0.volumeHomes(), now: time).count
            }
        }
        func alerts(at time: Timestamp) throws -> [String] {
            try ground.state.read { try AlertPlan.found($0, now: time) }.map(\.rule).filter { $0.hasPrefix("backup") }
        }
        try expectEqual(rows(at: ground.now), 0)
        try expectEqual(rows(at: due), 1)
        try expectEqual(rows(at: due, on: "n2"), 0)
        try expectEqual(alerts(at: due + 60_000), [])
        try expectEqual(alerts(at: due + 1_000_000), ["backup_overdue"])
        try ground.apply(.recordVolumeBackup(RecordVolumeBackup(volume: Self.volume, due: due, end: nil)))
        try expectEqual(alerts(at: due + 1_000_000), [], "it is being made")
        let end = RecordVolumeBackup.End(
            at: due, next: due + Self.day, files: [Self.file(1)], reason: Reason(.noSpace, "the disk is full"))
        for _ in 0..<2 {
            try ground.apply(.recordVolumeBackup(RecordVolumeBackup(volume: Self.volume, due: due, end: end)))
        }
        try expectEqual(rows(at: due), 0)
        try expectEqual(alerts(at: due), ["backup_failed"])
        let row = try ground.state.read { try $0.volumeBackup(of: Self.volume) }
        expectEqual(row?.files, [Self.file(1)])
        expectEqual(row?.lastAt, due)
        expectEqual(row?.nextAt, due + Self.day)
    }

    @Test(
        arguments: [
            ("s3://", 7, nil), ("s3://b/../p", 7, nil), ("mnt", 7, nil), ("/", 7, nil), ("/a/../b", 7, nil),
            ("/b", 0, nil), ("/b", 401, nil), ("/b", 7, ""),
        ] as [(String, Int, String?)])
    func `a rule that cannot be kept is refused`(directory: String, keep: Int, before: String?) {
        let rule = VolumeBackupRule(schedule: "@daily", keep: keep, directory: directory, before: before)
        #expect(throws: Problem.self) { try rule.validated() }
    }

    @Test func `a directory has one spelling`() throws {
        try expectEqual(VolumeBackupRule(schedule: "@daily", directory: "//mnt//b/").validated().directory, "/mnt/b")
        try expectEqual(VolumeBackupRule(schedule: "@daily", directory: "s3://b//p/").validated().directory, "s3://b/p")
    }
}
