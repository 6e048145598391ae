// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Control
internal import DaemonSupport
package import Findings
internal import HTTPAPI
internal import Logging
package import Model
internal import Orchestrator
internal import Programs
internal import Replication
internal import Store
internal import Synchronization

/// Collects the observations of one question, and runs the rules on them.
package struct Diagnoses: Sendable {
    /// Besides the nodes that have a task to inspect.
    private static let otherNodesMax: Int = 64
    /// A node that is down gets an empty question, only to learn whether it is back.
    private static let downNodeDeadline: Duration = .milliseconds(300)
    /// Each makes other nodes read logs, mount images and list connections.
    private static let examinations: FairSlots = FairSlots(of: "diagnoses", slots: 64, perShare: 2)

    /// Features need the diagnoses for their own parts, so they register afterwards.
    private final class Registered: Sendable {
        let features: Mutex<[FindingFeature]> = Mutex([])
        let subjects: Mutex<[WhySubject.Source]> = Mutex([])
    }

    private let backend: NodeBackend
    private let webRoutes: WebRoutes
    private let registered: Registered = Registered()

    package init(_ backend: NodeBackend, webRoutes: WebRoutes) {
        self.backend = backend
        self.webRoutes = webRoutes
    }

    /// - Parameter subjects: list the objects of features for `hivemind why`.
    package func register(_ features: [FindingFeature], subjects: [WhySubject.Source]) {
        registered.features.withLock { $0 += features }
        registered.subjects.withLock { $0 += subjects }
    }

    var subjects: [WhySubject.Source] { registered.subjects.withLock { $0 } }

    /// Asks the nodes, runs all rules, and returns what the caller may see.
    package func findings(in scope: FindingScope) async throws -> FindingReport { try await examine(scope).report }

    /// - Parameter namespace: nil for the findings of the nodes.
    package func findings(forAlertsOf apps: [ObjectKey], in namespace: String?) async throws -> [Finding] {
        try await findings(in: FindingScope(apps: apps, visibleNamespace: namespace)).findings
    }

    func examine(_ given: FindingScope) async throws -> (report: FindingReport, states: [Finding.Object: [String]]) {
        let slot = try await CPUShare.takeSlot(of: Self.examinations)
        defer { slot?.release() }
        let (plan, nodes): (ObservationPlan, [NodeRow]) = try await backend.state.read { view in
            let nodes: [NodeRow] = try view.nodes()
            let apps: [AppPicture] =
                try given.apps?.compactMap { try AppPicture(view, $0, nodes: nodes) }
                ?? AppPicture.all(view, namespace: given.namespace)
            return (try ObservationPlan(apps, first: given.task, visibleNamespace: given.visibleNamespace, view), nodes)
        }
        var widened: FindingScope = given
        widened.apps = given.apps.map { $0 + Set(plan.apps.map(\.app.key)).subtracting($0).sorted() }
        let scope: FindingScope = widened
        async let features: FindingFeature.Report = featureReports(scope)
        async let failures: [ControllerFailure] = backend.controllers.failures(
            in: scope.visibleNamespace, asking: backend.calls)
        var (observed, unchecked): (Observations, [String]) = await ask(nodes, plan, scope)
        observed.controllerFailures = try await failures
        observed.routes = try await webRoutes.webRoutes(checksPorts: false) { view in
            try view.webRoutes(namespace: scope.namespace).filter { route in
                route.spec.goals.contains { scope.covers(ObjectKey(namespace: route.namespace, name: $0.app)) }
            }
        }.items
        if backend.core.status.isLeader { observed.placements = backend.core.placements }
        for app in plan.apps { observed.rollouts[app.app.key] = app.rollout.map { Views.rollout($0, app) } }
        let others: FindingFeature.Report = await features
        let rules: [FindingRule] = FindingRules.all + [ResizeFailures.find, pausedWork]
        let findings: [Finding] = try await backend.state.read { [observed] view in
            let facts = try Facts(
                state: view, apps: plan.apps, observed: observed, visibleNamespace: scope.visibleNamespace,
                now: Clock.now())
            return try FindingRules.evaluate(rules, facts, adding: others.findings)
        }
        if plan.skipped > 0 { unchecked.append("the containers of \(plural(plan.skipped, "app")): there are too many") }
        // A support bundle holds the check of the whole cluster, and must have no log lines.
        if !scope.wholeCluster, findings.allSatisfy({ $0.log.isEmpty }) {
            unchecked += observed.repeatedErrors(plan, now: Clock.now())
        }
        let report = FindingReport(
            findings: FindingMerge.visible(findings, in: scope.visibleNamespace), checked: observed.checked(plan),
            unchecked: unchecked + observed.unchecked(plan) + others.unchecked)
        return (report, others.states)
    }

    private func pausedWork(_ facts: Facts) throws -> [Finding] {
        try backend.grants.pausedWork(of: facts.services.map(\.service), in: facts.state)
    }

    private func ask(_ nodes: [NodeRow], _ plan: ObservationPlan, _ scope: FindingScope) async -> (
        Observations, [String]
    ) {
        var observed = Observations()
        (observed.asker, observed.leaderlessMilliseconds) = (backend.identity.id, backend.leaderlessMilliseconds)
        let needed: Set<NodeID> = Set(
            (plan.inspected + plan.callees).map(\.node) + [backend.identity.id, scope.node ?? backend.identity.id])
        // Any node may publish a port or run a caller. Without a leader, the voters show whether a quorum is left.
        let asksAll: Bool = scope.wholeCluster || !plan.apps.isEmpty || observed.leaderlessMilliseconds != nil
        let others: [NodeRow] = nodes.filter { asksAll && !needed.contains($0.id) }
            .sorted { $0.role == .voter && $1.role != .voter }
        let asked: [NodeRow] = nodes.filter { needed.contains($0.id) } + others.prefix(Self.otherNodesMax)
        var gaps: [String: [String]] = [:]
        await withTaskGroup(of: (NodeRow, Result<NodeObservation, any Error>).self) { group in
            for node in asked {
                let isDown: Bool = node.liveness == .down && node.id != backend.identity.id
                let call = ObservationCall.observe(
                    isDown ? ObservationRequest(tasks: [], callees: [], apps: []) : plan.request(for: node.id))
                let deadline: Duration = isDown ? Self.downNodeDeadline : ObservationCall.deadline
                group.addTask {
                    do {
                        return (node, .success(try await backend.calls.ask(call, ofAny: node, deadline: deadline)))
                    } catch {
                        return (node, .failure(error))
                    }
                }
            }
            for await (node, answer) in group {
                switch answer {
                case .success(let seen): observed.nodes[node.id] = seen
                case .failure(let error as PeerError) where error.code != .busy && error.code != .tooLarge:
                    observed.silent.insert(node.id)
                    gaps["no answer", default: []].append(node.name)
                case .failure(let error):
                    gaps["no usable answer", default: []].append(node.name)
                    backend.log.warning(
                        "cannot inspect a node", metadata: ["node": "\(node.name)", "error": "\(error)"])
                }
            }
        }
        var unchecked: [String] = gaps.sorted(on: \.key).map { why, names in
            let listed: String = names.sorted().prefix(8).quotedList
            return "node \(listed)\(names.count > 8 ? " and \(names.count - 8) more" : "") (\(why))"
        }
        if others.count > Self.otherNodesMax {
            unchecked.append(plural(others.count - Self.otherNodesMax, "other node"))
        }
        return (observed, unchecked)
    }

    private func featureReports(_ scope: FindingScope) async -> FindingFeature.Report {
        let features: [FindingFeature] = registered.features.withLock { $0 }
        let reports: [Int: FindingFeature.Report] = await withTaskGroup(of: (Int, FindingFeature.Report).self) {
            group in
            for (place, feature) in features.enumerated() {
                group.addTask {
                    var failed = FindingFeature.Report()
                    let outcome = await result(within: ObservationCall.deadline) {
                        () -> Result<FindingFeature.Report, any Error> in
                        do { return .success(try await feature.report(scope, backend)) } catch {
                            return .failure(error)
                        }
                    }
                    do {
                        if let report = try outcome?.get() { return (place, report) }
                        failed.unchecked = ["\(feature.name) (no answer)"]
                    } catch {
                        // The error may name an object of another namespace.
                        failed.unchecked = [
                            feature.name + (scope.visibleNamespace == nil ? " (\(failureText(error)))" : "")
                        ]
                    }
                    return (place, failed)
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        var all = FindingFeature.Report()
        for report in features.indices.compactMap({ reports[$0] }) {
            all.findings += report.findings
            all.unchecked += report.unchecked
            all.states.merge(report.states, uniquingKeysWith: +)
        }
        return all
    }
}
