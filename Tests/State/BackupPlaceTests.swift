// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct BackupPlaceTests {
    private static let volume = ObjectKey(name: "data")
    private static let access = BucketAccess(credentials: "keys", endpoint: "http://127.0.0.1:9000")
    private static let place = "s3://b/p"

    private static func file(_ number: Int64) -> VolumeBackupFile {
        VolumeBackupFile(
            at: Timestamp(milliseconds: number), path: "\(place)/\(number)", node: "node1", bytes: number, sha256: "00")
    }

    private static func fixture() throws -> StateFixture {
        let fixture = try StateFixture()
        try fixture.rise()
        try fixture.apply(.putVolume(PutVolume(volume: volume, node: fixture.node)))
        try fixture.apply(.putSecret(PutSecret(secret: ObjectKey(name: "keys"), sealedData: "AA==")))
        return fixture
    }

    private func places(_ fixture: StateFixture) throws -> [BackupPlaceRow] {
        try fixture.state.read { try $0.backupPlaces(namespace: "default", volume: "data") }
    }

    @Test func `what a rule made stays known when it ends, and its secret stays until then`() throws {
        let fixture = try Self.fixture()
        let keys = ObjectKey(name: "keys"), delete = Change.deleteSecret(SecretChange(secret: keys))
        func isGiven(_ node: NodeID) throws -> Bool {
            try fixture.state.read { try $0.isBackupCredential(keys, on: node) }
        }
        #expect(try !isGiven(fixture.node))
        let rule = VolumeBackupRule(schedule: "@daily", directory: Self.place, bucket: Self.access)
        let due = fixture.now
        try fixture.apply(
            .putVolumeBackup(PutVolumeBackup(volume: Self.volume, rule: rule, zoneRule: "UTC0", nextAt: due)))
        #expect(try isGiven(fixture.node) && !isGiven("other"), "the node of the volume makes them")
        try expectEqual(fixture.refusal(delete)?.detail.contains("backups of volume `data`"), true)
        let end = RecordVolumeBackup.End(at: due, next: nil, files: [Self.file(1)], reason: nil)
        try fixture.apply(.recordVolumeBackup(RecordVolumeBackup(volume: Self.volume, due: due, end: end)))
        try fixture.apply(.putVolumeBackup(PutVolumeBackup(volume: Self.volume, rule: nil)))
        try expectEqual(places(fixture).map(\.files), [[Self.file(1)]])
        #expect(try places(fixture).first?.bucket == Self.access && isGiven(fixture.node), "it can be restored")
        try expectEqual(fixture.refusal(delete), nil)
    }

    @Test func `a node with a repository in a directory is given its password also when the volume has moved`() throws {
        let fixture = try Self.fixture()
        let keys = ObjectKey(name: "keys")
        // On no node yet: for this one that is as if it had gone to another.
        let volume = ObjectKey(name: "moved")
        try fixture.apply(.putVolume(PutVolume(volume: volume, node: nil)))
        let node = try #require(try fixture.state.read { try $0.node(fixture.node) })
        for (place, isGiven) in [("s3://b/p", false), ("restic:sftp:me@nas:/srv", false), ("restic:/mnt/r", true)] {
            let file = VolumeBackupFile(
                at: fixture.now, path: "\(place)/1", node: node.name, bytes: 1, sha256: "00")
            try fixture.apply(
                .putBackupPlace(PutBackupPlace(volume: volume, place: place, bucket: Self.access, file: file)))
            try expectEqual(
                fixture.state.read { try $0.isBackupCredential(keys, on: fixture.node) }, isGiven, "\(place)")
        }
    }

    @Test func `places and files are bounded, and one that was none is forgotten`() throws {
        let fixture = try Self.fixture()
        func put(_ place: String, _ file: VolumeBackupFile? = nil, forgets: Bool? = nil) throws {
            try fixture.apply(
                .putBackupPlace(
                    PutBackupPlace(
                        volume: Self.volume, place: place, bucket: forgets == nil ? Self.access : nil, file: file,
                        forgets: forgets)))
        }
        for number in 1...120 { try put(Self.place, Self.file(Int64(number))) }
        let files = try #require(try places(fixture).first?.files)
        expectEqual(files.count, 100)
        expectEqual(files.first, Self.file(120))
        expectEqual(files.last, Self.file(21))
        try put("s3://typo", forgets: nil)
        try expectEqual(places(fixture).count, 2)
        try put("s3://typo", forgets: true)
        try put(Self.place, forgets: true)
        try expectEqual(places(fixture).map(\.place), [Self.place], "there are backups in it")
        for number in 1...30 { try put("/b/\(number)") }
        try expectEqual(places(fixture).map(\.place).prefix(2), ["/b/30", "/b/29"])
        try expectEqual(places(fixture).count, 20)
    }

    @Test func `the last proof is kept as long as the volume`() throws {
        let fixture = try Self.fixture()
        func proof() throws -> VolumeProof? { try fixture.state.read { try $0.volumeProof(of: Self.volume) } }
        for entries in 1...2 {
            let proof = VolumeProof(at: fixture.now, path: "/b/f", entries: entries, reason: Reason(.volumeFailed, "x"))
            try fixture.apply(.putVolumeProof(PutVolumeProof(volume: Self.volume, proof: proof)))
        }
        try expectEqual(proof()?.entries, 2)
        try fixture.apply(.deleteVolume(VolumeChange(volume: Self.volume)))
        try fixture.apply(.removeVolume(VolumeChange(volume: Self.volume)))
        try expectEqual(proof(), nil)
    }

    private func schedule(_ place: String, _ fixture: StateFixture) throws {
        let rule = VolumeBackupRule(
            schedule: "@daily", directory: place, bucket: place == Self.place ? Self.access : nil)
        try fixture.apply(
            .putVolumeBackup(
                PutVolumeBackup(volume: Self.volume, rule: rule, zoneRule: "UTC0", nextAt: fixture.now, place: place)))
    }

    private func schedules(_ fixture: StateFixture) throws -> [VolumeBackupRow] {
        try fixture.state.read { try $0.volumeBackups(of: Self.volume) }
    }

    @Test func `a volume has one schedule for each target, and each is recorded and removed separately`() throws {
        let fixture = try Self.fixture()
        for place in ["/b", Self.place, "/c", "/b", Self.place] { try schedule(place, fixture) }
        try expectEqual(schedules(fixture).map(\.rule.directory), ["/b", "/c", Self.place])
        let due = try #require(try schedules(fixture).last?.nextAt)
        let end = RecordVolumeBackup.End(at: due, next: due + 1, files: [Self.file(1)], reason: nil)
        try fixture.apply(
            .recordVolumeBackup(RecordVolumeBackup(volume: Self.volume, due: due, end: end, place: Self.place)))
        try expectEqual(schedules(fixture).map(\.files.count), [0, 0, 1])

        func off(_ place: String?) -> Change {
            .putVolumeBackup(PutVolumeBackup(volume: Self.volume, rule: nil, place: place))
        }
        try fixture.apply(off("/b"))
        try expectEqual(fixture.refusal(off("/b"))?.hint?.contains("`/c`"), true)
        try schedule("/c", fixture)
        try expectEqual(schedules(fixture).map(\.rule.directory), ["/c", Self.place])
        for number in 1...6 { try schedule("/more/\(number)", fixture) }
        try? schedule("/ninth", fixture)
        try expectEqual(schedules(fixture).count, 8)
        try fixture.apply(off(nil))
        #expect(try schedules(fixture).isEmpty)
        try expectEqual(fixture.state.read { try $0.knownBackups(of: Self.volume) }, [Self.file(1)])
    }

    @Test func `targets outlive their volume, and its schedules wait for a restore`() throws {
        let fixture = try Self.fixture()
        try schedule(Self.place, fixture)
        try fixture.apply(.deleteVolume(VolumeChange(volume: Self.volume)))
        try fixture.apply(.removeVolume(VolumeChange(volume: Self.volume)))
        try expectEqual(places(fixture).map(\.bucket), [Self.access])
        try fixture.apply(.putVolume(PutVolume(volume: Self.volume, node: fixture.node)))
        try expectEqual(schedules(fixture).map(\.nextAt), [nil], "backups of the empty volume would push out real ones")
        try fixture.apply(.restoreVolume(RestoreVolume(volume: Self.volume, node: fixture.node, step: .resumeBackups)))
        #expect(try schedules(fixture).first?.nextAt != nil)
        try fixture.apply(.putVolumeBackup(PutVolumeBackup(volume: Self.volume, rule: nil, forgets: true)))
        #expect(try places(fixture).isEmpty && schedules(fixture).isEmpty)
    }

    @Test func `a volume can take the name of a deleted one that had the same target`() throws {
        let fixture = try Self.fixture(), other = ObjectKey(name: "other")
        try schedule("/b", fixture)
        try fixture.apply(.putBackupPlace(PutBackupPlace(volume: other, place: "/b")))
        try fixture.apply(.renameVolume(RenameVolume(volume: Self.volume, name: other.name)))
        try expectEqual(fixture.state.read { try $0.volumeBackups(of: other) }.count, 1)
    }

    @Test func `a namespace remembers the targets of a limited number of deleted volumes`() throws {
        let fixture = try Self.fixture()
        try schedule("/b", fixture)
        for number in 1...205 {
            try fixture.apply(.putBackupPlace(PutBackupPlace(volume: ObjectKey(name: "gone-\(number)"), place: "/b")))
        }
        let known = try fixture.state.read { try $0.volumesWithBackups() }
        expectEqual(known.count, 201)
        #expect(known.contains(Self.volume))
    }
}
