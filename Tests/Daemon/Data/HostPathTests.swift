// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Testing
import VolumeData

@testable import ClusterBackups

@Suite struct HostPathTests {
    private static let shop: ObjectKey = ObjectKey(name: "shop")

    /// The project in `/opt/shop` runs on node `a`.
    private static func plan(_ kinds: [String: HostPathFacts.Kind]) -> HostPathPlan {
        var plan = HostPathPlan()
        for (path, kind) in kinds {
            plan.uses.append(HostPathPlan.Use(path: path, app: shop, project: "/opt/shop", nodes: ["a"]))
            plan.facts["a", default: [:]][path] = HostPathFacts(path, kind)
        }
        return plan
    }

    private static func verdicts(_ plan: HostPathPlan) -> [String] {
        plan.paths.map { "\($0.path) on \($0.node ?? "no node"): \($0.leftOut?.message ?? "included")" }
    }

    private static func time(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }

    @Test func `directories of the project are included, other data is named, and system paths are not`() {
        let plan = Self.plan([
            "/opt/shop/db/data": .directory, "/opt/shop/app.db": .file, "/opt/shop-old": .directory,
            "/tmp/uploads": .directory, "/opt/shop/control": .special, "/dev": .directory, "/run/dbus": .directory,
            "/var/run/docker.sock": .missing, "/etc/localtime": .file,
        ])
        let expected = [
            "/opt/shop-old on a: it is not in the directory of a Compose project",
            "/opt/shop/app.db on a: included", "/opt/shop/db/data on a: included",
            "/tmp/uploads on a: it is not in the directory of a Compose project",
        ]
        expectEqual(Self.verdicts(plan), expected)
    }

    @Test func `a read-only path counts only inside its project, and another path once it is included`() {
        var plan = Self.plan(["/opt/shop/site.conf": .file, "/etc/ssl": .directory])
        for index in plan.uses.indices { plan.uses[index].isWritten = false }
        expectEqual(Self.verdicts(plan), ["/opt/shop/site.conf on a: included"])
        plan = Self.plan(["/srv/media": .directory])
        expectEqual(plan.paths.pieces([]).map(\.status), [.failed])
        plan.included = ["/srv/media"]
        expectEqual(Self.verdicts(plan), ["/srv/media on a: included"])
    }

    @Test func `a path inside an included directory is part of it, unless it is a link that leads out`() {
        var plan = Self.plan(["/opt/shop": .directory, "/opt/shop/app.db": .file, "/opt/shop/media": .directory])
        plan.facts["a"]?["/opt/shop/media"]?.resolved = "/mnt/media"
        let expected = ["/opt/shop on a: included", "/opt/shop/media on a: it is a link that leads out of `/opt/shop`"]
        expectEqual(Self.verdicts(plan), expected)
    }

    @Test func `a directory stays with the node of its backups, and its copy on another node is named`() {
        var plan = Self.plan(["/opt/shop/data": .directory])
        plan.facts["b"] = plan.facts["a"]
        plan.earlier = ["/opt/shop/data": "b"]
        plan.uses[0].nodes = ["a", "b"]
        let expected = [
            "/opt/shop/data on b: included", "/opt/shop/data on a: only `/opt/shop/data` on node `b` is backed up",
        ]
        expectEqual(Self.verdicts(plan), expected)
        // The app is stopped, its project is unknown, and the node does not answer.
        (plan.uses[0].nodes, plan.uses[0].project, plan.facts["b"]) = ([], nil, nil)
        expectEqual(Self.verdicts(plan), ["/opt/shop/data on b: included"])
    }

    @Test func `a directory that is left out fails the backup, unless it is excluded`() {
        let plan = Self.plan(["/opt/shop/data": .directory])
        var (excluded, recursive) = (plan, plan)
        excluded.excluded = ["/opt/shop/data"]
        recursive.target = "/opt/shop/data/backups"
        for (changed, status) in [(excluded, ClusterBackupPiece.Status.skipped), (recursive, .failed)] {
            let pieces = changed.paths.pieces([])
            #expect(pieces.map(\.status) == [status] && pieces[0].reason?.message.hasPrefix("left out") == true)
        }
        expectEqual(plan.paths.pieces([]).map(\.status), [.pending])
    }

    @Test func `a failed directory keeps its backup, raises an alert, and is retried less and less often`() {
        let file = DirectoryBackup.File(at: Self.time(0), bytes: 1, isConsistent: true)
        let good = DirectoryBackup(path: "/opt/shop/data", file: file)
        #expect(DirectoryBackup.isDue(good, in: .scheduled, now: Self.time(1)))
        #expect(!DirectoryBackup.isDue(good, in: .change, now: Self.time(1)))
        #expect(DirectoryBackup.isDue(nil, in: .change, now: Self.time(1)))
        let reason = Reason(.volumeFailed, "it no longer exists")
        let failed = good.failed(reason, at: Self.time(100)).failed(reason, at: Self.time(160))
        expectEqual(failed.file, file)
        expectEqual(failed.retryAt, Self.time(280))
        var status = ClusterBackupStatus()
        status.backups = [ClusterBackupEntry(id: "1", at: Self.time(160), kind: .change)]
        status.directories = [failed]
        let step = StateBackupPlan.step(status, zone: "UTC0", changedAt: nil, failedAt: nil, now: Self.time(280))
        expectEqual(step, .backUp(.change))
        #expect(DirectoryBackup.isDue(failed, in: .change, now: Self.time(280)))
        let rule = ClusterBackupRule(target: ClusterTarget(url: "/backups"), schedule: "@daily")
        let alerts = StateBackupPlan.alerts(rule, status, now: Self.time(200))
        expectEqual(alerts.map { $0.message }, ["cannot back up `/opt/shop/data`: it no longer exists"])
    }

    @Test func `the backup of a directory expires with the last state that lists it`() {
        var contents = RepositoryContents(files: [])
        let names = [1, 2].map { RepositoryContents.directoryName("/opt/shop/data", at: Self.time($0)) }
        contents.files = names.map { RepositoryContents.File(id: $0, name: $0) }
        func add(listing name: String) -> [String] {
            let (entry, tags) = contents.next(.manual, at: Self.time(3), images: [], directories: [name])
            contents.files.append(RepositoryContents.File(id: "s", name: RepositoryContents.stateName(entry.id)))
            contents.files.append(
                RepositoryContents.File(id: "m", name: RepositoryContents.manifestName(entry.id), tags: tags))
            return contents.expired(keep: BackupRetention(keep: 2)).map(\.name).filter(names.contains)
        }
        expectEqual(add(listing: names[0]), [names[1]])
        #expect(add(listing: names[1]).isEmpty)
        expectEqual(add(listing: names[1]), [names[0]])
        expectEqual(RepositoryContents.time(of: names[1], directory: "/opt/shop/data"), Self.time(2))
        expectEqual(RepositoryContents.time(of: names[1], directory: "/opt/shop/db"), nil)
    }
}
