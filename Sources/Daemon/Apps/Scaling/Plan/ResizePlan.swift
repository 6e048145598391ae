// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// The next size of a service in the automatic mode: the recommendation within the user's bounds, the quota and the largest node. Pure.
package struct ResizePlan: Hashable, Sendable {
    /// A size is not lowered for so long after a resize or a rollout.
    static let calmSeconds: Int64 = 300
    /// A memory limit stays this far above recent usage, even if the user's maximum is lower.
    static let memoryMargin: Double = 1.15

    /// The facts about the cluster that limit a resize.
    package struct Room: Sendable {
        package var largestNode: [SizedResource: Int64] = [:]
        /// How much more of the namespace's quota each task can take; absent without a quota.
        package var quotaPerTask: [SizedResource: Int64] = [:]
        /// Resources that the user has deployed with another size since the last resize.
        package var setByUser: Set<SizedResource> = []
        /// False when the metrics of a node are missing.
        package var hasAllMetrics: Bool = true

        package init() {}
    }

    package struct Step: Hashable, Sendable {
        package var resource: SizedResource
        package var size: Int64
        /// `memory from 64 MiB to 96 MiB (1 OOM kill at the limit of 64 MiB)`
        package var text: String
    }

    package private(set) var steps: [Step] = []
    /// They hold no measured values, so that they change rarely: each change is written to the Raft log.
    package private(set) var obstacles: [String] = []

    /// - Parameter now: in seconds since 1970.
    package init(_ recommender: Recommender, room: Room, now: Int64) {
        guard let rule = recommender.rule else { return }
        for resource in rule.resources { plan(resource, rule, recommender, room, now: now) }
    }

    package static func resources(_ resources: Resources, after steps: [Step]) -> Resources {
        steps.reduce(resources) { $1.resource.resizing($0, to: $1.size) }
    }

    private mutating func plan(
        _ resource: SizedResource, _ rule: AutosizeRule, _ recommender: Recommender, _ room: Room, now: Int64
    ) {
        let advice: ResourceRecommendation = recommender.recommendation(for: resource)
        if resource.isTarget(of: recommender.horizontal), advice.action != .raise { return }
        guard let wanted = advice.recommended ?? advice.current else { return }
        let current: Int64 = advice.current ?? .max
        var size: Int64 = max(wanted, rule[min: resource] ?? 0)
        var reason: String = size > wanted ? "the minimum" : advice.reason
        if let most = rule[max: resource], size > most {
            (size, reason) = (most, "the maximum")
            if advice.action == .raise {
                reason = "the maximum; \(advice.reason)"
                obstacles.append("the service needs more \(resource.title) than its maximum of \(resource.text(most))")
            }
        }
        if let most = room.largestNode[resource], size > most, size > (advice.current ?? 0) {
            size = max(most / resource.step * resource.step, advice.current ?? 0)
            obstacles.append("the service needs more \(resource.title) than the largest node has")
        }
        if size < current {
            // The maximum may be below a limit that is already too low.
            if resource == .memory, advice.action == .raise { return }
            guard mayLower(resource, to: size, recommender, room, now: now) else { return }
        }
        if let most = Self.largestWithinQuota(resource, recommender.resources, room), size > most {
            obstacles.append("the \(resource.title) quota of the namespace is too small for the recommended size")
            // A first limit that is too low would harm a service that has none.
            guard most > current else { return }
            (size, reason) = (most, "limited by the quota; \(reason)")
        }
        guard size != current else { return }
        let old: String = advice.current.map(resource.text) ?? "no limit"
        steps.append(
            Step(
                resource: resource, size: size,
                text: "\(resource.title) from \(old) to \(resource.text(size)) (\(reason))"))
    }

    private mutating func mayLower(
        _ resource: SizedResource, to size: Int64, _ recommender: Recommender, _ room: Room, now: Int64
    ) -> Bool {
        let calm: Int64 = min(Self.calmSeconds, recommender.windowSeconds)
        let recent: [UsageHistory.Sample] = recommender.history.since(now - calm).memory
        if resource == .memory, Double(size) < Double(recent.percentile(1)) * Self.memoryMargin {
            obstacles.append("the service uses too much memory to lower its limit to the maximum")
            return false
        }
        let afterDeploy: Int64 = room.setByUser.contains(resource) ? recommender.windowSeconds : calm
        return room.hasAllMetrics && recent.seconds >= calm / 2 && now - recommender.resizedAt >= calm
            && now - recommender.deployedAt >= afterDeploy
    }

    /// A quota counts the reservation, or else the limit.
    private static func largestWithinQuota(_ resource: SizedResource, _ resources: Resources, _ room: Room) -> Int64? {
        guard let free = room.quotaPerTask[resource].map({ max(0, $0) }) else { return nil }
        guard let size = resource.size(in: resources) else { return free }
        let counted: Int64 = resource.reservation(in: resources) ?? size
        let more: Double = min(Double(free) * Double(size) / Double(counted), Double(resource.validRange.upperBound))
        return max(size, (size + Int64(more)) / resource.step * resource.step)
    }
}
