// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import FoundationEssentials
import Model
import OfflineTools
import Replication
import Store
import Testing

@testable import ClusterBackups
@testable import VolumeData

@Suite struct ClusterBackupTests {
    private static let target = ClusterTarget(url: "s3://backups/prod")
    private static let place = target.volumesPlace("default")
    private static let rule = VolumeBackupRule(schedule: "@daily", directory: place, bucket: .ofCluster)
    private static let failure = Reason(.volumeFailed, "the bucket is full")

    private static func time(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }

    @Test func `a failed volume backup is repeated after 30 seconds, and then less often`() {
        var (at, previous, seconds): (Timestamp, Timestamp?, [Int64]) = (Self.time(0), nil, [])
        for _ in 0..<9 {
            let delay = VolumeBackupMaker.retryDelay(at: at, previousFailure: previous)
            (previous, at) = (at, at + delay)
            seconds.append(delay / 1_000)
        }
        expectEqual(seconds, [30, 60, 120, 240, 480, 960, 1_920, 3_600, 3_600])
    }

    // MARK: - The target

    @Test func `a namespace opens only its own places, and a drill only those of its source`() {
        let own = StoredTarget(target: Self.target, secret: nil)
        expectEqual(own.path(of: "restic:s3://backups/prod/volumes/team", for: "team"), "volumes/team")
        expectEqual(own.path(of: "s3://backups/prod/databases/team/abc", for: "team"), "databases/team/abc")
        for place in [
            "restic:s3://backups/prod/volumes/other", "restic:s3://backups/prod/cluster", "s3://backups/prod",
            "restic:s3://backups/prod/volumes/other/volumes/team", "restic:s3://elsewhere/prod/volumes/team",
            "s3://backups/prod/databases/other/team", "s3://backups/prod/volumes/team",
        ] { expectEqual(own.path(of: place, for: "team"), nil, "\(place)") }
        let source = StoredTarget(target: Self.target, secret: nil, readers: ["drill": "team"])
        expectEqual(source.path(of: Self.target.volumesPlace("team"), for: "drill"), "volumes/team")
        expectEqual(source.path(of: Self.target.volumesPlace("team"), for: "team"), nil)
    }

    @Test func `a password is the HMAC of its path`() {
        // From RFC 4231.
        let keys = TargetKeys(credentials: nil, dataKey: Secret("Jefe"))
        expectEqual(
            keys.password(of: "what do ya want for nothing?").text,
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
    }

    @Test(arguments: [
        ("http://192.0.2.1:9000", "s3:http://192.0.2.1:9000/backups/prod/cluster", "path"),
        ("https://{bucket}.s3.example", "s3:https://s3.example/backups/prod/cluster", "dns"),
    ])
    func `restic gets the endpoint of a bucket`(endpoint: String, location: String, lookup: String) throws {
        let connection = TargetConnection(
            try ClusterTarget(url: "s3://backups/prod/", endpoint: endpoint).validated(),
            credentials: SecretBytes(Array("id\nkey\n".utf8)), secret: nil)
        let repository = try connection.repository("cluster", password: Secret("word"))
        expectEqual(repository.location, location)
        expectEqual(repository.options.last, "s3.bucket-lookup=\(lookup)")
    }

    @Test func `a request keeps what it omits, and a single backup does not move the schedule`() throws {
        let saved = ClusterTarget(url: Self.target.url, endpoint: "https://s3.example")
        let old = ClusterBackupRule(target: saved, schedule: "0 3 * * *", keep: 3)
        var request = ClusterBackupRequest()
        request.target = Self.target
        try expectEqual(request.rule(replacing: old, known: [saved]), old)
        request.target = ClusterTarget(url: "restic:/mnt/backup/")
        #expect(throws: Problem.self) { try request.rule(replacing: old, known: [saved]) }
        request.schedule = "0 4 * * *"
        try expectEqual(request.rule(replacing: old, known: [saved]).target, ClusterTarget(url: "/mnt/backup"))
        request.keep = 0
        #expect(throws: Problem.self) { try request.rule(replacing: old, known: [saved]) }
    }

    // MARK: - The state and the images

    private static func add(
        _ kind: ClusterBackupEntry.Kind, images: [String] = [], at seconds: Int64 = 0,
        to contents: inout RepositoryContents
    ) {
        let (entry, tags) = contents.next(kind, at: time(seconds), images: images)
        let names = images.filter { !contents.has(image: $0) }.map(RepositoryContents.imageName)
        for name in names + [RepositoryContents.stateName(entry.id)] {
            contents.files.append(RepositoryContents.File(id: name, name: name))
        }
        contents.files.append(
            RepositoryContents.File(id: entry.id, name: RepositoryContents.manifestName(entry.id), tags: tags))
    }

    @Test func `the last backup of a deleted app stays for 30 days`() {
        let (shop, blog) = (ObjectKey(name: "shop"), ObjectKey(name: "blog"))
        var (contents, apps) = (RepositoryContents(files: []), BackedUpApps())
        for number in 1...8 {
            apps = apps.next(
                present: number == 1 ? [shop, blog] : [blog], after: contents.backups.first, now: Self.time(0))
            Self.add(.change, to: &contents)
        }
        expectEqual(apps.deleted.map(\.key), [shop])
        let expired = contents.expired(keep: BackupRetention(keep: 1), pinned: Set(apps.deleted.map(\.backup))).map(
            \.name)
        expectEqual(expired.filter { $0.hasPrefix("state-") }, ["state-2.backup", "state-3.backup"])
        #expect(apps.next(present: [blog], after: nil, now: Self.time(31 * 86_400)).deleted.isEmpty)
        #expect(apps.next(present: [blog, shop], after: nil, now: Self.time(1)).deleted.isEmpty)
    }

    @Test func `backups after changes do not push out scheduled ones, and an image stays while one lists it`() {
        var contents = RepositoryContents(files: [])
        Self.add(.scheduled, images: ["sha256:aa", "sha256:bb"], to: &contents)
        for _ in 0..<6 { Self.add(.change, images: ["sha256:bb"], to: &contents) }
        expectEqual(
            contents.expired(keep: BackupRetention(keep: 1)).map(\.name), ["state-2.backup", "manifest-2.json"])
        Self.add(.scheduled, at: -100, to: &contents)
        expectEqual(contents.backups.first?.id, "8", "the clock does not decide the order")
        expectEqual(
            contents.expired(keep: BackupRetention(keep: 1)).map(\.name),
            [
                "image-aa.tar", "state-1.backup", "manifest-1.json", "state-2.backup", "manifest-2.json",
            ])
    }

    @Test func `an interrupted backup is not listed, and nothing expires beside an unknown manifest`() {
        var contents = RepositoryContents(files: [RepositoryContents.File(id: "a", name: "image-aa.tar")])
        #expect(contents.expired(keep: BackupRetention(keep: 1)).isEmpty)
        Self.add(.manual, to: &contents)
        contents.files.append(RepositoryContents.File(id: "b", name: "state-2.backup"))
        expectEqual(contents.backups.map(\.id), ["1"])
        expectEqual(contents.expired(keep: BackupRetention(keep: 1)).map(\.id), ["a", "b"])
        contents.files.append(RepositoryContents.File(id: "c", name: "manifest-2.json", tags: ["kind=later"]))
        #expect(contents.expired(keep: BackupRetention(keep: 1)).isEmpty)
    }

    @Test func `a manifest that keeps an impossible number of backups is damaged`() throws {
        for keep in [-1, 0, 1, ClusterBackupRule.keepMax, ClusterBackupRule.keepMax + 1] {
            let manifest: ClusterManifest = ClusterManifest(
                clusterId: "c", createdAt: Self.time(0), recoveryCode: Secret("a"), dataKey: Secret("b"),
                rule: ClusterBackupRule(target: Self.target, keep: keep), credentials: nil, images: [])
            let bytes: [UInt8] = Array(try JSON.encode(manifest))
            let isRead: Bool = (try? ClusterManifest.decode(bytes)) != nil
            let isValid: Bool = keep == 1 || keep == ClusterBackupRule.keepMax
            expectEqual(isRead, isValid, "\(keep)")
        }
    }

    @Test func `a backup with an impossible time is not listed`() {
        var contents = RepositoryContents(files: [])
        Self.add(.manual, to: &contents)
        Self.add(.manual, at: 253_402_300_800, to: &contents)
        Self.add(.manual, at: Int64.min / 1_000, to: &contents)
        let ids: [String] = contents.backups.map { $0.id }
        expectEqual(ids, ["1"])
    }

    @Test func `the archive of an image with an index names that index`() {
        func member(_ name: String) -> ImageArchivePart { .bytes(Array("\(name)\0".utf8)) }
        let parts = ["oci-layout", "index.json", "manifest.json", ""].map(member)
        expectEqual(ImageArchives.rooted(parts, at: "sha256:aa", Array(#"{"layers":[]}"#.utf8)), parts)
        let texts = ImageArchives.rooted(parts, at: "sha256:aa", Array(#"{"manifests":[]}"#.utf8)).map { part in
            if case .bytes(let bytes) = part { String(decoding: bytes, as: UTF8.self) } else { "" }
        }
        expectEqual(
            texts.map { String($0.prefix { $0 != "\0" }) }, ["oci-layout", "blobs/sha256/aa", "index.json", ""])
        #expect(texts[2].contains("sha256:aa"))
    }

    @Test func `the state is backed up on the schedule, after a change, and again after a failure`() {
        var status = ClusterBackupStatus()
        func step(at now: Int64, changed: Int64? = nil, failed: Int64? = nil) -> StateBackupPlan.Step {
            StateBackupPlan.step(
                status, zone: "UTC0", changedAt: changed.map(Self.time), failedAt: failed.map(Self.time),
                now: Self.time(now))
        }
        status.nextAt = Self.time(1_000)
        expectEqual(step(at: 0), .backUp(.scheduled), "the first backup does not wait")
        status.backups = [ClusterBackupEntry(id: "1", at: Self.time(0), kind: .scheduled)]
        expectEqual(step(at: 1), .test)
        status.test = ClusterBackupStatus.Test(at: Self.time(1), backup: "1", failure: nil)
        expectEqual(step(at: 20, changed: 10), .wait(milliseconds: 35_000))
        expectEqual(step(at: 55, changed: 10), .backUp(.change))
        expectEqual(step(at: 1_000, changed: 10), .backUp(.scheduled))
        status.failure = Self.failure
        expectEqual(step(at: 1_010, failed: 1_000), .wait(milliseconds: 50_000))
        expectEqual(step(at: 1_060, failed: 1_000), .backUp(.scheduled))
    }

    @Test func `a late or failed backup, a failed test and a takeover raise alerts`() {
        var (rule, status) = (ClusterBackupRule(target: Self.target, schedule: "@daily"), ClusterBackupStatus())
        func alerts() -> [String] { StateBackupPlan.alerts(rule, status, now: Self.time(1_000)).map(\.rule) }
        status.nextAt = Self.time(900)
        #expect(alerts().isEmpty)
        status.nextAt = Self.time(0)
        expectEqual(alerts(), ["backup_overdue"])
        status.missingImages = [ClusterBackupPiece(.image, "web:1", .failed, reason: Self.failure)]
        status.test = ClusterBackupStatus.Test(at: Self.time(1), backup: "1", failure: Self.failure)
        expectEqual(alerts(), ["backup_failed", "backup_test_failed"])
        status.takeover = Self.failure
        expectEqual(alerts(), ["backup_failed"])
        rule.schedule = nil
        #expect(alerts().isEmpty)
    }

    // MARK: - Volumes

    private static func volume(next: Int64? = 5_000, last: Int64? = 10) -> ProtectedVolume {
        var volume = ProtectedVolume(key: ObjectKey(name: "data"), createdAt: time(0))
        volume.rules = [ProtectedVolume.Rule(rule: rule, nextAt: next.map(time), lastAt: last.map(time))]
        volume.newest = last.map { VolumeBackupFile(at: time($0), path: "\(place)/a", node: "n1", bytes: 1) }
        return volume
    }

    /// The next time of each rule that is written; nil for a removal.
    private static func writes(
        _ volume: ProtectedVolume, wanted: VolumeBackupRule? = rule, requested: Int64? = nil
    ) -> [Timestamp?] {
        volume.changes(wanted: wanted, zone: "UTC0", next: time(5_000), requestedAt: requested.map(time), now: time(20))
            .map(\.nextAt)
    }

    @Test func `a new volume is backed up soon, and a rule is written only when it differs`() {
        var volume = Self.volume()
        #expect(Self.writes(volume).isEmpty)
        var other = Self.rule
        other.keep = 2
        expectEqual(Self.writes(volume, wanted: other), [Self.time(5_000)])
        other.directory = "restic:/mnt/volumes/default"
        expectEqual(Self.writes(volume, wanted: other), [nil, Self.time(30)])
        expectEqual(Self.writes(volume, wanted: nil), [nil])
        volume.leftOut = "an admin has excluded it"
        expectEqual(Self.writes(volume), [nil])
    }

    @Test func `replaced data is backed up without waiting for the schedule`() {
        var volume = Self.volume()
        volume.newest = nil
        expectEqual(Self.writes(volume), [Self.time(40)])
        volume.rules[0].nextAt = Self.time(40)
        #expect(Self.writes(volume).isEmpty)
    }

    @Test func `lost data keeps its rule, gets no backup and fails a run`() {
        var volume = Self.volume(next: nil)
        volume.isLost = true
        #expect(Self.writes(volume, requested: 15).isEmpty)
        expectEqual(volume.piece(in: Self.place, since: Self.time(15), obstacle: nil)?.status, .failed)
    }

    @Test func `a requested run starts each volume once, and counts only a backup from then on`() {
        func status(_ volume: ProtectedVolume, _ obstacle: Reason? = nil) -> ClusterBackupPiece.Status? {
            volume.piece(in: Self.place, since: Self.time(15), obstacle: obstacle)?.status
        }
        expectEqual(Self.writes(Self.volume(), requested: 15), [Self.time(15)])
        expectEqual(status(Self.volume()), .pending)
        expectEqual(status(Self.volume(), Self.failure), .failed)
        #expect(Self.writes(Self.volume(next: 15), requested: 15).isEmpty)
        var done = Self.volume(last: 15)
        #expect(Self.writes(done, requested: 15).isEmpty)
        expectEqual(status(done), .done)
        done.rules[0].failure = Self.failure
        expectEqual(status(done), .failed)
    }

    @Test(arguments: ["@", "\u{FEFF}@ \r\n", "\"@\"", "export CODE='@'", "# prod-2\nrecovery code: @\n@"])
    func `a recovery code is found in what people store`(form: String) throws {
        let codes = try [UInt8(1), 2].map { try #require(ClusterKey(Array(repeating: $0, count: 32))).recoveryCode }
        let text = form.replacing("@", with: codes[0])
        try expectEqual(ClusterKey.parse(recoveryCode: text).recoveryCode, codes[0])
        for bad in [form.replacing("@", with: codes[0].dropLast(5)), "\(text)\n\(codes[1])"] {
            #expect(throws: Problem.self) { try ClusterKey.parse(recoveryCode: bad) }
        }
    }
}
