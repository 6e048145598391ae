// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// What the state lets a release do before it is asked anything.
@Suite struct ReleaseStepTests {
    typealias F = StateFixture
    private let key = ObjectKey(name: "web")
    private static let task = ReleaseCommand.taskName(of: "web")

    private func put(_ image: String, _ change: (inout ServiceSpec) -> Void = { _ in }) -> Change {
        var service = F.service("web", image: image)
        service.beforeRelease = ReleaseCommand(command: ["migrate"])
        change(&service)
        return F.put("web", [service])
    }

    private func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(put("web:1"))
        return fixture
    }

    private func open(_ fixture: F) throws -> Set<String> { try fixture.state.read { try $0.openCommands(of: key) } }

    /// As a leader that knows no better would.
    private func assign(_ fixture: F, _ id: TaskID, generation: Int = 1) throws {
        let count = try fixture.tasks("web").count
        try fixture.apply(
            .assignTasks(
                AssignTasks(tasks: [
                    NewTask(
                        id: id, app: key, service: Self.task, generation: generation, node: fixture.node,
                        address: IPv4Address(value: 10 << 24 | 210 << 16 | UInt32(count + 9)))
                ])))
    }

    @Test func `a command has one task, whoever asks for it and however often`() throws {
        let fixture = try fixture()
        for id in ["a", "b", "c"] as [TaskID] { try assign(fixture, id) }
        try assign(fixture, "d", generation: 2)
        try expectEqual(fixture.tasks("web").map(\.id), ["a"])
        try fixture.record("a", TaskStatus(state: .failed, exitCode: 1))
        try assign(fixture, "e")
        try expectEqual(fixture.tasks("web").map(\.id), ["a"], "it has run")
    }

    @Test func `only a command that ended well lets the release go on`() throws {
        let fixture = try fixture()
        let pass = Change.passReleaseCommand(PassReleaseCommand(app: key, service: "web", task: "a"))
        try expectEqual(fixture.apply(pass).outcome, .done(.unchanged))
        try assign(fixture, "a")
        try expectEqual(fixture.apply(pass).outcome, .done(.unchanged))
        try fixture.record("a", TaskStatus(state: .stopped, exitCode: 0))
        try expectEqual(fixture.apply(pass).outcome, .done(.changed))
        #expect(try open(fixture).isEmpty)
        try expectEqual(fixture.apply(pass).outcome, .done(.unchanged))
        try assign(fixture, "b")
        try expectEqual(fixture.tasks("web").count, 1)
    }

    @Test func `what gives no new tasks runs no command, and going back runs none`() throws {
        let fixture = try fixture()
        try expectEqual(open(fixture), ["web"])
        try fixture.apply(put("web:2"))
        try expectEqual(open(fixture), ["web"])
        try expectEqual(fixture.refusal(.restartApp(AppChange(app: key)))?.code, .conflict)
        try assign(fixture, "a", generation: 2)
        try fixture.record("a", TaskStatus(state: .stopped, exitCode: 0))
        try fixture.apply(.passReleaseCommand(PassReleaseCommand(app: key, service: "web", task: "a")))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(put("web:2") { $0.ports = [F.port(8080)] })
        #expect(try open(fixture).isEmpty)
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(put("web:3"))
        try expectEqual(open(fixture), ["web"])
        try fixture.fail("web")
        #expect(try open(fixture).isEmpty)
        try fixture.endRollout("web", .rolledBack)
        try fixture.apply(.rollBackApp(RollBackApp(app: key, release: 1)))
        #expect(try open(fixture).isEmpty)
    }

    @Test func `nothing is left of a command when its app is gone`() async throws {
        let fixture = try fixture()
        try assign(fixture, "a")
        try fixture.record("a", TaskStatus(state: .stopped, exitCode: 0))
        try fixture.apply(.deleteApp(AppChange(app: key)))
        try fixture.apply(.removeApp(AppChange(app: key)))
        let left = try await fixture.dump().filter {
            !$0.hasPrefix("events") && !$0.hasPrefix("timeline") && !$0.hasPrefix("requests")
                && !$0.hasPrefix("addresses")
        }
        #expect(!left.contains { $0.contains("before-release") || $0.hasPrefix("release_commands") }, "\(left)")
    }

    @Test func `a command that has yet to end well goes with the new name of its app`() throws {
        let fixture = try fixture()
        try assign(fixture, "a")
        try fixture.record("a", TaskStatus(state: .failed, exitCode: 1))
        try fixture.fail("web")
        try fixture.apply(.renameApp(RenameApp(app: key, name: "shop")))
        try expectEqual(fixture.state.read { try $0.openCommands(of: ObjectKey(name: "shop")) }, ["shop"])
        try expectEqual(fixture.tasks("shop").map(\.service), [ReleaseCommand.taskName(of: "shop")])
    }

    @Test func `a service that left with a switch and comes again gets its traffic`() throws {
        let fixture = try F()
        try fixture.rise()
        func web(_ image: String) -> ServiceSpec {
            var service = F.service("web", image: image)
            service.update = UpdateRules(mode: .blueGreen)
            return service
        }
        try fixture.apply(F.put("web", [web("web:1"), F.service("log")]))
        for (number, name) in ["log", "web"].enumerated() {
            try fixture.assign("web", name, id: name, offset: number + 2)
            try fixture.record(name, TaskStatus(state: .running, ready: true))
        }
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [web("web:2")]))
        let rollout = try #require(try fixture.rollout("web")?.id)
        try fixture.apply(.switchTraffic(SwitchTraffic(app: key, rollout: rollout)))
        try expectEqual(fixture.tasks("web").map(\.isQuiet), [true, true])
        try fixture.endRollout("web", .succeeded)

        // It goes for good while another release comes in.
        try fixture.apply(F.put("web", [web("web:3")]))
        try fixture.apply(.stopTasks(StopTasks(tasks: ["log"], reason: Reason(.stopped, "it left"))))
        try fixture.record("log", TaskStatus(state: .stopped))
        try fixture.apply(.removeTasks(RemoveTasks(tasks: ["log"])))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [web("web:3"), F.service("log")]))
        try fixture.assign("web", "log", id: "again", offset: 9)
        try expectEqual(fixture.tasks("web").last?.isQuiet, false)
    }

    @Test(arguments: [
        (ReleaseCommand(command: []), "is empty"), (ReleaseCommand(command: ["a"], timeoutMilliseconds: 5), "1 s"),
    ])
    func `a command that cannot be is refused with the reason`(command: ReleaseCommand, words: String) {
        let spec = ServiceSpec(name: "a", image: "a", beforeRelease: command)
        let problem = #expect(throws: Problem.self) { try Validation.service(spec) }
        expectEqual(problem?.detail.contains(words), true)
    }
}
