// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import BaseText
package import Control
internal import DaemonSupport
internal import FeatureAPI
internal import FleetProtocol
package import HTTPAPI
internal import Logging
package import Model
internal import NodeMetrics
internal import Raft
package import Replication
package import Store
internal import Synchronization
package import Telemetry

/// Runs the link to the fleet hub while this node leads. Nothing else in the cluster waits for the hub.
package final class LinkController: Controller {
    private struct Running: Sendable {
        var key: String
        var view = FleetView(.connecting)
        var isHealthy: Bool = false
        /// Monotonic milliseconds.
        var silentSince: Int64 = Clock.monotonic()
    }

    package static let name: String = "fleet_link"
    private static let alertMilliseconds: Int64 = 300_000

    private let backend: NodeBackend
    private let history: MetricHistory
    private let api: LocalAPI
    private let metrics: APIMetrics
    private let running = Mutex<Running?>(nil)
    /// The connection with which `fleet connect` has registered, until its session starts.
    private let registered = Mutex<HubConnection?>(nil)
    private let durations = DurationHistogram(
        "hivemind_fleet_request", of: "calls to the fleet hub", bounds: [0.01, 0.05, 0.25, 1, 5, 30],
        labels: HubConnection.Call.allCases.flatMap { call in
            ["success", "failure"].map { "call=\"\(call.rawValue)\",result=\"\($0)\"" }
        })

    package init(backend: NodeBackend, history: MetricHistory, routes: RouteTable, metrics: APIMetrics) {
        self.backend = backend
        self.history = history
        self.metrics = metrics
        api = LocalAPI(routes: routes, node: backend, metrics: metrics, logger: backend.log)
    }

    package func register() {
        backend.grants.register(HubGrants())
        backend.calls.register(FleetCall.self) { [self] call, _ in try await answer(call) }
        metrics.include { [weak self] in self?.prometheusText ?? "" }
    }

    /// A run lasts as long as its link, and `fleet connect` waits for the next one.
    package var limits: WorkLimits { WorkLimits(deadline: nil, pause: .zero) }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.version(StoredLink.record, NoKey()) == nil ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        touched.keys(StoredLink.record).map { _ in WholeCluster() }
    }

    package func reconcile(_: WholeCluster, _: inout Void, as leader: Authority) async throws -> NextRun {
        guard let record = try await StoredLink.read(backend) else {
            running.withLock { $0 = nil }
            return .done
        }
        do { try await runSession(record, as: leader) } catch {
            try Task.checkCancellation()
            // `fleet status` and `doctor` show this as the error of the link.
            note(Problem(.internal, "cannot run the link: \(failureText(error))"), isHealthy: false, hub: nil)
            return .after(.seconds(2))
        }
        return .after(.zero)
    }

    package func termEnded() async { running.withLock { $0 = nil } }

    /// The alert `fleet_silent`. A new leader keeps it until the link works.
    package func alerts(known: [AlertRow], now: Timestamp) async throws -> [Alert] {
        guard let link = try await StoredLink.read(backend)?.value else { return [] }
        let state: Running? = running.withLock { $0?.key == link.key ? $0 : nil }
        if state?.isHealthy == true { return [] }
        let alert = Alert(
            rule: AlertRule.fleetSilent.rawValue, kind: "fleet", name: link.name,
            message: "the cluster has not reached its fleet hub for five minutes; apps are not affected",
            hint: "hivemind fleet status")
        let isLasting: Bool = known.contains { $0.alert.id == alert.id && $0.endedAt == nil }
        let silence: Int64 = state.map { Clock.monotonic() - $0.silentSince } ?? 0
        return isLasting || silence >= Self.alertMilliseconds ? [alert] : []
    }

    /// Returns when the link is replaced or deleted.
    private func runSession(_ record: StoredRecord<NoKey, StoredLink>, as leader: Authority) async throws {
        let link = record.value
        running.withLock { if $0?.key != link.key { $0 = Running(key: link.key) } }
        guard let clusterKey = try await backend.calls.clusterKey(), let sealed = record.sealed else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        let known: HubConnection? = registered.withLock { hub in
            defer { hub = nil }
            return hub?.link.key == link.key ? hub : nil
        }
        let hub: HubConnection =
            try known ?? HubConnection(link, token: Secret(try clusterKey.open(sealed)), durations: durations)
        let session = LinkSession(
            backend: backend, history: history, api: api, hub: hub, clusterKey: clusterKey, leader: leader)
        try await session.run(isRegistered: known != nil) { plan in
            note(plan.failure?.problem, isHealthy: plan.isHealthy, hub: hub)
        }
        try Task.checkCancellation()
        if try await StoredLink.read(backend)?.value.url != link.url { await signOff(hub) }
    }

    /// Without this, the hub shows the cluster as connected until it has missed three heartbeats.
    private func signOff(_ hub: HubConnection) async {
        backend.log.info("disconnected from the fleet hub", metadata: ["url": "\(hub.link.url)"])
        do { try await hub.heartbeat(.disconnected, metadata: nil, seconds: 2) } catch {
            backend.log.debug("cannot notify the fleet hub of the disconnection", metadata: ["error": "\(error)"])
        }
    }

    private func note(_ problem: Problem?, isHealthy: Bool, hub: HubConnection?) {
        var view = FleetView(problem != nil ? .error : isHealthy ? .connected : .connecting)
        (view.node, view.error, view.hint) = (backend.identity.name, problem?.detail, problem?.hint)
        (view.lastContactAt, view.latencyMilliseconds) = (hub?.lastContactAt, hub?.latencyMilliseconds)
        let before: FleetView.State? = running.withLock { [view] running in
            let before: FleetView.State? = running?.view.state
            if running?.isHealthy == true { running?.silentSince = Clock.monotonic() }
            running?.view = view
            running?.isHealthy = isHealthy
            return before
        }
        guard let before, before != view.state else { return }
        if let problem {
            backend.log.warning("the link to the fleet hub failed; retrying", metadata: ["error": "\(problem.detail)"])
        } else if isHealthy {
            backend.log.info("connected to the fleet hub", metadata: ["url": "\(hub?.link.url ?? "")"])
        }
    }

    private func answer(_ call: FleetCall) async throws -> FleetCall.Answer {
        switch call {
        case .fleetLinkState(let key):
            return FleetCall.Answer(view: running.withLock { $0?.key == key ? $0?.view : nil })
        case .registerWithHub(let link, let token):
            let hub = HubConnection(link, token: token, durations: durations)
            let status = StatusReader(backend: backend, history: history, namespace: link.namespace)
            do {
                try await hub.register(metadata: try await status.metadata(nil), seconds: HubConnection.connectSeconds)
            } catch let failure as FleetPlan.Failure { throw failure.problem }
            registered.withLock { $0 = hub }
            return FleetCall.Answer(agentId: hub.agentId)
        }
    }

    /// Empty unless this node runs the link.
    private var prometheusText: String {
        guard let isHealthy = running.withLock({ $0?.isHealthy }) else { return "" }
        return """
            # HELP hivemind_fleet_connected 1 if the fleet hub accepts heartbeats and offers commands.
            # TYPE hivemind_fleet_connected gauge
            hivemind_fleet_connected \(isHealthy ? 1 : 0)

            """
                + durations.text(counter: "hivemind_fleet_requests_total")
                .replacingBytes("_duration_seconds", with: "_seconds")
    }
}
