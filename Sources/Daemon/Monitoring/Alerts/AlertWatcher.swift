// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import ClusterMembership
package import Control
internal import DaemonSupport
internal import Findings
package import Model
internal import Orchestrator
package import Replication
package import Store
internal import Synchronization
internal import WebRouting

/// Evaluates the alert rules of the cluster and sends the notifications.
package struct AlertWatcher: Controller {
    package struct Memory: Sendable {
        var plan: AlertPlan = AlertPlan()
        var errors: RouteErrors = RouteErrors()
        var causes: AlertCauses = AlertCauses()
        var troubled: AlertPlan.TroubledApps = AlertPlan.TroubledApps()
        var hasWaited: Bool = false
    }

    /// The alerts of a feature that this module does not know. Only the leader calls it.
    package typealias Source = @Sendable (_ known: [AlertRow], _ now: Timestamp) async throws -> [Alert]

    /// The findings of these apps, as a caller sees them who may read only this namespace.
    package typealias Examine = @Sendable (_ apps: [ObjectKey], _ namespace: String?) async throws -> [Finding]

    /// Whether the alert is a normal part of work in progress, such as a restore.
    package typealias Exemption = @Sendable (Alert, StateView) throws -> Bool

    package static let name: String = "alerts"
    package static let interval: Duration = Period.seconds(5)

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    /// Nil in a cluster that is a list of peers.
    package var duties: LeaderDuties?
    package let notifier: Notifier
    let calls: NodeCalls
    let examine: Examine
    let sources: [Source]
    let isExempt: Exemption

    package init(
        node: NodeID, core: CoreOwner, state: StateMachine, duties: LeaderDuties? = nil,
        notifier: Notifier, calls: NodeCalls, examine: @escaping Examine, sources: [Source] = [],
        isExempt: @escaping Exemption = { _, _ in false }
    ) {
        self.node = node
        self.core = core
        self.state = state
        self.duties = duties
        self.notifier = notifier
        self.calls = calls
        self.examine = examine
        self.sources = sources
        self.isExempt = isExempt
    }

    package var limits: WorkLimits {
        WorkLimits(deadline: .seconds(600), pause: Self.interval, backoff: Self.interval ... .seconds(30))
    }

    package func allKeys(in state: StateView) -> [WholeCluster] { [WholeCluster()] }

    /// Alerts depend on how long a condition lasts, so only the timer runs them.
    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] { [] }

    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_: WholeCluster, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        // A new leader first needs the reports of the nodes.
        guard memory.hasWaited else {
            memory.hasWaited = true
            return .after(Self.interval)
        }
        return .after(Self.pause(after: try await look(&memory, as: leader)))
    }

    /// Reading thousands of services takes a second or more: a cluster in which nothing happens is not to be kept busy by that.
    package static func pause(after reading: Duration) -> Duration { min(max(interval, reading * 10), .seconds(30)) }

    /// Repeats the last result of a source that took long, so that it uses about a fiftieth of a core.
    package static func paced(_ source: @escaping Source) -> Source {
        let last = Mutex<(alerts: [Alert], until: ContinuousClock.Instant)>(([], .now))
        return { known, now in
            let begun = ContinuousClock.now
            if let alerts = last.withLock({ begun < $0.until ? $0.alerts : nil }) { return alerts }
            let alerts = try await source(known, now)
            let until = begun + min((ContinuousClock.now - begun) * 50, .seconds(120))
            last.withLock { $0 = (alerts, until) }
            return alerts
        }
    }

    /// - Returns: how long it took to read the whole cluster.
    private func look(_ memory: inout Memory, as leader: Authority) async throws -> Duration {
        let now = Clock.now()
        let begun = ContinuousClock.now
        let (known, off, seen, troubled, nodes, routes) = try await state.read { [last = memory.troubled] view in
            var troubled: AlertPlan.TroubledApps = last
            let seen: [Alert] = try AlertPlan.found(view, &troubled, now: now)
            let routes: [WebRouteRow]? = try view.webRoutes().isEmpty ? nil : RouteErrors.watchedRoutes(view)
            return (try view.alerts(), try view.alertRulesOff(), seen, troubled, try view.nodes(), routes)
        }
        memory.troubled = troubled
        let reading = ContinuousClock.now - begun
        var found = seen
        if let clocks = duties?.clocks {
            found += clocks.alerts(nodes, known: known)
        } else if Clock.skew() != 0, let own = nodes.first(where: { $0.id == node }) {
            found.append(Alert(clockOf: own.name, aheadBy: Clock.skew()))
        }
        found += try await failingRoutes(routes, nodes, &memory.errors, now: now)
        found += try await notifier.alerts(known: known, now: now)
        for source in sources { found += try await source(known, now) }
        found.removeAll { off.contains($0.rule) }
        if !found.isEmpty {
            found = try await state.read { [found] view in try found.filter { try !isExempt($0, view) } }
        }
        let (due, causes): ([Alert], AlertCauses) = (memory.plan.due(found, known: known, now: now), memory.causes)
        if !due.isEmpty {
            let questions = try await state.read { try causes.questions(about: due, $0, now: now) }
            memory.causes.record(await findings(for: questions), for: questions, now: now)
        }
        found = memory.causes.explain(found)
        let level: FeatureLevel = try await state.read { try $0.meta().level }
        if let change = memory.plan.next(found, known: known, nodes: nodes, level: level, now: now) {
            try await core.propose(.changeAlerts(change), as: leader, deadline: .seconds(5))
        }
        if let change = try await notifier.tellOfAlerts(now: now) { try await core.noteDeliveries(change) }
        return reading
    }

    /// Everyone in a namespace reads its alerts, so each namespace is examined with their rights.
    private func findings(for questions: [AlertCauses.Question]) async -> [Finding] {
        await withTaskGroup(of: [Finding].self) { [examine] group in
            for (namespace, own) in Dictionary(grouping: questions, by: \.object.namespace) {
                // An alert must go out, even without its cause.
                group.addTask { (try? await examine(Set(own.compactMap(\.app)).sorted(), namespace)) ?? [] }
            }
            return await group.reduce(into: []) { $0 += $1 }
        }
    }

    /// - Parameter watched: nil if the cluster has no routes at all.
    private func failingRoutes(
        _ watched: [WebRouteRow]?, _ nodes: [NodeRow], _ errors: inout RouteErrors, now: Timestamp
    ) async throws -> [Alert] {
        guard let routes = watched, !routes.isEmpty else {
            errors = RouteErrors()
            // Without routes the next counters start at zero, so the first errors of a new route count.
            if watched == nil {
                for node in nodes { errors.add([], from: node.id, now: now) }
            }
            return []
        }
        for (node, answer) in try await calls.askAll(WebCall.routeErrors, deadline: .seconds(1)) {
            if case .success(let told) = answer { errors.add(told.errors ?? [], from: node.id, now: now) }
        }
        return errors.alerts(routes, now: now)
    }
}
