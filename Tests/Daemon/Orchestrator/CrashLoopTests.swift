// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

@Suite struct CrashLoopTests {
    /// An app of `api` and of `proxy`, which depends on it.
    private struct Shop {
        let key = ObjectKey(name: "shop")
        var ground: Ground
        private var restarts: [TaskID: Int] = [:]

        init() throws {
            ground = try Ground(nodes: 1)
            try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
            try deploy(api: 1, proxy: 1)
            try assign("a1", "api", 1)
            try assign("p1", "proxy", 1)
            for task in ["a1", "p1"] as [TaskID] { try start(task) }
            pass(11_000)
            try succeed()
        }

        var picture: AppPicture {
            get throws { try #require(try ground.state.read { try AppPicture($0, key) }) }
        }

        mutating func pass(_ milliseconds: Int64) { ground.now = ground.now + milliseconds }

        mutating func succeed() throws {
            let id = try #require(try picture.rollout?.id)
            try ground.apply(.endRollout(EndRollout(id: id, outcome: .succeeded)))
        }

        mutating func deploy(api: Int, proxy: Int) throws {
            pass(1_000)
            let needs = [ServiceDependency(service: "api", condition: .started)]
            try ground.deploy(
                key,
                [
                    ServiceSpec(name: "api", image: "api:\(api)"),
                    ServiceSpec(name: "proxy", image: "proxy:\(proxy)", dependsOn: needs),
                ])
        }

        mutating func assign(_ id: TaskID, _ service: String, _ generation: Int) throws {
            restarts[id] = 0
            let task = NewTask(
                id: id, app: key, service: service, generation: generation, node: "n1",
                address: IPv4Address(value: UInt32(9 + restarts.count)))
            try ground.apply(.assignTasks(AssignTasks(tasks: [task])))
        }

        mutating func start(_ id: TaskID) throws {
            let status = TaskStatus(
                state: .running, ready: true, pid: 7, restarts: restarts[id] ?? 0, startedAt: ground.now)
            try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: id, status: status)])))
        }

        /// Its process starts and exits after `run` milliseconds, so many times.
        mutating func crash(_ id: TaskID, times: Int, run: Int64 = 500, code: Int = 1) throws {
            for _ in 0..<times {
                let started = ground.now
                pass(run)
                restarts[id, default: 0] += 1
                let reason = Reason(.exited, "exited with code \(code)")
                let isRoutine: Bool = code == 0 && run >= Backoff.forgivenAfterMilliseconds
                let status = TaskStatus(
                    state: .running, restarts: restarts[id] ?? 0, exitCode: code, reason: isRoutine ? nil : reason,
                    startedAt: started)
                let incident = code == 0 ? nil : TaskIncident(at: ground.now, exitCode: code, reason: reason)
                try ground.apply(
                    .recordTasks(RecordTasks(reports: [TaskReport(task: id, status: status, incident: incident)])))
            }
        }

        func loop(_ id: TaskID) throws -> CrashLoop? {
            let picture = try picture
            return CrashLoop(try #require(picture.tasks.first { $0.id == id }), in: picture, now: ground.now)
        }

        /// Why the release fails now, and by which task.
        func failure() throws -> (reason: Reason, task: TaskID?)? {
            for change in Rollout.next(try picture, now: ground.now).changes {
                if case .endRollout(let end) = change, case .failed(let reason, let task) = end.outcome {
                    return (reason, task)
                }
            }
            return nil
        }
    }

    @Test(arguments: [(Int64(500), 1, Int64(10_000)), (30_000, 1, 60_000), (500, 0, 10_000)])
    func `a task is in a crash loop also while its process is up, until it stays up`(
        run: Int64, code: Int, recovery: Int64
    ) throws {
        var shop = try Shop()
        try shop.crash("p1", times: 2, run: run, code: code)
        try expectEqual(shop.loop("p1"), nil)
        try shop.crash("p1", times: 2, run: run, code: code)
        #expect(try shop.loop("p1") != nil)
        try shop.start("p1")
        shop.pass(recovery - 2_000)
        try expectEqual(
            shop.loop("p1")?.reason.message.contains("service `proxy` is in a crash loop (4 restarts)"), true)
        shop.pass(4_000)
        try expectEqual(shop.loop("p1"), nil)
    }

    @Test func `a worker that ends after its work is no loop, and does not fail a release`() throws {
        var shop = try Shop()
        try shop.crash("a1", times: 5, run: 20_000, code: 0)
        try expectEqual(shop.loop("a1"), nil)
        try shop.start("a1")
        try expectEqual(shop.loop("a1"), nil)
        try shop.deploy(api: 1, proxy: 2)
        try shop.assign("p2", "proxy", 2)
        try shop.crash("p2", times: 5, run: 12_000, code: 0)
        #expect(try shop.failure() == nil)
        try shop.crash("p2", times: 1, run: 500, code: 0)
        try expectEqual(shop.failure()?.reason.code, .crashLoop)
    }

    @Test func `rare crashes are no loop, nor are those before a release succeeded`() throws {
        var shop = try Shop()
        try shop.crash("a1", times: 5, run: 3_600_000)
        try expectEqual(shop.loop("a1"), nil)
        try shop.deploy(api: 1, proxy: 2)
        try shop.assign("p2", "proxy", 2)
        try shop.crash("p2", times: 3, run: 20_000)
        try shop.start("p2")
        shop.pass(10_000)
        try shop.succeed()
        try expectEqual(shop.loop("p2"), nil)
    }

    @Test func `a crash loop fails a release without waiting for the rolling update of its dependency`() throws {
        var shop = try Shop()
        try shop.deploy(api: 2, proxy: 2)
        try shop.assign("a2", "api", 2)
        try shop.assign("p2", "proxy", 2)
        try shop.crash("p2", times: 4)
        #expect(try shop.failure() == nil, "it may need the new api")
        try shop.start("a2")
        shop.pass(100)
        try shop.crash("p2", times: 1)
        let failure = try #require(try shop.failure())
        expectEqual(failure.task, "p2")
        #expect(failure.reason.message.contains("service `proxy`"))
    }

    /// A task that does not restart fails the release at its deadline.
    @Test(arguments: [0, 4])
    func `a failed rollout takes the cause and subject of its task`(restarts: Int) throws {
        let cases: [(own: Problem.Cause, taken: Problem.Cause?)] = [
            (.livenessFailed, .livenessFailed), (.notYetHealthy, .checkFailed), (.secretUnusable, .secretUnusable),
            (.volumeLost, .volumeUnavailable), (.initContainer, nil),
        ]
        let key = ObjectKey(name: "web")
        for (own, taken) in cases {
            var ground = try Ground(nodes: 1)
            try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
            try ground.deploy(key, [ServiceSpec(name: "web", image: "web")])
            let task = NewTask(
                id: "t1", app: key, service: "web", generation: 1, node: "n1", address: IPv4Address(value: 9))
            try ground.apply(.assignTasks(AssignTasks(tasks: [task])))
            let reason = Reason(.waiting, "unwell", cause: own, subject: "key")
            let status = TaskStatus(state: .running, restarts: restarts, reason: reason, startedAt: ground.now)
            try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t1", status: status)])))
            if restarts == 0 { ground.now = ground.now + 86_400_000 }
            let before = try #require(try ground.state.read { try AppPicture($0, key) })
            for change in Rollout.next(before, now: ground.now).changes { try ground.apply(change) }

            let after = try #require(try ground.state.read { try AppPicture($0, key) })
            let failure: Reason = try #require(after.rollout?.reason)
            let code: Reason.Code = restarts == 0 ? .deadlineExceeded : .crashLoop
            let subject: String? = taken == nil ? nil : "key"
            expectEqual(failure.code, code)
            expectEqual(failure.cause, taken)
            expectEqual(failure.subject, subject)
        }
    }

    @Test func `a task of a superseded release fails the next release too`() throws {
        var shop = try Shop()
        try shop.deploy(api: 1, proxy: 2)
        try shop.assign("p2", "proxy", 2)
        try shop.deploy(api: 2, proxy: 2)
        try shop.crash("p2", times: 4)
        #expect(try shop.failure() == nil, "the new api may be the fix")
        try shop.assign("a2", "api", 2)
        try shop.start("a2")
        shop.pass(11_000)
        #expect(try shop.failure() == nil, "it has not run since")
        try shop.crash("p2", times: 1)
        let failure = try #require(try shop.failure())
        expectEqual(failure.task, "p2")
        expectEqual(failure.reason.code, .crashLoop)
        #expect(failure.reason.message.contains("service `proxy`"))
    }
}
