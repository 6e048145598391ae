// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Commands that run before a release. `Ground` reads the state anew for each step, as a new leader does.
@Suite struct PreparingRolloutTests {
    private let key = ObjectKey(name: "web")
    private static let command = ReleaseCommand(command: ["migrate"])

    private func spec(_ image: String, _ replicas: Int = 2, name: String = "web") -> ServiceSpec {
        ServiceSpec(name: name, image: image, replicas: replicas, beforeRelease: Self.command)
    }

    private func ground(_ services: [ServiceSpec]? = nil) throws -> Ground {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, services ?? [spec("web:1")])
        return ground
    }

    /// Release 1 runs, and release 2 has begun.
    private func updating() throws -> Ground {
        var ground = try ground()
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).state, .succeeded)
        try ground.deploy(key, [spec("web:2")])
        return ground
    }

    private func rollout(_ ground: Ground) throws -> RolloutRow {
        try #require(try ground.state.read { try $0.rollout(app: key) })
    }

    private func tasks(_ ground: Ground) throws -> [TaskRow] { try ground.state.read { try $0.tasks(app: key) } }

    /// Those that run commands, whatever became of them.
    private func commands(_ ground: Ground) throws -> [TaskRow] {
        try tasks(ground).filter { ReleaseCommand.service(ofTask: $0.service) != nil }
    }

    private func images(_ ground: Ground) throws -> [String: Int] {
        let wanted = try tasks(ground).filter { $0.goal == .run && ReleaseCommand.service(ofTask: $0.service) == nil }
        return Dictionary(wanted.map { ($0.spec.image, 1) }, uniquingKeysWith: +)
    }

    private func report(_ ground: inout Ground, _ task: TaskRow, _ status: TaskStatus) throws {
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: status)])))
    }

    /// Has the command that is due end.
    @discardableResult
    private func run(_ ground: inout Ground, code: Int = 0) throws -> TaskRow {
        _ = try ground.settle(key, steps: 2)
        let task = try #require(try commands(ground).last { $0.goal == .run && !$0.status.state.isTerminal })
        let reason = ExitStatus(code: code, outOfMemory: false, at: ground.now).reason
        try report(
            &ground, task,
            TaskStatus(
                state: code == 0 ? .stopped : .failed, exitCode: code, reason: reason, startedAt: task.status.startedAt)
        )
        return task
    }

    @Test func `no task of a release begins before its command has ended well, and the old ones stay`() throws {
        var ground = try updating()
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 2])
        let task = try #require(try commands(ground).last)
        expectEqual(task.spec.command, ["migrate"])
        expectEqual(task.spec.image, "web:2")
        expectEqual(task.spec.restart, .no)
        // However long it takes.
        try expectEqual(rollout(ground).state, .running)
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 2])
        try expectEqual(rollout(ground).state, .succeeded)
        try expectEqual(commands(ground).count, 2, "one for each release")
        #expect(try commands(ground).allSatisfy { $0.goal == .stop })
    }

    @Test func `a command that fails takes the release with it, and nothing of the old one was touched`() throws {
        var ground = try updating()
        let before = try tasks(ground).filter { $0.goal == .run }.map(\.id)
        let task = try run(&ground, code: 3)
        _ = try ground.settle(key)
        let rollout = try rollout(ground)
        expectEqual(rollout.state, .rolledBack)
        expectEqual(rollout.failedTask, task.id)
        expectEqual(rollout.reason?.message.contains("exited with code 3"), true, "\(rollout)")
        try expectEqual(tasks(ground).filter { $0.goal == .run }.map(\.id), before)
        // Whoever tries again has it run again.
        try ground.deploy(key, [spec("web:2")])
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 2])
    }

    @Test func `a first release whose command fails does not begin without it`() throws {
        var ground = try ground()
        try run(&ground, code: 1)
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).state, .failed)
        ground.now = ground.now + 3_600_000
        _ = try ground.settle(key)
        #expect(try images(ground).isEmpty)
    }

    @Test func `a command that takes too long is ended`() throws {
        var ground = try updating()
        _ = try ground.settle(key)
        ground.now = ground.now + ReleaseCommand.timeoutStandard
        _ = try ground.settle(key)
        let rollout = try rollout(ground)
        expectEqual(rollout.state, .rolledBack)
        expectEqual(rollout.reason?.code, .deadlineExceeded)
        expectEqual(rollout.reason?.message.contains("10m"), true, "\(rollout)")
        #expect(try commands(ground).allSatisfy { $0.status.state.isTerminal })
    }

    @Test func `a command whose node is down is waited for, and begun by no other`() throws {
        var ground = try updating()
        _ = try ground.settle(key)
        let task = try #require(try commands(ground).last)
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: task.node, liveness: .down)])))
        _ = try ground.settle(key)
        try expectEqual(commands(ground).count, 2)
        try expectEqual(images(ground), ["web:1": 2], "what the node took with it is made up for")
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: task.node, liveness: .ready)])))
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 2])
    }

    @Test func `a command that ended with its machine is not begun again, and neither is one whose node was removed`()
        throws
    {
        var ground = try updating()
        _ = try ground.settle(key)
        let task = try #require(try commands(ground).last)
        let end = Reason(.killed, "it stopped when the machine shut down")
        try report(&ground, task, TaskStatus(state: .failed, reason: end, startedAt: ground.now))
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).reason?.message.contains("its progress is unknown"), true)
        try expectEqual(commands(ground).count, 2)

        try ground.deploy(key, [spec("web:2")])
        _ = try ground.settle(key)
        let other = try #require(try commands(ground).last)
        try ground.apply(.removeNode(NodeChange(node: other.node)))
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).state, .rolledBack)
        try expectEqual(commands(ground).count, 3)
    }

    @Test func `another release ends the command of the one before and then runs its own`() throws {
        var ground = try updating()
        _ = try ground.settle(key)
        let first = try #require(try commands(ground).last)
        try ground.deploy(key, [spec("web:3")])
        _ = try ground.settle(key) { tasks in
            let living = tasks.filter {
                ReleaseCommand.service(ofTask: $0.service) != nil && !$0.status.state.isTerminal
            }
            #expect(living.count <= 1)
        }
        let second = try #require(try commands(ground).last)
        #expect(second.id != first.id && second.spec.image == "web:3")
        try expectEqual(images(ground), ["web:1": 2])
    }

    @Test func `nobody but a release with new tasks runs it`() throws {
        var ground = try ground()
        try run(&ground)
        _ = try ground.settle(key)
        var changed = spec("web:1", 3)
        changed.beforeRelease = ReleaseCommand(command: ["other"])
        let changes: [Change] = [
            .scaleService(ScaleService(app: key, service: "web", replicas: 3)), .restartApp(AppChange(app: key)),
            .putApp(PutApp(spec: AppSpec(key: key, services: [changed]))),
            .stopApp(AppChange(app: key)), .startApp(AppChange(app: key)),
        ]
        for change in changes {
            try ground.apply(change)
            _ = try ground.settle(key)
            try expectEqual(commands(ground).count, 1, "\(change)")
        }
        try ground.deploy(key, [spec("web:2", 3)])
        try run(&ground)
        _ = try ground.settle(key)
        try ground.apply(.rollBackApp(RollBackApp(app: key, release: 1)))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 3])
        try expectEqual(commands(ground).count, 2)
    }

    @Test func `what is new and needed answers first, and several commands follow one another`() throws {
        var api = spec("api:1", 1, name: "api"), web = spec("web:1", 1)
        api.dependsOn = [ServiceDependency(service: "db", condition: .healthy)]
        web.dependsOn = [ServiceDependency(service: "api", condition: .healthy)]
        let services = [api, ServiceSpec(name: "db", image: "db:1"), ServiceSpec(name: "log", image: "log:1"), web]
        var ground = try ground(services)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["db:1": 1], "nothing waits for the log")
        try expectEqual(commands(ground).map(\.service), ["api.before-release"])
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["db:1": 1, "api:1": 1])
        try expectEqual(commands(ground).map(\.service), ["api.before-release", "web.before-release"])
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["api:1": 1, "db:1": 1, "log:1": 1, "web:1": 1])

        // What runs already will do, as it is.
        api.image = "api:2"
        try ground.deploy(key, [api, ServiceSpec(name: "db", image: "db:2")])
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["api:1": 1, "db:1": 1, "log:1": 1, "web:1": 1])
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["api:2": 1, "db:2": 1])
    }

    @Test func `it is said what a release waits for`() throws {
        var ground = try updating()
        func awaited() throws -> String {
            let picture = try #require(try ground.state.read { try AppPicture($0, key) })
            return Rollout.awaited(picture)?.message ?? ""
        }
        #expect(try awaited().contains("`migrate` of service `web` must run before release 2"))
        _ = try ground.settle(key, steps: 2)
        #expect(try awaited().contains("must succeed before release 2 starts"))
        try run(&ground)
        _ = try ground.settle(key)
        #expect(try awaited().isEmpty)
    }

    @Test func `with a canary the command comes first`() throws {
        var ground = try updating()
        try run(&ground)
        _ = try ground.settle(key)
        try ground.apply(
            .putApp(PutApp(spec: AppSpec(key: key, services: [spec("web:3")]), canary: try CanaryShare("1"))))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 2])
        try run(&ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 1, "web:3": 1])
        try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(.promote))))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:3": 2])
        try expectEqual(commands(ground).count, 3)
    }
}
