// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct AutoscalePlanTests {
    private let rule = AutoscaleRequest(min: 2, max: 10, cpuPercent: 50)

    /// A service whose whole load, in percent of one processor, is shared by its replicas; asked every ten seconds.
    private func run(
        _ plan: inout AutoscalePlan, from start: Int, seconds: ClosedRange<Int>, replicas: inout Int,
        load: (Int) -> Double
    ) -> [Int] {
        var changes: [Int] = []
        for second in stride(from: seconds.lowerBound, through: seconds.upperBound, by: 10) {
            let use = (0..<replicas).map { _ in
                AutoscalePlan.Use(cpuPercent: load(second) / Double(replicas), memoryBytes: 0)
            }
            let now = Timestamp(milliseconds: Int64(start + second) * 1000)
            if let number = plan.next(rule, Resources(), replicas: replicas, use: use, isSettled: true, now: now) {
                replicas = number
                changes.append(number)
            }
        }
        return changes
    }

    @Test func `replicas come with load and go when it has been gone for a while`() {
        var plan = AutoscalePlan(), replicas = 2
        expectEqual(run(&plan, from: 0, seconds: 0...600, replicas: &replicas) { _ in 100 }, [], "as it should be")
        expectEqual(run(&plan, from: 610, seconds: 0...30, replicas: &replicas) { _ in 300 }, [6])
        expectEqual(
            run(&plan, from: 650, seconds: 0...250, replicas: &replicas) { _ in 20 }, [], "five minutes of calm")
        _ = run(&plan, from: 910, seconds: 0...900, replicas: &replicas) { _ in 20 }
        expectEqual(replicas, 2, "never fewer than it may have")
    }

    @Test func `what swings faster than replicas come moves none of them up and down`() {
        var plan = AutoscalePlan(), replicas = 4
        let changes = run(&plan, from: 0, seconds: 0...3600, replicas: &replicas) { $0 / 10 % 2 == 0 ? 400 : 40 }
        #expect(changes.isEmpty, "\(changes)")
    }

    @Test func `nothing changes during a release, without numbers, or beyond the limits`() {
        var plan = AutoscalePlan()
        let busy = [AutoscalePlan.Use(cpuPercent: 1000, memoryBytes: 0)]
        for second in 0..<10 {
            let now = Timestamp(milliseconds: Int64(second) * 10_000)
            expectEqual(plan.next(rule, Resources(), replicas: 2, use: busy, isSettled: false, now: now), nil)
            expectEqual(plan.next(rule, Resources(), replicas: 2, use: [], isSettled: true, now: now), nil)
        }
        let now = Timestamp(milliseconds: 200_000)
        expectEqual(plan.next(rule, Resources(), replicas: 1, use: [], isSettled: false, now: now), 2)
        expectEqual(plan.next(rule, Resources(), replicas: 99, use: busy, isSettled: true, now: now), 10)
    }

    @Test(arguments: [1, 2, 99])
    func `during a release it neither sleeps nor is brought into its limits`(replicas: Int) {
        var sleepy = AutoscaleRequest(min: 0, max: 1, cpuPercent: 70)
        sleepy.idleMilliseconds = 60_000
        let use = [AutoscalePlan.Use(cpuPercent: 1, memoryBytes: 0)]
        for given in [rule, sleepy] {
            var plan = AutoscalePlan()
            for second in stride(from: 0, through: 600, by: 10) {
                let number: Int? = plan.next(
                    given, Resources(), replicas: replicas, use: use, requestsPerSecond: 0, isSettled: true,
                    isReleasing: true, now: Timestamp(milliseconds: Int64(second) * 1000))
                expectEqual(number, nil, "after \(second) s")
            }
        }
    }

    /// What a service of four with this use of one processor each wants, while not all of them answer.
    private func grown(_ use: [Double], mayGrow: Bool = true) -> Int? {
        var plan = AutoscalePlan(), last: Int?
        for second in [0, 10] {
            last = plan.next(
                rule, Resources(), replicas: 4, use: use.map { AutoscalePlan.Use(cpuPercent: $0, memoryBytes: 0) },
                isSettled: false, mayGrow: mayGrow, now: Timestamp(milliseconds: Int64(second) * 1000))
        }
        return last
    }

    @Test func `more come though a replica is too busy to answer`() {
        expectEqual(grown([100, 100, 100, 100]), 8)
        expectEqual(grown([100, 100, 100, 100], mayGrow: false), nil, "a release is on its way")
        expectEqual(grown([100, 100]), nil, "those that have just come take their part soon")
        expectEqual(grown([]), nil)
    }

    @Test func `while some do not answer none is taken away, nor for what was used then`() {
        var plan = AutoscalePlan()
        let use = [AutoscalePlan.Use(cpuPercent: 1, memoryBytes: 0)]
        for second in stride(from: 0, through: 900, by: 10) {
            let now = Timestamp(milliseconds: Int64(second) * 1000)
            let number = plan.next(
                rule, Resources(), replicas: 4, use: use, isSettled: second == 900, mayGrow: true, now: now)
            expectEqual(number, nil, "after \(second) s")
        }
    }

    @Test func `what begins, or ends again and again, counts for nothing`() throws {
        let now = Timestamp(milliseconds: 1_700_000_000_000)
        func works(ready: Bool, _ health: TaskHealth, restarts: Int = 0, ranSeconds: Int64 = 5) throws -> Bool {
            var status = TaskStatus(state: .running, ready: ready, container: "t.0", pid: 7)
            status.restarts = restarts
            status.startedAt = now + -ranSeconds * 1000
            let task = try TaskRow.sample(status: status)
            let known = [task.id: TaskHealthRow(state: health, since: now)]
            return !AutoscalePlan.working([task], health: known, now: now).isEmpty
        }
        #expect(try works(ready: true, .healthy))
        #expect(try works(ready: false, .unhealthy), "it may be overloaded")
        #expect(try !works(ready: false, .starting))
        #expect(try !works(ready: true, .healthy, restarts: 4))
        #expect(try works(ready: true, .healthy, restarts: 4, ranSeconds: 3600))
    }

    @Test func `it sleeps after a quiet time that somebody saw whole, and never during a release`() {
        var rule = AutoscaleRequest(min: 0, max: 3, cpuPercent: 70)
        rule.idleMilliseconds = 60_000
        /// - Parameter asked: requests by second; nil: nobody knows.
        func sleepsAt(_ rule: AutoscaleRequest, releaseAt: Int? = nil, _ asked: (Int) -> Double?) -> Int? {
            var plan = AutoscalePlan()
            let use = [AutoscalePlan.Use(cpuPercent: 1, memoryBytes: 0)]
            return stride(from: 0, through: 600, by: 10).first { second in
                plan.next(
                    rule, Resources(), replicas: 1, use: use, requestsPerSecond: asked(second),
                    isSettled: second != releaseAt, now: Timestamp(milliseconds: Int64(second) * 1000)) == 0
            }
        }
        expectEqual(sleepsAt(rule) { _ in 0 }, 60)
        expectEqual(sleepsAt(rule) { $0 == 50 ? 0.1 : 0 }, 120)
        expectEqual(sleepsAt(rule) { $0 == 50 ? nil : 0 }, 120, "what nobody counted may have been many")
        expectEqual(sleepsAt(rule, releaseAt: 50) { _ in 0 }, 120)
        expectEqual(sleepsAt(rule) { _ in 0.01 }, nil)
        expectEqual(sleepsAt(AutoscaleRequest(min: 1, max: 3, cpuPercent: 70)) { _ in 0 }, nil)
    }

    @Test func `a request that the rates do not show yet keeps it awake`() {
        var rule = AutoscaleRequest(min: 0, max: 3, cpuPercent: 70)
        rule.idleMilliseconds = 60_000
        let node: NodeID = "naaaaaaaaaaa"
        /// - Parameter counted: all requests until that second; nil: the node does not tell.
        func sleepsAt(_ counted: (Int) -> Int64?) -> Int? {
            var plan = AutoscalePlan()
            for second in stride(from: 0, through: 600, by: 10) {
                var counts: [NodeID: Int64] = [:]
                counts[node] = counted(second)
                plan.note(forwarded: counts)
                let number: Int? = plan.next(
                    rule, Resources(), replicas: 1, use: [], requestsPerSecond: 0, isSettled: true,
                    now: Timestamp(milliseconds: Int64(second) * 1000))
                if number == 0 { return second }
            }
            return nil
        }
        let quiet: Int? = sleepsAt { _ in 7 }
        let askedLate: Int? = sleepsAt { $0 < 60 ? 7 : 8 }
        let silentOnce: Int? = sleepsAt { $0 == 30 ? nil : 7 }
        let restarted: Int? = sleepsAt { $0 < 60 ? 7 : 1 }
        expectEqual(quiet, 60)
        expectEqual(askedLate, 120)
        expectEqual(silentOnce, 60)
        expectEqual(restarted, 120)
    }

    @Test func `of processor time and requests the one that needs more replicas counts`() {
        func wanted(_ cpu: Double, _ requests: Double?, _ rule: AutoscaleRequest, replicas: Int = 4) -> Int? {
            var plan = AutoscalePlan(), last: Int?
            let use = (0..<replicas).map { _ in AutoscalePlan.Use(cpuPercent: cpu, memoryBytes: 0) }
            for second in [0, 10] {
                last = plan.next(
                    rule, Resources(), replicas: replicas, use: rule.cpuPercent == nil ? [] : use,
                    requestsPerSecond: requests, isSettled: true, now: Timestamp(milliseconds: Int64(second) * 1000))
            }
            return last
        }
        let both = AutoscaleRequest(min: 1, max: 20, cpuPercent: 50, requestsPerSecond: 50)
        expectEqual(wanted(100, 0, both), 8)
        expectEqual(wanted(0, 401, both), 9)
        expectEqual(wanted(100, 500, both), 10)
        let requests = AutoscaleRequest(min: 1, max: 20, requestsPerSecond: 50)
        expectEqual(wanted(0, 1e30, requests), 20)
        // 10 % more or less is as it should be.
        expectEqual(wanted(0, 219, requests), nil)
        expectEqual(wanted(0, 221, requests), 5)
    }

    @Test func `while nobody knows how many requests come none is taken away`() {
        let rule = AutoscaleRequest(min: 1, max: 20, requestsPerSecond: 50)
        for (requests, expected) in [(nil, nil), (0 as Double?, 3 as Int?)] {
            var plan = AutoscalePlan(), last: Int?
            for second in stride(from: 0, through: 300, by: 10) {
                let now = Timestamp(milliseconds: Int64(second) * 1000)
                last =
                    last
                    ?? plan.next(
                        rule, Resources(), replicas: 4, use: [], requestsPerSecond: requests, isSettled: true, now: now)
            }
            expectEqual(last, expected)
        }
    }

    @Test func `a queue has as many replicas as it needs, and while nobody knows its length they stay`() {
        var rule = AutoscaleRequest(min: 1, max: 20)
        (rule.command, rule.perReplica) = (["count"], 10)
        func wanted(_ queue: Double?, replicas: Int = 4, isSettled: Bool = true) -> Int? {
            var plan = AutoscalePlan(), last: Int?
            for second in stride(from: 0, through: 300, by: 10) {
                last =
                    last
                    ?? plan.next(
                        rule, Resources(), replicas: replicas, use: [], queue: queue, isSettled: isSettled,
                        now: Timestamp(milliseconds: Int64(second) * 1000))
            }
            return last
        }
        expectEqual(wanted(95), 10)
        expectEqual(wanted(1e9), 20)
        expectEqual(wanted(42), nil, "10 % more or less is as it should be")
        expectEqual(wanted(0), 3, "not all at once")
        expectEqual(wanted(nil), nil)
        expectEqual(wanted(1000, isSettled: false), nil, "a release is on its way")
        #expect(wanted(1, replicas: 0) == 1 && wanted(0, replicas: 0) == nil, "it sleeps until there is work")
    }

    @Test func `what has work does not sleep, whoever asks for it`() {
        var rule = AutoscaleRequest(min: 0, max: 3)
        (rule.command, rule.perReplica, rule.idleMilliseconds) = (["count"], 10, 60_000)
        func sleeps(_ queue: Double?) -> Bool {
            var plan = AutoscalePlan()
            return stride(from: 0, through: 600, by: 10).contains { second in
                plan.next(
                    rule, Resources(), replicas: 1, use: [], requestsPerSecond: 0, queue: queue, isSettled: true,
                    now: Timestamp(milliseconds: Int64(second) * 1000)) == 0
            }
        }
        #expect(sleeps(0) && !sleeps(1) && !sleeps(nil))
    }

    @Test func `what its queue has woken stays for its idle time, also when the queue is empty at once`() {
        var rule = AutoscaleRequest(min: 0, max: 3)
        (rule.command, rule.perReplica, rule.idleMilliseconds) = (["count"], 10, 60_000)
        var plan = AutoscalePlan()
        func look(at second: Int64, replicas: Int, queue: Double) -> Int? {
            plan.next(
                rule, Resources(), replicas: replicas, use: [], requestsPerSecond: 0, queue: queue, isSettled: true,
                now: Timestamp(milliseconds: second * 1000))
        }
        expectEqual(look(at: 0, replicas: 1, queue: 0), nil)
        expectEqual(look(at: 60, replicas: 1, queue: 0), 0)
        expectEqual(look(at: 70, replicas: 0, queue: 1), 1)
        expectEqual(look(at: 80, replicas: 1, queue: 0), nil)
        expectEqual(look(at: 140, replicas: 1, queue: 0), 0)
    }

    @Test func `a limit says what all of it is`() {
        var plan = AutoscalePlan()
        let half = Resources(cpuMillis: 500, memoryBytes: 100)
        let rule = AutoscaleRequest(min: 1, max: 10, cpuPercent: 50, memoryPercent: 50)
        let use = [AutoscalePlan.Use(cpuPercent: 25, memoryBytes: 100)]
        for (second, expected) in [(0, nil), (10, 2 as Int?)] {
            let now = Timestamp(milliseconds: Int64(second) * 1000)
            expectEqual(plan.next(rule, half, replicas: 1, use: use, isSettled: true, now: now), expected)
        }
    }
}
