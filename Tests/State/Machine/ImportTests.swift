// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import GRDB
import Model
import TestSupport
import Testing

@testable import Store

/// The rows of a lost cluster come into a running one through its log.
@Suite struct ImportTests {
    typealias F = StateFixture

    private static let shop = ObjectKey(name: "shop")
    private static let password = ObjectKey(name: "password")
    private static let address = WebAddress(domain: "shop.example", path: "/")

    private func cluster() throws -> F {
        let fixture = try F()
        try fixture.rise()
        return fixture
    }

    private func done(_ change: Change, in fixture: F) throws {
        let problem = try fixture.refusal(change)
        try #require(problem == nil, "\(String(describing: problem))")
    }

    private func web(_ image: String) -> ServiceSpec {
        var spec = F.service("web", image: image, ports: [F.port(8080)], volumes: ["data"])
        spec.secrets = [FileSpec(name: "password", target: "/run/secrets/password")]
        spec.configs = [FileSpec(name: "site", target: "/etc/site")]
        spec.environment["DB"] = "db.default.hive.internal"
        spec.placement = Placement(constraints: ["node.hostname == gone"])
        spec.routes = [
            DeclaredRoute(address: "shop.example", spec: WebRouteSpec(app: "shop", service: "web", port: 80))
        ]
        return spec
    }

    /// Its indexes are far above those of a new cluster. Release 1 has the first password, and 2 and 3 the second.
    private func oldCluster() throws -> F {
        let old = try cluster()
        let site = ObjectKey(name: "site")
        try old.apply((0..<500).map { .putConfig(PutConfig(config: site, data: "page \($0)", condition: .none)) })
        try done(.putSecret(PutSecret(secret: Self.password, sealedData: "first")), in: old)
        try done(.putVolume(PutVolume(volume: ObjectKey(name: "data"), node: old.node)), in: old)
        try done(F.put("shop", [web("web:1")]), in: old)
        try old.endRollout("shop", .succeeded)
        try done(.putSecret(PutSecret(secret: Self.password, sealedData: "second")), in: old)
        try old.endRollout("shop", .succeeded)
        try done(F.put("shop", [web("web:2")]), in: old)
        try old.endRollout("shop", .succeeded)
        let job = JobSpec(service: ServiceSpec(name: "report", image: "report:1", restart: .no))
        let cron = PutCron(
            cron: ObjectKey(name: "report"), schedule: "0 * * * *", zone: "UTC", zoneRule: "UTC0", overlap: .skip,
            windowMilliseconds: nil, spec: job, nextAt: old.now)
        try done(.putCron(cron), in: old)
        try done(.putJob(PutJob(namespace: "default", name: "once", spec: job)), in: old)
        try done(
            .putRegistryLogin(RegistryLoginRow(registry: "r.example", username: "u", sealedSecret: "login")), in: old)
        return old
    }

    private func draft(of old: F, _ scope: ImportDraft.Scope = .everything, for new: F) throws -> ImportDraft {
        let draft = try ImportDraft(
            of: old.state, at: nil, scope: scope, nodes: try new.state.read { try $0.nodes() }, home: new.node,
            now: new.now)
        try draft.keepRecords { _, _ in true }
        return draft
    }

    private func step(_ step: ImportState.Step, id: String = "r1") -> Change {
        .importState(ImportState(id: id, step: step))
    }

    /// - Returns: the commit, which has not been applied.
    private func stage(_ draft: ImportDraft, in new: F, id: String = "r1") throws -> Change {
        let attempt = try new.apply(step(.begin(isWhole: draft.scope == .everything), id: id)).index
        let indexes = try (0..<draft.indexesNeeded()).map { _ in
            try new.apply(step(.reserve(attempt: attempt), id: id)).index
        }
        let commit = try draft.pack(attempt: attempt, indexes: indexes, olderKind: "helm_release") { "new \($1)" }
        for part in 0..<commit.parts {
            try done(step(.stage(attempt: attempt, part: part, data: try draft.part(part)), id: id), in: new)
        }
        return step(.commit(commit), id: id)
    }

    private func count(_ table: String, in fixture: F) throws -> Int {
        try fixture.state.read { try $0.db.row("SELECT count(*) AS n FROM \(table)")?.integer("n") ?? 0 }
    }

    /// The sealed value of the password that each release uses, newest release first.
    private func passwords(of app: ObjectKey, in fixture: F) throws -> [String?] {
        try fixture.state.read { view in
            try view.releases(of: app).map { release in
                let version = release.services.first?.version(of: FileKey(.secret, "password")) ?? 0
                return try view.secret(ObjectKey(namespace: app.namespace, name: "password"), version: version)?
                    .sealedData
            }
        }
    }

    @Test func `every table and column is classified`() throws {
        try cluster().state.read { try ImportDraft.checkSchema($0.db) }
        let tables = Set(Schema.tables(at: .newest).map(\.name))
        expectEqual(ImportTable.leftOut.union(ImportTable.byName.keys), tables)
        #expect(ImportTable.leftOut.isDisjoint(with: ImportTable.byName.keys))
        for table in ImportTable.all {
            expectEqual(table.sealed, Set(table.columns.filter { $0.contains("sealed") }), "\(table.name)")
            let indexes = table.columns.filter { ["version", "sequence"].contains($0) || $0.hasSuffix("index") }
            expectEqual(table.indexes, Set(indexes), "\(table.name)")
        }
    }

    @Test func `nothing is visible before the commit, and then all of it is`() throws {
        let (old, new) = (try oldCluster(), try cluster())
        let draft = try draft(of: old, for: new)
        let commit = try stage(draft, in: new)
        for table in ["apps", "volumes", "secret_versions", "crons"] { try expectEqual(count(table, in: new), 0) }
        try done(commit, in: new)
        #expect(try count("import_parts", in: new) == 0 && count("jobs", in: new) == 0)
        try expectEqual(passwords(of: Self.shop, in: new), ["new second", "new second", "new first"])
        let oldData = try old.state.read { try $0.volume(ObjectKey(name: "data"))?.data?.id }
        try new.state.read { view in
            #expect(try view.stopTime(of: Self.shop) != nil && view.webRoute(Self.address)?.app == Self.shop)
            let service = try #require(try view.services(of: Self.shop).first)
            #expect(service.vip != nil && service.spec.placement == nil)
            let volume = try #require(try view.volume(ObjectKey(name: "data")))
            expectEqual(volume.node, nil)
            expectEqual(volume.data?.fault, .imported)
            expectEqual(volume.data?.id, oldData)
            expectEqual(volume.users, ["shop"])
            let login = try view.db.row("SELECT sealed_secret FROM registry_logins")?.text("sealed_secret")
            expectEqual(login, "new login")
        }
        try expectEqual(new.ports(), ["shop/web 8080"])
        for word in ["node.hostname == gone", "`once-"] { #expect(draft.findings.notes.contains { $0.contains(word) }) }
    }

    @Test func `later writes are newer than the imported rows, and a rollback works`() throws {
        let new = try cluster()
        try done(try stage(try draft(of: try oldCluster(), for: new), in: new), in: new)
        try done(.startApp(AppChange(app: Self.shop)), in: new)
        try done(.putSecret(PutSecret(secret: Self.password, sealedData: "third")), in: new)
        try expectEqual(new.state.read { try $0.newestSecret(Self.password)?.sealedData }, "third")
        #expect(try new.rollout("shop")?.release == 4 && new.rollout("shop")?.previousRelease == 3)
        try new.endRollout("shop", .succeeded)
        try done(.rollBackApp(RollBackApp(app: Self.shop, release: 1)), in: new)
        let spec = try #require(try new.services("shop").first?.spec)
        expectEqual(spec.image, "web:1")
        expectEqual(spec.placement, nil)
        let version = try #require(spec.version(of: FileKey(.config, "site")))
        try expectEqual(new.state.read { try $0.config(ObjectKey(name: "site"), version: version) }, "page 499")
    }

    @Test func `a replay of the log, with a restart in the middle, gives the same state`() throws {
        let (old, new) = (try oldCluster(), try cluster())
        for number in 0..<3 {
            let text = String(repeating: "ü\"\n", count: 100_000)
            try done(
                .putConfig(PutConfig(config: ObjectKey(name: "c\(number)"), data: text, condition: .none)), in: old)
        }
        let commit = try stage(try draft(of: old, for: new), in: new)
        #expect(try count("import_parts", in: new) > 2)
        try done(commit, in: new)
        let directory = try TemporaryDirectory("import")
        defer { directory.remove() }
        let inputs = try new.log.map { input -> StateMachine.Input in
            guard case .command(let command) = input.content else { return input }
            return StateMachine.Input(
                index: input.index, term: 1, command: try Command(decoding: try command.encoded()))
        }
        let first = try StateMachine(path: directory.file("state.sqlite"))
        _ = try first.apply(Array(inputs.dropLast(2)))
        try first.close()
        let second = try StateMachine(path: directory.file("state.sqlite"))
        _ = try second.apply(inputs)
        try expectEqual(second.digest(), new.state.digest())
        let sql = "SELECT data FROM configs WHERE name = 'c2'"
        try expectEqual(
            second.read { try $0.db.row(sql)?.text("data") }, old.state.read { try $0.db.row(sql)?.text("data") })
    }

    @Test func `an import is committed once, and an unfinished attempt is removed`() throws {
        let (old, new) = (try oldCluster(), try cluster())
        let killed = try stage(try draft(of: old, for: new), in: new)
        let commit = try stage(try draft(of: old, for: new), in: new)
        #expect(try new.refusal(killed)?.code == .busy && count("import_parts", in: new) == 1)
        try done(commit, in: new)
        try expectEqual(new.apply(commit).outcome, .done(.unchanged))
        try expectEqual(new.apply(step(.begin(isWhole: true))).outcome, .done(.unchanged))
        try expectEqual(new.refusal(step(.begin(isWhole: true), id: "r2"))?.code, .conflict)

        let idle = try cluster()
        _ = try stage(try draft(of: old, for: idle), in: idle)
        try idle.apply(.compareState, after: ImportState.idleMilliseconds + 1)
        try idle.apply(Array(repeating: Change.compareState, count: 64))
        #expect(try count("import_parts", in: idle) == 0 && count("imports", in: idle) == 0)
    }

    @Test func `a cluster that gains an app during the staging is left as it is`() throws {
        let new = try cluster()
        let commit = try stage(try draft(of: try oldCluster(), for: new), in: new)
        try done(F.put("other", [F.service("other")]), in: new)
        try expectEqual(new.refusal(commit)?.code, .conflict)
        #expect(try count("apps", in: new) == 1 && count("secret_versions", in: new) == 0)
    }

    @Test(arguments: [
        #"{"table":"nodes","values":{"id":"x"}}"#,
        #"{"table":"settings","values":{"name":"a","value":"b","other":"c"}}"#,
        #"{"table":"closed_namespaces","values":{"namespace":"a","version":900}}"#,
        #"{"table":"specs","values":{"namespace":"a","app":"a","service":"a","generation":1,"spec":"{"}}"#,
        #"{"table":"settings","values":{"name":"a"}}"#, "no JSON",
    ])
    func `a row that is not declared rejects the whole import`(_ line: String) throws {
        let new = try cluster()
        let attempt = try new.apply(step(.begin(isWhole: true))).index
        let good = #"{"table":"alert_rules_off","values":{"rule":"a","since":1}}"#
        try done(step(.stage(attempt: attempt, part: 0, data: Data("\(good)\n\(line)\n".utf8))), in: new)
        #expect(try new.refusal(step(.commit(ImportState.Commit(attempt: attempt, parts: 1)))) != nil)
        #expect(try count("alert_rules_off", in: new) == 0 && count("nodes", in: new) == 1)
    }

    @Test func `a secret of the new cluster keeps its value`() throws {
        let new = try cluster()
        try done(.putSecret(PutSecret(secret: Self.password, sealedData: "own")), in: new)
        let draft = try draft(of: try oldCluster(), for: new)
        #expect(try new.state.read { try draft.yield(to: $0) }.contains { $0.contains("secret `password`") })
        try done(try stage(draft, in: new), in: new)
        try expectEqual(new.state.read { try $0.newestSecret(Self.password)?.sealedData }, "own")
        try expectEqual(passwords(of: Self.shop, in: new), ["new second", "new second", "new first"])
    }

    @Test func `a deleted app does not return without a secret that is deleted during the staging`() throws {
        let new = try cluster(), old = try oldCluster()
        let scope = ImportDraft.Scope.undelete(apps: ["shop"], secrets: ["password"], namespace: "default")
        func staged(_ id: String) throws -> Change {
            let draft = try draft(of: old, scope, for: new)
            _ = try new.state.read { try draft.yield(to: $0) }
            return try stage(draft, in: new, id: id)
        }
        try done(.putSecret(PutSecret(secret: Self.password, sealedData: "own")), in: new)
        let commit = try staged("r1")
        try done(.deleteSecret(SecretChange(secret: Self.password)), in: new)
        try expectEqual(new.refusal(commit)?.code, .preconditionFailed)
        try expectEqual(count("apps", in: new), 0)
        try done(try staged("r1"), in: new)
        try expectEqual(passwords(of: Self.shop, in: new).first, "new second")
    }

    @Test func `a schedule waits for the release of its namespace, and skips the times that have passed`() throws {
        let new = try cluster()
        try done(try stage(try draft(of: try oldCluster(), for: new), in: new), in: new)
        #expect(try new.state.read { try $0.nextCrons(limit: 9).isEmpty && $0.namespacesHeldByImport() == ["default"] })
        let later = new.now + 86_400_000
        try expectEqual(new.state.read { try $0.release(ofImport: "r1", namespaces: ["other"], now: later) }, nil)
        let release = try #require(try new.state.read { try $0.release(ofImport: "r1", namespaces: nil, now: later) })
        try done(.importState(release), in: new)
        try expectEqual(new.state.read { try $0.nextCrons(limit: 9).map { $0.nextAt > later } }, [true])
        #expect(try new.state.read { try $0.namespacesHeldByImport() }.isEmpty)
    }

    @Test func `a running rollout goes back, and finished work stays stopped`() throws {
        let (old, new) = (try oldCluster(), try cluster())
        try done(F.put("shop", [web("web:3")]), in: old)
        try done(F.put("migrate", [F.service("migrate")]), in: old)
        try old.assign("migrate", "migrate", id: "m1", offset: 2)
        try old.record("m1", TaskStatus(state: .stopped, exitCode: 0, reason: Reason(.completed, "done")))
        let draft = try draft(of: old, for: new)
        expectEqual(draft.findings.stopped, [ObjectKey(name: "migrate")])
        try done(try stage(draft, in: new), in: new)
        try expectEqual(new.apply(.startApp(AppChange(app: Self.shop))).outcome, .done(.changed))
        #expect(try new.services("shop").map(\.spec.image) == ["web:2"] && count("tasks", in: new) == 0)
    }

    @Test func `a copy beside the original takes nothing from it, also after a rollback`() throws {
        let live = try oldCluster()
        let copy = ObjectKey(namespace: "drill", name: "shop")
        let scope = ImportDraft.Scope.copy(apps: ["shop"], secrets: [], from: "default", into: "drill")
        let (first, second) = (try draft(of: live, scope, for: live), try draft(of: live, scope, for: live))
        try done(try stage(first, in: live), in: live)
        try expectEqual(passwords(of: copy, in: live), ["new second", "new second", "new first"])
        try expectEqual(passwords(of: Self.shop, in: live), ["second", "second", "first"])
        try done(.rollBackApp(RollBackApp(app: copy, release: 1)), in: live)
        try live.state.read { view in
            let service = try #require(try view.services(of: copy).first)
            #expect(service.spec.ports.isEmpty)
            expectEqual(service.spec.routes, nil)
            expectEqual(service.spec.environment["DB"], "db.drill.hive.internal")
            #expect(try service.vip != nil && service.vip != view.services(of: Self.shop).first?.vip)
            #expect(try view.webRoute(Self.address)?.app == Self.shop && view.namespacesHeldByImport().isEmpty)
            try expectEqual(view.volume(ObjectKey(namespace: "drill", name: "data"))?.data?.fault, .imported)
            try expectEqual(view.volume(ObjectKey(name: "data"))?.data?.fault, nil)
        }
        #expect(try live.ports() == ["shop/web 8080"] && count("crons", in: live) == 1)

        let again = try stage(second, in: live, id: "r2")
        try expectEqual(live.refusal(again)?.detail.contains("already has the app `shop`"), true)
    }

    @Test func `a copy does not offer the fixes of the original`() throws {
        let live = try cluster()
        let restart = FixAction(.appRestart, Self.shop)
        try done(F.put("shop", [F.service("web")]), in: live)
        try live.endRollout("shop", .failed(Reason(.crashLoop, "keeps ending", advice: "\(restart)"), task: nil))
        let scope = ImportDraft.Scope.copy(apps: ["shop"], secrets: [], from: "default", into: "drill")
        try done(try stage(try draft(of: live, scope, for: live), in: live), in: live)
        let copied = try live.state.read { try $0.rollout(app: ObjectKey(namespace: "drill", name: "shop")) }
        try expectEqual(live.rollout("shop")?.reason?.actions, [restart])
        expectEqual(copied?.reason?.advice, nil)
    }

    @Test func `the hook of a copy keeps the limits of its author, although its command changes`() throws {
        let live = try cluster()
        var spec = F.service("web")
        spec.beforeRelease = ReleaseCommand(command: ["migrate", "db.default.hive.internal"])
        let grant = StoredGrant(kind: "token", name: "team", role: .operator, namespace: "default")
        let key = WorkKind.hook.grantKey(of: Self.shop, content: ["migrate", "db.default.hive.internal"])
        try done(.changeRecords(ChangeRecords([try StoredGrant.records.put(key, grant)])), in: live)
        try done(F.put("shop", [spec]), in: live)
        let scope = ImportDraft.Scope.copy(apps: ["shop"], secrets: [], from: "default", into: "drill")
        try done(try stage(try draft(of: live, scope, for: live), in: live), in: live)
        let copied = WorkKind.hook.grantKey(
            of: ObjectKey(namespace: "drill", name: "shop"), content: ["migrate", "db.drill.hive.internal"])
        try expectEqual(live.state.read { try $0.get(StoredGrant.records, copied)?.value.namespace }, "drill")
    }

    @Test func `a standalone container is created again on a node of the new cluster`() throws {
        let (old, new) = (try cluster(), try cluster())
        var former = F.node("node2", subnet: "10.210.1.0/24")
        former.version = BuildInfo.version
        try done(.putNode(former), in: old)
        var spec = F.service("box")
        spec.standalone = StandaloneSpec(task: "abcdefghijkm", node: former.id, name: "box")
        try done(F.put("box", [spec]), in: old)
        try done(try stage(try draft(of: old, for: new), in: new), in: new)
        #expect(try new.tasks("box").map(\.node) == [new.node] && new.services("box").first?.vip == nil)
    }

    @Test func `a database loses a label constraint that no node meets, and an app keeps it`() throws {
        let (old, new) = (try cluster(), try cluster())
        var node = F.node("node2", subnet: "10.210.1.0/24")
        node.version = BuildInfo.version
        node.labels["zone"] = "eu"
        try done(.putNode(node), in: new)
        let constraints: [String] = ["node.labels.disk == fast", "node.labels.zone == eu"]
        var (database, app) = (F.service("db", volumes: ["db-{replica}"]), F.service("web"))
        database.labels[ServiceSpec.operatorLabel] = "postgres"
        database.placement = Placement(constraints: constraints)
        app.placement = Placement(constraints: constraints)
        try done(F.put("db", [database]), in: old)
        try done(F.put("web", [app]), in: old)
        let draft = try draft(of: old, for: new)
        try done(try stage(draft, in: new), in: new)
        try expectEqual(new.services("db").first?.spec.placement?.constraints, ["node.labels.zone == eu"])
        try expectEqual(new.services("web").first?.spec.placement?.constraints, constraints)
        let notes: [String] = draft.findings.notes.filter { $0.contains("`disk=fast`") }
        let dropped: [String] = notes.filter { $0.contains("no longer has that constraint") }
        #expect(notes.count == 2 && dropped.count == 1, "\(notes)")
        expectEqual(dropped.first?.hasPrefix("service `db`"), true)
    }

    @Test func `a model is downloaded again instead of being lost`() throws {
        let (old, new) = (try cluster(), try cluster())
        let model = PutWeights(
            weights: ObjectKey(name: "m"),
            source: WeightsSource(model: "a/m", endpoint: "https://hub.example", revision: "main", commit: "c1"),
            files: [WeightsFile(path: "a", sizeBytes: 5, digest: nil)],
            places: ["m-1", "m-2"].map { PutWeights.Place(volume: $0, node: old.node) }, sealedToken: nil)
        try done(.putWeights(model), in: old)
        try done(try stage(try draft(of: old, for: new), in: new), in: new)
        try expectEqual(new.state.read { try $0.weightsVolumes() }.map(\.phase), [.fetching, .waiting])
        let volumes = try new.state.read { try $0.volumes() }
        expectEqual(volumes.map(\.node), [new.node, new.node])
        #expect(volumes.compactMap(\.data?.fault).isEmpty)
    }

    @Test func `a state of the previous feature level can be imported`() throws {
        let (old, new) = (try F(), try cluster())
        try done(.putVolume(PutVolume(volume: ObjectKey(name: "data"), node: old.node)), in: old)
        try done(F.put("shop", [F.service("web", volumes: ["data"])]), in: old)
        try done(try stage(try draft(of: old, for: new), in: new), in: new)
        try expectEqual(new.services("shop").count, 1)
        try expectEqual(new.state.read { try $0.volume(ObjectKey(name: "data"))?.data?.fault }, .imported)
    }
}
