// SPDX-License-Identifier: Apache-2.0
public import Model
public import Raft
public import Store

/// When a cluster goes on to the next feature level. Pure.
public enum LevelPlan {
    /// The highest level every node knows, once all of them answer: one that is away may come back with the program it
    /// had before.
    /// - Parameter silent: members of the log the leader does not hear from.
    /// - Returns: nil while the level stays.
    public static func next(_ meta: MetaRow, _ nodes: [NodeRow], silent: Set<MemberID> = []) -> FeatureLevel? {
        FeatureLevel.allCases.reversed().first { level in
            guard level > meta.level else { return false }
            let gap = gap(to: level, meta, nodes, silent: silent)
            return gap.behind.isEmpty && gap.away.isEmpty
        }
    }

    /// Who keeps the cluster from `level`.
    public static func gap(
        to level: FeatureLevel, _ meta: MetaRow, _ nodes: [NodeRow], silent: Set<MemberID> = []
    ) -> LevelGap {
        let behind = level.oldNodes(among: nodes, meta.configuration.membership)
        let old = Set(behind.map(\.name))
        let away = nodes.filter { !old.contains($0.name) && ($0.liveness != .ready || silent.contains($0.member)) }
        return LevelGap(level, since: meta.level, behind, away: away.map(\.name).sorted())
    }
}
