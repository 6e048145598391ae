// SPDX-License-Identifier: Apache-2.0
/// Gives a replica a new node. One replica moves at a time.
package enum Relocation: Hashable, Sendable {
    /// Its volume is copied.
    case move(Int)
    /// Its volume is out of reach, so it starts empty and copies the primary.
    case replace(Int)

    private static let downMillisecondsMax: Int64 = 600_000

    /// The step to take if a node without a replica is available.
    package init?(_ plan: RolePlan) {
        guard !plan.members.contains(where: \.replica.isMoving) else { return nil }
        let wanted: [RolePlan.Member] = plan.members.filter { !$0.replica.isSurplus }
        // Replicas that may hold the only copy of a commit stay.
        let free: [RolePlan.Member] = plan.primary == nil ? [] : wanted.filter { $0.number != plan.state.holder }
        let lost: RolePlan.Member? =
            wanted.first { $0.replica.nodeState == .removed }
            ?? free.first {
                $0.replica.nodeState == .down && $0.number != plan.state.standby
                    && $0.idleMilliseconds > Self.downMillisecondsMax
            }
        if let lost {
            self = .replace(lost.number)
            return
        }
        let misplaced: RolePlan.Member? = free.last { member in
            let isCrowded: Bool = wanted.count { $0.replica.node == member.replica.node } > 1
            return member.replica.nodeState == .drained || isCrowded && wanted.allSatisfy(\.isServing)
        }
        guard let misplaced else { return nil }
        self = .move(misplaced.number)
    }
}
