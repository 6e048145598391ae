// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Control
internal import DaemonSupport
package import HTTPAPI
internal import Logging
package import Model
package import ModelWeights
package import Replication
package import Store

/// Periodically fetches the most downloaded models if an admin has configured a hub.
package struct HubSync: Controller {
    package static let name: String = "hub_sync"
    private static let interval: Duration = .seconds(2)
    private static let retryMilliseconds: Int64 = 600_000

    /// The last attempt of this node, and the version of the settings that it used.
    package typealias Attempt = (version: UInt64, at: Timestamp)

    private let backend: NodeBackend
    private let refresher: HubRefresher

    package init(backend: NodeBackend, refresher: HubRefresher, metrics: APIMetrics) {
        self.backend = backend
        self.refresher = refresher
        refresher.export(to: metrics)
    }

    package var limits: WorkLimits { WorkLimits(deadline: .seconds(600)) }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.version(HubSettings.record, NoKey()) == nil ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        touched.keys(HubSettings.record).map { _ in WholeCluster() }
    }

    package func makeMemory() -> Attempt? { nil }

    package func reconcile(_: WholeCluster, _ attempt: inout Attempt?, as leader: Authority) async throws -> NextRun {
        guard let stored = try await ModelHubs(backend).storedHub(), let period = stored.value.syncMilliseconds else {
            return .done
        }
        try await syncIfDue(stored, every: period, &attempt)
        return .after(Self.interval)
    }

    private func syncIfDue(_ stored: StoredHub, every period: Int64, _ attempt: inout Attempt?) async throws {
        let now: Timestamp = Clock.now()
        if let attempt, attempt.version == stored.version, now - attempt.at < min(period, Self.retryMilliseconds) {
            return
        }
        let syncedAt: Timestamp? = try await backend.state.read {
            try $0.get(HubTopModels.record)?.updatedAt
        }
        if let syncedAt, now - syncedAt < period { return }
        attempt = (stored.version, now)
        guard let reason = try await refresher.syncHub(stored.value.endpoint).failure else { return }
        backend.log.warning("cannot sync the model hub", metadata: ["error": "\(reason.message)"])
    }
}
