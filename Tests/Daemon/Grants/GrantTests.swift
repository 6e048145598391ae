// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import DaemonSupport
@testable import FeatureAPI
@testable import GitSources
@testable import HTTPAPI
@testable import OIDCLogin
@testable import ProjectDeploys
@testable import SourcePlan

/// A grant stays with its work through edits, renames and rollbacks, and ends with its holder's access.
@Suite struct GrantTests {
    private static func declaring(onNode: Bool = false) -> ServiceSpec {
        var rule = AutoscaleRequest(min: 1, max: 2)
        (rule.command, rule.perReplica) = (["exit", "0"], 1)
        var service = WorkScene.web(onNode: onNode)
        service.automation = ServiceAutomation()
        service.automation?.autoscale = rule
        return service
    }

    @Test func `an autoscaling command does not run beside a secret that its author may not read`() async throws {
        try await WorkScene.run(without: [.secret]) { scene in
            try await scene.deploy(WorkScene.web(), by: scene.admin)
            try await scene.send(scene.team, "PUT", "/v1/apps/web/autoscale", WorkScene.autoscaling)
            try await scene.send(scene.admin, "PUT", "/v1/secrets/pw", #"{"data":"x"}"#)
            var service = WorkScene.web()
            service.secrets = [FileSpec(name: "pw", target: "/run/secrets/pw")]
            try await scene.deploy(service, by: scene.admin)
            #expect(try await !scene.runsAutoscalingCommand(of: "web"))
            try await expectEqual(scene.team.send("DELETE", "/v1/apps/web/autoscale").status, 403)
        }
    }

    @Test func `a team cannot delete or replace a privileged schedule`() async throws {
        try await WorkScene.run { scene in
            func body(_ mounts: [MountSpec]) throws -> String {
                let job = JobSpec(service: ServiceSpec(name: "report", image: "report:1", mounts: mounts))
                return #"{"schedule":"@yearly","spec":\#(String(decoding: try JSON.encode(job), as: UTF8.self))}"#
            }
            let host = MountSpec(source: .bind("/tmp"), target: "/host")
            try await scene.send(scene.admin, "PUT", "/v1/crons/report", try body([host]))
            try await expectEqual(scene.team.send("PUT", "/v1/crons/report", try body([])).status, 403)
            try await expectEqual(scene.team.send("DELETE", "/v1/crons/report").status, 403)
            try await scene.send(scene.admin, "DELETE", "/v1/crons/report")
        }
    }

    @Test func `an admin's edit and a rename keep the grant of a command`() async throws {
        try await WorkScene.run { scene in
            try await scene.deploy(WorkScene.web(), by: scene.team)
            try await scene.send(scene.team, "PUT", "/v1/apps/web/autoscale", WorkScene.autoscaling)
            let wider = WorkScene.autoscaling.replacing(#""max":2"#, with: #""max":3"#)
            let edit = try await scene.send(scene.admin, "PUT", "/v1/apps/web/autoscale", wider)
            expectEqual(edit.headers["hivemind-warning"]?.contains("keeps"), true, "\(edit.headers)")
            try await scene.send(scene.team, "POST", "/v1/apps/web/rename", #"{"name":"shop"}"#)
            try await expectEqual(scene.grant("autoscale", "shop").storedBy, "ci")

            let other = WorkScene.autoscaling.replacing(#""0""#, with: #""1""#)
            try await scene.send(scene.admin, "PUT", "/v1/apps/shop/autoscale", other)
            try await expectEqual(scene.grant("autoscale", "shop").storedBy, "boss")
        }
    }

    @Test func `a declaration keeps its author through a deploy and a rollback by an admin`() async throws {
        try await WorkScene.run { scene in
            try await scene.deploy(Self.declaring(), by: scene.team)
            try await scene.deploy(Self.declaring(onNode: true), by: scene.admin)
            try await expectEqual(scene.grant("autoscale", "web").state, .paused)
            try await scene.deploy(WorkScene.web(), by: scene.admin)
            try await eventually("the rule is removed") {
                try await GrantReports(scene.backend).grantViews(namespace: "team").items.isEmpty
            }
            let later = Clock.now() + 3_600_000
            #expect(
                try await scene.backend.state.read { try GrantSweeper.unused(in: $0, namespace: "team", now: later) }
                    .isEmpty)
            try await scene.send(scene.admin, "POST", "/v1/apps/web/rollback", #"{"to":2}"#)
            try await scene.settle("web")
            let restored = try await scene.grant("autoscale", "web")
            expectEqual(restored.storedBy, "ci")
            expectEqual(restored.state, .paused)
        }
    }

    @Test func `a declared schedule keeps its author until an admin changes its command`() async throws {
        try await WorkScene.run { scene in
            func service(_ name: String, _ entrypoint: String, _ command: String, onNode: Bool = false) -> ServiceSpec {
                var (service, schedule) = (
                    WorkScene.web(onNode: onNode), DeclaredSchedule(name: name, schedule: "@yearly")
                )
                (service.entrypoint, service.automation, schedule.command) = (
                    [entrypoint], ServiceAutomation(), [command]
                )
                service.automation?.schedules = [schedule]
                return service
            }
            try await scene.deploy(service("first", "/a", "report"), by: scene.team)
            let privileged = service("second", "/b", "report", onNode: true)
            let rejected = try await scene.admin.deploy(privileged, query: "?namespace=team")
            try expectEqual(rejected.json(Problem.self).hint?.contains("take schedule/first"), true)
            try await scene.deploy(service("second", "/b", "report"), by: scene.admin)
            try await expectEqual(scene.grant("schedule", "second").storedBy, "ci")
            try await scene.deploy(service("third", "/b", "other"), by: scene.admin)
            try await expectEqual(scene.grant("schedule", "third").storedBy, "boss")
        }
    }

    @Test func `an edit by a token with other limits leaves the work with the limits of both`() async throws {
        try await WorkScene.run { scene in
            let other = try await scene.server.client("ops", without: [.forward])
            try await scene.deploy(WorkScene.web(), by: scene.team)
            try await scene.send(other, "PUT", "/v1/apps/web/autoscale", WorkScene.autoscaling)
            try await scene.send(scene.team, "PUT", "/v1/apps/web/autoscale", WorkScene.autoscaling)
            try await scene.deploy(WorkScene.web(onNode: true), by: scene.admin)
            try await expectEqual(scene.grant("autoscale", "web").state, .paused)
        }
    }

    @Test func `a deploy with a new token renews the grants of unchanged declarations`() async throws {
        try await WorkScene.run { scene in
            try await scene.deploy(Self.declaring(), by: scene.team)
            try await scene.revokeTeam()
            try await scene.deploy(Self.declaring(), by: try await scene.server.client("next", namespace: "team"))
            let renewed = try await scene.grant("autoscale", "web")
            expectEqual(renewed.storedBy, "next")
            expectEqual(renewed.state, .active)
        }
    }

    @Test func `work without a grant is listed, and the grant of deleted work is swept`() async throws {
        try await WorkScene.run { scene in
            try await scene.server.node.putVolumeWithBackup(WorkScene.key("old"))
            try await expectEqual(scene.grant("backup", "old").state, .unlimited)
            #expect(try await GrantReports(scene.backend).grantAlerts().isEmpty)

            let body = #"{"schedule":"@yearly","spec":{"service":{"name":"report","image":"x"}}}"#
            try await scene.send(scene.team, "PUT", "/v1/crons/report", body)
            func unused(after milliseconds: Int64) async throws -> Int {
                let now = Clock.now() + milliseconds
                return try await scene.backend.state.read {
                    try GrantSweeper.unused(in: $0, namespace: "team", now: now)
                }.count
            }
            try await expectEqual(unused(after: 3_600_000), 0)
            try await scene.send(scene.team, "DELETE", "/v1/crons/report")
            try await expectEqual(unused(after: 0), 0)
            try await expectEqual(unused(after: 3_600_000), 1)
        }
    }

    @Test func `doctor lists work without a grant until a user takes it over`() async throws {
        try await WorkScene.run { scene in
            func listed(in namespace: String) async throws -> [Finding] {
                try await scene.admin.send("GET", "/v1/findings?namespace=\(namespace)").json(FindingReport.self)
                    .findings.filter { $0.code == "full_permissions" }
            }
            // A duty stores no grant.
            try await scene.server.node.putVolumeWithBackup(WorkScene.key("old"))
            let found: [Finding] = try await listed(in: "team")
            expectEqual(found.map(\.object), [Finding.Object("backup", WorkScene.key("old"))])
            expectEqual(found.first?.severity, .note)
            expectEqual(found.first?.advice?.text.contains("auth grant take backup/old"), true)
            #expect(try await listed(in: "other").isEmpty)
            try await expectEqual(scene.takeOver("backup", "old", by: scene.admin), 200)
            #expect(try await listed(in: "team").isEmpty)
        }
    }

    @Test func `a token cannot steer, rename, resize or unprotect an admin's privileged workload`() async throws {
        try await WorkScene.run { scene in
            try await scene.deploy(WorkScene.web(onNode: true), by: scene.admin)
            let job = #"{"name":"report","image":"x","mounts":[{"type":"bind","source":"/tmp","target":"/h"}]}"#
            try await scene.send(
                scene.admin, "PUT", "/v1/crons/report", #"{"schedule":"@yearly","spec":{"service":\#(job)}}"#)
            for (method, target, body) in [
                ("POST", "/v1/apps/web/rollout", #"{"step":"promote"}"#),
                ("POST", "/v1/apps/web/rollout", #"{"step":"abort"}"#),
                ("POST", "/v1/apps/web/rename", #"{"name":"mine"}"#), ("DELETE", "/v1/apps/web/autosize", nil),
                ("POST", "/v1/crons/report/pause", nil), ("POST", "/v1/crons/report/resume", nil),
                ("DELETE", "/v1/volumes/data/backups?forget=true", nil),
            ] as [(String, String, String?)] {
                let answer = try await scene.team.send(method, target, body)
                expectEqual(answer.status, 403, "\(method) \(target) \(body ?? ""): \(answer.text)")
            }
            let caller = Caller(kind: .token, name: "ci", role: .operator, namespace: "team")
            let workloads = try await scene.backend.state.read { try Workloads($0, namespace: "team", caller: caller) }
            #expect(throws: Problem.self) { try workloads.judge(.moveVolumes(["data"]), deployed: []) }
        }
    }

    @Test func `a token cannot abort the canary that takes an app's privileges away`() async throws {
        try await WorkScene.run { scene in
            var service = ServiceSpec(
                name: "web", image: "web:1", mounts: [MountSpec(source: .bind("/tmp"), target: "/host")])
            service.replicas = 2
            try await scene.deploy(service, by: scene.admin)
            service.mounts = []
            let spec = AppSpec(key: WorkScene.key("web"), services: [service])
            _ = try await Deployer(scene.backend).putApp(spec, canary: "1")
            try await expectEqual(scene.team.send("POST", "/v1/apps/web/rollout", #"{"step":"abort"}"#).status, 403)
        }
    }

    @Test func `the key of a grant is the SHA-256 of its words and their lengths`() {
        func part(_ words: [String]) -> String { WorkKind.hook.grantKey(of: WorkScene.key("web"), content: words).part }
        expectEqual(part(["a", "b"]), "hook/facdde7abf1eac5b301273ab2e282f79bab0100f058833a7b8bdf9f80741e149")
        #expect(part(["a", "b"]) != part(["a\0b"]))
    }

    @Test func `the grant of a container follows its app's identity`() async throws {
        try await WorkScene.run { scene in
            let caller = Caller(kind: .task, name: "web", token: "gone", role: .operator, namespace: "team")
            func end() async throws -> String? {
                try await scene.backend.state.read { [grants = scene.backend.grants] view in
                    let grant: StoredGrant = try grants.grant(of: caller, in: view)
                    return try grants.resolve(grant, in: view, now: Clock.now()).end
                }
            }
            var service = WorkScene.web()
            service.identity = .operator
            try await scene.deploy(service, by: scene.admin)
            try await expectEqual(end(), nil)
            try await scene.deploy(WorkScene.web(), by: scene.admin)
            #expect(try await end() != nil)
        }
    }

    @Test func `a trust rule that is narrowed limits or ends its grants, and a wider one keeps them`() {
        var rule = TrustRule(issuer: "https://ci.example", audience: "prod")
        (rule.subject, rule.role) = ("repo:shop:*", .operator)
        var grant = StoredGrant(kind: "token", name: "ci:shop", role: .operator)
        grant.terms = LoginGrants.terms(of: rule)
        func limits(_ change: (inout TrustRule) -> Void) -> GrantLimits? {
            var changed = rule
            change(&changed)
            return LoginGrants.limits(of: grant, under: changed)
        }
        expectEqual(limits { $0.subject = "repo:*" }, GrantLimits(role: .operator, namespace: nil))
        expectEqual(limits { $0.without = [.exec] }?.without, [.exec])
        expectEqual(limits { $0.subject = "repo:shop:main" }, nil)
        expectEqual(limits { $0.claims = ["ref": "main"] }, nil)
        expectEqual(limits { $0.audience = "test" }, nil)
    }

    /// A grant without limits, whose trust rule has since lost the permission `secret`.
    static func narrowedGrant(in scene: WorkScene) async throws -> StoredGrant {
        var rule = TrustRule(issuer: "https://ci.example", audience: "prod")
        (rule.subject, rule.role, rule.without) = ("repo:shop:*", .operator, [.secret])
        try await scene.server.node.write(
            .changeRecords(ChangeRecords([try StoredSettings.ruleRecords.put("ci", rule)])))
        var grant = StoredGrant(kind: "token", name: "ci:shop", role: .operator)
        grant.login = "trust:ci"
        return grant
    }

    @Test func `an edit or take-over of a source keeps the limits of a narrowed trust rule`() async throws {
        try await WorkScene.run { scene in
            let (key, grant) = (WorkScene.key("web"), try await Self.narrowedGrant(in: scene))
            let settings = try SourceSettings().applying(SourceSettings(git: StoredWorkCase.closedURL() + "/web.git"))
            let source = Source(key, id: "id", settings: settings, grant: grant)
            try await scene.server.node.write(.changeRecords(ChangeRecords([try SourceStore.records.put(key, source)])))
            let edit = try await scene.send(scene.admin, "PUT", "/v1/apps/web/source", #"{"branch":"release"}"#)
            expectEqual(edit.headers["hivemind-warning"]?.contains("keeps"), true, "\(edit.headers)")
            try await expectEqual(scene.grant("source", "web").storedBy, "ci:shop")
            try await expectEqual(scene.takeOver("source", "web", by: scene.admin), 200)
            let taken = try await SourceStore(backend: scene.backend).source(key)
            expectEqual(taken?.grant.name, "boss")
            expectEqual(taken?.grant.without, [.secret])
        }
    }

    @Test func `an admin's deploy keeps the grant of a narrowed trust rule`() async throws {
        try await WorkScene.run { scene in
            try await scene.deploy(Self.declaring(), by: scene.admin)
            let grant = try await Self.narrowedGrant(in: scene)
            let keys = try await scene.backend.state.read { try CoreWork.all(in: $0, namespace: "team").map(\.ownKey) }
            let key = try #require(keys.first)
            try await scene.server.node.write(.changeRecords(ChangeRecords([try StoredGrant.records.put(key, grant)])))
            try await scene.deploy(Self.declaring(onNode: true), by: scene.admin)
            try await expectEqual(scene.grant("autoscale", "web").storedBy, "ci:shop")
        }
    }

    @Test func `an admin's deploy of a team's kept files does not resume their paused work`() async throws {
        try await WorkScene.run { scene in
            try await scene.deploy(Self.declaring(), by: scene.team)
            try await scene.revokeTeam()
            let author = CallerLimits(role: .operator, namespace: "team", without: [])
            let limits = try AuthorLimits(author, on: .root, subject: "the files", hint: "")
            let act = Act(by: Caller.root, what: "put", kind: .app, namespace: "team", name: "web")
            let (app, request) = (WorkScene.key("web"), PutAppRequest(services: [Self.declaring()]))
            try await RequestContext(caller: .root, act: act).perform {
                try await limits.deploy(app) {
                    _ = try await Deployer(scene.backend).apply(request, for: app, Deployer.Options())
                }
            }
            let found = try await scene.grant("autoscale", "web")
            expectEqual(found.storedBy, "ci")
            expectEqual(found.state, .paused)
        }
    }

    @Test func `a narrowed trust rule also limits the removal of a preview`() async throws {
        try await WorkScene.run { scene in
            let grant = try await Self.narrowedGrant(in: scene)
            let source = Source(WorkScene.key("web"), id: "id", settings: SourceSettings(), grant: grant)
            let preview = ObjectKey(namespace: "preview", name: "web")
            let caller: Caller = try await scene.backend.state.read { [grants = scene.backend.grants] in
                try PreviewRemoval.remover(of: preview, source, grants, in: $0)
            }
            expectEqual(caller.without, [.secret])
            expectEqual(caller.namespace, "preview")
        }
    }

    @Test func `a person's grant ends when the mapping of the group is removed or lowered`() {
        let shop = GroupMapping(group: "shop", role: .operator, namespace: "team")
        let admins = GroupMapping(group: "admins", role: .admin)
        func provider(_ mappings: [GroupMapping]) -> OIDCProvider {
            OIDCProvider(issuer: "https://id.example", clientId: "c", mappings: mappings)
        }
        var grant = StoredGrant(kind: "token", name: "oidc:ann", role: .operator, namespace: "team")
        grant.terms = LoginGrants.terms(of: provider([shop, admins]), for: grant)
        #expect(LoginGrants.limits(of: grant, under: provider([shop])) != nil)
        expectEqual(LoginGrants.limits(of: grant, under: provider([admins])), nil)
        let viewers = GroupMapping(group: "shop", role: .viewer, namespace: "team")
        expectEqual(LoginGrants.limits(of: grant, under: provider([viewers, admins])), nil)
    }
}
