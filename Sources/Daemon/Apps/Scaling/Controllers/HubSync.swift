// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import Logging
internal import Model
internal import ModelWeights
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Periodically fetches the most downloaded models on the leader, if an admin has configured a hub.
package struct HubSync: Service {
    private static let interval: Duration = .seconds(2)
    private static let retryMilliseconds: Int64 = 600_000

    /// The last attempt of this node, and the version of the settings that it used.
    private typealias Attempt = (version: UInt64, at: Timestamp)

    private let backend: NodeBackend

    package init(backend: NodeBackend, metrics: APIMetrics) {
        self.backend = backend
        metrics.include { [weak backend] in backend?.hubRefreshMetrics ?? "" }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var attempt: Attempt?
            while true {
                do { try await Task.sleep(for: Self.interval) } catch { return }
                guard backend.core.consensus.status.isReady else { continue }
                do { try await syncIfDue(&attempt) } catch {
                    backend.log.warning("cannot sync the model hub", metadata: ["error": "\(failureText(error))"])
                }
            }
        }
    }

    private func syncIfDue(_ attempt: inout Attempt?) async throws {
        guard let stored = try await backend.storedHub(), let period = stored.value.syncMilliseconds else { return }
        let now: Timestamp = Clock.now()
        if let attempt, attempt.version == stored.version, now - attempt.at < min(period, Self.retryMilliseconds) {
            return
        }
        let syncedAt: Timestamp? = try await backend.state.read {
            try $0.get(HubTopModels.record)?.updatedAt
        }
        if let syncedAt, now - syncedAt < period { return }
        attempt = (stored.version, now)
        guard let reason = try await backend.syncHub(stored.value.endpoint).failure else { return }
        backend.log.warning("cannot sync the model hub", metadata: ["error": "\(reason.message)"])
    }
}
