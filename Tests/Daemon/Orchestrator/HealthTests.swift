// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// When a node sends traffic to a container, takes it away, and puts another in its place.
@Suite struct HealthTests {
    private static let start = Timestamp(milliseconds: 1_700_000_000_000)

    /// A node with one task, whose container answers as it is told.
    private struct Node {
        var reconciler = NodeReconciler()
        var now = HealthTests.start
        private(set) var attempt = 0
        private(set) var stops = 0
        private var row: TaskRow

        init(_ readiness: Readiness, restart: RestartPolicy = .always) throws {
            row = try TaskRow.sample(restart: restart)
            _ = reconciler.update([row.id: row], now: now)
            _ = reconciler.next(now: now)
            _ = reconciler.observe(
                .inventory(Inventory(token: 0, containers: [], attached: [], logged: [])), now: now)
            #expect(try started(readiness))
        }

        /// Asked for and not carried out yet.
        private var actions: [Action] = []

        /// - Returns: whether a start was asked for.
        mutating func started(_ readiness: Readiness) throws -> Bool {
            _ = look()
            let starts = actions.compactMap { if case .start(let request) = $0 { request } else { nil } }
            guard let request = starts.first else { return false }
            actions = []
            attempt = request.attempt
            let container = StartedContainer(pid: 7, startedAt: now, readiness: readiness)
            _ = reconciler.observe(.started(row.id, attempt: attempt, container), now: now)
            return true
        }

        var container: ContainerID { ContainerID(task: row.id, attempt: attempt) }

        mutating func refuse() { _ = reconciler.observe(.refusing([row.address]), now: now) }

        /// What the node says of the task now.
        mutating func report() -> TaskReport? { look().reports.first }

        /// The question asked within so long, if any.
        mutating func question(within milliseconds: Int64 = 0) -> ProbeRequest.Question? {
            let end = now + milliseconds
            while true {
                let output = look()
                for case .probe(_, let request) in actions {
                    actions = []
                    return request.question
                }
                guard let wake = output.wakeAt, wake <= end, wake > now else { return nil }
                now = wake
            }
        }

        private mutating func look() -> NodeReconciler.Output {
            let output = reconciler.next(now: now)
            actions += output.actions
            return output
        }

        mutating func answer(
            _ outcome: ProbeResult.Outcome, _ detail: String = "it does not answer", hint: String? = nil
        ) {
            let actions = reconciler.observe(.probed(container, ProbeResult(outcome, detail, hint: hint)), now: now)
            stops += actions.count { if case .stop = $0 { true } else { false } }
        }
    }

    private static let web = Readiness.listening(Listening([.init(80)]))
    private static let check = HealthCheck(
        .tcp(port: 80), intervalMilliseconds: 10_000, retries: 3, startPeriodMilliseconds: 0)

    @Test func `a task gets traffic once something listens at its port`() throws {
        var node = try Node(Self.web)
        expectEqual(node.report()?.status.ready, false)
        expectEqual(node.report()?.health, .starting)
        node.answer(.failed, "nothing listens at port 80/tcp yet", hint: "publish 8080")
        expectEqual(node.report()?.status.reason?.message, "nothing listens at port 80/tcp yet")
        expectEqual(node.report()?.status.reason?.hint, "publish 8080")
        expectEqual(node.question(), .listening([.init(80)]))
        node.answer(.passed)
        expectEqual(node.report()?.status.ready, true)
        expectEqual(node.report()?.status.reason, nil)
    }

    @Test func `a task whose check fails has a cause until it is replaced`() throws {
        var node = try Node(.healthy(Self.check))
        func reason(after outcome: ProbeResult.Outcome) -> Reason? {
            #expect(node.question(within: 60_000) != nil)
            node.answer(outcome)
            return node.report()?.status.reason
        }
        expectEqual(reason(after: .failed)?.cause, .notYetHealthy)
        expectEqual(reason(after: .failed)?.subject, ProbeResult.Fault.other.rawValue)
        expectEqual(reason(after: .passed), nil)
        for _ in 0..<3 { expectEqual(reason(after: .failed)?.cause, .checkFailed) }
        expectEqual(node.stops, 1)
    }

    @Test func `what stops listening loses traffic after two looks, and has it back after two`() throws {
        var node = try Node(Self.web)
        #expect(node.question() != nil)
        node.answer(.passed)
        func look(_ outcome: ProbeResult.Outcome) -> Bool? {
            guard node.question(within: 60_000) == .listening([.init(80)]) else { return nil }
            node.answer(outcome)
            return node.report()?.status.ready
        }
        for outcome in [ProbeResult.Outcome.failed, .passed, .failed] { expectEqual(look(outcome), true) }
        expectEqual(look(.failed), false)
        expectEqual(node.report()?.health, .unhealthy)
        expectEqual(node.report()?.status.reason?.message, "it stopped listening on port 80/tcp")
        for _ in 0..<100 { expectEqual(look(.failed), false) }
        expectEqual(look(.passed), false)
        expectEqual(look(.passed), true)
        expectEqual(node.report()?.status.reason, nil)
        expectEqual(node.stops, 0)
    }

    @Test func `what refuses a connection is looked at at once, and not for each of them`() throws {
        var node = try Node(Self.web)
        #expect(node.question() != nil)
        node.answer(.passed)
        node.refuse()
        #expect(node.question() != nil)
        node.answer(.passed)
        node.refuse()
        expectEqual(node.question(), nil)
        node.now = node.now + 5000
        expectEqual(node.question(), nil)
        node.refuse()
        #expect(node.question() != nil)
        node.answer(.failed)
        #expect(node.question(within: 1000) != nil)
        node.answer(.failed)
        expectEqual(node.report()?.status.ready, false)
    }

    @Test(arguments: [false, true])
    func `what fails again and again stays out for longer each time, until it has been well for a while`(
        hasCheck: Bool
    ) throws {
        let check = HealthCheck(.tcp(port: 80), intervalMilliseconds: 1000, retries: 3, startPeriodMilliseconds: 0)
        var node = try Node(hasCheck ? .healthy(check) : Self.web)
        var reasons: [String] = []
        func answer(_ outcome: ProbeResult.Outcome) throws -> Bool {
            let question = node.question(within: 60_000)
            try #require(question != nil)
            node.answer(outcome)
            let status = node.report()?.status
            if let message = status?.reason?.message { reasons.append(message) }
            return status?.ready == true
        }
        /// Seconds for which it is out, though it answers again at once.
        func flap() throws -> Int64 {
            for _ in 0..<2 { if try !answer(.failed) { break } }
            let left = node.now
            for _ in 0..<100 { if try answer(.passed) { break } }
            return (node.now - left) / 1000
        }
        _ = try answer(.passed)
        let atOnce: Int64 = hasCheck ? 1 : 2
        var pauses: [Int64] = []
        for _ in 0..<7 { pauses.append(try flap()) }
        expectEqual(pauses, [atOnce, 5, 10, 20, 40, 60, 60])
        #expect(reasons.contains("healthy again, but it failed 3 times recently, so it receives no traffic for 10 s"))
        let calm = node.now + 120_000
        while node.now < calm { _ = try answer(.passed) }
        let afterwards = try flap()
        expectEqual(afterwards, atOnce)
        expectEqual(node.stops, 0)
    }

    @Test func `a node that cannot look takes no traffic away`() throws {
        var node = try Node(Self.web)
        #expect(node.question() != nil)
        node.answer(.unknown)
        expectEqual(node.report()?.status.ready, false)
        #expect(node.question() != nil)
        node.answer(.passed)
        for _ in 0..<5 {
            #expect(node.question(within: 60_000) != nil)
            node.answer(.unknown)
            expectEqual(node.report()?.status.ready, true)
        }
    }

    @Test func `what goes on listening is looked at less than once in half a minute`() throws {
        var node = try Node(Self.web)
        #expect(node.question() != nil)
        node.answer(.passed)
        let end = node.now + 3_600_000
        var looks = 0
        while node.now < end {
            try #require(node.question(within: 60_000) != nil)
            node.answer(.passed)
            looks += 1
        }
        #expect(looks < 120)
    }

    @Test func `what never listened at the ports of its image keeps its traffic`() throws {
        var node = try Node(.listening(Listening([.init(80)], patienceMilliseconds: 3000)))
        #expect(node.question() != nil)
        node.now = node.now + 3000
        for _ in 0..<5 {
            node.answer(.failed)
            expectEqual(node.report()?.status.ready, true)
            #expect(node.question(within: 60_000) != nil)
        }
    }

    @Test func `ports an image only exposes are not waited for for ever, published ones are`() throws {
        var exposed = try Node(.listening(Listening([.init(80)], patienceMilliseconds: 3000)))
        _ = exposed.question()
        exposed.now = exposed.now + 3000
        exposed.answer(.failed)
        expectEqual(exposed.report()?.status.ready, true)

        var elsewhere = try Node(.listening(Listening([.init(80)], patienceMilliseconds: 60_000)))
        for _ in 0..<6 {
            #expect(elsewhere.report()?.status.ready != true)
            _ = elsewhere.question()
            elsewhere.now = elsewhere.now + 2000
            elsewhere.answer(.elsewhere)
        }
        expectEqual(elsewhere.report()?.status.ready, true)

        var published = try Node(Self.web)
        for round in 0..<100 {
            _ = published.question()
            published.now = published.now + 2000
            published.answer(round.isMultiple(of: 2) ? .failed : .elsewhere)
        }
        expectEqual(published.report()?.status.ready, false)
    }

    @Test func `a task that fails its check loses traffic at once and is replaced after its retries`() throws {
        var node = try Node(.healthy(Self.check))
        expectEqual(node.question(), .check(.tcp(port: 80)))
        node.answer(.passed)
        expectEqual(node.report()?.health, .healthy)

        #expect(node.question(within: 10_000) != nil)
        node.answer(.failed)
        expectEqual(node.report()?.status.ready, false)
        expectEqual(node.report()?.health, .unhealthy)
        // One that was busy comes back.
        #expect(node.question(within: 10_000) != nil)
        node.answer(.passed)
        expectEqual(node.report()?.status.ready, true)

        for _ in 0..<3 {
            expectEqual(node.stops, 0)
            #expect(node.question(within: 10_000) != nil)
            node.answer(.failed)
        }
        expectEqual(node.stops, 1)
        expectEqual(node.question(within: 60_000), nil, "nothing is asked of what is on its way out")
        // It says goodbye with 0: that is no reason not to start again.
        _ = node.reconciler.observe(
            .exited(node.container, ExitStatus(code: 0, outOfMemory: false, at: node.now)), now: node.now)
        let told = node.report()
        expectEqual(told?.status.restarts, 1)
        expectEqual(told?.incident?.reason.message.contains("failed 3 times in a row: it does not answer"), true)
        #expect(try node.started(.healthy(Self.check)))
        expectEqual(node.attempt, 1)
    }

    @Test func `a container that has never been well is left to get well`() throws {
        var node = try Node(.healthy(Self.check))
        for _ in 0..<50 {
            #expect(node.question(within: 10_000) != nil)
            node.answer(.failed)
        }
        expectEqual(node.stops, 0)
        expectEqual(node.report()?.health, .starting)
    }

    @Test func `checks never pile up`() throws {
        var node = try Node(.healthy(Self.check))
        #expect(node.question() != nil)
        expectEqual(node.question(within: 600_000), nil)
    }

    @Test func `a daemon that starts anew goes on sending traffic to what was well`() throws {
        let status = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7, startedAt: Self.start)
        let row = try TaskRow.sample(status: status)
        var reconciler = NodeReconciler()
        _ = reconciler.update([row.id: row], now: Self.start)
        _ = reconciler.next(now: Self.start)
        let found = ObservedContainer(
            id: "t.0", task: "t", attempt: 0, state: .running(pid: 7), startedAt: Self.start,
            readiness: .healthy(Self.check))
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [found], attached: [], logged: [])), now: Self.start)
        let output = reconciler.next(now: Self.start)
        #expect(output.reports.isEmpty)
        #expect(output.actions.contains { if case .probe = $0 { true } else { false } })
    }

    @Test func `a one-shot task that ran before a power cut does not run again`() throws {
        let status = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7, startedAt: Self.start)
        for (policy, runs) in [(RestartPolicy.no, false), (.always, true)] {
            let row = try TaskRow.sample(restart: policy, status: status)
            var reconciler = NodeReconciler()
            _ = reconciler.update([row.id: row], now: Self.start)
            _ = reconciler.next(now: Self.start)
            // Its record is there, its process went with the machine.
            let found = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .created, startedAt: nil)
            _ = reconciler.observe(
                .inventory(Inventory(token: 0, containers: [found], attached: [], logged: [])), now: Self.start)
            let actions = reconciler.next(now: Self.start).actions
            expectEqual(actions.contains { if case .start = $0 { true } else { false } }, runs)
        }
    }

    @Test func `a check that is slow gets the time of its last try, too`() {
        let check = HealthCheck(
            .command(["pg_isready"]), intervalMilliseconds: 2_000, timeoutMilliseconds: 30_000, retries: 10,
            startPeriodMilliseconds: 0)
        expectEqual(check.patienceMilliseconds, 50_000)
    }

    @Test func `a release counts once its tasks have been well for ten seconds`() throws {
        var ground = try Ground(nodes: 1)
        let key = ObjectKey(name: "web"), begun = ground.now
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:1")])
        _ = try ground.settle(key)
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
        #expect(ground.now - begun >= Rollout.minHealthyMillisecondsStandard)
    }

    @Test func `what fails its check serves only while nothing else does`() throws {
        let status = TaskStatus(state: .running, ready: false, container: "t.0", pid: 7, startedAt: Self.start)
        let ailing = try TaskRow.sample(status: status)
        var well = ailing
        well.id = "u"
        well.address = IPv4Address(value: 10)
        well.status.ready = true
        let service = ServiceRow(
            app: ailing.app, name: "x", replicas: 2, generation: 1, vip: IPv4Address(value: 1), spec: ailing.spec)
        func endpoints(_ tasks: [TaskRow], _ sick: Set<TaskID>) -> [IPv4Address] {
            Tables.make(index: 1, services: [service], tasks: tasks, ailing: sick, ports: [])
                .balancing.services.flatMap(\.publicEndpoints)
        }
        expectEqual(endpoints([ailing, well], ["t"]), [well.address])
        expectEqual(endpoints([ailing], ["t"]), [ailing.address])
        #expect(endpoints([ailing], []).isEmpty, "one that has never answered gets nothing")
    }
}
