// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Store
import Testing
import VolumeData

@testable import ClusterBackups

@Suite struct RestorePlanTests {
    private static let nodes = [NodeID("a"), NodeID("b")]
    private static let image = ClusterBackupImage(name: "docker.io/library/shop:1", digest: "sha256:1", sizeBytes: 1)

    private static func at(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }

    private static func app(_ name: String, volumes: [String] = [], databases: [String] = []) -> ImportReport.App {
        let images = name == "shop" ? [ImportReport.Image(name: image.name, digest: image.digest)] : []
        return ImportReport.App(
            key: ObjectKey(name: name), source: ObjectKey(name: name), staysStopped: false, stoppedServices: [],
            volumes: volumes, databases: databases, images: images)
    }

    private static func report(_ apps: [ImportReport.App]) -> ImportReport {
        let volumes = Set(apps.flatMap(\.volumes)).sorted().map {
            ImportReport.Volume(
                key: ObjectKey(name: $0), source: ObjectKey(name: $0), sourceData: DataID($0), hasData: true)
        }
        let databases = apps.flatMap(\.databases).map {
            ImportReport.Database(
                key: ObjectKey(name: $0), source: ObjectKey(name: $0), app: "shop", service: "db",
                volume: "rows-{replica}", sourceId: "old", id: "old")
        }
        return ImportReport(apps: apps, volumes: volumes, databases: databases)
    }

    private static func parts(
        _ apps: [ImportReport.App], _ history: RestoreInventory.History = .init(), present: [ClusterBackupImage] = [],
        isCopy: Bool = false
    ) -> [RestorePart] {
        RestoreInventory(history: history, images: [image], presentImages: present, isCopy: isCopy, now: at(0))
            .parts(of: report(apps))
    }

    /// The image is back already.
    private static func plan(_ apps: [ImportReport.App], isCopy: Bool = false) -> RestorePlan {
        let record = RestoreRecord(
            id: "r", target: ClusterTarget(url: "/backups"), backup: .init(id: "1", at: at(0)),
            app: isCopy ? ObjectKey(name: "shop") : nil, startedAt: at(0))
        return RestorePlan(record: record, parts: parts(apps, present: [image]), nodes: nodes, now: at(1))
    }

    private static let shopAndBlog = [
        app("shop", volumes: ["files"], databases: ["rows"]), app("blog", volumes: ["posts"]),
    ]

    @Test func `the database of a copy may call the outside only until it has its data`() throws {
        var plan = Self.plan(Self.shopAndBlog, isCopy: true)
        let id: String = try #require(plan.parts.first { $0.database != nil }).id
        let (limit, exception) = (ObjectKey(name: "copy-shop"), ObjectKey(name: "load-rows"))
        plan.facts[id] = .restoring("downloading")
        expectEqual([[], [limit], [limit, exception]].map { plan.databaseEgress(among: $0).count }, [0, 1, 0])
        plan.facts[id] = .present(nil)
        expectEqual(
            plan.databaseEgress(among: [limit, exception]),
            [.removeNetworkPolicy(NetworkPolicyChange(policy: exception))])
    }

    @Test func `an app starts when its own data is back, and not before`() {
        var plan = Self.plan(Self.shopAndBlog)
        expectEqual(plan.words, ["copy files to a", "copy posts to b", "start database rows"])
        plan.set(["files": .done, "posts": .done, "rows": .running])
        expectEqual(plan.words, ["start blog"])
        expectEqual(plan.item("shop")?.reason?.message, "waits for the restore of database `rows`")
        plan.set(["rows": .done, "blog": .running])
        expectEqual(plan.words, ["start shop"])
    }

    @Test func `images go before most volumes, and one with two names is downloaded once`() {
        var plan = Self.plan([Self.app("one", volumes: ["u"]), Self.app("two", volumes: ["v"])])
        plan.nodes = [NodeID("a")]
        plan.parts += ["x:1", "x:2"].map { RestorePart(image: $0, digest: "sha256:2", at: Self.at(0)) }
        expectEqual(plan.words, ["copy u to a", "copy x:1 to the leader"])
        plan.set(["x:1": .done, "x:2": .done])
        expectEqual(plan.words, ["copy u to a", "copy v to a"])
    }

    @Test func `a failed volume holds only its own app, and the restore fails when the rest is done`() {
        var plan = Self.plan(Self.shopAndBlog)
        plan.set(["files": .failed, "posts": .done, "rows": .done])
        expectEqual(plan.words, ["start blog"])
        expectEqual(plan.state, .running)
        plan.set(["blog": .done])
        expectEqual(plan.state, .failed)
        expectEqual(plan.item("shop")?.reason?.message.hasSuffix("volume `files` has failed"), true)
        expectEqual(plan.words, ["release"], "the target stays untouched")
        plan.record.isReleased = true
        plan.now = Self.at(602)
        expectEqual(plan.words, ["adopt"], "the apps that run need backups")
    }

    @Test func `a volume that a user restores by hand releases its app`() {
        var plan = Self.plan([Self.app("blog", volumes: ["posts"])])
        plan.set(["posts": .failed])
        plan.facts = ["volume/default/posts": .present(nil)]
        expectEqual(plan.words, ["posts is skipped"])
        plan.set(["posts": .skipped])
        expectEqual(plan.words, ["start blog"])
    }

    @Test func `a retry keeps the finished parts, and does not start an app twice`() throws {
        var plan = Self.plan(Self.shopAndBlog)
        plan.set(["files": .failed, "posts": .done, "rows": .failed, "blog": .failed])
        plan.parts = plan.parts.map { $0.item.state == .failed ? $0.retried(at: Self.at(1)) : $0 }
        expectEqual(plan.words, ["copy files to a", "start database rows"])
        expectEqual(plan.parts.compactMap(\.database?.retries), [true])
    }

    @Test func `the volumes of an app follow its first one, a few at a time`() {
        var plan = Self.plan([Self.app("blog", volumes: ["v1", "v2", "v3", "v4"])])
        expectEqual(plan.words, ["copy v1 to a"])
        plan.set(["v1": .running])
        plan.parts[0].node = NodeID("b")
        expectEqual(plan.words, ["copy v2 to b"])
    }

    @Test func `apps that share a volume form one group, and the volumes of replicas form none`() {
        var history = RestoreInventory.History()
        history.ofReplicas = [ObjectKey(name: "own-1"), ObjectKey(name: "own-2")]
        let apps = [
            Self.app("one", volumes: ["a", "shared"]), Self.app("two", volumes: ["b", "shared", "own-1", "own-2"]),
        ]
        let groups = Dictionary(grouping: Self.parts(apps, history).filter { $0.volume != nil }, by: \.volume?.group)
        expectEqual(Set(groups.values.map { $0.map(\.item.name) }), [["a", "b", "shared"], ["own-1"], ["own-2"]])
    }

    @Test func `only a volume that its user excluded from every backup may start empty`() {
        var history = RestoreInventory.History()
        history.excluded = [ObjectKey(name: "cache"), ObjectKey(name: "own")]
        history.withOwnBackups = [ObjectKey(name: "own")]
        let apps = [Self.app("blog", volumes: ["cache", "own", "posts"])]
        expectEqual(
            Self.parts(apps, history).compactMap(\.volume?.withoutBackup), [.startEmpty, .useOwnBackups, .stayLost])
        let copies = Self.parts(apps, history, isCopy: true)
        expectEqual(copies.compactMap(\.volume?.withoutBackup), [.startEmpty, .stayLost, .stayLost])
    }

    @Test func `a database without WAL waits for the copy of its volume, and is as old as that copy`() throws {
        var history = RestoreInventory.History()
        history.copiedDatabases = [ObjectKey(name: "rows"): [DataID("x"), DataID("y")]]
        var plan = Self.plan([])
        plan.parts = Self.parts([Self.app("shop", databases: ["rows"])], history, present: [Self.image])
        expectEqual(plan.words, ["copy rows-1 to a"])
        plan.set(["rows-1": .done, "rows": .running])
        plan.parts[0].item.dataAt = Self.at(-60)
        plan.facts = ["database/default/rows": .present(nil)]
        guard case .record(let part) = try #require(plan.steps.first) else { throw Problem(.internal, "no result") }
        expectEqual(part.item.state, .done)
        expectEqual(part.item.dataAt, Self.at(-60))
    }

    @Test(arguments: [false, true]) func `a database with a bucket of its own has two sources`(isVolumeCopy: Bool) {
        var (history, plan) = (RestoreInventory.History(), Self.plan([]))
        history.databasesWithOwnBuckets = [ObjectKey(name: "rows")]
        history.copiedDatabases = isVolumeCopy ? [ObjectKey(name: "rows"): [DataID("x")]] : [:]
        plan.parts = Self.parts([Self.app("shop", databases: ["rows"])], history, present: [Self.image])
            .filter { $0.database != nil }
        plan.set(["rows": .running])
        expectEqual(plan.parts[0].database?.usesOwnBucket, isVolumeCopy)
        plan.facts = ["database/default/rows": .failed(Reason(.volumeFailed, "no backup"))]
        expectEqual(plan.words, ["rows is running"])
        for case .record(let part) in plan.steps { plan.parts = [part] }
        #expect(plan.parts[0].database?.usesOwnBucket == !isVolumeCopy && plan.parts[0].database?.retries == true)
        expectEqual(plan.words, ["rows is failed"])
    }

    @Test func `an image does not take the tag of another image`() {
        let newer = ClusterBackupImage(name: Self.image.name, digest: "sha256:2", sizeBytes: 1)
        let parts = Self.parts([Self.app("shop")], present: [newer], isCopy: true)
        expectEqual(parts.map(\.item.name), ["docker.io/library/shop@sha256:1", "shop"])
        expectEqual(parts[1].needs, [parts[0].id])
    }

    @Test func `an app that an unfinished restore held back is not taken for a stopped one`() {
        var (held, history) = (Self.app("blog"), RestoreInventory.History())
        held.staysStopped = true
        expectEqual(Self.parts([held]).last?.app?.staysStopped, true)
        history.heldApps = [held.source: RestorePart.App()]
        expectEqual(Self.parts([held], history).last?.app?.staysStopped, false)
    }

    @Test func `an app that cannot run fails the restore, unless it failed before or only lacks replicas`() {
        var plan = Self.plan([Self.app("blog")])
        plan.set(["blog": .running])
        plan.record.ownsTarget = true
        let reason = Reason(.constraintUnmet, "no node has the label")
        plan.parts[0].item.reason = reason
        plan.facts = ["app/default/blog": .unavailable(reason)]
        expectEqual(plan.words, [])
        plan.now = Self.at(30)
        expectEqual(plan.words, ["blog is failed"])
        plan.parts[0].app?.wasRunning = false
        expectEqual(plan.words, ["blog is skipped"])
        plan.facts = ["app/default/blog": .incomplete(reason)]
        expectEqual(plan.words, ["blog is done"])
    }

    @Test func `the age of a sign of life comes from the bucket's own clock`() {
        let written = "Mon, 02 Mar 2026 12:29:58 GMT"
        expectEqual(TargetConnection.age(from: written, to: "Mon, 02 Mar 2026 12:30:05 GMT"), .seconds(7))
        expectEqual(TargetConnection.age(from: written, to: nil), nil)
    }

    @Test func `a copy reports the addresses that lead to its original`() {
        let reach = CopyReach(originals: ["db.default"])
        func texts(_ contents: String...) -> [CopyReach.Text] {
            contents.map { CopyReach.Text(title: $0, content: $0) }
        }
        let inside = texts(
            "db", "redis://cache.shop:6379", "pg://u:p.w@db.drill.hive.internal/x.y", "http://127.0.0.1", "/db.defaults"
        )
        expectEqual(reach.leadToOriginal(in: inside), nil)
        let outside = texts("10.0.0.7", "a://api.team.hive.internal", "mysql://u:p@rds.example.com:3306/shop")
        expectEqual(reach.leadToOriginal(in: outside), nil)
        expectEqual(reach.leadToOriginal(in: texts("host=tasks.db.default port=1"))?.hasSuffix("`db.default`"), true)
    }

    @Test(arguments: [false, true]) func `only a whole restore takes over the target`(isCopy: Bool) {
        var plan = Self.plan([Self.app("blog", volumes: ["posts"])], isCopy: isCopy)
        plan.set(["posts": .done, "blog": .done])
        plan.record.isReleased = true
        expectEqual(plan.words, [isCopy ? "finish" : "adopt"])
        guard !isCopy else { return }
        (plan.record.adoptionFault, plan.record.adoptionFailedAt) = (Reason(.noSpace, "the bucket is full"), plan.now)
        expectEqual(plan.words, [])
        expectEqual(plan.state, .failed)
        (plan.record.adoptionFault, plan.record.ownsTarget) = (nil, true)
        expectEqual(plan.words, ["finish"])
    }

    @Test func `a backup is chosen by its ID or by a time`() throws {
        let backups = [30, 20, 10].map { ClusterBackupEntry(id: "\($0)", at: Self.at($0), kind: .scheduled) }
        var request = ClusterRestoreRequest(from: "/backups", recoveryCode: Secret("code"))
        try expectEqual(RestoreStart.choose(among: backups, request).id, "30")
        request.toTime = Self.at(29)
        try expectEqual(RestoreStart.choose(among: backups, request).id, "20")
        request.backup = "10"
        try expectEqual(RestoreStart.choose(among: backups, request).id, "10")
        (request.backup, request.toTime) = (nil, Self.at(9))
        #expect(throws: Problem.self) { try RestoreStart.choose(among: backups, request) }
    }
}

extension RestorePlan {
    fileprivate mutating func set(_ states: [String: ClusterRestoreView.Item.State]) {
        for index in parts.indices {
            guard let state = states[parts[index].item.name] else { continue }
            parts[index] = parts[index].with(state, nil, at: now)
            parts[index].app?.isStarted = true
        }
    }

    fileprivate func item(_ name: String) -> ClusterRestoreView.Item? { items.first { $0.name == name } }

    fileprivate var words: [String] {
        steps.map { step in
            switch step {
            case .record(let part): "\(part.item.name) is \(part.item.state.rawValue)"
            case .transfer(let part, let node): "copy \(part.item.name) to \(node?.raw ?? "the leader")"
            case .startDatabase(let part): "start database \(part.item.name)"
            case .start(let part): "start \(part.item.name)"
            case .release: "release"
            case .adopt: "adopt"
            case .finish: "finish"
            }
        }
    }
}
