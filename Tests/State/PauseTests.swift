// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Tasks that are paused, and services that are stopped one by one, as the state keeps them.
@Suite struct PauseTests {
    typealias F = StateFixture
    private let key = ObjectKey(name: "web")
    private let ready = TaskStatus(state: .running, ready: true, container: "t1.0", pid: 7)

    private func fixture(_ services: [ServiceSpec]) throws -> F {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(F.put("web", services))
        try fixture.endRollout("web", .succeeded)
        return fixture
    }

    private func pause(_ fixture: F, _ paused: Bool) throws -> Applied.Outcome {
        try fixture.apply(.pauseTasks(PauseTasks(tasks: ["t1", "gone"], paused: paused))).outcome
    }

    private func change(_ fixture: F, _ service: String, _ action: ServiceAction) throws -> Applied.Outcome {
        try fixture.apply(.changeService(ChangeService(app: key, service: service, action: action))).outcome
    }

    @Test func `a paused task is not ready, whatever its node said a moment before`() throws {
        let fixture = try fixture([F.service("web")])
        try fixture.assign("web", "web", id: "t1", offset: 2)
        try expectEqual(pause(fixture, true), .done(.unchanged), "it does not run yet")
        try fixture.record("t1", ready)
        try expectEqual(pause(fixture, true), .done(.changed))
        try expectEqual(pause(fixture, true), .done(.unchanged))
        try fixture.record("t1", ready)
        var task = try #require(try fixture.tasks("web").first)
        #expect(task.isPaused && !task.status.ready && task.status.state == .running)
        try expectEqual(pause(fixture, false), .done(.changed))
        try fixture.record("t1", ready)
        task = try #require(try fixture.tasks("web").first)
        #expect(!task.isPaused && task.status.ready)
    }

    @Test func `a pause ends with its task and leaves nothing behind`() async throws {
        let fixture = try fixture([F.service("web")])
        try fixture.assign("web", "web", id: "t1", offset: 2)
        try fixture.record("t1", ready)
        _ = try pause(fixture, true)
        try fixture.apply(.stopTasks(StopTasks(tasks: ["t1"], reason: Reason(.stopped, "enough"))))
        try expectEqual(fixture.tasks("web").first?.isPaused, false)
        try fixture.record("t1", TaskStatus(state: .stopped))
        try fixture.apply(.removeTasks(RemoveTasks(tasks: ["t1"])))
        #expect(try await !fixture.dump().contains { $0.hasPrefix("paused_tasks") })
    }

    @Test func `the last service that stops stops its app, and one that starts again leaves the others as they were`()
        throws
    {
        let fixture = try fixture([F.service("db"), F.service("web")])
        func stopped() throws -> Set<String> { try fixture.state.read { try $0.stoppedServices(of: key) } }
        func isStopped() throws -> Bool { try fixture.state.read { try $0.stopTime(of: key) } != nil }
        try expectEqual(change(fixture, "db", .stop), .done(.changed))
        try expectEqual(change(fixture, "db", .stop), .done(.unchanged))
        #expect(try stopped() == ["db"] && !isStopped())
        _ = try change(fixture, "web", .stop)
        #expect(try stopped().isEmpty && isStopped())
        _ = try change(fixture, "web", .start)
        #expect(try stopped() == ["db"] && !isStopped())
        _ = try fixture.apply(.startApp(AppChange(app: key)))
        #expect(try stopped().isEmpty)
        let refusal = try fixture.refusal(
            .changeService(ChangeService(app: key, service: "cache", action: .stop)))
        expectEqual(refusal?.code, .notFound)
        expectEqual(refusal?.hint, "use one of its services: db, web")
    }

    @Test func `a restart of one service gives new tasks to that one alone`() throws {
        let fixture = try fixture([F.service("db"), F.service("web")])
        let before = Dictionary(uniqueKeysWithValues: try fixture.services("web").map { ($0.name, $0.generation) })
        _ = try change(fixture, "db", .restart)
        let after = Dictionary(uniqueKeysWithValues: try fixture.services("web").map { ($0.name, $0.generation) })
        #expect(after["web"] == before["web"] && after["db"] != before["db"])
    }
}
