// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// Computes the size that a service should have from its history. Pure, and without memory of its own, so that every node and every
/// new leader gives the same answer.
package struct Recommender: Sendable {
    static let headroom: Double = 1.3
    /// A size stays while the target is within this share of it.
    static let tolerance: ClosedRange<Double> = 0.8...1.1
    /// A sample counts as throttled from this share of its time.
    static let throttledShare: Double = 0.1
    static let growthAfterThrottling: Double = 2
    static let growthAfterKill: Double = 1.5

    package var resources: Resources
    package var history: UsageHistory
    package var windowSeconds: Int64
    package var horizontal: AutoscaleRequest?
    /// Its minimums replace the default ones.
    package var rule: AutosizeRule?
    /// The last in-place resize and the end of the last rollout, in seconds since 1970. Earlier trouble was that of another size.
    package var resizedAt: Int64 = 0
    package var deployedAt: Int64 = 0

    package init(resources: Resources, history: UsageHistory, windowSeconds: Int64) {
        self.resources = resources
        self.history = history
        self.windowSeconds = windowSeconds
    }

    /// What OOM kills or throttling demand, whatever the usage.
    private struct Pressure {
        var size: Double
        /// True when it happened at the present size. Earlier trouble only keeps the size from being lowered again.
        var isCurrent: Bool
        var text: String
    }

    package func recommendation(for resource: SizedResource) -> ResourceRecommendation {
        let samples: [UsageHistory.Sample] = resource == .cpu ? history.cpu : history.memory
        var result: ResourceRecommendation = ResourceRecommendation(current: resource.size(in: resources))
        result.points = samples.map { [$0.start, Int64($0.value.rounded(.up))] }
        let needed: Int64 = min(60, windowSeconds / 2)
        if samples.seconds >= needed {
            result.usage = ResourceRecommendation.Usage(
                p50: samples.percentile(0.5), p95: samples.percentile(0.95), p99: samples.percentile(0.99),
                max: samples.percentile(1))
        }
        let pressure: Pressure? = resource == .cpu ? throttling : kills
        let basis: Int64? = result.usage.map { resource == .cpu ? $0.p95 : $0.max }
        let forUsage: Double = Double(basis ?? 0) * Self.headroom
        func finish(_ action: ResourceRecommendation.Action, _ size: Double, _ reason: String) -> ResourceRecommendation
        {
            let rounded: Int64 = Int64((size / Double(resource.step)).rounded(.up)) * resource.step
            result.recommended = action == .keep ? result.current : min(rounded, resource.validRange.upperBound)
            (result.action, result.reason) = (action, reason)
            return result
        }

        // More replicas cure throttling, but not an OOM kill.
        let isHorizontal: Bool = resource.isTarget(of: horizontal)
        if let pressure, pressure.isCurrent, !isHorizontal || resource == .memory {
            return finish(.raise, max(pressure.size, forUsage), pressure.text)
        }
        if isHorizontal {
            return finish(.keep, 0, "horizontal autoscaling targets \(resource.title), so it adds replicas instead")
        }
        guard let basis else {
            result.reason = "not enough data: \(samples.seconds) s of metrics, and at least \(needed) s are needed"
            return result
        }
        let least: Int64 = rule?[min: resource] ?? min(resource.defaultMinimum, result.current ?? .max)
        let target: Double = max(forUsage, pressure?.size ?? 0, Double(least))
        var reason: String = "\(resource == .cpu ? "95th percentile" : "peak") of \(resource.text(basis))"
        if target == forUsage {
            reason += ", plus 30 % headroom"
        } else if let pressure, target == pressure.size {
            reason += ", but \(pressure.text)"
        } else {
            reason += "; the minimum is \(resource.text(least))"
        }
        guard let current = result.current.map({ Double($0) }) else { return finish(.set, target, reason) }
        if Self.tolerance.contains(target / current) { return finish(.keep, 0, reason) }
        return finish(target > current ? .raise : .lower, target, reason)
    }

    private var kills: Pressure? {
        guard let highest = history.kills.map(\.limit).max() else { return nil }
        let limit: Int64? = resources.memoryBytes
        let count: Int = history.kills.count { $0.limit == limit && $0.at > resizedAt }
        if let limit, count > 0 {
            return Pressure(
                size: Double(limit) * Self.growthAfterKill, isCurrent: true,
                text: "\(plural(count, "OOM kill")) at the limit of \(SizedResource.memory.text(limit))")
        }
        return Pressure(
            size: min(Double(limit ?? .max), Double(highest) * Self.growthAfterKill), isCurrent: false,
            text: "an earlier limit caused an OOM kill")
    }

    private var throttling: Pressure? {
        let throttled: [UsageHistory.Sample] = history.throttled.filter { $0.value >= Self.throttledShare }
        guard let limit = resources.cpuMillis.map({ Double($0) }), throttled.seconds >= 20 else { return nil }
        let since: Int64 = max(resizedAt, deployedAt)
        let measured: [UsageHistory.Sample] = history.cpu.filter { $0.start > since }
        let recent: [UsageHistory.Sample] = throttled.filter { $0.start > since }
        let starts: Set<Int64> = Set(recent.map(\.start))
        let isOngoing: Bool = measured.count >= 3 && measured.suffix(3).allSatisfy { starts.contains($0.start) }
        if isOngoing || recent.seconds >= max(20, measured.seconds / 20) {
            return Pressure(
                size: limit * Self.growthAfterThrottling, isCurrent: true,
                text: "throttled for \(recent.seconds) s at the limit of \(SizedResource.cpu.text(Int64(limit)))")
        }
        // A throttled period uses the whole limit, so the limit of that time was at most the usage divided by the throttled share.
        let usage: [Int64: Double] = Dictionary(history.cpu.map { ($0.start, $0.value) }, uniquingKeysWith: { $1 })
        let earlierLimit: Double = throttled.map { (usage[$0.start] ?? 0) / $0.value }.max() ?? 0
        return Pressure(
            size: min(limit, earlierLimit * Self.growthAfterThrottling), isCurrent: false,
            text: "the service was throttled earlier")
    }
}
