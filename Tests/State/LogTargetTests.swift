// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct LogTargetTests {
    typealias F = StateFixture

    @Test func `a log target is written anew under its name, and wants lines of some apps`() throws {
        let fixture = try F()
        try fixture.rise()
        var target = LogTargetRow(
            name: "loki", kind: .loki, host: "a", sealed: "AA==", apps: ["web"], namespaces: ["default"],
            createdAt: fixture.now)
        try expectEqual(fixture.apply(.putLogTarget(target)).outcome, .done(.created))
        let made = try #require(try fixture.state.read { try $0.logTargets() }.first)
        expectEqual(made.apps, ["web"])
        expectEqual(made.namespaces, ["default"])
        #expect(made.wants(ObjectKey(namespace: "default", name: "web")))
        #expect(!made.wants(ObjectKey(namespace: "default", name: "db")))
        #expect(!made.wants(ObjectKey(namespace: "team", name: "web")))
        (target.host, target.apps, target.namespaces) = ("b", [], [])
        try expectEqual(fixture.apply(.putLogTarget(target)).outcome, .done(.changed))
        let changed = try #require(try fixture.state.read { try $0.logTargets() }.first)
        #expect(changed.host == "b" && changed.createdAt == made.createdAt, "what was sent is not sent again")
        #expect(changed.wants(ObjectKey(namespace: "team", name: "db")) && !changed.isForTraces)
        try expectEqual(fixture.apply(.removeLogTarget(LogTargetChange(name: "loki"))).outcome, .done(.changed))
        try expectEqual(fixture.refusal(.removeLogTarget(LogTargetChange(name: "loki")))?.code, .notFound)
    }

    @Test func `a node knows whose lines are in its logs, and which tasks have ended`() throws {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(F.put("web", [F.service("api", replicas: 2)]))
        try fixture.assign("web", "api", id: "one", offset: 5)
        try fixture.assign("web", "api", id: "two", offset: 6)
        try fixture.record("one", TaskStatus(state: .failed, exitCode: 1))
        let tasks = try fixture.state.read { try $0.loggedTasks(node: fixture.node) }
        expectEqual(tasks.map(\.id), ["one", "two"])
        expectEqual(tasks.map(\.replica), [1, 2])
        #expect(tasks[0].endedAt != nil && tasks[1].endedAt == nil)
        #expect(tasks.allSatisfy { $0.app.name == "web" && $0.service == "api" })
        #expect(try fixture.state.read { try $0.loggedTasks(node: "other") }.isEmpty)
    }
}
