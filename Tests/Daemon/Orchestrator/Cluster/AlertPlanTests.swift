// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

/// What people are told of.
@Suite struct AlertPlanTests {
    private static let key = ObjectKey(name: "web")

    private func found(_ ground: Ground) throws -> [String] {
        try ground.state.read { try AlertPlan.found($0, now: ground.now) }.map(\.id)
    }

    private func report(_ ground: inout Ground, _ incident: TaskIncident? = nil, ready: Bool) throws {
        let reports = try ground.state.read { try $0.tasks(app: Self.key) }.map { task in
            TaskReport(
                task: task.id, status: TaskStatus(state: .running, ready: ready, pid: 7, startedAt: ground.now),
                incident: incident)
        }
        try ground.apply(.recordTasks(RecordTasks(reports: reports)))
    }

    @Test func `the alert of a grant follows its cause`() throws {
        var (plan, ground) = (AlertPlan(), try Ground(nodes: 1))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for (minute, message) in ["continues", "is paused"].enumerated() {
            let alert = Alert(
                rule: "grant_ended", kind: "grant", namespace: "a", name: "backup/data", message: message,
                hint: "take it")
            let known = try ground.state.read { try $0.alerts() }
            let change = plan.next([alert], known: known, nodes: [], now: ground.now + Int64(minute) * 60_000)
            expectEqual(change?.present.map(\.message), [message])
            try ground.apply(.changeAlerts(try #require(change)))
        }
    }

    @Test func `apps that are short, crash or run out of memory are found, and those that people stopped are not`()
        throws
    {
        var ground = try Ground(nodes: 2)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(Self.key, [ServiceSpec(name: "web", image: "web:1", replicas: 2)])
        _ = try ground.settle(Self.key)
        #expect(try found(ground).isEmpty)
        try report(&ground, ready: false)
        try expectEqual(found(ground), ["app_short/default/web"])
        for second in 1...2 {
            let at = ground.now + Int64(second) * 1000
            try report(&ground, TaskIncident(at: at, exitCode: 1, reason: Reason(.exited, "exit code 1")), ready: true)
        }
        try expectEqual(found(ground), ["crash_loop/default/web"])
        let killed = TaskIncident(at: ground.now, exitCode: 137, reason: Reason(.outOfMemory, "killed"))
        try report(&ground, killed, ready: true)
        try expectEqual(found(ground), ["out_of_memory/default/web"])
        ground.now = ground.now + 600_000 + 3_000
        #expect(try found(ground).isEmpty)
        try ground.apply(.stopApp(AppChange(app: Self.key)))
        #expect(try found(ground).isEmpty)
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n2", liveness: .down)])))
        try expectEqual(found(ground), ["node_down/node-2"])
    }

    @Test func `the hint of an app's alert names its namespace once`() throws {
        var ground = try Ground(nodes: 1)
        let key = ObjectKey(namespace: "staging", name: "web")
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:1")])
        _ = try ground.settle(key)
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n1", liveness: .down)])))
        let alerts: [Alert] = try ground.state.read { try AlertPlan.found($0, now: ground.now) }
        expectEqual(alerts.first { $0.kind == "app" }?.hint, "hivemind why app web --namespace staging")
    }

    @Test func `the memory of troubled apps follows both writes and time`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(Self.key, [ServiceSpec(name: "web", image: "web:1", replicas: 1)])
        _ = try ground.settle(Self.key)
        var troubled = AlertPlan.TroubledApps()
        func rules(after milliseconds: Int64) throws -> [String] {
            try ground.state.read { try AlertPlan.found($0, &troubled, now: ground.now + milliseconds) }.map(\.rule)
        }
        #expect(try rules(after: 0).isEmpty)
        let killed = TaskIncident(at: ground.now, exitCode: 137, reason: Reason(.outOfMemory, "killed"))
        try report(&ground, killed, ready: true)
        try expectEqual(rules(after: 300_000), ["out_of_memory"])
        let index = try ground.state.read { try $0.meta().appliedIndex }
        #expect(troubled.isComplete(at: index, now: ground.now + 700_000))
        try expectEqual(rules(after: 305_000), ["out_of_memory"])
        #expect(try rules(after: 700_000).isEmpty)
    }

    @Test func `a schedule that leaves its times out because a job does not end is found`() throws {
        for (minutes, omissions) in [(1, 3), (1_440, 1)] as [(Int64, Int)] {
            var ground = try Ground(nodes: 1)
            try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
            let key = ObjectKey(name: "nightly"), pause = minutes * 60_000
            let spec = JobSpec(service: ServiceSpec(name: "nightly", image: "work:1", restart: .no))
            var due = ground.now + pause
            try ground.apply(
                .putCron(
                    PutCron(
                        cron: key, schedule: "0 3 * * *", zone: "UTC", zoneRule: "UTC0", overlap: .skip,
                        windowMilliseconds: nil, spec: spec, nextAt: due)))
            func fire() throws {
                ground.now = due
                try ground.apply(.fireCron(FireCron(cron: key, due: due, at: due, next: due + pause, isLate: false)))
                due = due + pause
            }
            try fire()
            let job = try #require(try ground.state.read { try $0.nextJobs(limit: 1) }.first)
            try ground.apply(.startJob(JobChange(job: job)))
            for _ in 0..<omissions {
                #expect(try found(ground).isEmpty)
                try fire()
            }
            try expectEqual(found(ground), ["schedule_held/default/nightly"])
            try ground.apply(.setCron(SetCron(cron: key, paused: true, nextAt: nil)))
            #expect(try found(ground).isEmpty, "a schedule that is paused leaves nothing out")
            try ground.apply(.setCron(SetCron(cron: key, paused: false, nextAt: due)))
            try expectEqual(found(ground), ["schedule_held/default/nightly"])
            for row in try ground.state.read({ try $0.jobs(state: .cancelled) }) {
                try ground.apply(.removeJob(JobChange(job: row.key)))
            }
            try expectEqual(
                found(ground).isEmpty, (omissions > 1), "after a day nobody need remember what was left out")
            try ground.apply(.endJob(EndJob(job: job, state: .completed, exitCode: 0)))
            #expect(try found(ground).isEmpty)
        }
    }

    @Test func `what passes by itself is not told, and what comes and goes is one alert`() throws {
        var plan = AlertPlan(), ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let short = Alert(rule: "app_short", kind: "app", namespace: "default", name: "web", message: "1 of 2")
        let down = Alert(rule: "node_down", kind: "node", name: "node-1", message: "silent")
        func look(_ found: [Alert], after milliseconds: Int64) throws -> ChangeAlerts? {
            ground.now = ground.now + milliseconds
            let (known, nodes) = try ground.state.read { (try $0.alerts(), try $0.nodes()) }
            let change = plan.next(found, known: known, nodes: nodes, now: ground.now)
            if let change { try ground.apply(.changeAlerts(change)) }
            return change
        }
        try expectEqual(look([short, down], after: 0)?.present, [down])
        try expectEqual(look([short], after: 10_000), nil)
        try expectEqual(look([], after: 5_000), nil)
        // Its time begins anew.
        try expectEqual(look([short, down], after: 5_000), nil)
        let change = try look([short], after: 30_000)
        expectEqual(change?.present, [short])
        expectEqual(change?.over, [down.id])
        // Of a node that is gone nobody else will say that it is over.
        let disk = Alert(rule: "disk_filling", kind: "node", name: "node-9", message: "full")
        try ground.apply(.changeAlerts(ChangeAlerts(present: [disk])))
        try expectEqual(look([short], after: 5_000)?.over, [disk.id])
    }

    @Test func `a run that finds no node is found within minutes, and the newest run says whether it failed`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        var service = ServiceSpec(name: "nightly", image: "work:1", restart: .no)
        service.placement = Placement(constraints: ["node.labels.disk == ssd"])
        let spec = JobSpec(service: service)
        try ground.apply(
            .putCron(
                PutCron(
                    cron: ObjectKey(name: "nightly"), schedule: "0 3 * * *", zone: "UTC", zoneRule: "UTC0",
                    overlap: .skip, windowMilliseconds: nil, spec: spec, nextAt: nil)))
        func trigger() throws -> ObjectKey {
            try ground.apply(.putJob(PutJob(namespace: "default", name: "nightly", spec: spec, cron: "nightly")))
            let job = try #require(try ground.state.read { try $0.nextJobs(limit: 1) }.first)
            try ground.apply(.startJob(JobChange(job: job)))
            return job
        }
        let first = try trigger()
        #expect(try found(ground).isEmpty)
        ground.now = ground.now + AlertPlan.unplacedMilliseconds
        try expectEqual(found(ground), ["schedule_held/default/nightly"])
        try ground.apply(.endJob(EndJob(job: first, state: .failed, exitCode: 1)))
        try expectEqual(found(ground), ["schedule_failed/default/nightly"])
        let second = try trigger()
        try ground.apply(.endJob(EndJob(job: second, state: .completed, exitCode: 0)))
        #expect(try found(ground).isEmpty)
    }
}

extension AlertPlan {
    /// Examines all apps, as a new leader does.
    static func found(_ state: StateView, now: Timestamp) throws -> [Alert] {
        var troubled = TroubledApps()
        return try found(state, &troubled, now: now)
    }
}
