// SPDX-License-Identifier: Apache-2.0
import Expectations
import GRDB
import Model
import Testing

@testable import Store

/// A user who repeats commands with the same number of objects does not make the state grow.
@Suite struct GrowthTests {
    typealias F = StateFixture
    private let shop = ObjectKey(name: "shop")

    private func fixture(at level: FeatureLevel = .newest) throws -> F {
        let fixture = try F()
        var node = F.node("node1", subnet: "10.210.0.0/24")
        node.version = BuildInfo.version
        try fixture.apply([.putNode(node), .raiseLevel(RaiseLevel(level: level))])
        try fixture.apply(F.put("shop", [F.service("web")]))
        try fixture.endRollout("shop", .succeeded)
        return fixture
    }

    private func rowCounts(_ fixture: F) throws -> [String: Int] {
        try fixture.state.database.read { db in
            var counts: [String: Int] = [:]
            for table in try String.fetchAll(db, sql: "SELECT name FROM sqlite_master WHERE type = 'table'") {
                let filter = table == "addresses" ? "WHERE released_at IS NULL" : ""
                counts[table] = try Int.fetchOne(db, sql: "SELECT count(*) FROM \(table) \(filter)")
            }
            return counts
        }
    }

    /// The tables that grow from round 20 to round 25, without the histories, which have much higher limits.
    private func growingTables(at level: FeatureLevel, _ round: (F, Int) throws -> Void) throws -> Set<String> {
        let fixture = try fixture(at: level)
        for number in 1...20 { try round(fixture, number) }
        let before = try rowCounts(fixture)
        for number in 21...25 { try round(fixture, number) }
        let grown = try rowCounts(fixture).filter { $0.value > before[$0.key] ?? 0 }
        return Set(grown.keys).subtracting(["events", "timeline"])
    }

    private func expectNoGrowth(_ round: (F, Int) throws -> Void) throws {
        for level in FeatureLevel.allCases { try expectEqual(growingTables(at: level, round), []) }
    }

    @Test func `restarts of an app without tasks`() throws {
        try expectNoGrowth { fixture, _ in try fixture.apply(.restartApp(AppChange(app: shop))) }
    }

    @Test func `new values of a config`() throws {
        try expectNoGrowth { fixture, number in
            var web = F.service("web")
            web[.config] = [FileSpec(name: "shop.conf", target: "/conf")]
            var put = PutApp(spec: AppSpec(key: shop, services: [web]))
            put.files = [ReleaseFile(kind: .config, name: "shop.conf", data: "\(number)")]
            try fixture.apply(.putApp(put))
            try fixture.endRollout("shop", .succeeded)
        }
    }

    @Test func `blue-green rollouts that never get a task`() throws {
        try expectNoGrowth { fixture, number in
            var web = F.service("web", image: "new:\(number)")
            web.update = UpdateRules(mode: .blueGreen)
            try fixture.apply(F.put("shop", [web]))
        }
    }

    @Test func `superseded rollouts with new service names`() throws {
        try expectNoGrowth { fixture, number in
            try fixture.apply(F.put("shop", [F.service("web\(number)")]))
        }
    }

    @Test func `a rollback after many superseded rollouts restores the service and its address`() throws {
        let fixture = try fixture()
        let before = try #require(try fixture.services("shop").first)
        for number in 1...20 { try fixture.apply(F.put("shop", [F.service("web\(number)")])) }
        try fixture.fail("shop")
        let after = try fixture.services("shop").filter { !$0.removed }
        expectEqual(after.map(\.spec), [before.spec])
        expectEqual(after.map(\.vip), [before.vip])
    }

    @Test func `a task keeps its spec through many restarts`() throws {
        let fixture = try fixture()
        try fixture.assign("shop", "web", id: "t1", offset: 2)
        for _ in 1...20 { try fixture.apply(.restartApp(AppChange(app: shop))) }
        try expectEqual(fixture.tasks("shop").map(\.generation), [1])
        try expectEqual(rowCounts(fixture)["specs"], 12)
    }

    @Test func `autoscaled services that leave their app`() throws {
        try expectNoGrowth { fixture, number in
            try fixture.apply(F.put("shop", [F.service("web\(number)")]))
            try fixture.endRollout("shop", .succeeded)
            let rule = AutoscaleRequest(min: 1, max: 2, cpuPercent: 70)
            try fixture.apply(.putAutoscaler(PutAutoscaler(app: shop, service: "web\(number)", rule: rule)))
            let rules = try fixture.state.read { try $0.autoscalers() }
            #expect(rules.count >= min(number, Applier.releasesKept), "a rollback needs the rules of kept releases")
        }
    }

    @Test func `routes of releases that never become ready`() throws {
        let grown = try growingTables(at: .newest) { fixture, number in
            var web = F.service("web")
            web.routes = [DeclaredRoute(address: "shop.example/p\(number)", spec: WebRouteSpec(app: "shop", port: 80))]
            let refusal = try fixture.refusal(F.put("shop", [web]))
            expectEqual(refusal, nil)
        }
        expectEqual(grown, [])
    }

    @Test func `renames of an app with a delivered alert`() throws {
        try expectNoGrowth { fixture, number in
            let name = number == 1 ? "shop" : "shop\(number - 1)"
            let target = NotifyTargetRow(
                name: "t", kind: .webhook, host: "h", sealedURL: "AA==", createdAt: fixture.now, events: [.alerts])
            if number == 1 { try fixture.apply(.putNotifyTarget(target)) }
            let alert = Alert(rule: "app_short", kind: "app", namespace: "default", name: name, message: "m")
            let delivery = ToldAlert(alert: alert.id, target: "t", since: fixture.now, awaitsEnd: true)
            try fixture.apply(.changeAlerts(ChangeAlerts(present: [alert], heard: [delivery])))
            try fixture.apply(.renameApp(RenameApp(app: ObjectKey(name: name), name: "shop\(number)")))
        }
    }

    @Test func `a rename cannot make a policy longer than its limit`() throws {
        let fixture = try fixture()
        let callers = (1...60).map { PolicyCaller.app("shop", service: "s\($0)") }
        let spec = NetworkPolicySpec(to: PolicyTarget(app: "db"), from: callers)
        try fixture.apply(.putNetworkPolicy(PutNetworkPolicy(policy: ObjectKey(name: "p"), spec: spec)))
        var work = F.service("work")
        work.restart = .no
        try fixture.apply(.putJob(PutJob(namespace: "default", name: "shop", spec: JobSpec(service: work))))
        let problem = try fixture.refusal(.renameApp(RenameApp(app: shop, name: "store")))
        expectEqual(problem?.detail.contains("policy `p`"), true)
        try expectEqual(fixture.state.read { try $0.networkPolicies(namespace: "default") }.map(\.spec), [spec])
        try expectEqual(fixture.services("shop").count, 1)
    }

    @Test func `a long rejection is stored in short`() throws {
        let fixture = try fixture()
        for number in 1...100 { try fixture.apply(F.put("user-\(number)", [F.service("web", volumes: ["data"])])) }
        var details: [String] = []
        for _ in 1...2 {
            let applied = try fixture.apply(.deleteVolume(VolumeChange(volume: ObjectKey(name: "data"))), request: "r")
            if case .refused(let problem) = applied.outcome { details.append(problem.detail) }
        }
        try #require(details.count == 2)
        expectEqual(details[1], "\(details[0].prefix(1_024))…")
    }

    @Test func `entries with many events push out the oldest events`() throws {
        let fixture = try fixture()
        try fixture.state.database.write { db in
            try db.execute(
                sql: """
                    WITH RECURSIVE n(i) AS (SELECT 100 UNION ALL SELECT i + 1 FROM n LIMIT \(StateMachine.eventsKept))
                    INSERT INTO events SELECT 2, i, 'app', 'default', 'shop', 'updated', 2 FROM n
                    """)
        }
        while fixture.log.count < 64 { try fixture.apply(.restartApp(AppChange(app: shop))) }
        try expectEqual(fixture.state.read { try $0.meta().eventsCompacted }, 2)
        #expect((100..<1_000).contains(try rowCounts(fixture)["events"] ?? 0))
    }
}
