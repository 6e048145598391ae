// SPDX-License-Identifier: Apache-2.0
internal import Logging
internal import Model
internal import Orchestrator
internal import ServiceLifecycle
internal import Store

/// Looks for what people should know: the leader for the whole cluster, each node for its own disk.
struct AlertWatcher: Service {
    static let interval = Duration.seconds(5)

    let node: NodeID
    let core: CoreOwner
    let state: StateMachine
    let disk: NodeDisk
    /// Nil in a cluster that is a list of peers.
    var duties: LeaderDuties?
    let notifier: Notifier
    let log: Logger

    func run() async throws {
        await cancelWhenGracefulShutdown {
            var plan = AlertPlan(), filling = DiskFilling()
            while true {
                do { try await Task.sleep(for: Self.interval) } catch { return }
                do { try await look(&plan, &filling) } catch {
                    log.debug("alerts are not looked for now", metadata: ["error": "\(error)"])
                }
            }
        }
    }

    private func look(_ plan: inout AlertPlan, _ filling: inout DiskFilling) async throws {
        let now = Clock.now()
        let (level, name, known, off) = try await state.read { view in
            (try view.meta().level, try view.node(node)?.name, try view.alerts(), try view.alertRulesOff())
        }
        guard level >= .level5, let name else { return }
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
            plan = AlertPlan()
            return
        }
        let (seen, nodes) = try await state.read { (try AlertPlan.found($0, now: now), try $0.nodes()) }
        var found = seen
        if let clocks = duties?.clocks { found += clocks.alerts(nodes, leader: node, known: known) }
        found += try await notifier.alerts(known: known, now: now)
        found.removeAll { off.contains($0.rule) }
        if let change = plan.next(found, known: known, nodes: nodes, now: now) { try await propose(change) }
        if let change = try await notifier.tellOfAlerts(now: now) { try await propose(change) }
    }

    private func propose(_ change: ChangeAlerts) async throws {
        try await core.propose(.changeAlerts(change), deadline: .seconds(5))
    }
}
