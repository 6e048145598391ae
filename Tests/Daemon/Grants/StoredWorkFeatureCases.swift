// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Foundation
import Model
import Replication
import ResourceAPI
import ResourcePlan
import Secrets
import Store
import TestSupport
import Testing

@testable import Backend
@testable import CustomResources
@testable import DatabasePlan
@testable import Databases
@testable import FleetLink
@testable import GitSources
@testable import HTTPAPI
@testable import SecretSources

extension StoredWorkCase {
    /// The kinds of work that features keep in their own records.
    static let features: [StoredWorkCase] = [helm, source, link, database, ownership, fleet]

    /// The admin's CLI applies a revision with the limits that come with its content.
    private static let helm = StoredWorkCase(
        kind: "helm", name: "shop",
        store: { scene in
            var begin = HelmBegin(id: "lock", action: .install, after: 0)
            begin.chart = HelmChart(name: "c", version: "1")
            begin.content = HelmContent(
                manifest: Secret("# helm.sh/hook"), values: Secret(""), allValues: Secret(""), notes: Secret(""))
            try await scene.send(scene.team, "POST", "/v1/helm-releases/shop/begin", try text(begin))
            try await scene.send(scene.team, "POST", "/v1/helm-releases/shop/end", #"{"id":"lock"}"#)
        },
        raise: nil,
        runs: { scene in
            let content = try await scene.admin.send("POST", "/v1/helm-releases/shop/content?namespace=team&revision=1")
                .json(HelmContent.self)
            var headers = ["Authorization": "Bearer \(scene.admin.token)"]
            headers[CallerLimits.header] = content.limits?.text
            let answer = try await scene.server.request(
                "PUT", "/v1/apps/web?namespace=team", headers: headers,
                body: try text(PutAppRequest(services: [WorkScene.web(onNode: true)])))
            return answer.status < 300
        })

    private static let source = StoredWorkCase(
        kind: "source", name: "web",
        store: { try await $0.send($0.team, "PUT", "/v1/apps/web/source", #"{"git":"\#(try closedURL())/web.git"}"#) },
        raise: nil,
        runs: { scene in
            try await scene.send(scene.admin, "PUT", "/v1/apps/web/source", #"{"interval":"1h"}"#)
            let store = SourceStore(backend: scene.backend)
            let source = try #require(try await store.source(WorkScene.key("web")))
            guard let owner = try? await store.owner(of: source) else { return false }
            let app = AppSpec(key: source.key, services: [WorkScene.web(onNode: true)])
            return (try? Authorization.judge(owner, app)) != nil
        })

    /// A limited token cannot reach a store on loopback, so the link is written without its first read.
    private static let link = StoredWorkCase(
        kind: "link", name: "key",
        store: { scene in
            try await scene.send(scene.team, "PUT", "/v1/secrets/key", #"{"data":"x"}"#)
            let (caller, grant) = try await scene.teamGrant()
            let source = try SecretSource(SecretSourceRequest(kind: .url, url: try closedURL()), by: caller)
            let sealed = try await Authority.duty("tests").perform {
                try await scene.backend.seal.seal(Secret(try text(source)))
            }
            try await scene.write([
                try SecretSourceView.records.put(WorkScene.key("key"), source.view, sealed: sealed),
                try SecretLinkGrants.records.put(WorkScene.key("key"), grant),
            ])
        },
        raise: { scene in
            var service = WorkScene.web(onNode: true)
            service[.secret] = [FileSpec(name: "key", target: "/run/secrets/key", variable: nil)]
            try await scene.deploy(service, by: scene.admin)
        },
        runs: { scene in
            let answer = try await scene.admin.send("POST", "/v1/secrets/key/refresh?namespace=team")
            return !answer.text.contains("is paused")
        })

    private static let database = StoredWorkCase(
        kind: "database", name: "db", ending: .continues,
        store: { scene in try await scene.createDatabase(backedUpBy: try await scene.teamGrant().grant) },
        raise: nil,
        runs: { scene in
            var service = try DatabaseSpec().service(named: "db")
            service.mounts.append(MountSpec(source: .bind("/tmp"), target: "/host"))
            let answer = try await scene.admin.deploy(service, query: "?namespace=team")
            #expect(answer.status < 300 || answer.text.contains("auth grant take database/db"), "\(answer.text)")
            return answer.status < 300
        })

    private static let ownership = StoredWorkCase(
        kind: "ownership", name: "web", ending: .continuesSilently,
        store: { try await $0.ownWeb() },
        raise: nil,
        runs: { scene in
            try await scene.deploy(WorkScene.web(onNode: true), by: scene.admin)
            return try await scene.backend.state.read { view in
                try OwnershipGrants.mayDelete(
                    try view.ownedApps(namespace: "team")[0].app, scene.backend.grants, in: view)
            }
        })

    /// Only an admin can connect a hub, so the token's grant is stored with that role.
    private static let fleet = StoredWorkCase(
        kind: "fleet", name: "prod", namespace: nil, without: [.secret],
        store: { scene in
            var request = FleetRequest(url: try closedURL(), name: "prod", token: Secret("token"))
            (request.role, request.namespace) = (.operator, "team")
            var link = try StoredLink(request, agentId: "agent")
            link.grant = try await scene.teamGrant().grant
            link.grant?.role = .admin
            try await scene.write([try StoredLink.record.put(NoKey(), link)])
        },
        raise: nil,
        runs: { scene in
            let link = try #require(try await StoredLink.read(scene.backend)).value
            return try await scene.backend.state.read { view in
                (try? HubGrants.caller(of: link, scene.backend.grants, in: view))?.without.isEmpty == true
            }
        })

    private static func text(_ value: some Encodable) throws -> String {
        String(decoding: try JSON.encode(value), as: UTF8.self)
    }

    /// A port on loopback that refuses connections.
    static func closedURL() throws -> String {
        let server = try TestHub { _ in TestHub.Reply() }
        server.stop()
        return server.url.replacing("http:", with: "https:")
    }
}

extension WorkScene {
    /// The team deploys `web` and makes the resource `boxes/a` its owner.
    fileprivate func ownWeb() async throws {
        try await send(admin, "PUT", "/v1/resource-definitions/boxes", #"{"kind":"Box","schema":{"type":"object"}}"#)
        try await deploy(Self.web(), by: team)
        try await send(team, "PUT", "/v1/resources/boxes/a", "{}")
        try await send(team, "PUT", "/v1/resources/boxes/a/apps/web")
    }

    /// A simulated database has no primary that could accept a bucket, so the rule is written to its state.
    fileprivate func createDatabase(backedUpBy grant: StoredGrant) async throws {
        try await send(team, "PUT", "/v1/databases/db", "{}")
        let request = #"{"repository":{"url":"s3://b/db","bucket":{"credentials":"keys"}}}"#
        let rule = try JSON.decode(DatabaseBackupRequest.self, from: .init(request.utf8)).rule(replacing: nil)
        try await backend.updateRecords(of: "the database", as: .duty("tests")) { () -> (ChangeRecords?, Void) in
            let stored = try await backend.state.read { try StoredState.all($0, namespace: "team")[0] }
            var state = stored.state
            (state.backup, state.backupGrant) = (rule, grant)
            return (ChangeRecords([try stored.replaced(by: state)]), ())
        }
    }

    fileprivate func database() async throws -> StoredState {
        try #require(try await backend.state.read { try StoredState.all($0, namespace: "team").first })
    }

    fileprivate func changeDatabase(_ change: (inout DatabaseState) -> Void) async throws {
        try await backend.updateRecords(of: "the database", as: .duty("tests")) { () -> (ChangeRecords?, Void) in
            let stored: StoredState = try await database()
            var state: DatabaseState = stored.state
            change(&state)
            return (ChangeRecords([try stored.replaced(by: state)]), ())
        }
    }

    /// Its state stays, because it keeps a volume.
    fileprivate func deleteDatabase() async throws {
        let pattern: String = try await database().volume.name
        let volume: ObjectKey = Self.key(ReplicaVolumes.name(pattern, of: 1))
        try await server.node.write(.putVolume(PutVolume(volume: volume, node: nil)))
        try await send(admin, "DELETE", "/v1/apps/db")
    }

    fileprivate func teamGrant() async throws -> (caller: Caller, grant: StoredGrant) {
        let caller = try await Authentication.caller("Bearer \(team.token)", backend)
        return (caller, try await backend.state.read { try backend.grants.grant(of: caller, in: $0) })
    }

    fileprivate func write(_ items: [ChangeRecords.Item]) async throws {
        try await server.node.write(.changeRecords(ChangeRecords(items)))
    }
}

@Suite struct OwnershipGrantTests {
    @Test func `an app that has become privileged outlives the owner that a team gave it`() async throws {
        try await WorkScene.run { scene in
            try await scene.ownWeb()
            try await scene.deploy(WorkScene.web(onNode: true), by: scene.admin)
            try await scene.send(scene.admin, "DELETE", "/v1/resources/boxes/a")
            try await eventually("the ownership has ended") {
                try await scene.backend.state.read { try $0.ownedApps(namespace: "team").isEmpty }
            }
            #expect(try await scene.backend.state.read { try $0.app(WorkScene.key("web"))?.deleting == false })
        }
    }
}

@Suite struct DatabaseGrantTests {
    private static let path = "/v1/databases/db/backup?namespace=team"

    @Test func `a team cannot end or replace an admin's backups of a database`() async throws {
        try await WorkScene.run { scene in
            try await scene.createDatabase(backedUpBy: StoredGrant(kind: "socket", name: "root", role: .admin))
            try await scene.send(scene.team, "PUT", "/v1/secrets/keys", #"{"data":"x"}"#)
            let rule = VolumeBackupRule(
                schedule: "@daily", directory: "s3://b/other", bucket: BucketAccess(credentials: "keys"))
            var automation = ServiceAutomation()
            automation.backups = [DeclaredBackup(mount: "/var/lib/postgresql/data", rule: rule)]
            var service = try DatabaseSpec().service(named: "db")
            service.automation = automation
            let answers = [
                try await scene.team.send("POST", Self.path, #"{"keep":1}"#),
                try await scene.team.send("DELETE", Self.path),
                try await scene.team.deploy(service, query: "?namespace=team"),
            ]
            for answer in answers {
                #expect(answer.status == 403 && answer.text.contains("fewer permissions"), "\(answer.text)")
            }
            // One more backup changes no rule, and fails only for lack of a primary.
            try await expectEqual(scene.team.send("POST", Self.path, "{}").status, 409)
            try await expectEqual(scene.admin.send("DELETE", Self.path).status, 204)
        }
    }

    @Test func `declared backups follow a deploy with a new token, and keep a take-over`() async throws {
        try await WorkScene.run { scene in
            try await scene.send(scene.team, "PUT", "/v1/secrets/keys", #"{"data":"x"}"#)
            var service = try DatabaseSpec().service(named: "db")
            let volume: String = try #require(DatabaseService.volume(of: service))
            let mount: MountSpec = try #require(service.mounts.first { $0.source == .volume(volume) })
            // A database rejects a loopback address, but not this name for it.
            let endpoint = try StoredWorkCase.closedURL().replacing("127.0.0.1", with: "s3.localhost")
            let bucket = BucketAccess(credentials: "keys", endpoint: endpoint)
            let rule = VolumeBackupRule(schedule: "@daily", directory: "s3://backups/db", bucket: bucket)
            var automation = ServiceAutomation()
            automation.backups = [DeclaredBackup(mount: mount.target, rule: rule)]
            service.automation = automation
            let first = try await scene.team.deploy(service, query: "?namespace=team")
            try #require(first.status < 300, "\(first.text)")

            // A simulated database has no successful release, so the rule is written to its state.
            let (backend, grant): (NodeBackend, StoredGrant) = (scene.backend, try await scene.teamGrant().grant)
            try await backend.updateRecords(of: "the database", as: .duty("tests")) { () -> (ChangeRecords?, Void) in
                let stored = try await backend.state.read { try StoredState.all($0, namespace: "team")[0] }
                let spec = try await backend.state.read { try Database.all($0, namespace: "team")[0].service.spec }
                var state = stored.state
                (state.backup, state.backupGrant) = (DatabaseBackupRule(declaredBy: spec), grant)
                return (ChangeRecords([try stored.replaced(by: state)]), ())
            }
            func holder() async throws -> String? {
                try await backend.state.read { view -> String? in
                    var state = try StoredState.all(view, namespace: "team")[0].state
                    try BackupSchedules.applyDeclaration(
                        of: try Database.all(view, namespace: "team")[0], to: &state, backend.grants, view)
                    return state.backupGrant?.name
                }
            }
            try await scene.revokeTeam()
            let next = try await scene.server.client("next", namespace: "team")
            #expect(try await next.deploy(service, query: "?namespace=team").status < 300)
            try await expectEqual(holder(), "next")
            try await expectEqual(scene.takeOver("database", "db", by: scene.admin), 200)
            try await expectEqual(holder(), "boss")
        }
    }

    @Test(arguments: [true, false])
    func `a take-over includes a requested backup only if that keeps the bucket`(keepsBucket: Bool) async throws {
        try await WorkScene.run { scene in
            let grant: StoredGrant = try await scene.teamGrant().grant
            try await scene.createDatabase(backedUpBy: grant)
            try await scene.changeDatabase { state in
                var rule: DatabaseBackupRule? = state.backup
                if !keepsBucket { rule?.repository.url = "s3://b/other" }
                (state.order, state.orderGrant) = (DatabaseState.Order(rule: rule), grant)
            }
            try await expectEqual(scene.takeOver("database", "db", by: scene.admin), 200)
            let state: DatabaseState = try await scene.database().state
            expectEqual(state.backupGrant?.name, "boss")
            expectEqual(state.orderGrant?.name, (keepsBucket ? "boss" : "ci"))
        }
    }

    @Test func `an admin's new keys for a team's bucket keep its grant, and another target does not`() async throws {
        try await WorkScene.run { scene in
            let team = try await scene.teamGrant().grant
            try await scene.createDatabase(backedUpBy: team)
            let stored = try await scene.database()
            func holder(after edit: (inout DatabaseRepository) -> Void) async throws -> String? {
                var (rule, admin) = (try #require(stored.state.backup), team)
                (admin.name, admin.namespace) = ("boss", nil)
                edit(&rule.repository)
                return try await scene.backend.state.read { [rule, admin, grants = scene.backend.grants] in
                    try stored.state.grant(for: rule, by: admin, of: stored.volume, grants, in: $0)?.name
                }
            }
            try await expectEqual(holder { $0.bucket.credentials = "rotated" }, "ci")
            try await expectEqual(holder { $0.bucket.endpoint = "https://s3.localhost" }, "boss")
            try await expectEqual(holder { $0.url = "s3://b/other" }, "boss")
        }
    }

    @Test func `a deleted database raises no alert about its backups`() async throws {
        try await WorkScene.run { scene in
            try await scene.createDatabase(backedUpBy: try await scene.teamGrant().grant)
            try await scene.revokeTeam()
            try await expectEqual(GrantReports(scene.backend).grantAlerts().map(\.name), ["database/db"])
            try await scene.deleteDatabase()
            #expect(try await GrantReports(scene.backend).grantAlerts().isEmpty)
            try await expectEqual(scene.takeOver("database", "db", by: scene.admin), 200)
        }
    }

    @Test func `a take-over changes the named part of a database, or all parts`() async throws {
        try await WorkScene.run { scene in
            let grant: StoredGrant = try await scene.teamGrant().grant
            try await scene.createDatabase(backedUpBy: grant)
            try await scene.deleteDatabase()
            try await scene.changeDatabase { state in
                state.discarded = []
                state.removalGrant = grant
            }
            func holders() async throws -> [String?] {
                let state: DatabaseState = try await scene.database().state
                return [state.backupGrant?.name, state.removalGrant?.name]
            }
            let next = try await scene.server.client("next", namespace: "team")
            try await scene.send(next, "POST", "/v1/grants/take", #"{"kind":"database","name":"db","part":"backups"}"#)
            try await expectEqual(holders(), ["next", "ci"])
            try await expectEqual(scene.takeOver("database", "db", by: scene.admin), 200)
            try await expectEqual(holders(), ["boss", "boss"])
        }
    }

    @Test func `a team can end its own backups of a database`() async throws {
        try await WorkScene.run { scene in
            try await scene.createDatabase(backedUpBy: try await scene.teamGrant().grant)
            try await expectEqual(scene.team.send("DELETE", Self.path).status, 204)
        }
    }
}

@Suite struct SourceTakeOverTests {
    @Test func `a container or a hub cannot take over a source`() async throws {
        try await WorkScene.run { scene in
            let settings = #"{"git":"\#(try StoredWorkCase.closedURL())/web.git"}"#
            try await scene.send(scene.team, "PUT", "/v1/apps/web/source", settings)
            for kind in [Caller.Kind.task, .fleet] {
                let caller = Caller(kind: kind, name: "other", role: .operator, namespace: "team")
                let wanted = GrantTakeRequest(kind: "source", name: "web")
                let problem = await #expect(throws: Problem.self) {
                    try await Authority.duty("tests").perform {
                        try await GrantReports(scene.backend).takeOver(wanted, in: "team", by: caller)
                    }
                }
                expectEqual(problem?.detail.contains("may not take over"), true)
            }
            try await expectEqual(scene.grant("source", "web").storedBy, "ci")
        }
    }

    @Test func `an admin who takes over a source gives its pushers no higher role`() async throws {
        try await WorkScene.run(namespace: nil) { scene in
            let settings = #"{"git":"\#(try StoredWorkCase.closedURL())/web.git"}"#
            try await scene.send(scene.team, "PUT", "/v1/apps/web/source", settings)
            try await expectEqual(scene.takeOver("source", "web", by: scene.admin), 200)
            let store = SourceStore(backend: scene.backend)
            let source = try #require(try await store.source(WorkScene.key("web")))
            let owner: Caller = try await store.owner(of: source)
            expectEqual(owner.name, "boss")
            expectEqual(owner.role, .operator)
        }
    }
}

@Suite struct HelmTakeOverTests {
    private static func storeTwoRevisions(at path: String, in scene: WorkScene) async throws {
        for after in [0, 1] {
            var begin = HelmBegin(id: "lock\(after)", action: after == 0 ? .install : .upgrade, after: after)
            begin.chart = HelmChart(name: "c", version: "1")
            begin.content = HelmContent(
                manifest: Secret("# helm.sh/hook"), values: Secret(""), allValues: Secret(""), notes: Secret(""))
            let body = String(decoding: try JSON.encode(begin), as: UTF8.self)
            try await scene.send(scene.team, "POST", path + "/begin", body)
            try await scene.send(scene.team, "POST", path + "/end", #"{"id":"lock\#(after)"}"#)
        }
    }

    @Test func `taking over a release keeps the limits of a narrowed trust rule on earlier revisions`() async throws {
        try await WorkScene.run { scene in
            let path = "/v1/helm-releases/shop"
            try await Self.storeTwoRevisions(at: path, in: scene)
            let grant: StoredGrant = try await GrantTests.narrowedGrant(in: scene)
            let record = try await scene.backend.state.read { try $0.list(HelmRecords.releases, in: "team")[0] }
            var release: HelmRelease = record.value
            release.history[0].grant = grant
            try await scene.write([try record.replaced(by: release)])
            try await expectEqual(scene.takeOver("helm", "shop", by: scene.admin), 200)
            let earlier = try await scene.admin.send("POST", path + "/content?namespace=team&revision=1")
                .json(HelmContent.self)
            expectEqual(earlier.limits, CallerLimits(role: .operator, without: [.secret]))
        }
    }

    @Test func `taking over a release leaves its earlier revisions the limits of their author`() async throws {
        try await WorkScene.run(without: [.exec]) { scene in
            let path = "/v1/helm-releases/shop"
            try await Self.storeTwoRevisions(at: path, in: scene)
            try await scene.revokeTeam()
            try await expectEqual(scene.takeOver("helm", "shop", by: scene.admin), 200)
            let earlier = try await scene.admin.send("POST", path + "/content?namespace=team&revision=1")
                .json(HelmContent.self)
            let installed = try await scene.admin.send("POST", path + "/content?namespace=team&revision=2")
                .json(HelmContent.self)
            expectEqual(earlier.limits, CallerLimits(role: .operator, namespace: "team", without: [.exec]))
            expectEqual(earlier.hooksPaused, nil)
            expectEqual(installed.limits, nil)
        }
    }
}

@Suite struct SourceVariableTests {
    @Test(arguments: [true, false])
    func `an edit uses a source's variables only with the permissions of its owner`(isTeams: Bool) async throws {
        try await WorkScene.run { scene in
            var project = KeptProject(origin: "git")
            project.files = [KeptProject.File(path: "compose.yaml", text: Secret("services: {}"))]
            project.variables = [KeptProject.Variable(name: "NPM_TOKEN", value: Secret("x"))]
            project.hidesVariables = true
            var request = PutAppRequest(services: [WorkScene.web()])
            request.project = project
            #expect(try await scene.admin.send("PUT", "/v1/apps/web?namespace=team", json: request).status < 300)
            let settings = #"{"git":"\#(try StoredWorkCase.closedURL())/web.git"}"#
            try await scene.send(isTeams ? scene.team : scene.admin, "PUT", "/v1/apps/web/source", settings)

            let version = try await scene.backend.state.read { try $0.project(of: WorkScene.key("web"))?.version }
            var edit = ProjectEdit(version: try #require(version))
            // The invalid domain ends a permitted edit before its files are read.
            edit.domains = ["shop.example.com=web:0"]
            let path = "/v1/apps/web/project/edit?namespace=team"
            try await expectEqual(scene.team.send("POST", path, json: edit).status, (isTeams ? 400 : 403))
            try await expectEqual(scene.admin.send("POST", path, json: edit).status, 400)
            edit.variables = [KeptProject.Variable(name: "NPM_TOKEN", value: Secret("y"))]
            try await expectEqual(scene.team.send("POST", path, json: edit).status, 400)
        }
    }
}
