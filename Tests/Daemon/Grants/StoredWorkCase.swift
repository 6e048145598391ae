// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import DaemonSupport
@testable import Orchestrator
@testable import SimulatedEffects
@testable import VolumeData

/// One kind of stored work, as `StoredWorkTests` exercises it.
struct StoredWorkCase: Sendable, CustomTestStringConvertible {
    var kind: String
    /// The name of its object in the namespace `team`.
    var name: String
    /// The limits of the token that stores it.
    var namespace: String? = "team"
    var without: [APIRight] = []
    var ending: StoredWork.Ending = .pauses
    /// Stores the work as `scene.team`.
    var store: @Sendable (WorkScene) async throws -> Void
    /// As `scene.admin`, gives the work's surroundings a privilege that the token lacks. Nil if `runs` tries that itself,
    /// and so is false until the work is taken over.
    var raise: (@Sendable (WorkScene) async throws -> Void)?
    /// Has the daemon or the admin trigger the work, and returns whether it ran.
    var runs: @Sendable (WorkScene) async throws -> Bool

    var testDescription: String { kind }

    static var all: [StoredWorkCase] { [schedule, autoscale, backup, hook, update] + features }

    private static let schedule = StoredWorkCase(
        kind: "schedule", name: "report",
        store: { scene in
            let job = JobSpec(service: ServiceSpec(name: "report", image: "report:1", mounts: [WorkScene.data]))
            let body = #"{"schedule":"@yearly","spec":\#(String(decoding: try JSON.encode(job), as: UTF8.self))}"#
            try await scene.send(scene.team, "PUT", "/v1/crons/report", body)
        },
        raise: { try await $0.deploy(WorkScene.web(onNode: true), by: $0.admin) },
        runs: { scene in
            let key = WorkScene.key("report")
            let cron = try #require(try await scene.backend.state.read { try $0.cron(key) })
            let known = try await scene.backend.state.read { try $0.jobs(namespace: "team").map(\.key) }
            // A duty stores no grant, so this only makes the schedule due.
            try await scene.server.node.write(
                .putCron(
                    PutCron(
                        cron: key, schedule: cron.schedule, zone: cron.zone, zoneRule: cron.zoneRule,
                        overlap: .replace, windowMilliseconds: nil, spec: cron.spec, nextAt: Clock.now())))
            let job = try await eventually("the schedule has fired") { () -> JobRow? in
                try await scene.backend.state.read { try $0.jobs(namespace: "team").first { !known.contains($0.key) } }
            }
            let isSkipped = job.reason?.message.contains("is paused") == true
            let manual = try await scene.admin.send("POST", "/v1/crons/report/trigger?namespace=team")
            expectEqual((manual.status == 403), isSkipped, "\(manual.text)")
            return !isSkipped
        })

    private static let autoscale = StoredWorkCase(
        kind: "autoscale", name: "web",
        store: { scene in
            try await scene.deploy(WorkScene.web(), by: scene.team)
            try await scene.send(scene.team, "PUT", "/v1/apps/web/autoscale", WorkScene.autoscaling)
        },
        raise: { try await $0.deploy(WorkScene.web(onNode: true), by: $0.admin) },
        runs: { try await $0.runsAutoscalingCommand(of: "web") })

    /// A namespace token could back up only to a bucket, so this token has another limit.
    private static let backup = StoredWorkCase(
        kind: "backup", name: "data", namespace: nil, without: [.forward], ending: .continues,
        store: { scene in
            try await scene.deploy(WorkScene.web(), by: scene.team)
            let place = try scene.server.node.directory.subdirectory("backups").path
            let body = #"{"schedule":"@yearly","directory":"\#(place)"}"#
            try await scene.send(scene.team, "PUT", "/v1/volumes/data/backups", body)
        },
        raise: { scene in
            var service = WorkScene.web()
            service.identity = .operator
            try await scene.deploy(service, by: scene.admin)
        },
        runs: { scene in
            let key = WorkScene.key("data")
            let before = try #require(try await scene.backend.state.read { try $0.volumeBackup(of: key) })
            _ = try await VolumeBackups(scene.backend).putVolumeBackups(key, before.rule, isFirstNow: true)
            let after = try await eventually("the backup was tried") { () -> VolumeBackupRow? in
                let row = try await scene.backend.state.read { try $0.volumeBackup(of: key) }
                return row?.nextAt.map { $0 > Clock.now() } == true ? row : nil
            }
            // A simulated node cannot read files, so a backup that may run fails later, for another reason.
            return after.reason?.message.contains("is paused") != true
        })

    private static let update = StoredWorkCase(
        kind: "update", name: "web",
        store: { scene in
            var service = WorkScene.web()
            service.automation = ServiceAutomation()
            service.automation?.autoUpdate = "* * * * *"
            try await scene.deploy(service, by: scene.team)
        },
        raise: { scene in
            var neighbour = WorkScene.web(onNode: true)
            neighbour.name = "neighbour"
            try await scene.deploy(neighbour, by: scene.admin)
        },
        runs: { scene in
            let (node, app) = (scene.server.node, WorkScene.key("web"))
            let service = try #require(try await scene.backend.state.read { try $0.services(of: app).first })
            let digest = node.publishNewDigest(of: service.spec.storedImage)
            // Like any deploy of an admin, an update with the admin's grant pulls the image for the whole cluster.
            node.runtime.moveTag(service.spec.image, to: digest)
            try await node.checkForUpdates(of: app)
            return try await node.services(of: app, running: digest) == ["web"]
        })

    private static let hook = StoredWorkCase(
        kind: "hook", name: "web", ending: .continuesSilently,
        store: { try await $0.deploy(WorkScene.web(hook: true), by: $0.team) },
        raise: nil,
        runs: { scene in
            let answer = try await scene.admin.deploy(WorkScene.web(onNode: true, hook: true), query: "?namespace=team")
            #expect(answer.status < 300 || answer.text.contains("auth grant take hook"), "\(answer.text)")
            return answer.status < 300
        })
}

/// A node with an admin and a limited token, which both work in the namespace `team`.
struct WorkScene: Sendable {
    static let data = MountSpec(source: .volume("data"), target: "/data")
    static let autoscaling = #"{"min":1,"max":2,"command":["exit","0"],"per_replica":1}"#

    let server: TestServer
    let admin: TokenClient
    let team: TokenClient

    var backend: NodeBackend { server.node.backend }

    static func run(
        namespace: String? = "team", without: [APIRight] = [], _ body: @Sendable (WorkScene) async throws -> Void
    ) async throws {
        try await withTokenServer { server in
            try await server.node.backend.core.require(.newest)
            let team = try await server.client("ci", namespace: namespace, without: without)
            try await body(WorkScene(server: server, admin: try await server.client("boss", .admin), team: team))
        }
    }

    static func key(_ name: String) -> ObjectKey { ObjectKey(namespace: "team", name: name) }

    /// - Parameter onNode: it mounts a directory of the node.
    static func web(onNode: Bool = false, hook: Bool = false) -> ServiceSpec {
        let host = MountSpec(source: .bind("/tmp"), target: "/host")
        var service = ServiceSpec(name: "web", image: "web:1", mounts: onNode ? [data, host] : [data])
        if hook {
            service.options = ContainerOptions()
            service.options?.postStartHooks = [LifecycleHook(command: ["exit", "0"])]
        }
        return service
    }

    /// Fails the test unless the request succeeds.
    @discardableResult
    func send(_ client: TokenClient, _ method: String, _ path: String, _ body: String? = nil) async throws
        -> RawConnection.Answer
    {
        let answer = try await client.send(method, path + "?namespace=team", body)
        try #require(answer.status < 300, "\(method) \(path): \(answer.text)")
        return answer
    }

    /// Returns when the rollout has ended.
    func deploy(_ service: ServiceSpec, by client: TokenClient) async throws {
        let answer = try await client.deploy(service, query: "?namespace=team")
        try #require(answer.status < 300, "\(answer.text)")
        try await settle(service.name)
    }

    func settle(_ app: String) async throws {
        try await eventually("the rollout of \(app) has ended") {
            try await Apps(backend).app(Self.key(app)).rollout?.endedAt != nil
        }
    }

    func grant(_ kind: String, _ name: String) async throws -> GrantView {
        try #require(
            try await GrantReports(backend).grantViews(namespace: "team").items.first {
                $0.kind == kind && $0.name == name
            })
    }

    func takeOver(_ kind: String, _ name: String, by client: TokenClient) async throws -> Int {
        try await client.send("POST", "/v1/grants/take?namespace=team", json: GrantTakeRequest(kind: kind, name: name))
            .status
    }

    func revokeTeam() async throws {
        try await server.node.write(.removeAPIToken(APITokenChange(id: try #require(APIToken(team.token)).id)))
    }

    func runsAutoscalingCommand(of app: String) async throws -> Bool {
        let task = try await eventually("a task of \(app) is ready") { () -> TaskID? in
            try await Tasks(backend).tasks(namespace: "team", app: app, all: false).items.first { $0.ready }?.id
        }
        let reading = await QueueReader(backend: backend).read(["exit", "0"], in: task, of: app, Self.key(app))
        if case .fault(let reason) = reading { return reason.code != .stopped }
        return true
    }
}
