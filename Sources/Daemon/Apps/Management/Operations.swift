// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import ClusterMembership
internal import DaemonSupport
internal import Findings
internal import HTTPAPI
package import Model
package import NodeAgent
internal import Orchestrator
internal import Replication
internal import Store
internal import Synchronization
package import WebRouting

/// Asks a node whether a release is in effect there.
package enum ReleaseCall: NodeCall {
    /// Whether its names, balancing rules and web proxy follow the state up to this index.
    case servesState(UInt64)

    package struct Answer: Codable, Sendable {
        var isServing: Bool
    }

    package static func register(with backend: NodeBackend, publisher: Publisher, web: WebObstacles) {
        backend.calls.register(Self.self) { call, _ in
            switch call {
            case .servesState(let index):
                // Most nodes need a few milliseconds, and the client's next poll would take longer.
                let end: ContinuousClock.Instant = .now + .milliseconds(500)
                while min(publisher.indexInForce, web.index) < index {
                    guard ContinuousClock.now < end else { return Answer(isServing: false) }
                    try await Task.sleep(for: .milliseconds(max(10, backend.core.consensus.size.pauseMilliseconds / 2)))
                }
                return Answer(isServing: true)
            }
        }
    }

    /// The name of a ready node whose names, balancing rules or web proxy do not have the last change of these apps.
    package static func nodeBehind(_ apps: [ObjectKey], _ backend: NodeBackend) async throws -> String? {
        let (nodes, index): ([NodeRow], UInt64) = try await backend.state.read {
            (try $0.nodes().filter { $0.liveness == .ready }, try apps.map($0.lastChange).max() ?? 0)
        }
        let answers = await backend.calls.answers(to: ReleaseCall.servesState(index), of: nodes, deadline: .seconds(2))
        return answers.first { (try? $0.answer.get())?.isServing != true }?.node.name
    }
}

/// Decides whether a node can still serve the previous release. Pure.
struct NodeProgress: Hashable, Sendable {
    enum Reply: Sendable { case current, behind, silent }

    static let waitMilliseconds: Int64 = 90_000
    /// A node that also misses its heartbeats may be gone, and must not delay every deploy for long.
    static let suspectWaitMilliseconds: Int64 = 30_000

    var name: String
    var liveness: NodeRow.Liveness
    var reply: Reply
    /// It runs a replaced task that takes requests. Connections that clients keep alive reach that task until it ends.
    var hasOldTasks: Bool

    /// - Parameter elapsed: milliseconds since the rollout ended.
    static func status(of nodes: [NodeProgress], elapsed: Int64) -> ReleaseStatus {
        var status: ReleaseStatus = ReleaseStatus()
        for node in nodes {
            let isSuspect: Bool = node.reply == .silent && node.liveness != .ready
            let mayWait: Bool =
                node.liveness != .down && elapsed < (isSuspect ? suspectWaitMilliseconds : waitMilliseconds)
            let hint: String = "run `hivemind why node \(node.name)`"
            let name: String = "node `\(node.name)`"
            switch node.reply {
            case .current where !node.hasOldTasks: continue
            case .silent where node.liveness == .down && !node.hasOldTasks: continue
            case .current where mayWait: status.waitsFor = "the previous release's tasks on \(name) to stop"
            case .behind where mayWait, .silent where mayWait: status.waitsFor = "\(name) to serve the release"
            case .current:
                status.warnings.append(
                    Reason(.waiting, "tasks of the previous release on \(name) are still closing their connections"))
            case .silent:
                status.warnings.append(
                    Reason(.waiting, "\(name) is not responding and may still serve the previous release", hint: hint))
            case .behind:
                status.failures.append(
                    Reason(.deadlineExceeded, "\(name) still serves the previous release", hint: hint))
            }
        }
        return status
    }
}

/// The operation of a deploy. It runs until the whole release is in effect, which is later than the end of its rollout.
package final class Operations: Sendable {
    private static let indexesMax: Int = 256
    /// Nodes are not asked about an older rollout.
    private static let nodeCheckMilliseconds: Int64 = 600_000
    /// How long a deploy waits for an app that is ready to open the port of a route.
    private static let listenMilliseconds: Int64 = 10_000

    private let backend: NodeBackend
    private let webRoutes: WebRoutes
    private let diagnoses: Diagnoses
    /// How long the tasks of a new release must stay healthy, as configured on this node.
    private let minHealthy: Duration
    /// By the index of an app's last change.
    private let serving = Mutex<[UInt64: Set<NodeID>]>([:])

    package init(_ backend: NodeBackend, webRoutes: WebRoutes, diagnoses: Diagnoses, minHealthy: Duration) {
        self.backend = backend
        self.webRoutes = webRoutes
        self.diagnoses = diagnoses
        self.minHealthy = minHealthy
    }

    package func operation(_ id: String) async throws -> OperationView {
        let minHealthy = Int64(minHealthy / .milliseconds(1))
        let found = try await backend.state.read { state -> (view: OperationView, current: RolloutRow?)? in
            guard let rollout = try state.rollout(id: id), var picture = try AppPicture(state, rollout.app) else {
                return nil
            }
            var view = OperationView(
                id: id, kind: "deploy", app: rollout.app.name, namespace: rollout.app.namespace,
                rollout: Views.rollout(rollout, picture))
            guard rollout.id == picture.rollout?.id, !picture.app.deleting else { return (view, nil) }
            picture.minHealthyMilliseconds = minHealthy
            view.watchRemainingMs = Rollout.remainingWatch(picture, now: Clock.now())
            let urls: [String] = try Self.routes(of: rollout, state).map { $0.spec.url(of: $0.address) }
            if !urls.isEmpty { view.urls = urls }
            return (view, rollout)
        }
        guard var view = found?.view else {
            throw Problem(
                .notFound, "no operation `\(id)`", hint: "only the last 10 deploys of an app are kept as operations")
        }
        guard let rollout = found?.current, rollout.state == .succeeded || rollout.state == .rolledBack else {
            return view
        }
        var parts = try await backend.releaseChecks.statuses(of: rollout.app)
        parts.append(try await nodeStatus(after: rollout))
        if parts.allSatisfy({ $0.waitsFor == nil }) { parts.insert(try await routeStatus(after: rollout), at: 0) }
        if let open = parts.compactMap(\.waitsFor).first {
            (view.rollout.state, view.rollout.endedAt) = (.running, nil)
            view.rollout.waitsFor = Reason(.waiting, "waiting for \(open)")
            return view
        }
        let (failures, warnings): ([Reason], [Reason]) = (parts.flatMap(\.failures), parts.flatMap(\.warnings))
        view.failures = failures.nilIfEmpty
        view.warnings = warnings.nilIfEmpty
        view.notes = parts.flatMap(\.notes)
        return view
    }

    /// The app's declared routes, and those that were written since the rollout began.
    private static func routes(of rollout: RolloutRow, _ view: StateView) throws -> [WebRouteRow] {
        let declared: [WebAddress: WebRouteSpec] = try view.declaredRoutes(of: rollout.app)
        return try view.webRoutes(to: rollout.app).filter {
            declared[$0.address] != nil || $0.version > rollout.deployIndex ?? .max
        }
    }

    /// A node never returns to an older state. Polls therefore ask only the other nodes, and an operation that has
    /// ended does not run again when a node fails afterwards.
    /// - Returns: all nodes that have confirmed the index.
    @discardableResult
    func confirm(_ index: UInt64, by nodes: [NodeID] = []) -> Set<NodeID> {
        serving.withLock { all in
            if all[index] == nil, all.count >= Self.indexesMax, let oldest = all.keys.min() { all[oldest] = nil }
            all[index, default: []].formUnion(nodes)
            return all[index] ?? []
        }
    }

    private func nodeStatus(after rollout: RolloutRow) async throws -> ReleaseStatus {
        let elapsed: Int64 = Clock.now() - (rollout.endedAt ?? rollout.startedAt)
        guard elapsed < Self.nodeCheckMilliseconds else { return ReleaseStatus() }
        let app: ObjectKey = rollout.app
        let (nodes, index, homes): ([NodeRow], UInt64, Set<NodeID>) = try await backend.state.read { view in
            let present: [ServiceRow] = try view.services(of: app).filter { !$0.removed }
            let isRouted: Bool = try !view.webRoutes(to: app).isEmpty
            let old: [TaskRow] = try view.tasks(app: app).filter { task in
                let isCurrent: Bool = present.contains { $0.name == task.service && $0.generation == task.generation }
                return task.goal == .stop && !task.status.state.isTerminal && !isCurrent
                    && (isRouted || !task.spec.ports.isEmpty)
            }
            return (try view.nodes(), try view.lastChange(of: app), Set(old.map(\.node)))
        }
        var replies: [NodeID: NodeProgress.Reply] = [:]
        for id in confirm(index) { replies[id] = .current }
        let open: [NodeRow] = nodes.filter {
            replies[$0.id] == nil && ($0.liveness != .down || $0.id == backend.identity.id)
        }
        if !open.isEmpty, let serving = await reportedNodes(serving: index, among: nodes.count) {
            for node in open where node.liveness == .ready { replies[node.id] = .behind }
            for id in serving { replies[id] = .current }
        } else {
            let call: ReleaseCall = .servesState(index)
            for case (let node, .success(let answer)) in await backend.calls.answers(
                to: call, of: open, deadline: .seconds(2))
            {
                replies[node.id] = answer.isServing ? .current : .behind
            }
        }
        confirm(index, by: replies.filter { $0.value == .current }.map(\.key))
        let progress: [NodeProgress] = nodes.map {
            NodeProgress(
                name: $0.name, liveness: $0.liveness, reply: replies[$0.id] ?? .silent,
                hasOldTasks: homes.contains($0.id))
        }
        return NodeProgress.status(of: progress, elapsed: elapsed)
    }

    /// A large cluster asks the leader, so that a deploy does not call every node. A small one saves the wait for reports.
    /// - Returns: nil if the nodes must be asked.
    private func reportedNodes(serving index: UInt64, among count: Int) async -> [NodeID]? {
        guard ClusterSize(nodes: count).isLarge, let level = try? await backend.state.read({ try $0.meta().level }),
            level >= .level9
        else { return nil }
        return try? await backend.duties().ask(.nodesServing(index), deadline: .seconds(2)).nodes
    }

    private func routeStatus(after rollout: RolloutRow) async throws -> ReleaseStatus {
        let app: ObjectKey = rollout.app
        let own: @Sendable (StateView) throws -> [WebRouteRow] = { try Self.routes(of: rollout, $0) }
        var status: ReleaseStatus = try await backend.state.read { view in
            var status: ReleaseStatus = ReleaseStatus()
            for address in try view.ownedRoutes(of: app, onlyPending: true) {
                let problem: Problem? = try view.refusal(ofRouting: address, to: app)
                status.failures.append(
                    Reason(
                        .networkFailed,
                        "route `\(address)` could not be written: \(problem?.detail ?? "a limit on routes is reached")",
                        advice: problem?.advice ?? "delete a route, then deploy again"))
            }
            let routes: [WebRouteRow] = try own(view)
            guard !routes.isEmpty else { return status }
            func declared(_ row: WebRouteRow) -> DeclaredRoute {
                DeclaredRoute(address: row.address.description, spec: row.spec)
            }
            let all: [WebRouteRow] = try view.webRoutes(namespace: app.namespace)
            status.warnings = RouteWarnings.all(of: routes.map(declared), among: all.map(declared))
                .map { Reason(.waiting, $0) }
            status.notes = all.filter { $0.app == app && !routes.contains($0) }.prefix(10).map {
                "note: `\($0.address)` also routes to app `\(app.name)`; to delete that route: hivemind route rm "
                    + "\($0.address)\(app.namespaceFlag)"
            }
            return status
        }
        let views: [WebRouteView] = try await webRoutes.webRoutes(checksPorts: false, own).items
        status.notes = views.map { "\($0.url) routes to \($0.spec.targetText)" } + status.notes
        if let warning = views.compactMap(\.certificateWarning).first {
            status.notes.insert("note: \(warning.message); \(warning.hint ?? "")", at: views.count)
        }
        let names: ShortNames = try await ShortNames(for: views.map(\.address), in: app.namespace, backend)
        status.notes += views.compactMap { names.note(on: $0.address) }.prefix(3).map { "note: \($0)" }
        for route in views where route.state == .failing {
            guard let reason = route.reason else { continue }
            status.warnings.append(
                Reason(reason.code, "route `\(route.address)`: \(reason.message)", advice: reason.advice))
        }
        // This check is cheap, so a release whose routes answer is not inspected.
        let closed: [ServicePort: String] = try await webRoutes.closedPorts { try $0.webRoutes(to: app) }.filter {
            $0.key.app == app
        }
        guard let first = closed.min(by: { $0.key.port < $1.key.port }) else { return status }
        let found: [Finding] = try await diagnoses.findings(
            in: FindingScope(apps: [app], visibleNamespace: app.namespace)
        )
        .findings.filter { $0.code == "route_port_unreachable" && $0.concerns(.app(app)) }
        let elapsed: Int64 = Clock.now() - (rollout.endedAt ?? rollout.startedAt)
        if rollout.state == .succeeded, elapsed < Self.listenMilliseconds, found.allSatisfy(\.guess) {
            status.waitsFor = "service `\(first.key.service)` to listen on port \(first.key.port)"
        }
        status.warnings += found.map { (finding: Finding) -> Reason in
            let effect: String = "; requests get status 503" + (finding.guess ? " until it opens the port" : "")
            return Reason(.networkFailed, "\(finding.subject): \(finding.message)\(effect)", advice: finding.advice)
        }
        if found.isEmpty {
            status.notes.append(
                "note: the route to service `\(first.key.service)` does not answer yet: \(first.value); if that stays "
                    + "so, run: hivemind why \(app.argument)")
        }
        return status
    }
}
