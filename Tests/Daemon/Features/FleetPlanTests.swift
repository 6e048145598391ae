// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import FleetProtocol
import Model
import Testing

struct FleetPlanTests {
    /// A hub that fails and loses replies, and leaders that die, until the calm begins.
    private struct World {
        static let calmAt: Int64 = 600_000

        var random: SeededNumbers
        var plan = FleetPlan(unfinished: [], undelivered: [])
        var now: Int64 = 0
        var pending: [(at: Int64, action: FleetPlan.Action)] = []
        /// The hub's side.
        var offers: [Offer] = []
        var answered: Set<String> = []
        var outage: (until: Int64, status: Int?) = (0, nil)
        /// The replicated side.
        var records: [String: CommandRecord] = [:]
        var started: [String] = []
        var faults: [String] = []
        var calls: Int = 0

        mutating func chance(oneIn count: Int) -> Bool { Int.random(in: 0..<count, using: &random) == 0 }

        mutating func run() {
            while now < Self.calmAt + 500_000 {
                if now < Self.calmAt { disturb() }
                let due = pending.filter { $0.at <= now }
                pending.removeAll { [now] in $0.at <= now }
                for item in due {
                    let event: FleetPlan.Event = finish(item.action)
                    begin(plan.handle(event, now: now, using: &random))
                }
                if !due.isEmpty || plan.wakeAt ?? .max <= now { begin(plan.next(now: now)) }
                now += 250
            }
        }

        mutating func disturb() {
            if chance(oneIn: 40) {
                var offer = Offer(id: "c\(offers.count)", type: "scale", createdAt: Timestamp(milliseconds: now))
                offer.lane = "app\(offers.count % 3)"
                offer.expiresAt = Timestamp(milliseconds: now + (chance(oneIn: 5) ? 2000 : 2_000_000))
                offers.append(offer)
            }
            if chance(oneIn: 300) {
                let statuses: [Int?] = [nil, 401, 404, 500]
                outage = (now + .random(in: 0...60_000, using: &random), statuses.randomElement(using: &random) ?? nil)
            }
            guard chance(oneIn: 200) else { return }
            let open: [Offer] = offers.filter { records[$0.id]?.isDelivered == false }
            plan = FleetPlan(
                unfinished: open.filter { records[$0.id]?.result == nil },
                undelivered: open.map(\.id).filter { records[$0]?.result != nil })
            pending = []
        }

        mutating func begin(_ actions: [FleetPlan.Action]) {
            for action in actions {
                var duration: Int64 = .random(in: 0...700, using: &random)
                switch action {
                case .close(let id):
                    records[id]?.isDelivered = true
                    continue
                case .run(let offer):
                    duration *= 10
                    for case .run(let other) in pending.map(\.action) where other.lane == offer.lane {
                        faults.append("\(offer.id) and \(other.id) change one app at the same time")
                    }
                    let time = Timestamp(milliseconds: now)
                    if case .start = CommandRecord.step(for: offer, from: "", record: records[offer.id], hubNow: time) {
                        if offer.expiresAt <= time { faults.append("\(offer.id) started after its expiry") }
                        records[offer.id] = CommandRecord(offer, hub: "", key: "")
                        started.append(offer.id)
                    }
                default:
                    calls += 1
                    if pending.contains(where: { $0.action == action }) { faults.append("\(action) is sent twice") }
                }
                pending.append((now + duration, action))
            }
        }

        mutating func finish(_ action: FleetPlan.Action) -> FleetPlan.Event {
            let isDown: Bool = now < outage.until
            let isLost: Bool = now < Self.calmAt && chance(oneIn: 10)
            let call: FleetPlan.Call
            switch action {
            case .run(let offer):
                records[offer.id]?.result = .success("")
                return .ran(offer.id, hasResult: true)
            case .register, .close: call = .register
            case .heartbeat: call = .heartbeat
            case .status: call = .status
            case .poll: call = .poll
            case .sendResult(let id):
                call = .result(id)
                if !isDown { answered.insert(id) }
            }
            if isDown || isLost {
                return .failed(call, FleetPlan.Failure(status: isDown ? outage.status : nil, Problem(.conflict, "")))
            }
            return call == .poll ? .offered(offers.filter { !answered.contains($0.id) }) : .succeeded(call)
        }
    }

    private struct SeededNumbers: RandomNumberGenerator {
        var state: UInt64

        mutating func next() -> UInt64 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return (state ^ (state >> 29)) &* 0xBF58_476D_1CE4_E5B9
        }
    }

    @Test(arguments: UInt64(1)...12)
    func `every command starts at most once and gets a result, despite outages and new leaders`(seed: UInt64) {
        var world = World(random: SeededNumbers(state: seed))
        world.run()
        var faults: [String] = world.faults
        if Set(world.started).count != world.started.count { faults.append("a command started twice") }
        if world.answered.count != world.offers.count { faults.append("a command has no result") }
        if world.started.count < 10 { faults.append("too few commands started") }
        if !world.plan.isHealthy { faults.append("the link did not recover") }
        if world.calls > 2500 { faults.append("\(world.calls) calls") }
        expectEqual(faults, [], "seed \(seed)")
    }

    @Test func `pauses double up to a limit, and are longest for a rejected token`() {
        let cases: [(status: Int?, seconds: [Int64])] = [
            (nil, [1, 2, 4, 8, 16, 32, 60, 60]), (401, [30, 60, 120, 240, 300, 300]),
        ]
        for (status, seconds) in cases {
            var (plan, random) = (FleetPlan(unfinished: [], undelivered: []), SeededNumbers(state: 1))
            var now: Int64 = 0
            let shares: [Int64] = seconds.map { limit in
                _ = plan.next(now: now)
                _ = plan.handle(
                    .failed(.register, .init(status: status, Problem(.conflict, ""))), now: now, using: &random)
                let pause: Int64 = (plan.wakeAt ?? 0) - now
                now += pause
                return pause / limit
            }
            let isJittered: Bool = shares.allSatisfy { (800...1000).contains($0) } && Set(shares).count > 1
            #expect(isJittered, "\(shares)")
        }
    }

    @Test func `plain HTTP is accepted only for loopback addresses`() {
        let accepted: [String] = ["http://127.0.0.2:1", "http://localhost", "http://[::1]:80", "https://hub.example/a"]
        let rejected: [String] = [
            "http://127.example", "http://localhost.example", "http://127.0.0.1@hub.example", "http://10.0.0.1",
            "https://", "https://hub.example:0", "https://hub.example?a", "ftp://localhost", "",
        ]
        let passing: [String] = (accepted + rejected).filter { (try? HubAddress.checked($0)) != nil }
        expectEqual(passing, accepted)
    }

    @Test func `work ends at the payload's timeout or before the expiry, whichever is first`() {
        let now = Timestamp(milliseconds: 0)
        let cases: [(seconds: Int64, hasDeadline: Bool)] = [
            (0, false), (0, true), (900, false), (900, true), (9, true),
        ]
        let limits: [Int64] = cases.map { seconds, hasDeadline in
            var offer = Offer(id: "c", type: "deploy", createdAt: now)
            (offer.payload, offer.hasDeadline) = ("{\"timeout\": \(seconds * 1_000_000_000)}", hasDeadline)
            return offer.timeLimitMilliseconds(hubNow: now) / 1000
        }
        expectEqual(limits, [300, 598, 900, 598, 9])
    }

    @Test func `the record of a command that never expires is obsolete a day after its delivery`() {
        let (now, day): (Timestamp, Int64) = (Timestamp(milliseconds: 0), 86_400_000)
        var record = CommandRecord(Offer(id: "c", type: "scale", createdAt: now + 999 * day), hub: "", key: "")
        var answers: [Bool] = [record.isObsolete(age: 2 * day, hubNow: now)]
        record.isDelivered = true
        answers += [1000, 2 * day].map { record.isObsolete(age: $0, hubNow: now) }
        expectEqual(answers, [false, false, true])
    }

    @Test func `the hub's clock is read from its Date header`() throws {
        let time: Timestamp = try #require(Timestamp("2026-03-02T12:30:05Z"))
        let header: String = HubClock.header(at: time)
        let skews: [Int64?] = [time + 900, time + 60_000].map { HubClock.skew(header: header, now: $0) }
        expectEqual(header, "Mon, 02 Mar 2026 12:30:05 GMT")
        expectEqual(skews, [0, -59_500])
    }
}
