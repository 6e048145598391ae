// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

/// What the leader makes of jobs.
@Suite struct JobRunTests {
    /// A job that has begun, with copies that do as they are told.
    private struct Run {
        var ground: Ground
        let key: ObjectKey

        init(copies: Int = 1, retries: Int = 0, parallel: Int? = nil, deadline: Int64? = nil, volume: Bool = false)
            throws
        {
            ground = try Ground(nodes: 2)
            try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
            let service = ServiceSpec(
                name: "work", image: "work:1", imageDigest: "sha256:1", replicas: copies,
                mounts: volume ? [MountSpec(source: .volume("data"), target: "/data")] : [], restart: .no)
            let spec = JobSpec(
                service: service, parallel: parallel, retries: retries, retryPauseMilliseconds: 10_000,
                deadlineMilliseconds: deadline)
            try ground.apply(.putJob(PutJob(namespace: "default", name: "a", spec: spec)))
            key = try #require(try ground.state.read { try $0.nextJobs(limit: 1) }.first)
            try ground.apply(.startJob(JobChange(job: key)))
        }

        func next() throws -> Rollout.Step {
            let picture = try #require(try ground.state.read { try AppPicture($0, key) })
            return Rollout.next(picture, now: ground.now)
        }

        /// Carries out one step.
        /// - Returns: how many copies begin.
        @discardableResult
        mutating func step() throws -> Int {
            let step = try next()
            for change in step.changes { try ground.apply(change) }
            let count = step.create.first?.count ?? 0
            let asked: [Int] = step.create.first?.replicas ?? []
            let begun = try tasks().count
            for number in 0..<count {
                let id = begun + number + 1
                let replica: Int? = asked.isEmpty ? nil : asked[number]
                try ground.apply(
                    .assignTasks(
                        AssignTasks(tasks: [
                            NewTask(
                                id: TaskID("t\(id)"), app: key, service: "work", generation: 1, node: "n1",
                                address: IPv4Address(value: 10 << 24 | 210 << 16 | 1 << 8 | UInt32(id + 1)),
                                replica: replica)
                        ])))
            }
            return count
        }

        func tasks() throws -> [TaskRow] { try ground.state.read { try $0.tasks(app: key) } }
        func job() throws -> JobRow? { try ground.state.read { try $0.job(key) } }

        mutating func report(_ id: TaskID, _ state: TaskState, code: Int? = nil, hasBegun: Bool = true) throws {
            // A node keeps the reason with which it was told to stop one.
            let reason = try tasks().first { $0.id == id && $0.goal == .stop }?.status.reason
            let status = TaskStatus(
                state: state, ready: state == .running, pid: state == .running ? 7 : nil, exitCode: code,
                reason: reason, startedAt: hasBegun ? ground.now : nil)
            try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: id, status: status)])))
        }
    }

    @Test func `so many copies run at a time, each with its number, until all have ended well`() throws {
        var run = try Run(copies: 3, parallel: 2)
        try expectEqual(run.step(), 2)
        try expectEqual(run.step(), 0)
        try run.report("t1", .stopped, code: 0)
        try expectEqual(run.step(), 1)
        try expectEqual(run.tasks().map(\.replica), [1, 2, 3])
        for id in ["t2", "t3"] as [TaskID] { try run.report(id, .stopped, code: 0) }
        try run.step()
        #expect(try run.job()?.state == .completed && run.job()?.exitCode == 0)
        #expect(try run.next().isEmpty)
    }

    @Test(arguments: [0, 3])
    func `a job is over when its process is, while its container has yet to be removed`(code: Int) throws {
        var run = try Run()
        try run.step()
        try run.report("t1", .running)
        #expect(try run.next().isEmpty)
        try run.report("t1", .stopping, code: code)
        try run.step()
        #expect(try run.job()?.state == (code == 0 ? .completed : .failed) && run.job()?.exitCode == code)
        // It is not told to stop, and what becomes of its node changes nothing.
        #expect(try run.next().isEmpty)
        try run.ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n1", liveness: .down)])))
        #expect(try run.next().isEmpty)
        try expectEqual(run.job()?.exitCode, code)
    }

    @Test func `a copy is tried again once its container is removed, and never after it has ended well`() throws {
        var run = try Run(retries: 1)
        try run.step()
        try run.report("t1", .stopping, code: 3)
        #expect(try run.next().isEmpty && run.next().wakeAt == nil)
        try expectEqual(run.tasks().map(\.goal), [.run], "it keeps its reason")
        try run.report("t1", .failed, code: 3)
        try expectEqual(run.next().wakeAt, run.ground.now + 10_000)

        run = try Run(retries: 1)
        try run.step()
        try run.report("t1", .stopping, code: 0)
        try run.ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n1", liveness: .down)])))
        try expectEqual(run.step(), 0)
        try expectEqual(run.job()?.state, .completed)
    }

    @Test func `a copy that fails is tried again after a pause, with its number, as often as it may be`() throws {
        var run = try Run(copies: 2, retries: 1)
        try run.step()
        try run.report("t1", .failed, code: 3)
        try expectEqual(run.step(), 0, "not at once")
        try expectEqual(run.next().wakeAt, run.ground.now + 10_000)
        run.ground.now = run.ground.now + 10_000
        try expectEqual(run.step(), 1)
        try expectEqual(run.tasks().last?.replica, 1)
        try run.report("t3", .failed, code: 4)
        try run.step()
        #expect(try run.job()?.state == .failed && run.job()?.exitCode == 4)
        // What still runs is stopped.
        try run.step()
        try expectEqual(run.tasks().first { $0.id == "t2" }?.goal, .stop)
    }

    @Test func `each copy has retries and pauses of its own`() throws {
        var run = try Run(copies: 3, retries: 1)
        try run.step()
        for id in ["t1", "t2", "t3"] as [TaskID] { try run.report(id, .failed, code: 3) }
        try expectEqual(run.next().wakeAt, run.ground.now + 10_000)
        run.ground.now = run.ground.now + 10_000
        try expectEqual(run.step(), 3)
        try expectEqual(run.job()?.state, .running)
        try run.report("t5", .failed, code: 4)
        try run.step()
        let job: JobRow = try #require(try run.job())
        expectEqual(job.state, .failed)
        expectEqual(job.exitCode, 4)
        expectEqual(job.reason?.message, "exited with code 4; copy 2 was attempted 2 times")
    }

    @Test func `a copy that is lost with its node has failed, but one with a volume is waited for`() throws {
        for hasVolume in [false, true] {
            var run = try Run(volume: hasVolume)
            try run.step()
            try run.report("t1", .running)
            try run.ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n1", liveness: .down)])))
            try run.step()
            try expectEqual(run.job()?.state, (hasVolume ? .running : .failed))
            if !hasVolume { try expectEqual(run.job()?.reason?.code, .nodeLost) }
        }
    }

    @Test func `a copy that may be tried again moves from a node that is drained, once it has ended there`() throws {
        var run = try Run(retries: 1)
        try run.step()
        try run.report("t1", .running)
        try run.ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        try expectEqual(run.step(), 0)
        try expectEqual(run.tasks().first?.goal, .stop)
        try expectEqual(run.step(), 0, "it still works")
        try run.report("t1", .stopped, code: 143)
        try expectEqual(run.step(), 1)
        try expectEqual(run.job()?.state, .running, "it has not failed")
    }

    @Test func `no copy begins with the number of one that still leaves a drained node`() throws {
        var run = try Run(copies: 2, retries: 1)
        try run.step()
        for id in ["t1", "t2"] as [TaskID] { try run.report(id, .running) }
        try run.ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        try expectEqual(run.step(), 0)
        try run.ground.apply(.setNode(SetNode(node: "n1", availability: .active)))
        try run.report("t2", .stopped, code: 143)
        try expectEqual(run.step(), 1)
        try expectEqual(run.tasks().map(\.replica), [1, 2, 2])
        try expectEqual(run.step(), 0)
        try run.report("t1", .stopped, code: 143)
        try expectEqual(run.step(), 1)
        try expectEqual(run.tasks().map(\.replica), [1, 2, 2, 1])
    }

    @Test func `a copy that runs once goes on to its end on a node that is drained`() throws {
        var run = try Run()
        try run.step()
        try run.report("t1", .running)
        try run.ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        #expect(try run.next().isEmpty)
        try run.report("t1", .stopped, code: 0)
        try run.step()
        try expectEqual(run.job()?.state, .completed)
        // One that has not begun loses nothing.
        run = try Run()
        try run.step()
        try run.ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        try run.step()
        try expectEqual(run.tasks().first?.goal, .stop)
    }

    @Test func `a copy that runs once and began as its node was drained is not begun again`() throws {
        func drained() throws -> Run {
            var run = try Run()
            try run.step()
            try run.ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
            try expectEqual(run.step(), 0)
            try expectEqual(run.tasks().first?.goal, .stop)
            return run
        }
        for hasBegun in [true, false] {
            var run = try drained()
            // Its node had begun it before it heard that it was to stop.
            if hasBegun { try run.report("t1", .running) }
            try expectEqual(run.step(), 0)
            try expectEqual(run.job()?.state, .running)
            try run.report("t1", .stopped, code: hasBegun ? 143 : nil, hasBegun: hasBegun)
            try expectEqual(run.step(), (hasBegun ? 0 : 1))
            try expectEqual(run.job()?.state, (hasBegun ? .failed : .running))
            if hasBegun { try expectEqual(run.job()?.reason?.code, .nodeDrained) }
        }
        // Nobody will say whether it had.
        var run = try drained()
        try run.ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n1", liveness: .down)])))
        try expectEqual(run.step(), 0)
        try expectEqual(run.job()?.state, .failed)
    }

    @Test func `a job that takes too long has failed, and so has one whose container never comes`() throws {
        var run = try Run(deadline: 60_000)
        try run.step()
        run.ground.now = run.ground.now + 60_001
        try run.step()
        try expectEqual(run.job()?.reason?.code, .deadlineExceeded)
        run = try Run()
        try run.step()
        run.ground.now = run.ground.now + JobRun.startMillisecondsMax
        try run.step()
        try expectEqual(run.job()?.state, .failed)
    }

    @Test func `a copy whose image is on its way has not failed, however long that takes`() throws {
        var run = try Run()
        try run.step()
        try run.report("t1", .preparing, hasBegun: false)
        run.ground.now = run.ground.now + 10 * JobRun.startMillisecondsMax
        let now = run.ground.now, key = run.key
        #expect(try run.next().isEmpty)
        // Its node says that it gets none.
        var picture = try #require(try run.ground.state.read { try AppPicture($0, key) })
        picture.startFaults = ["t1": now]
        let end = now + JobRun.startMillisecondsMax
        #expect(Rollout.next(picture, now: now).isEmpty)
        expectEqual(Rollout.next(picture, now: now).wakeAt, end)
        let isOver = Rollout.next(picture, now: end).changes.contains { if case .endJob = $0 { true } else { false } }
        #expect(isOver)
    }

    @Test func `what kept a task from starting is forgotten once a try goes on for long`() throws {
        let row = try TaskRow.sample(restart: .no), now = Timestamp(milliseconds: 1_700_000_000_000)
        var reconciler = NodeReconciler()
        _ = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        let inventory = Inventory(token: 0, containers: [], attached: [], logged: [])
        _ = reconciler.observe(.inventory(inventory), now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(.startFailed(row.id, attempt: 0, Reason(.registryUnreachable, "silence")), now: now)
        var codes: [Reason.Code?] = []
        // It is tried again after ten seconds at most.
        for milliseconds in [10_000, 300_000, 310_000] as [Int64] {
            let output = reconciler.next(now: now + milliseconds)
            codes.append(output.reports.first?.status.reason?.code)
            expectEqual(output.reports.first?.status.state, .preparing)
        }
        expectEqual(codes, [.registryUnreachable, .registryUnreachable, nil])
    }

    @Test func `a node says when a container ended, not when it saw that`() throws {
        let row = try TaskRow.sample(restart: .no), now = Timestamp(milliseconds: 1_700_000_000_000)
        var reconciler = NodeReconciler()
        _ = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(.inventory(Inventory(token: 0, containers: [], attached: [], logged: [])), now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(.started(row.id, attempt: 0, StartedContainer(pid: 7, startedAt: now)), now: now)
        let exit = ExitStatus(code: 0, outOfMemory: false, at: now + 6_000)
        _ = reconciler.observe(.exited(ContainerID(task: row.id, attempt: 0), exit), now: now + 50_000)
        let output = reconciler.next(now: now + 50_000)
        expectEqual(output.reports.first?.exitedAt, exit.at)
    }

    // MARK: - The queue

    private func schedule(_ ground: inout Ground, at next: Timestamp, window: Int64? = nil) throws {
        let service = ServiceSpec(name: "work", image: "work:1", restart: .no)
        try ground.apply(
            .putCron(
                PutCron(
                    cron: ObjectKey(name: "tick"), schedule: "*/10 * * * *", zone: "UTC", zoneRule: "UTC0",
                    overlap: .skip, windowMilliseconds: window, spec: JobSpec(service: service), nextAt: next)))
    }

    private func queue(_ ground: Ground) throws -> JobQueue.Step {
        try ground.state.read { try JobQueue.next($0, nodes: try $0.nodes(), now: ground.now) }
    }

    @Test func `a namespace starts two jobs while the long jobs of another use every slot`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let spec = JobSpec(service: ServiceSpec(name: "work", image: "work:1", restart: .no))
        for namespace in Array(repeating: "team", count: 20) + Array(repeating: "shop", count: 5) {
            try ground.apply(.putJob(PutJob(namespace: namespace, name: "a", spec: spec)))
        }
        for _ in 0..<6 { for change in try queue(ground).changes { try ground.apply(change) } }
        let running: [String] = try ground.state.read { try $0.runningJobs() }.keys.map(\.namespace)
        expectEqual(running.count { $0 == "team" }, 8)
        expectEqual(running.count { $0 == "shop" }, 2)
    }

    @Test func `a schedule is waited for, and of many times that passed only the last is made up for`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let due = Timestamp(milliseconds: 1_200_000)
        try schedule(&ground, at: due)
        #expect(try queue(ground).changes.isEmpty && queue(ground).wakeAt == due)
        // A year later.
        ground.now = due + 31_536_000_000 + 5_000
        guard case .fireCron(let fire)? = try queue(ground).changes.first else {
            Issue.record("nothing fires")
            return
        }
        expectEqual(fire.due, due)
        expectEqual(fire.at, due + 31_536_000_000)
        expectEqual(fire.next, fire.at + 600_000)
        #expect(!fire.isLate)
        try schedule(&ground, at: due, window: 4_000)
        guard case .fireCron(let late)? = try queue(ground).changes.first else {
            Issue.record("nothing fires")
            return
        }
        #expect(late.isLate)
    }

    @Test func `jobs of a namespace without room wait in their order, and others start`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        func put(_ namespace: String, copies: Int) -> Change {
            let service = ServiceSpec(name: "work", image: "work:1", replicas: copies, restart: .no)
            return .putJob(PutJob(namespace: namespace, name: "a", spec: JobSpec(service: service)))
        }
        try ground.apply(.putQuota(PutQuota(namespace: "team", limits: NamespaceQuota(tasks: 3))))
        for copies in [2, 2, 1] { try ground.apply(put("team", copies: copies)) }
        for _ in 0..<JobQueue.runningPerNode { try ground.apply(put("other", copies: 5)) }
        let step = try queue(ground)
        let jobs = step.changes.compactMap { if case .startJob(let change) = $0 { change.job } else { nil } }
        #expect(jobs.count == JobQueue.runningPerNode && jobs.count { $0.namespace == "team" } == 1, "\(jobs)")
        expectEqual(step.wakeAt, ground.now + JobQueue.quotaMilliseconds)
        for change in step.changes { try ground.apply(change) }
    }

    @Test func `a job that a smaller quota never has room for keeps no others waiting`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for copies in [3, 1] {
            let service = ServiceSpec(name: "work", image: "work:1", replicas: copies, restart: .no)
            try ground.apply(
                .putJob(PutJob(namespace: "team", name: "a-\(copies)", spec: JobSpec(service: service))))
        }
        try ground.apply(.putQuota(PutQuota(namespace: "team", limits: NamespaceQuota(tasks: 2))))
        let jobs = try queue(ground).changes.compactMap { change -> String? in
            if case .startJob(let start) = change { start.job.name } else { nil }
        }
        #expect(jobs.count == 1 && jobs[0].hasPrefix("a-1"), "\(jobs)")
    }

    @Test func `no more jobs begin than nodes are there for`() throws {
        var ground = try Ground(nodes: 2)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let spec = JobSpec(service: ServiceSpec(name: "work", image: "work:1", restart: .no))
        for _ in 0..<20 { try ground.apply(.putJob(PutJob(namespace: "default", name: "a", spec: spec))) }
        try expectEqual(queue(ground).changes.count, 2 * JobQueue.runningPerNode)
        for change in try queue(ground).changes { try ground.apply(change) }
        #expect(try queue(ground).changes.isEmpty)
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n2", liveness: .down)])))
        expectEqual(JobQueue.slots(try ground.state.read { try $0.nodes() }), JobQueue.runningPerNode)
    }
}
