// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import DaemonSupport
@testable import HTTPAPI
@testable import VolumeData

/// No node reaches a bucket in these tests.
@Suite struct BackupGrantTests {
    private static let volume = WorkScene.key("data")
    private static let place = "s3://backups/shop"
    private static let teams = BucketAccess(credentials: "keys", endpoint: "https://127.0.0.1:1")
    private static let team = Caller(kind: .socket, name: "ci", role: .operator, namespace: "team")

    private static func request<Value>(by caller: Caller, _ body: () async throws -> Value) async throws -> Value {
        let act = Act(by: caller, what: "backup", kind: .volume, namespace: "team", name: "data")
        return try await RequestContext(caller: caller, act: act, isAudited: false).perform(body)
    }

    private static func access(
        _ scene: WorkScene, by caller: Caller, _ given: BucketAccess? = nil, to place: String = place,
        isSchedule: Bool = false
    ) async throws -> BucketAccess? {
        let rule = isSchedule ? VolumeBackupRule(schedule: "@yearly", directory: place, bucket: given) : nil
        return try await request(by: caller) {
            try await VolumeBackups(scene.backend).bucketUse(of: place, given, for: volume, schedule: rule).access
        }
    }

    private static func prepare(_ scene: WorkScene) async throws {
        try await scene.deploy(WorkScene.web(), by: scene.team)
        try await scene.send(scene.team, "PUT", "/v1/secrets/keys", #"{"data":"x"}"#)
    }

    @Test func `a team cannot end, replace or take over an admin's schedule`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            let rule = VolumeBackupRule(schedule: "@yearly", directory: Self.place, bucket: Self.teams)
            let change = PutVolumeBackup(
                volume: Self.volume, rule: rule, zoneRule: "UTC0", nextAt: Clock.now() + 86_400_000, place: Self.place)
            _ = try await Self.request(by: .root) { try await scene.backend.write(.putVolumeBackup(change)) }
            let replaced = await #expect(throws: Problem.self) {
                try await Self.request(by: Self.team) { try await scene.backend.write(.putVolumeBackup(change)) }
            }
            expectEqual(replaced?.code, .forbidden)
            try await expectEqual(scene.team.send("DELETE", "/v1/volumes/data/backups?namespace=team").status, 403)
            try await expectEqual(scene.takeOver("backup", "data", by: scene.team), 403)
            #expect(try await scene.admin.send("DELETE", "/v1/volumes/data/backups?namespace=team").status < 300)
        }
    }

    private static func schedule(
        _ scene: WorkScene, by caller: Caller, before: String?, of volume: ObjectKey = volume
    ) async throws -> CoreWork {
        var rule = VolumeBackupRule(schedule: "@yearly", directory: place, bucket: teams)
        rule.before = before
        let change = PutVolumeBackup(
            volume: volume, rule: rule, zoneRule: "UTC0", nextAt: Clock.now() + 86_400_000, place: place)
        _ = try await request(by: caller) { try await scene.backend.write(.putVolumeBackup(change)) }
        return CoreWork(volume, .backup(rule))
    }

    private static func limit(of work: CoreWork, _ scene: WorkScene) async throws -> String? {
        try #require(try await scene.backend.state.read { try $0.get(StoredGrant.records, work.ownKey)?.value })
            .namespace
    }

    @Test func `taking over a backup does not take over its earlier commands`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            let first = try await Self.schedule(scene, by: Self.team, before: "echo team")
            let edited = try await Self.schedule(scene, by: .root, before: "echo admin")
            try await expectEqual(Self.limit(of: edited, scene), "team")
            #expect(try await scene.takeOver("backup", "data", by: scene.admin) < 300)
            try await expectEqual(Self.limit(of: edited, scene), nil)
            try await expectEqual(Self.limit(of: first, scene), "team")
        }
    }

    @Test func `a rename of a volume does not widen the grant that its new name has`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            let earlier = try await Self.schedule(scene, by: Self.team, before: nil)
            var other = ServiceSpec(name: "other", image: "web:1")
            other.mounts = [MountSpec(source: .volume("new"), target: "/data")]
            try await scene.deploy(other, by: scene.admin)
            _ = try await Self.schedule(scene, by: .root, before: nil, of: WorkScene.key("new"))
            let rename = Change.renameVolume(RenameVolume(volume: WorkScene.key("new"), name: "data"))
            let problem = await #expect(throws: Problem.self) {
                try await Self.request(by: .root) { try await scene.backend.write(rename) }
            }
            expectEqual(problem?.detail.contains("more permissions"), true)
            try await expectEqual(Self.limit(of: earlier, scene), "team")
        }
    }

    @Test func `an admin inherits a team's endpoint only for data that the team could send there`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            _ = try await Self.access(scene, by: Self.team, Self.teams)
            try await expectEqual(Self.access(scene, by: Self.team, isSchedule: true), Self.teams)
            try await expectEqual(Self.access(scene, by: .root, to: "s3://backups/once"), Self.teams)
            await #expect(throws: Problem.self) { try await Self.access(scene, by: .root, isSchedule: true) }

            try await scene.deploy(WorkScene.web(onNode: true), by: scene.admin)
            for given in [nil, BucketAccess(credentials: "keys")] {
                for place in [Self.place, "s3://backups/once", "s3://backups/new"] {
                    await #expect(throws: Problem.self) { try await Self.access(scene, by: .root, given, to: place) }
                }
            }
            let later = Clock.now() + 30 * 86_400_000
            let unused = try await scene.backend.state.read {
                try GrantSweeper.unused(in: $0, namespace: "team", now: later)
            }
            #expect(unused.isEmpty)

            _ = try await Self.access(scene, by: .root, Self.teams)
            try await expectEqual(Self.access(scene, by: .root, isSchedule: true), Self.teams)
        }
    }

    @Test func `a team cannot redirect an admin's bucket, and can use its plain HTTP endpoint`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            let admins = BucketAccess(credentials: "keys", endpoint: "http://127.0.0.1:2")
            _ = try await Self.access(scene, by: .root, admins, to: "s3://backups/admin")
            try await expectEqual(Self.access(scene, by: Self.team, to: "s3://backups/team", isSchedule: true), admins)
            let rule = VolumeBackupRule(schedule: "@yearly", directory: "s3://backups/team", bucket: admins)
            try CoreWork(Self.volume, .backup(rule)).judgeContent(Self.team)

            _ = try await Self.access(scene, by: Self.team, Self.teams)
            try await expectEqual(Self.access(scene, by: .root, isSchedule: true), admins)
        }
    }

    @Test func `a team's backup hook does not run after an admin has added a host mount`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            let rule = VolumeBackupRule(
                schedule: "@yearly", directory: Self.place, bucket: Self.teams, before: "touch /host/ran")
            func store(dueIn milliseconds: Int64) throws -> Change {
                .putVolumeBackup(
                    PutVolumeBackup(
                        volume: Self.volume, rule: rule, zoneRule: try ZoneFile.rule(of: "UTC").description,
                        nextAt: Clock.now() + milliseconds, place: Self.place))
            }
            _ = try await Self.request(by: Self.team) { try await scene.backend.write(try store(dueIn: 86_400_000)) }
            try await expectEqual(scene.grant("backup", "data").state, .active)
            for onNode in [false, true] {
                let answer = try await scene.admin.deploy(WorkScene.web(onNode: onNode), query: "?namespace=team")
                expectEqual((answer.headers["hivemind-warning"] ?? "").contains("pauses backup `data`"), onNode)
                try await scene.settle("web")
            }

            // A duty stores no grant, so this only makes the backup due.
            try await scene.server.node.write(try store(dueIn: 0))
            let reason = try await eventually("the backup was tried") { () -> Reason? in
                try await scene.backend.state.read { try $0.volumeBackup(of: Self.volume)?.reason }
            }
            #expect(reason.message.contains("is paused") && reason.message.contains("host path"), "\(reason)")
            // A single backup to the same target would run the schedule's hook.
            let manual = try await scene.admin.send(
                "POST", "/v1/volumes/data/backups?namespace=team", #"{"directory":"\#(Self.place)"}"#)
            expectEqual(manual.status, 403, "\(manual.text)")
        }
    }

    /// - Parameter isDeclaring: it declares backups of its per-replica volumes.
    private static func replicated(isDeclaring: Bool) throws -> ServiceSpec {
        var service = ServiceSpec(name: "store", image: "web:1")
        service.mounts = [MountSpec(source: .volume("part-{replica}"), target: "/data")]
        guard isDeclaring else { return service }
        // The leader checks the bucket of a declaration.
        let bucket = BucketAccess(credentials: "keys", endpoint: try StoredWorkCase.closedURL())
        let rule = VolumeBackupRule(schedule: "@yearly", directory: place, bucket: bucket)
        var automation = ServiceAutomation()
        automation.backups = [DeclaredBackup(mount: "/data", rule: rule)]
        service.automation = automation
        return service
    }

    @Test func `a declaration for all replicas does not replace an admin's schedule of one`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            try await scene.deploy(Self.replicated(isDeclaring: false), by: scene.team)
            _ = try await Self.schedule(scene, by: .root, before: "sync", of: WorkScene.key("part-1"))
            let answer = try await scene.team.deploy(Self.replicated(isDeclaring: true), query: "?namespace=team")
            #expect(answer.status == 403 && answer.text.contains("fewer permissions"), "\(answer.text)")
        }
    }

    @Test func `the warning about a declaration for all replicas names no unlisted work`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            try await scene.deploy(Self.replicated(isDeclaring: true), by: scene.team)
            let answer = try await scene.admin.deploy(Self.replicated(isDeclaring: true), query: "?namespace=team")
            let text: String = (answer.headers["hivemind-warning"] ?? "") + answer.text
            #expect(text.contains("keeps") && !text.contains("backup/part-"), "\(text)")
        }
    }

    private static func declaring(endpoint: String) -> ServiceSpec {
        let bucket = BucketAccess(credentials: "keys", endpoint: endpoint)
        let rule = VolumeBackupRule(schedule: "@yearly", directory: place, bucket: bucket)
        var automation = ServiceAutomation()
        automation.backups = [DeclaredBackup(mount: "/data", rule: rule)]
        var service = WorkScene.web()
        service.automation = automation
        return service
    }

    @Test(arguments: [false, true])
    func `a declared backup keeps its author when an admin replaces its volume`(changesTarget: Bool) async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            var service = Self.declaring(endpoint: try StoredWorkCase.closedURL())
            if changesTarget { service.automation?.backups?[0].rule.before = "sync" }
            try await scene.deploy(service, by: scene.team)
            service.mounts = [MountSpec(source: .volume("clone"), target: "/data")]
            if changesTarget { service.automation?.backups?[0].rule.directory += "/other" }
            try await scene.deploy(service, by: scene.admin)
            try await expectEqual(scene.grant("backup", "clone").storedBy, "ci")
        }
    }

    @Test func `a rollback to a team's earlier endpoint does not get the grant of a take-over`() async throws {
        try await WorkScene.run { scene in
            try await Self.prepare(scene)
            var endpoints: Set<String> = []
            while endpoints.count < 2 { endpoints.insert(try StoredWorkCase.closedURL()) }
            for endpoint in endpoints { try await scene.deploy(Self.declaring(endpoint: endpoint), by: scene.team) }
            try await expectEqual(scene.takeOver("backup", "data", by: scene.admin), 200)
            try await expectEqual(scene.grant("backup", "data").storedBy, "boss")
            try await scene.send(scene.admin, "POST", "/v1/apps/web/rollback", #"{"to":2}"#)
            try await scene.settle("web")
            try await expectEqual(scene.grant("backup", "data").storedBy, "ci")
        }
    }

    @Test func `a rule whose endpoint the cluster has filled in has the grant of its declaration`() async throws {
        try await WorkScene.run { scene in
            var rule = VolumeBackupRule(
                schedule: "@yearly", directory: Self.place, bucket: BucketAccess(credentials: "keys"))
            let declared: ObjectPart = CoreWork(WorkScene.key("part-{replica}"), .backup(rule)).ownKey
            let grant = StoredGrant(kind: "socket", name: "ci", role: .operator, namespace: "team")
            try await scene.server.node.write(
                .changeRecords(ChangeRecords([try StoredGrant.records.put(declared, grant)])))
            (rule.bucket, rule.declared) = (Self.teams, true)
            let stored = CoreWork(WorkScene.key("part-1"), .backup(rule))
            try await expectEqual(scene.backend.state.read { try stored.grantKey(in: $0) }, declared)
        }
    }

    @Test func `one declared grant covers the volumes of all replicas`() async throws {
        try await WorkScene.run { scene in
            var rule = VolumeBackupRule(schedule: "@yearly", directory: Self.place)
            rule.declared = true
            let work = { [rule] (name: String) in CoreWork(WorkScene.key(name), .backup(rule)) }
            let declared = work("pg16-{replica}-data").ownKey
            let grant = StoredGrant(kind: "socket", name: "ci", role: .operator, namespace: "team")
            try await scene.server.node.write(
                .changeRecords(ChangeRecords([try StoredGrant.records.put(declared, grant)])))
            for (name, isCovered) in [("pg16-12-data", true), ("pg17-12-data", false), ("pg16-0-data", false)] {
                let item = work(name)
                let key = try await scene.backend.state.read { try item.grantKey(in: $0) }
                expectEqual(key, (isCovered ? declared : item.ownKey), "\(name)")
            }
        }
    }
}
