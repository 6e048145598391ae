// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
package import ClusterAdmin
internal import DaemonSupport
internal import Findings
internal import Model
internal import Orchestrator
internal import Replication
internal import Store
internal import WebRouting

/// The findings of the whole cluster, for `hivemind doctor`.
package struct ClusterCheckup: Sendable {
    private let backend: NodeBackend
    private let diagnoses: Diagnoses
    private let node: NodeStatus

    package init(_ backend: NodeBackend, diagnoses: Diagnoses, status: NodeStatus) {
        self.backend = backend
        self.diagnoses = diagnoses
        node = status
    }

    /// - Parameter namespace: whose apps are examined; nil for all.
    /// - Parameter visibleNamespace: the only namespace that the caller may read; nil for all.
    package func checkup(namespace: String?, visibleNamespace: String?) async throws -> FindingReport {
        let now: Timestamp = Clock.now()
        async let network: [Finding] = visibleNamespace == nil ? networkFindings() : []
        async let work: [Finding] = storedWorkFindings(in: namespace)
        let (apps, schedules): ([ObjectKey], [AlertCauses.Question]) = try await backend.state.read { view in
            let open: [Alert] = try view.alerts().filter { $0.endedAt == nil }.map(\.alert)
            let routes: [WebRouteRow] = try view.webRoutes(namespace: namespace)
            let apps: [ObjectKey] = CheckupPlan.order(
                try AppPicture.all(view, namespace: namespace),
                alerted: Set(
                    open.filter { $0.kind == "app" }.map { ObjectKey(namespace: $0.namespace, name: $0.name) }),
                routed: Set(routes.map { ObjectKey(namespace: $0.namespace, name: $0.spec.app) }))
            let failed: [Alert] = try AlertPlan.ofScheduledWork(view, now: now).filter {
                $0.namespace == namespace ?? $0.namespace
            }
            return (apps, try failed.compactMap { try AlertCauses.Question($0, view) })
        }
        var scope = FindingScope(
            apps: schedules.compactMap(\.app) + apps, namespace: namespace, visibleNamespace: visibleNamespace)
        scope.wholeCluster = true
        var report: FindingReport = try await diagnoses.findings(in: scope)
        let own: [Finding] = report.findings.filter {
            $0.object.namespace ?? namespace == namespace ?? $0.object.namespace
        }
        let others: [Finding] = try await conditions(besides: own, visibleIn: visibleNamespace) + network + work
        report.findings = CheckupPlan.listed(own, schedules: schedules, others: others)
        return report
    }

    /// The conditions that `hivemind status` reports for this node.
    private func conditions(besides found: [Finding], visibleIn namespace: String?) async throws -> [Finding] {
        let status: StatusView = try await node.status(visibleIn: namespace)
        let faults = try await node.trafficFaults(visibleIn: namespace)
        var known: [Reason] = (status.obstacles ?? []) + faults.routes + faults.ports
        if let text: String = status.loopbackCondition {
            known.append(Reason(.waiting, text, hint: StatusView.loopbackHint))
        }
        let ports: [String] = found.contains { $0.reason.code == .portInUse } ? faults.ports.map(\.message) : []
        let hasLeaderFinding: Bool = found.contains { ["no_leader", "quorum_lost"].contains($0.code) }
        return status.conditions.compactMap { (text: String) -> Finding? in
            guard !ports.contains(text) else { return nil }
            if text == status.leaderCondition {
                return hasLeaderFinding
                    ? nil : Finding("no_leader", .cluster, text, fix: "start the nodes that are down")
            }
            if status.runtime.isReady, status.runtime.conditions.contains(text) {
                // Finding `node_limit`: the machine lacks a feature.
                return Finding("node_limit", .node(status.node), text, severity: .note)
            }
            let reason: Reason =
                known.first { $0.message == text }
                ?? Reason(.waiting, text, hint: "run `journalctl -u hivemind` on that node for details")
            // Finding `node_condition`: another condition of the node's status.
            return Finding(reason, .node(status.node), code: "node_condition")
        }
    }

    /// Sends test traffic on every node, and between all nodes.
    private func networkFindings() async throws -> [Finding] {
        let view: NetworkDoctorView = try await Networks(backend).diagnoseNetwork()
        // A node that does not answer has a finding of its own, which explains the paths to it.
        let silent: Set<String> = Set(view.silent.map(\.node))
        let down: Set<String> = Set(
            try await backend.nodeRows().filter { $0.liveness != .ready }.map(\.name))
        // Finding `network_broken`, `overlay_path`: test traffic fails on a node, or between two.
        let own: [Finding] = (view.nodes ?? []).flatMap { node in
            node.findings.map { Finding($0, .node(node.node), code: "network_broken") }
        }
        return own
            + view.paths.filter { $0.finding != .healthy && !(silent.contains($0.to) && down.contains($0.to)) }.map {
                Finding(
                    $0.reason ?? Reason(.networkFailed, $0.finding.rawValue), .node($0.from), code: "overlay_path",
                    about: "`\($0.from)` to `\($0.to)`", affects: [.node($0.to)])
            }
    }

    private func storedWorkFindings(in namespace: String?) async throws -> [Finding] {
        try await GrantReports(backend).grantViews(namespace: namespace).items.filter { $0.state == .unlimited }
            .compactMap { work in
                work.reason.map {
                    // Finding `full_permissions`: stored work of an earlier version runs with full permissions.
                    Finding(
                        $0, Finding.Object(work.kind, namespace: work.namespace, name: work.name),
                        code: "full_permissions", severity: .note)
                }
            }
    }
}
