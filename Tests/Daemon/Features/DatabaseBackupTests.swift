// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import DatabasePlan
@testable import FeatureAPI

@Suite struct DatabaseBackupTests {
    private static let now = Timestamp(milliseconds: 1_800_000_000_000)
    private static let place = "s3://b/all/databases/default/x"

    private static func rule(_ url: String, _ bucket: BucketAccess = BucketAccess(credentials: "keys"))
        -> DatabaseBackupRule
    {
        DatabaseBackupRule(
            repository: DatabaseRepository(url: url, bucket: bucket, authority: nil), everySeconds: 86_400, keep: 7)
    }

    @Test func `a schedule and an interval replace each other`() throws {
        var request = DatabaseBackupRequest(repository: nil, everySeconds: nil, keep: nil)
        request.schedule = "0  */6 * * *"
        let timed = try request.rule(replacing: Self.rule("s3://b/own"))
        expectEqual(timed.schedule, "0 */6 * * *")
        expectEqual(timed.everySeconds, 21_600)
        #expect(
            try DatabaseBackupRequest(repository: nil, everySeconds: nil, keep: 3).rule(replacing: timed).schedule
                != nil)
        try expectEqual(
            DatabaseBackupRequest(repository: nil, everySeconds: 600, keep: nil).rule(replacing: timed).schedule,
            nil)
        request.everySeconds = 600
        #expect(throws: Problem.self) { try request.rule(replacing: timed) }
    }

    /// A database on three nodes that had data, with both kinds of targets.
    private struct Scene {
        var replicas = DatabaseTests.replicas(on: ["a", "b", "c"])
        var state = DatabaseState(id: "x", app: "db", service: "db", synchronous: true)
        var keeper = DatabaseKeeper(name: "keeper")

        init() {
            (state.systemId, state.timeline, state.backup) = ("7", 1, rule("s3://b/own"))
            state.setClusterBackup(rule(place, .ofCluster))
        }

        var view: DatabaseView {
            var view = DatabaseView(
                ServiceSpec(name: "db", image: "postgres"), of: ObjectKey(namespace: "default", name: "db"))
            view.members = replicas.map { .init(name: "db.\($0.number)", replica: $0.number, volume: "") }
            let plan = keeper.plan(state, replicas)
            plan.describe(in: &view)
            plan.describeData(in: &view)
            return view
        }

        @discardableResult
        mutating func hear(_ replica: Int, hasData: Bool, _ action: ReplicaHeartbeat.Action? = nil) -> Bool {
            let word = !hasData ? "waiting for a primary" : state.holder == replica ? "primary" : "streaming"
            var report = ReplicaHeartbeat.Report(epoch: state.epoch, state: word, responsive: true)
            report.hasData = hasData
            let beat = ReplicaHeartbeat(report: report, action: action)
            return keeper.step(&state, replicas, hearing: (replica, beat), now: 0).accepted
        }
    }

    @Test func `a database is lost only when no replica can have its data`() throws {
        var scene = Scene()
        for replica in 1...2 { scene.hear(replica, hasData: false) }
        expectEqual(scene.state.lost, nil)
        let before = scene.view
        #expect(throws: Problem.self) { try scene.state.startEmpty(id: "y", before) }
        scene.replicas[2].nodeState = .removed
        scene.hear(1, hasData: false)
        let view = scene.view
        expectEqual(scene.state.lost, .detected)
        expectEqual(view.status, .unavailable)
        expectEqual(view.problems.first?.actions?.map(\.action), ["database.restore"])
        #expect(throws: Problem.self) { try scene.state.requestClusterBackup(view) }
        scene.hear(2, hasData: true)
        expectEqual(scene.state.lost, nil)
    }

    @Test func `an imported database stays lost until a restore, whose epoch no old state can repeat`() throws {
        var scene = Scene()
        (scene.state.holder, scene.state.standby, scene.state.epoch) = (2, 3, 4)
        let copy = scene.state.imported(asCopy: "y")
        expectEqual(copy.id, "y")
        #expect(!copy.hasBackups)
        expectEqual(copy.lost, .imported)
        scene.state = scene.state.imported()
        #expect(scene.state.id == "x" && scene.state.backup != nil && scene.state.holder == nil)
        scene.hear(1, hasData: true)
        expectEqual(scene.state.lost, .imported)

        let source = Self.rule("s3://b/all/databases/old/x", .ofCluster).repository, view = scene.view
        try scene.state.restore(from: source, microseconds: nil, view, now: Self.now)
        expectEqual(scene.state.access(of: 1, to: source.url), false)
        expectEqual(scene.state.access(of: 2, to: source.url), nil)
        scene.hear(1, hasData: false, .init(kind: .finish, systemId: "7", job: scene.state.job?.id))
        expectEqual(scene.state.lost, nil)
        expectEqual(scene.state.epoch, 1_800_000_000)
        expectEqual(scene.state.access(of: 1, to: source.url), nil)
    }

    @Test func `an empty start is new data with a new ID`() throws {
        var scene = Scene()
        for replica in 1...3 { scene.hear(replica, hasData: false) }
        let view = scene.view
        try scene.state.startEmpty(id: "y", view)
        #expect(scene.state.id == "y" && scene.state.systemId == nil && scene.state.epoch > 0)
        expectEqual(scene.state.lost, nil)
        expectEqual(scene.state.clusterBackup, nil)
        expectEqual(scene.state.order, nil)
    }

    @Test func `each target has its own list and results, which only the primary reports`() throws {
        var scene = Scene()
        scene.state.holder = 1
        let file = DatabaseBackupFile(name: "F", type: "full", finishedAt: Self.now, sizeBytes: 1)
        var catalog = ReplicaHeartbeat.Action(kind: .catalog, backups: [file])
        catalog.url = Self.place
        scene.hear(2, hasData: true, catalog)
        #expect(scene.state.targets.allSatisfy { $0.backups.isEmpty })
        scene.hear(1, hasData: true, catalog)
        expectEqual(scene.state.targets.map(\.backups), [[], [file]])
        expectEqual(scene.state.access(of: 1, to: Self.place), true)
        expectEqual(scene.state.access(of: 2, to: Self.place), false)

        let view = scene.view, ticket = try scene.state.requestClusterBackup(view)
        var end = ReplicaHeartbeat.Action(kind: .clusterBackupEnded, job: ticket, error: "is full")
        end.url = Self.place
        scene.hear(1, hasData: true, end)
        expectEqual(scene.state.clusterBackup?.ended, ticket)
        expectEqual(scene.state.clusterBackup?.error, "is full")

        scene.state.clusterBackup?.rule.schedule = "0 9 * * *"
        try scene.state.scheduleBackups { _ in .utc }
        expectEqual(scene.state.clusterBackup?.dueAt, Timestamp("2027-01-15T09:00:00Z"))
        expectEqual(scene.state.backupDueAt, nil)
    }

    @Test func `a verification avoids the primary, and a failure stands until one passes`() throws {
        var scene = Scene()
        (scene.state.holder, scene.state.standby) = (1, 2)
        for replica in 1...3 { scene.hear(replica, hasData: true) }
        let view = scene.view
        for error in ["damaged", nil] {
            try scene.state.requestVerification(view, now: Self.now)
            let test = try #require(scene.state.verification)
            expectEqual(test.replica, 3)
            expectEqual(test.failure, (error == nil ? "damaged" : nil))
            scene.hear(3, hasData: true, .init(kind: .verificationEnded, job: test.id, error: error))
            expectEqual(scene.state.verification?.running, false)
            expectEqual(scene.state.verification?.failure, error)
        }
    }

    @Test func `a declaration leaves an equal rule to its user, and otherwise owns the rule`() throws {
        var scene = Scene()
        let own = try #require(scene.state.backup), view = scene.view
        var declared = DatabaseBackupRule(repository: own.repository, schedule: "0 3 * * *", zone: nil, keep: 7)
        declared.declared = true
        for rule in [declared, nil] { scene.state.declare(rule, grant: nil) }
        expectEqual(scene.state.backup, own)
        declared.keep = 3
        scene.state.declare(declared, grant: nil)
        #expect(throws: Problem.self) { try scene.state.endBackups(view) }
        scene.state.declare(nil, grant: nil)
        #expect(scene.state.backup == nil && scene.state.clusterBackup != nil)
    }

    @Test func `only pgBackRest's requests inside the database's directory are signed`() throws {
        let place = try BucketPlace(Self.place), own = "all/databases/default/x"
        func isSigned(
            _ method: String, _ key: String, _ query: KeyValuePairs<String, String> = [:], writes: Bool = true
        )
            -> Bool
        {
            let request = TargetRequest(
                method: method, key: key, query: query.map { .init(name: $0.key, value: $0.value) },
                digest: String(repeating: "0", count: 64))
            return (try? request.check(inside: place, mayWrite: writes)) != nil
        }
        #expect(isSigned("GET", "", ["list-type": "2", "prefix": "\(own)/", "delimiter": "/"], writes: false))
        #expect(isSigned("PUT", "\(own)/backup/a", ["partNumber": "1", "uploadId": "u"]))
        #expect(isSigned("DELETE", "\(own)/a") && !isSigned("DELETE", "\(own)/a", writes: false))
        for key in ["all/cluster/config", "\(own)y/a", own, "\(own)/../y/a", "\(own)/%2e%2e/y", "\(own)/a\nb"] {
            #expect(!isSigned("GET", key) && !isSigned("GET", "", ["prefix": key]), "\(key)")
        }
        #expect(!isSigned("GET", "", ["list-type": "2"]) && !isSigned("GET", "", ["prefix": "\(own)/", "prefix": ""]))
        #expect(!isSigned("POST", "", ["delete": ""]) && !isSigned("PUT", "\(own)/a", ["acl": ""]))
    }

    @Test func `only the headers that describe a body are signed for a replica`() throws {
        let place = try BucketPlace(Self.place)
        func isSigned(_ headers: [String: String]) -> Bool {
            let request = TargetRequest(
                method: "PUT", key: "all/databases/default/x/a", query: [], digest: String(repeating: "0", count: 64),
                headers: headers)
            return (try? request.check(inside: place, mayWrite: true)) != nil
        }
        #expect(isSigned(["content-md5": "1B2M2Y8AsgTpgAmY7PhCfg==", "content-type": "text/xml; charset=utf-8"]))
        #expect(!isSigned(["x-amz-copy-source": "/b/all/cluster/config"]) && !isSigned(["host": "other"]))
        #expect(!isSigned(["content-type": "a\nx-amz-acl:public-read"]))
    }
}
