// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Jobs and schedules as the state keeps them.
@Suite struct JobTests {
    typealias F = StateFixture

    private func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        return fixture
    }

    private static func spec(after: [String]? = nil, ports: [PortSpec] = []) -> JobSpec {
        var service = F.service("work", ports: ports)
        service.restart = .no
        return JobSpec(service: service, after: after)
    }

    /// - Returns: its id.
    @discardableResult
    private func run(_ name: String, _ fixture: F, _ spec: JobSpec = spec()) throws -> ObjectKey {
        let applied = try fixture.apply(.putJob(PutJob(namespace: "default", name: name, spec: spec)))
        expectEqual(applied.outcome, .done(.created))
        return ObjectKey(name: "\(name)-\(applied.version)")
    }

    private func job(_ key: ObjectKey, _ fixture: F) throws -> JobRow? { try fixture.state.read { try $0.job(key) } }

    private func end(_ key: ObjectKey, _ state: JobState, _ fixture: F) throws {
        try fixture.apply(.endJob(EndJob(job: key, state: state, exitCode: state == .completed ? 0 : 1)))
    }

    @Test func `a cancelled job ends each of its followers once`() async throws {
        let fixture = try fixture()
        var keys: [ObjectKey] = []
        // In this order of names, every path to a job was followed.
        for name in ["f", "e", "d", "c", "b", "a"] {
            keys.append(try run(name, fixture, Self.spec(after: keys.isEmpty ? nil : keys.map(\.name))))
        }
        try end(keys[0], .cancelled, fixture)
        for key in keys { try expectEqual(job(key, fixture)?.state, .cancelled) }
        let ends = try await fixture.state.query("SELECT 1 FROM timeline WHERE what = 'cancelled'").rows.count
        expectEqual(ends, keys.count)
    }

    @Test func `a tenant's cron job with a large spec keeps few runs`() throws {
        let fixture = try fixture()
        try fixture.apply(.putQuota(PutQuota(namespace: "default", limits: NamespaceQuota(apps: 10))))
        var spec = Self.spec()
        spec.service.environment["LARGE"] = String(repeating: "a", count: 100_000)
        try fixture.apply(
            .putCron(
                PutCron(
                    cron: ObjectKey(name: "large"), schedule: "0 3 * * *", zone: "UTC", zoneRule: "UTC0",
                    overlap: .skip, windowMilliseconds: nil, spec: spec, nextAt: Timestamp(milliseconds: 60_000))))
        for _ in 0..<6 { try end(run("large", fixture, spec), .cancelled, fixture) }
        try expectEqual(fixture.state.read { try $0.jobs().count }, 3)
    }

    @Test func `a request that is repeated makes one job, and its turn comes once`() throws {
        let fixture = try fixture()
        let put = Change.putJob(PutJob(namespace: "default", name: "a", spec: Self.spec()))
        let first = try fixture.apply(put, request: "r"), second = try fixture.apply(put, request: "r")
        expectEqual(first.version, second.version)
        expectEqual(first.outcome, second.outcome)
        let key = ObjectKey(name: "a-\(first.version)")
        try expectEqual(fixture.state.read { try $0.jobs().map(\.key) }, [key])
        let made = try fixture.state.read { try $0.job(madeBy: "r") }
        expectEqual(made?.job.key, key)
        expectEqual(made?.index, first.version)
        try expectEqual(fixture.state.read { try $0.job(madeBy: "other")?.job }, nil)
        try expectEqual(fixture.apply(.startJob(JobChange(job: key))).outcome, .done(.changed))
        try expectEqual(fixture.apply(.startJob(JobChange(job: key))).outcome, .done(.unchanged))
        try expectEqual(fixture.services(key.name).map(\.name), ["work"])
        try expectEqual(fixture.rollout(key.name), nil)
        try end(key, .completed, fixture)
        try expectEqual(fixture.apply(.endJob(EndJob(job: key, state: .failed))).outcome, .done(.unchanged))
        try expectEqual(job(key, fixture)?.state, .completed)
    }

    @Test func `a job is not an app that people change, and goes with its output`() throws {
        let fixture = try fixture()
        let key = try run("a", fixture)
        try fixture.apply(.startJob(JobChange(job: key)))
        for change in [
            F.put(key.name, [F.service("work")]), .restartApp(AppChange(app: key)), .stopApp(AppChange(app: key)),
            .scaleService(ScaleService(app: key, service: "work", replicas: 2)), .removeJob(JobChange(job: key)),
        ] {
            try expectEqual(fixture.refusal(change)?.code, .conflict, "\(change)")
        }
        try end(key, .cancelled, fixture)
        try expectEqual(fixture.apply(.removeJob(JobChange(job: key))).outcome, .done(.changed))
        try fixture.apply(.removeApp(AppChange(app: key)))
        try expectEqual(job(key, fixture), nil)
    }

    @Test func `jobs start by priority and age, and follow those that must have completed`() throws {
        let fixture = try fixture()
        let first = try run("a", fixture), last = try run("b", fixture)
        var urgent = Self.spec()
        urgent.priority = 5
        let early = try run("c", fixture, urgent)
        let next = try run("d", fixture, Self.spec(after: [first.name, last.name]))
        let afterNext = try run("e", fixture, Self.spec(after: [next.name]))
        func turns() throws -> [ObjectKey] { try fixture.state.read { try $0.nextJobs(limit: 10) } }
        try expectEqual(turns(), [early, first, last])
        try expectEqual(fixture.state.read { try $0.jobsAhead(of: last) }, 2)
        try expectEqual(fixture.state.read { try $0.jobs(before: last, limit: 9).map(\.job) }, [early, first])
        try expectEqual(fixture.state.read { try $0.jobsFollowed(by: next) }, [first, last])
        try expectEqual(fixture.state.read { try $0.jobs(namespace: "default", name: "b") }.map(\.key), [last])
        for key in [first, last, early] { try fixture.apply(.startJob(JobChange(job: key))) }
        try end(first, .completed, fixture)
        #expect(try turns().isEmpty)
        try end(last, .failed, fixture)
        // Neither would ever start.
        try expectEqual(job(next, fixture)?.state, .cancelled)
        try expectEqual(job(afterNext, fixture)?.state, .cancelled)
        try expectEqual(
            fixture.refusal(.putJob(PutJob(namespace: "default", name: "f", spec: Self.spec(after: [last.name]))))?
                .code, .conflict)
    }

    @Test func `a row of jobs as long as the queue ends with its first one`() throws {
        let fixture = try fixture()
        let first = try run("a", fixture)
        var last = first
        for _ in 0..<3_000 { last = try run("a", fixture, Self.spec(after: [last.name])) }
        try end(first, .failed, fixture)
        #expect(try fixture.state.read { try $0.nextJobs(limit: 10) }.isEmpty)
        func count() throws -> Int { try fixture.state.read { try $0.jobs(namespace: "default", name: "a") }.count }
        try expectEqual(count(), 1_000, "who began them asks how they ended")
        let long = try run("a", fixture)
        for _ in 0..<30 { try end(try run("a", fixture), .completed, fixture) }
        try fixture.apply(.endJob(EndJob(job: long, state: .completed)), after: 3_600_000)
        try expectEqual(count(), 20, "later so many are kept of one name")
        try expectEqual(job(long, fixture)?.state, .completed, "the last to end is known, however old")
    }

    @Test func `the finished jobs of a busy namespace do not displace those of another`() throws {
        let fixture = try fixture()
        let quiet = try run("quiet", fixture)
        try end(quiet, .completed, fixture)
        let first: Int = fixture.log.count + 1
        let names: [String] = (0..<2_010).map { "n\($0 % 3)" }
        try fixture.apply(names.map { .putJob(PutJob(namespace: "busy", name: $0, spec: Self.spec())) })
        try fixture.apply(
            names.enumerated().map { offset, name in
                .endJob(EndJob(job: ObjectKey(namespace: "busy", name: "\(name)-\(first + offset)"), state: .completed))
            })
        let kept: [Int] = try Set(names).map { name in
            try fixture.state.read { try $0.jobs(namespace: "busy", name: name) }.count
        }
        expectEqual(kept.reduce(0, +), 2_000)
        try expectEqual(job(quiet, fixture)?.state, .completed)
    }

    @Test func `a full queue says so, and a time of a schedule that meets it is left out and told`() throws {
        let fixture = try fixture()
        let key = try put(.skip, fixture),
            more = Change.putJob(PutJob(namespace: "default", name: "a", spec: Self.spec()))
        try fixture.apply(Array(repeating: more, count: 10_000))
        let refused = try fixture.apply(more, request: "r")
        guard case .refused(let problem) = refused.outcome else {
            Issue.record("the queue has no end")
            return
        }
        expectEqual(problem.code, .busy)
        let left = try #require(try fire(key, 1, fixture))
        expectEqual(left.state, .cancelled)
        expectEqual(left.reason?.message.contains("(10000 jobs)"), true)
        try expectEqual(fixture.state.read { try $0.jobs(state: .cancelled, limit: 5) }.map(\.key), [left.key])
        let first = try #require(try fixture.state.read { try $0.nextJobs(limit: 1) }.first)
        try end(first, .cancelled, fixture)
        try expectEqual(fixture.apply(more, request: "r").outcome, .done(.created), "later is not for ever")
        let other = Change.putJob(PutJob(namespace: "other", name: "a", spec: Self.spec()))
        try expectEqual(fixture.refusal(other), nil, "the reserve is for other namespaces")
    }

    @Test func `a job that cannot begin has failed, and leaves nothing behind`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web", ports: [F.port(8080)])]))
        let key = try run("a", fixture, Self.spec(ports: [F.port(8080)]))
        try fixture.apply(.startJob(JobChange(job: key)))
        let row = try #require(try job(key, fixture))
        expectEqual(row.state, .failed)
        expectEqual(row.reason?.message.contains("8080"), true)
        try expectEqual(fixture.state.read { try $0.app(key) }, nil)
    }

    // MARK: - Schedules

    private func put(_ overlap: JobOverlap, _ fixture: F) throws -> ObjectKey {
        let key = ObjectKey(name: "tick")
        try fixture.apply(
            .putCron(
                PutCron(
                    cron: key, schedule: "* * * * *", zone: "UTC", zoneRule: "UTC0", overlap: overlap,
                    windowMilliseconds: nil, spec: Self.spec(), nextAt: Timestamp(milliseconds: 60_000))))
        return key
    }

    @Test(arguments: [true, false])
    func `what a schedule or a waiting job is to have stays until then`(isSchedule: Bool) throws {
        let fixture = try fixture()
        var spec = Self.spec()
        spec.service.mounts = ["data", "part-{replica}"].map { MountSpec(source: .volume($0), target: "/\($0)") }
        spec.service.secrets = [FileSpec(name: "keys", target: "/run/secrets/keys")]
        spec.service.configs = [FileSpec(name: "conf", target: "/conf")]
        let keys = ["data", "part-2", "keys", "conf"].map { ObjectKey(name: $0) }
        for volume in keys[..<2] { try fixture.apply(.putVolume(PutVolume(volume: volume, node: fixture.node))) }
        try fixture.apply(.putSecret(PutSecret(secret: keys[2], sealedData: "sealed")))
        try fixture.apply(.putConfig(PutConfig(config: keys[3], data: "text", condition: .none)))
        let job: ObjectKey
        if isSchedule {
            job = ObjectKey(name: "tick")
            try fixture.apply(
                .putCron(
                    PutCron(
                        cron: job, schedule: "0 3 * * *", zone: "UTC", zoneRule: "UTC0", overlap: .skip,
                        windowMilliseconds: nil, spec: spec, nextAt: Timestamp(milliseconds: 60_000))))
        } else {
            job = try run("tick", fixture, spec)
        }
        let deletions: [Change] = [
            .deleteVolume(VolumeChange(volume: keys[0])), .deleteVolume(VolumeChange(volume: keys[1])),
            .deleteSecret(SecretChange(secret: keys[2])),
            .deleteConfig(DeleteConfig(config: keys[3], condition: .none)),
        ]
        for deletion in deletions {
            let problem = try #require(try fixture.refusal(deletion), "\(deletion)")
            #expect(problem.detail.hasSuffix("is used by \(isSchedule ? "schedule" : "job") `\(job.name)`"))
        }
        // What `system prune` goes by.
        func kept(having words: (String, String)? = nil) throws -> [ServiceSpec] {
            var specs: [ServiceSpec] = []
            try fixture.state.read { view in try view.forEachKeptSpec(having: words) { specs.append($1) } }
            return specs
        }
        try expectEqual(kept(), [spec.service])
        for (word, count) in [("\"data\"", 1), ("\"other\"", 0)] {
            try expectEqual(kept(having: (word, "none")).count, count, "\(word)")
        }
        if isSchedule {
            try fixture.apply(.deleteCron(CronChange(cron: job)))
        } else {
            try end(job, .cancelled, fixture)
        }
        for deletion in deletions { try expectEqual(fixture.apply(deletion).outcome, .done(.changed), "\(deletion)") }
        #expect(try kept().isEmpty)
    }

    private func fire(_ key: ObjectKey, _ minute: Int64, isLate: Bool = false, _ fixture: F) throws -> JobRow? {
        let at = Timestamp(milliseconds: minute * 60_000)
        let fire = FireCron(cron: key, due: at, at: at, next: at + 60_000, isLate: isLate)
        try expectEqual(fixture.apply(.fireCron(fire)).outcome, .done(.changed))
        try expectEqual(fixture.apply(.fireCron(fire)).outcome, .done(.unchanged), "whoever leads, once a time")
        return try fixture.state.read { try $0.jobs(name: key.name, limit: 1) }.first
    }

    @Test(arguments: JobOverlap.allCases)
    func `a schedule fires once a time, and does as it was told while its last job is not over`(
        overlap: JobOverlap
    ) throws {
        let fixture = try fixture()
        let key = try put(overlap, fixture)
        let first = try #require(try fire(key, 1, fixture))
        expectEqual(first.state, .queued)
        expectEqual(first.cron, "tick")
        expectEqual(first.scheduledAt?.milliseconds, 60_000)
        try fixture.apply(.startJob(JobChange(job: first.key)))
        let second = try #require(try fire(key, 2, fixture))
        try expectEqual(job(first.key, fixture)?.state, (overlap == .replace ? .cancelled : .running))
        switch overlap {
        case .skip:
            expectEqual(second.state, .cancelled)
            expectEqual(second.reason?.message.contains("skipped"), true)
            try expectEqual(fixture.state.read { try $0.cron(key) }?.lastJob, first.key.name, "its result counts")
        case .replace: #expect(second.state == .queued && second.waitsFor == 0)
        case .wait:
            expectEqual(second.state, .queued)
            expectEqual(second.waitsFor, 1)
            try expectEqual(fire(key, 3, fixture)?.state, .cancelled, "one waits at most")
            try end(first.key, .failed, fixture)
            try expectEqual(job(second.key, fixture)?.waitsFor, 0, "however the last one ended")
        }
    }

    @Test(arguments: [JobOverlap.replace, .wait])
    func `the next run of a schedule begins once the containers of the last one have ended`(
        overlap: JobOverlap
    ) throws {
        let fixture = try fixture()
        let key = try put(overlap, fixture)
        let first = try #require(try fire(key, 1, fixture))
        try fixture.apply(.startJob(JobChange(job: first.key)))
        try fixture.assign(first.key.name, "work", id: "t1", offset: 2)
        try fixture.record("t1", TaskStatus(state: .running, ready: true, pid: 7))
        let second = try #require(try fire(key, 2, fixture))
        if overlap == .wait { try end(first.key, .cancelled, fixture) }
        try expectEqual(job(first.key, fixture)?.state, .cancelled)
        func turns() throws -> [ObjectKey] { try fixture.state.read { try $0.nextJobs(limit: 10) } }
        #expect(try turns().isEmpty)
        try expectEqual(fixture.state.read { try $0.endingRun(of: key) }, first.key.name)
        try fixture.apply(.stopTasks(StopTasks(tasks: ["t1"], reason: Reason(.stopped, "the job was cancelled"))))
        try fixture.record("t1", TaskStatus(state: .stopping))
        #expect(try turns().isEmpty, "it has its time to stop")
        let down = SetLiveness(items: [.init(node: fixture.node, liveness: .down)])
        try fixture.apply(.setLiveness(down))
        try expectEqual(turns(), [second.key], "nobody knows when that one is back")
        try fixture.apply(.setLiveness(SetLiveness(items: [.init(node: fixture.node, liveness: .ready)])))
        try fixture.record("t1", TaskStatus(state: .stopped, exitCode: 143))
        try expectEqual(turns(), [second.key])
        try expectEqual(fixture.state.read { try $0.endingRun(of: key) }, nil)
    }

    @Test func `a time that passed long ago is left out and told, and a paused schedule does nothing`() throws {
        let fixture = try fixture()
        let key = try put(.skip, fixture)
        try expectEqual(fire(key, 1, isLate: true, fixture)?.state, .cancelled)
        try fixture.apply(.setCron(SetCron(cron: key, paused: true, nextAt: nil)))
        let at = Timestamp(milliseconds: 120_000)
        let late = FireCron(cron: key, due: at, at: at, next: nil, isLate: false)
        try expectEqual(fixture.apply(.fireCron(late)).outcome, .done(.unchanged))
        try fixture.apply(.deleteCron(CronChange(cron: key)))
        try expectEqual(fixture.state.read { try $0.jobs(name: "tick") }.count, 1, "its jobs stay")
    }

    // MARK: - What happened

    @Test func `the timeline says what happened and who did what, newest first`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.assign("web", "web", id: "t1", offset: 2)
        let act = { (kind: String, name: String) in
            Act(at: fixture.now, actor: "ann", what: "put", kind: kind, namespace: "default", name: name, times: 2)
        }
        try fixture.apply(.recordActs(RecordActs(acts: [act("app", "web"), act("volume", "data"), act("exec", "t1")])))
        let key = try run("a", fixture)
        try end(key, .cancelled, fixture)
        func lines(_ filter: TimelineFilter) throws -> [String] {
            try fixture.state.read { try $0.timeline(filter) }.map {
                "\($0.actor ?? "-") \($0.what) \($0.kind) \($0.name)"
            }
        }
        try expectEqual(
            lines(TimelineFilter()),
            [
                "- cancelled job \(key.name)", "ann put exec t1", "ann put volume data", "ann put app web",
                "- released app web",
            ])
        try expectEqual(
            lines(TimelineFilter(app: "web")), ["ann put exec t1", "ann put app web", "- released app web"])
        // A session says which app it was in: nobody looks for the id of a task.
        let entered = Act(
            at: fixture.now, actor: "ann", what: "exec", kind: "task", namespace: "default", name: "web.1", app: "web")
        try fixture.apply(.recordActs(RecordActs(acts: [entered])))
        #expect(try lines(TimelineFilter(app: "web")).contains("ann exec task web.1"))
        try expectEqual(lines(TimelineFilter(actsOnly: true, limit: 2)).count, 2)
        #expect(try lines(TimelineFilter(until: Timestamp(milliseconds: 1))).isEmpty)
    }

    @Test(arguments: JobOverlap.allCases)
    func `a run that somebody asks for is the last one of its schedule, and overlaps as its times do`(
        overlap: JobOverlap
    ) throws {
        let fixture = try fixture()
        let key = try put(overlap, fixture)
        let trigger = Change.putJob(PutJob(namespace: "default", name: "tick", spec: Self.spec(), cron: "tick"))
        func cron() throws -> CronRow? { try fixture.state.read { try $0.cron(key) } }
        let first = ObjectKey(name: "tick-\(try fixture.apply(trigger).version)")
        try expectEqual(cron()?.lastJob, first.name)
        try expectEqual(cron()?.lastAt, job(first, fixture)?.createdAt)
        try fixture.apply(.startJob(JobChange(job: first)))
        guard overlap != .skip else {
            try expectEqual(fixture.refusal(trigger)?.detail.contains(first.name), true)
            try expectEqual(cron()?.lastJob, first.name)
            return
        }
        let second = ObjectKey(name: "tick-\(try fixture.apply(trigger).version)")
        try expectEqual(cron()?.lastJob, second.name)
        try expectEqual(job(first, fixture)?.state, (overlap == .replace ? .cancelled : .running))
        try expectEqual(job(second, fixture)?.waitsFor, (overlap == .wait ? 1 : 0))
        guard overlap == .wait else { return }
        let third = ObjectKey(name: "tick-\(try fixture.apply(trigger).version)")
        try end(second, .cancelled, fixture)
        try expectEqual(job(third, fixture)?.waitsFor, 1, "the first one still runs")
        try end(first, .failed, fixture)
        try expectEqual(job(third, fixture)?.waitsFor, 0)
    }

    @Test func `a name after which a job is to run stands for its newest job`() throws {
        let fixture = try fixture()
        try end(try run("mig", fixture), .failed, fixture)
        let newest = try run("mig", fixture)
        let next = try run("next", fixture, Self.spec(after: ["mig", newest.name]))
        let row = try #require(try job(next, fixture))
        expectEqual(row.waitsFor, 1)
        expectEqual(row.spec.after, [newest.name])
    }
}
