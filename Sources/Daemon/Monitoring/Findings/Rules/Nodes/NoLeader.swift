// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports a cluster that cannot make changes.
enum NoLeader {
    /// An election usually ends within this time.
    private static let electionMilliseconds: Int64 = 1_000
    static let recovery: FixAction = FixAction(.clusterRecover, options: [("dry-run", "")])

    static func find(_ facts: Facts) throws -> [Finding] {
        guard let alone: Int64 = facts.observed.leaderlessMilliseconds, alone >= electionMilliseconds else { return [] }
        let message: String =
            "no leader for \(alone / 1_000) s: nothing can be started, moved or changed until a majority of the voters "
            + "responds"
        let check: String = "run `hivemind cluster status` to see which nodes are unreachable"
        let fix: Hint = "\(check); if they are permanently lost, run: \(recovery)"
        return [Finding("no_leader", .cluster, message, fix: fix)]
    }
}
