// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// The share of new connections that the canary of one service gets, however few replicas there are. Pure.
///
/// Rules pick a slot of a list, so an endpoint gets more by standing there more than once.
public struct CanaryWeight: Sendable {
    /// Each is an element of the rules on every node. It is enough for 1 %.
    static let slotsMax = 100

    /// 1...99
    let percent: Int
    /// How many are to have the release.
    let replicas: Int
    /// Of the release before; all others count as the canary, also one that is being mended.
    let formerGeneration: Int

    /// Of the services whose canary is a percentage, by app and name. Reads nothing where all tasks are up to date.
    static func all(
        _ services: [ServiceRow], _ tasks: [TaskRow], _ state: StateView
    ) throws -> [ObjectKey: [String: CanaryWeight]] {
        var generations: [ObjectKey: [String: Int]] = [:]
        for service in services { generations[service.app, default: [:]][service.name] = service.generation }
        var mixed: Set<ObjectKey> = []
        for task in tasks where task.goal == .run {
            guard let generation = generations[task.app]?[task.service] else { continue }
            if generation != task.generation { mixed.insert(task.app) }
        }
        var found: [ObjectKey: [String: CanaryWeight]] = [:]
        for key in mixed {
            guard let canary = try state.rolloutGuide(of: key)?.canary, case .percent(let percent) = canary else {
                continue
            }
            guard let picture = try AppPicture(state, key), let running = picture.rollout else { continue }
            // Shares do not depend on the time.
            let rollout = Rollout(picture: picture, now: running.startedAt)
            for service in picture.services {
                guard let share = rollout.share(of: service) else { continue }
                found[key, default: [:]][service.name] = CanaryWeight(
                    percent: percent, replicas: canary.count(of: service.replicas),
                    formerGeneration: share.former.generation)
            }
        }
        return found
    }

    /// `endpoints` in the order of their turns; as they are where equal turns come near enough.
    /// - Parameter tasks: of the service.
    func slots(_ endpoints: [IPv4Address], of tasks: [TaskRow]) -> [IPv4Address] {
        var former: Set<IPv4Address> = []
        for task in tasks where task.goal == .run && task.generation == formerGeneration { former.insert(task.address) }
        let old: [IPv4Address] = endpoints.filter { former.contains($0) }
        let new: [IPv4Address] = endpoints.filter { !former.contains($0) }
        guard !old.isEmpty, !new.isEmpty else { return endpoints }
        // The first of several must not bear what is meant for all of them.
        if new.count < replicas, new.count * 100 < percent * endpoints.count { return endpoints }
        let counts = slotCounts(new: new.count, old: old.count)
        let total: Int = counts.new + counts.old
        guard total > endpoints.count else { return endpoints }
        // Spread evenly, so that a few connections in a row have the share, too.
        var slots: [IPv4Address] = []
        var given: Int = 0
        for slot in 0..<total {
            if (slot + 1) * counts.new / total > given {
                slots.append(new[given % new.count])
                given += 1
            } else {
                slots.append(old[(slot - given) % old.count])
            }
        }
        return slots
    }

    /// Slots of each release, as many for each of its endpoints: the fewest that miss the smaller of both shares by a twentieth
    /// at most, or else those that come nearest.
    private func slotCounts(new: Int, old: Int) -> (new: Int, old: Int) {
        let tolerance: Double = Double(min(percent, 100 - percent)) / 20
        var best: (new: Int, old: Int) = (new, old)
        var least: Double = Double.infinity
        for total in stride(from: new + old, through: Self.slotsMax, by: 1) {
            for own in stride(from: new, through: total - old, by: new) where (total - own) % old == 0 {
                let share: Double = Double(own * 100) / Double(total)
                let miss: Double = abs(share - Double(percent))
                if miss <= tolerance { return (own, total - own) }
                if miss < least {
                    best = (own, total - own)
                    least = miss
                }
            }
        }
        return best
    }
}
