// SPDX-License-Identifier: Apache-2.0
package import ClusterMembership
internal import DaemonSupport
package import Images
package import Logging
package import Model
internal import Orchestrator
package import Replication
internal import ServiceLifecycle
package import Store
internal import WebRouting

/// Looks for what people should know: the leader for the whole cluster, each node for its own disk.
package struct AlertWatcher: Service {
    /// The alerts of a feature that this module does not know. Only the leader calls it.
    package typealias Source = @Sendable (_ known: [AlertRow], _ now: Timestamp) async throws -> [Alert]

    package static let interval = Duration.seconds(5)

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    package let disk: NodeDisk
    /// Nil in a cluster that is a list of peers.
    package var duties: LeaderDuties?
    package let notifier: Notifier
    let calls: NodeCalls
    let sources: [Source]
    package let log: Logger

    package init(
        node: NodeID, core: CoreOwner, state: StateMachine, disk: NodeDisk, duties: LeaderDuties? = nil,
        notifier: Notifier, calls: NodeCalls, sources: [Source] = [], log: Logger
    ) {
        self.node = node
        self.core = core
        self.state = state
        self.disk = disk
        self.duties = duties
        self.notifier = notifier
        self.calls = calls
        self.sources = sources
        self.log = log
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var plan = AlertPlan(), filling = DiskFilling(), errors = RouteErrors()
            var reading = Duration.zero
            while true {
                do { try await Task.sleep(for: Self.pause(after: reading)) } catch { return }
                do { reading = try await look(&plan, &filling, &errors) } catch {
                    log.debug("cannot evaluate alert rules", metadata: ["error": "\(error)"])
                }
            }
        }
    }

    /// Reading thousands of services takes a second or more: a cluster in which nothing happens is not to be kept busy by that.
    package static func pause(after reading: Duration) -> Duration { min(max(interval, reading * 10), .seconds(30)) }

    /// - Returns: how long it took to read the whole cluster; zero for a node that does not lead.
    private func look(_ plan: inout AlertPlan, _ filling: inout DiskFilling, _ errors: inout RouteErrors) async throws
        -> Duration
    {
        let now = Clock.now()
        let (level, name, known, off) = try await state.read { view in
            (try view.meta().level, try view.node(node)?.name, try view.alerts(), try view.alertRulesOff())
        }
        guard level >= .level5, let name else { return .zero }
        if let room = disk.room, !off.contains(DiskFilling.rule) {
            let lasting = known.first {
                $0.alert.rule == DiskFilling.rule && $0.alert.name == name && $0.endedAt == nil
            }
            if let change = filling.next(room, node: name, known: lasting?.alert, now: now) {
                try await propose(change)
            }
        }
        guard core.consensus.status.isReady else {
            // Whoever leads next begins anew.
            (plan, errors) = (AlertPlan(), RouteErrors())
            return .zero
        }
        let begun = ContinuousClock.now
        let (seen, nodes) = try await state.read { (try AlertPlan.found($0, now: now), try $0.nodes()) }
        let reading = ContinuousClock.now - begun
        var found = seen
        if let clocks = duties?.clocks { found += clocks.alerts(nodes, leader: node, known: known) }
        found += try await failingRoutes(&errors, now: now)
        found += try await notifier.alerts(known: known, now: now)
        for source in sources { found += try await source(known, now) }
        found.removeAll { off.contains($0.rule) }
        if let change = plan.next(found, known: known, nodes: nodes, now: now) { try await propose(change) }
        if let change = try await notifier.tellOfAlerts(now: now) { try await propose(change) }
        return reading
    }

    private func failingRoutes(_ errors: inout RouteErrors, now: Timestamp) async throws -> [Alert] {
        let (routes, nodes) = try await state.read { (try RouteErrors.watchedRoutes($0), try $0.nodes()) }
        guard !routes.isEmpty else {
            errors = RouteErrors()
            // Without routes the next counters start at zero, so the first errors of a new route count.
            if try await state.read({ try $0.webRoutes() }).isEmpty {
                for node in nodes { errors.add([], from: node.id, now: now) }
            }
            return []
        }
        for (node, answer) in try await calls.askAll(WebCall.routeErrors, deadline: .seconds(1)) {
            if case .success(let told) = answer { errors.add(told.errors ?? [], from: node.id, now: now) }
        }
        return errors.alerts(routes, now: now)
    }

    private func propose(_ change: ChangeAlerts) async throws {
        try await core.propose(.changeAlerts(change), as: .duty("alerts"), deadline: .seconds(5))
    }
}
