// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Raft
internal import Store

/// A majority of the voters does not respond. The state cannot record that, so live answers win over it.
enum Quorum {
    static func find(_ facts: Facts) throws -> [Finding] {
        let membership = try facts.state.meta().configuration.membership
        return findings(
            voters: facts.nodes.filter { membership.isVoter($0.member) }, facts.observed,
            off: try facts.state.alertRulesOff(), showsNodes: facts.visibleNamespace == nil)
    }

    static func findings(voters: [NodeRow], _ observed: Observations, off: Set<String>, showsNodes: Bool) -> [Finding] {
        let away: [NodeRow] = voters.filter {
            observed.silent.contains($0.id) || $0.liveness != .ready && observed.nodes[$0.id] == nil
        }.filter { $0.id != observed.asker }
        let (responding, majority): (Int, Int) = (voters.count - away.count, voters.count / 2 + 1)
        let names: String = away.map { "`\($0.name)`" }.joined(separator: ", ")
        let evidence: [String] = showsNodes ? ["not responding: \(names)"] : []
        if let alone: Int64 = observed.leaderlessMilliseconds {
            guard responding < majority else { return [] }
            let message: String =
                "no leader for \(alone / 1_000) s: only \(responding) of \(voters.count) voters "
                + "\(responding == 1 ? "responds" : "respond") to this node, so the quorum is lost and nothing can be "
                + "started, moved or changed"
            return [
                Finding(
                    "quorum_lost", .cluster, message, evidence: evidence,
                    fix: showsNodes
                        ? "start the nodes that are down; if they are permanently lost, run `\(NoLeader.recovery)`"
                        : "ask an admin to start the nodes that are down",
                    replaces: ["no_leader"])
            ]
        }
        // One slow answer is no failure, so this needs a voter that the leader misses too.
        guard responding == majority, away.contains(where: { $0.liveness != .ready }), showsNodes
        else { return [] }
        let alert: Alert = AlertPlan.quorumAtRisk(responding: responding, of: voters.count)
        var finding: Finding = FeatureAlerts.finding(alert, off: off)
        finding.evidence = evidence
        finding.causedBy = away.first { $0.liveness != .ready }.map { NodeDown.reference($0.name) }
        return [finding]
    }
}
