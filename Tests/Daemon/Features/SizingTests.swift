// SPDX-License-Identifier: Apache-2.0
import FeatureAPI
import Model
import Orchestrator
import Raft
import SizingPlan
import Testing

struct SizingTests {
    private static let mib: Int64 = 1 << 20
    private static let now: Int64 = 10_000

    private static func samples(_ value: Double, count: Int64, until end: Int64 = now) -> [UsageHistory.Sample] {
        (0..<count).map { UsageHistory.Sample(start: end - (count - $0) * 10, seconds: 10, value: value) }
    }

    /// One core and 200 MiB, of which the service uses 0.2 cores and 100 MiB.
    private static func recommender(count: Int64 = 60, _ change: (inout Recommender) -> Void = { _ in }) -> Recommender
    {
        var history: UsageHistory = UsageHistory()
        (history.cpu, history.memory) = (samples(200, count: count), samples(Double(100 * mib), count: count))
        var recommender: Recommender = Recommender(
            resources: Resources(cpuMillis: 1000, memoryBytes: 200 * mib), history: history, windowSeconds: 3600)
        change(&recommender)
        return recommender
    }

    @Test func `a recommendation follows usage, OOM kills and throttling`() {
        let mib: Int64 = Self.mib
        let kill: [UsageHistory.Kill] = [UsageHistory.Kill(at: 9000, limit: 200 * mib)]
        let throttled: [UsageHistory.Sample] = Self.samples(0.2, count: 3)
        let byCPU: AutoscaleRequest = AutoscaleRequest(min: 1, max: 5, cpuPercent: 70)
        let cases: [(String, Recommender, SizedResource, ResourceRecommendation.Action, Int64?)] = [
            ("usage", Self.recommender(), .cpu, .lower, 260),
            ("usage", Self.recommender(), .memory, .lower, 130 * mib),
            ("little data", Self.recommender(count: 5), .memory, .unknown, nil),
            ("no limit", Self.recommender { $0.resources = Resources() }, .cpu, .set, 260),
            ("near enough", Self.recommender { $0.resources.cpuMillis = 300 }, .cpu, .keep, 300),
            ("kill", Self.recommender(count: 0) { $0.history.kills = kill }, .memory, .raise, 300 * mib),
            (
                "old kill", Self.recommender { ($0.history.kills, $0.resizedAt) = (kill, 9001) }, .memory, .keep,
                200 * mib
            ),
            ("throttled", Self.recommender { $0.history.throttled = throttled }, .cpu, .raise, 2000),
            (
                "was throttled", Self.recommender { ($0.history.throttled, $0.resizedAt) = (throttled, 9999) }, .cpu,
                .keep, 1000
            ),
            (
                "horizontal", Self.recommender { ($0.history.throttled, $0.horizontal) = (throttled, byCPU) }, .cpu,
                .keep, 1000
            ),
        ]
        for (name, recommender, resource, action, size) in cases {
            let found: ResourceRecommendation = recommender.recommendation(for: resource)
            let isRight: Bool = found.action == action && found.recommended == size
            #expect(isRight, "\(name): \(found.action) \(found.recommended ?? -1), \(found.reason)")
        }
    }

    @Test func `a resize stays within the bounds, the quota and the memory in use`() {
        typealias Change = (inout Recommender, inout ResizePlan.Room) -> Void
        let mib: Int64 = Self.mib
        let cases: [(name: String, change: Change, mebibytes: Int64?, obstacle: String)] = [
            ("lowered", { _, _ in }, 130, ""),
            ("minimum", { recommender, _ in recommender.rule?.minMemoryBytes = 300 * mib }, 300, ""),
            ("maximum", { recommender, _ in recommender.rule?.maxMemoryBytes = 120 * mib }, 120, ""),
            ("in use", { recommender, _ in recommender.rule?.maxMemoryBytes = 90 * mib }, nil, "too much memory"),
            ("just resized", { recommender, _ in recommender.resizedAt = Self.now - 200 }, nil, ""),
            ("just deployed", { recommender, _ in recommender.deployedAt = Self.now - 200 }, nil, ""),
            ("set by the user", { ($0.deployedAt, $1.setByUser) = (Self.now - 3000, [.memory]) }, nil, ""),
            ("missing node", { $1.hasAllMetrics = false }, nil, ""),
            ("quota", { ($0.resources.memoryBytes, $1.quotaPerTask[.memory]) = (101 * mib, 9 * mib) }, 110, "quota"),
            ("full quota", { ($0.resources.memoryBytes, $1.quotaPerTask[.memory]) = (101 * mib, -mib) }, nil, "quota"),
            ("node", { ($0.resources.memoryBytes, $1.largestNode[.memory]) = (101 * mib, 105 * mib) }, 105, "node"),
        ]
        for (name, change, mebibytes, obstacle) in cases {
            var recommender: Recommender = Self.recommender { $0.rule = AutosizeRule() }
            var room: ResizePlan.Room = ResizePlan.Room()
            recommender.rule?.maxMemoryBytes = 1024 * mib
            change(&recommender, &room)
            let plan: ResizePlan = ResizePlan(recommender, room: room, now: Self.now)
            let isRight: Bool =
                plan.steps.map(\.size) == (mebibytes.map { [$0 * mib] } ?? [])
                && (obstacle.isEmpty ? plan.obstacles.isEmpty : plan.obstacles.joined().contains(obstacle))
            #expect(isRight, "\(name): \(plan)")
        }
    }

    /// A service under a steady load with noise, whose replicas share the CPU load and part of the memory.
    private struct Simulation {
        static let window: Int64 = 600

        var random: SplitMix64
        var rule: AutosizeRule = AutosizeRule()
        var horizontal: AutoscaleRequest = AutoscaleRequest(min: 1, max: 12)
        var replicas: Int = 2
        var resources: Resources
        var history: UsageHistory = UsageHistory()
        var scaler: AutoscalePlan = AutoscalePlan()
        var resizedAt: Int64 = 0
        var changes: [(at: Int64, text: String)] = []
        let memoryQuota: Int64 = 16 << 30

        init(seed: UInt64) {
            random = SplitMix64(seed: seed)
            resources = Resources(
                cpuMillis: Int.random(in: 100...3000, using: &random),
                memoryBytes: Int64.random(in: 64...1024, using: &random) << 20)
            (rule.maxCpuMillis, rule.maxMemoryBytes, rule.windowSeconds) = (4000, 2 << 30, Self.window)
            horizontal.cpuPercent = seed % 4 < 2 ? 60 : nil
            horizontal.memoryPercent = seed % 4 == 1 || seed % 4 == 2 ? 80 : nil
            horizontal.requestsPerSecond = seed % 4 == 3 ? 50 : nil
        }

        /// - Returns: a broken promise.
        mutating func tick(now: Int64, load: Double) -> String? {
            let share: Double = load / Double(replicas) * Double.random(in: 0.98...1.02, using: &random)
            let (cpuLimit, memoryLimit): (Double, Int64) = (
                Double(resources.cpuMillis ?? 0), resources.memoryBytes ?? 0
            )
            let (cpu, memory): (Double, Int64) = (min(share, cpuLimit), Int64((80 + share / 8) * 0x1p20))
            let used: Int64 = min(memory, memoryLimit)
            history.cpu += SizingTests.samples(cpu, count: 1, until: now)
            history.memory += SizingTests.samples(Double(used), count: 1, until: now)
            if share > cpuLimit { history.throttled += SizingTests.samples(1, count: 1, until: now) }
            if memory > memoryLimit { history.kills.append(UsageHistory.Kill(at: now, limit: memoryLimit)) }
            history = history.since(now - Self.window)

            let use: AutoscalePlan.Use = AutoscalePlan.Use(cpuPercent: cpu / 10, memoryBytes: used)
            let wanted: Int? = scaler.next(
                horizontal, resources, replicas: replicas, use: Array(repeating: use, count: replicas),
                requestsPerSecond: load / 10, isSettled: true, now: Timestamp(milliseconds: now * 1000))
            if let next = wanted.map({ min($0, Int(memoryQuota / memoryLimit)) }), next != replicas {
                replicas = next
                changes.append((now, "\(next) replicas"))
            }

            var recommender: Recommender = Recommender(
                resources: resources, history: history, windowSeconds: Self.window)
            (recommender.rule, recommender.horizontal, recommender.resizedAt) = (rule, horizontal, resizedAt)
            var room: ResizePlan.Room = ResizePlan.Room()
            room.quotaPerTask[.memory] = memoryQuota / Int64(replicas) - memoryLimit
            let steps: [ResizePlan.Step] = ResizePlan(recommender, room: room, now: now).steps
            guard !steps.isEmpty else { return nil }
            (resources, resizedAt) = (ResizePlan.resources(resources, after: steps), now)
            changes += steps.map { (now, $0.text) }
            let size: Int64 = resources.memoryBytes ?? 0
            if size < used { return "memory is below its usage" }
            if size * Int64(replicas) > memoryQuota { return "the quota is exceeded" }
            if size > 2 << 30 || resources.cpuMillis ?? 0 > 4000 { return "a maximum is exceeded" }
            return horizontal.cpuPercent != nil && steps.contains { $0.resource == .cpu } ? "CPU was resized" : nil
        }
    }

    @Test(arguments: UInt64(1)...8)
    func `vertical and horizontal autoscaling settle together after each change of the load`(seed: UInt64) {
        var simulation: Simulation = Simulation(seed: seed)
        var faults: [String] = []
        let phase: Int64 = 7200
        for start in [phase, 2 * phase] {
            let load: Double = Double.random(in: 100...5000, using: &simulation.random)
            for now in stride(from: start, to: start + phase, by: 10) {
                if let fault = simulation.tick(now: now, load: load) { faults.append("\(fault) at \(now)") }
            }
            if simulation.changes.contains(where: { $0.at > start + phase - 3000 }) { faults.append("no rest") }
        }
        #expect(faults.isEmpty, "seed \(seed): \(simulation.changes)")
    }
}
