// SPDX-License-Identifier: Apache-2.0
import Expectations
import GRDB
import Model
import Store
import TestSupport
import Testing

/// Apps that get another name while they run.
@Suite struct RenameTests {
    typealias F = StateFixture
    private let web = ObjectKey(name: "web"), shop = ObjectKey(name: "shop")

    private func rename(_ old: ObjectKey, _ name: String) -> Change { .renameApp(RenameApp(app: old, name: name)) }

    /// `web`, which runs, has been released twice, and is named wherever an app can be.
    private func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        for image in ["nginx:1", "nginx:2"] {
            try fixture.apply(
                F.put("web", [F.service("web", image: image, ports: [F.port(8080)], volumes: ["data"])]))
            if image == "nginx:1" { try fixture.assign("web", "web", id: "t1", offset: 2) }
            try fixture.endRollout("web", .succeeded)
        }
        try fixture.record("t1", TaskStatus(state: .running, ready: true, container: "t1.0", pid: 3))
        try fixture.apply(
            .putWebRoute(
                PutWebRoute(
                    address: WebAddress(domain: "a.example", path: "/"), namespace: "default",
                    spec: WebRouteSpec(app: "web", service: "web", port: 80))))
        try fixture.apply(
            .putNetworkPolicy(
                PutNetworkPolicy(
                    policy: ObjectKey(name: "p"),
                    spec: NetworkPolicySpec(
                        to: PolicyTarget(app: "web", service: "web"),
                        from: [.app("web", service: nil), .namespace("ops")])
                )))
        try fixture.apply(
            .putAutoscaler(
                PutAutoscaler(app: web, service: "web", rule: AutoscaleRequest(min: 1, max: 2, cpuPercent: 70))))
        try fixture.apply(
            .putLogTarget(
                LogTargetRow(
                    name: "logs", kind: .loki, host: "logs.example.com", sealed: "", apps: ["web"],
                    createdAt: fixture.now)))
        let alert = Alert(rule: "app_short", kind: "app", namespace: "default", name: "web", message: "m")
        try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert])))
        return fixture
    }

    @Test func `no table keeps the old name, and none that may come is forgotten`() async throws {
        let directory = try TemporaryDirectory("rename")
        defer { directory.remove() }
        let path = directory.file("s"), log = try fixture().log
        let state = try StateMachine(path: path)
        _ = try state.apply(log)
        let columns = try await state.query(
            """
            SELECT m.name, c.name, c.type FROM sqlite_master m, pragma_table_info(m.name) c
            WHERE m.type = 'table' ORDER BY m.rowid, c.cid
            """
        ).rows.map { row in row.map { if case .text(let text) = $0 { text } else { "\($0)" } } }
        let tables = Set(columns.filter { $0[1] == "app" }.map { $0[0] })
        #expect(tables.count >= 16)
        // A row of the app in each table that can have one.
        try await DatabaseQueue(path: path).write { db in
            for table in tables.sorted() {
                let mine = columns.filter { $0[0] == table }
                let count = try Int.fetchOne(db, sql: "SELECT count(*) FROM \(table) WHERE app = 'web'")
                guard count == 0 else { continue }
                let values = mine.map { column -> String in
                    // The next command would finish a pending route, and delete its row.
                    if column[1] == "pending" { return "0" }
                    return column[1] == "app"
                        ? "'web'"
                        : column[1] == "namespace"
                            ? "'default'" : column[1] == "given_up" ? "NULL" : column[2] == "TEXT" ? "'x'" : "1"
                }
                try db.execute(sql: "INSERT INTO \(table) VALUES (\(values.joined(separator: ", ")))")
            }
        }
        let index = UInt64(log.count) + 1
        let command = Command(at: Timestamp(milliseconds: 1_800_000_000_000), change: rename(web, "shop"))
        let applied = try state.apply([.init(index: index, term: 1, command: command)])
        expectEqual(applied.results.first?.outcome, .done(.changed))
        expectEqual(applied.touched.apps, [web, shop])
        expectEqual(applied.touched.tasks, ["t1"])
        #expect(applied.touched.policies)

        // What happened keeps the name it had then; requests and events are over.
        let past: Set<String> = ["events", "requests"]
        let words: Set<String> = ["former_names.name", "timeline.name", "timeline.detail"]
        for column in columns where !past.contains(column[0]) && !words.contains("\(column[0]).\(column[1])") {
            guard column[2] == "TEXT" else { continue }
            let left = try await state.query(
                """
                SELECT "\(column[1])" FROM \(column[0]) WHERE "\(column[1])" = 'web'
                    OR "\(column[1])" LIKE '%/web' OR "\(column[1])" LIKE '%/web/%' OR "\(column[1])" LIKE '%"web%'
                """)
            #expect(left.rows.isEmpty, "\(column[0]).\(column[1]): \(left.rows)")
        }
        for table in tables.sorted() {
            let found = try await state.query("SELECT count(*) FROM \(table) WHERE app = 'shop'").rows
            #expect(found != [[.integer(0)]], "\(table)")
        }
    }

    @Test func `what runs goes on as it was, and the same deploy under the new name changes nothing`() throws {
        let fixture = try fixture()
        let before = try #require(try fixture.services("web").first)
        let ports = try fixture.ports()
        try fixture.apply(rename(web, "shop"))
        let service = try #require(try fixture.services("shop").first)
        expectEqual(service.name, "shop")
        expectEqual(service.spec.name, "shop")
        expectEqual(service.vip, before.vip)
        expectEqual(service.generation, before.generation)
        #expect(try fixture.tasks("shop").map(\.id) == ["t1"] && fixture.tasks("web").isEmpty)
        try expectEqual(fixture.ports(), ports.map { $0.replacing("web/web", with: "shop/shop") })
        try expectEqual(fixture.state.read { try $0.releases(of: shop) }.map(\.number), [2, 1])
        try expectEqual(fixture.state.read { try $0.volume(ObjectKey(name: "data")) }?.users, ["shop"])
        let same = F.put("shop", [F.service("shop", image: "nginx:2", ports: [F.port(8080)], volumes: ["data"])])
        try expectEqual(fixture.apply(same).outcome, .done(.unchanged))
        #expect(try fixture.apply(.rollBackApp(RollBackApp(app: shop, release: 1))).outcome != .done(.unchanged))
        try expectEqual(fixture.services("shop").first?.vip, before.vip)
    }

    @Test func `the old name leads to it until its next release is in, or another app has it`() throws {
        let fixture = try fixture()
        func aliases() throws -> [String]? { try fixture.state.read { try $0.aliases(of: shop) }[shop] }
        try fixture.apply(rename(web, "shop"))
        try expectEqual(aliases(), ["web"])
        try fixture.apply(F.put("shop", [F.service("shop", image: "nginx:3")]))
        try expectEqual(aliases(), ["web"], "it may go back")
        try fixture.endRollout("shop", .succeeded)
        try expectEqual(aliases(), nil)
        try expectEqual(fixture.state.read { try $0.formerNames(of: shop) }, ["web"])

        try fixture.apply(rename(shop, "web"))
        try expectEqual(fixture.state.read { try $0.formerNames(of: web) }, ["shop"])
        try fixture.apply(rename(web, "shop"))
        try expectEqual(aliases(), ["web"])
        try fixture.apply(F.put("web", [F.service("web")]))
        try expectEqual(aliases(), nil)
    }

    @Test func `a name that is taken, a release that comes in and an app that goes are refused`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("db", [F.service("db")]))
        try expectEqual(fixture.refusal(rename(web, "db"))?.detail.contains("already"), true)
        try expectEqual(
            fixture.refusal(rename(ObjectKey(name: "db"), "store"))?.detail.contains("during the rollout"), true)
        try expectEqual(fixture.refusal(rename(shop, "x"))?.code, .notFound)
        try expectEqual(fixture.apply(rename(web, "web")).outcome, .done(.unchanged))
        try fixture.apply(.deleteApp(AppChange(app: web)))
        try expectEqual(fixture.refusal(rename(web, "x"))?.code, .notFound)
    }

    @Test func `its lines go on to where they were sent`() throws {
        let fixture = try fixture()
        func put(_ name: String, _ apps: [String], _ namespaces: [String] = []) throws {
            let target = LogTargetRow(
                name: name, kind: .loki, host: "a", sealed: "AA==", apps: apps, namespaces: namespaces,
                createdAt: fixture.now)
            try fixture.apply(.putLogTarget(target))
        }
        func apps() throws -> [[String]] {
            try fixture.state.read { try $0.logTargets() }.filter { $0.name != "logs" }.map(\.apps)
        }
        try put("a", [])
        try put("b", ["db", "web"])
        try put("c", ["web"], ["default"])
        try put("d", ["web"], ["team"])
        try fixture.apply(rename(web, "shop"))
        try expectEqual(apps(), [[], ["db", "shop"], ["shop"], ["web"]])
        // Another app has that name elsewhere.
        let spec = AppSpec(key: ObjectKey(namespace: "team", name: "shop"), services: [F.service("shop")])
        try fixture.apply(.putApp(PutApp(spec: spec)))
        try fixture.apply(rename(shop, "web"))
        try expectEqual(apps(), [[], ["db", "shop", "web"], ["web"], ["web"]])
    }

    @Test func `services of an app that has several keep their names`() throws {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(F.put("web", [F.service("web"), F.service("db")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(rename(web, "shop"))
        try expectEqual(fixture.services("shop").map(\.name), ["db", "web"])
    }

    @Test func `an app that gets the old name does not get the data of the one that had it`() throws {
        let fixture = try F()
        try fixture.rise()
        var service = F.service("db")
        service.mounts = ImageVolumes.mounts(["/var/lib/db"], for: service, of: "db")
        try fixture.apply(F.put("db", [service]))
        try fixture.endRollout("db", .succeeded)
        try fixture.apply(rename(ObjectKey(name: "db"), "store"))
        let problem = try fixture.refusal(F.put("db", [service]))
        expectEqual(problem?.detail.contains("holds the data of app `store`"), true)
        service.mounts = []
        try expectEqual(fixture.refusal(F.put("db", [service])), nil)
        // The one that has it keeps it.
        let mount = try #require(try fixture.services("store").first?.spec.mounts.first)
        #expect(ImageVolumes.made(mount, service: "store", app: "store", formerly: ["db"]))
        let kept = ImageVolumes.mounts(["/var/lib/db"], for: F.service("store"), of: "store", kept: [mount])
        expectEqual(kept, [mount])
    }
}
