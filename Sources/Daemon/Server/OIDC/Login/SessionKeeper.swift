// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Control
internal import DaemonSupport
internal import Model
internal import OIDCPlan
internal import Raft
package import Replication
package import Store

/// Prunes ended sessions and expired replay records.
package struct SessionKeeper: Controller {
    package static let name: String = "oidc_sessions"
    private static let interval: Duration = Period.seconds(30)

    private let backend: NodeBackend

    /// Also makes the node answer requests for the client secret from other nodes.
    package init(backend: NodeBackend) {
        self.backend = backend
        ClientSecretCall.register(with: backend.calls)
    }

    package var limits: WorkLimits { WorkLimits(pause: Self.interval, backoff: Self.interval...Self.interval) }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try SessionLedger.hasRecords(in: state) ? [WholeCluster()] : []
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        touched.keys(TokenSession.records).isEmpty ? [] : [WholeCluster()]
    }

    package func reconcile(_: WholeCluster, _: inout Void, as leader: Authority) async throws -> NextRun {
        while let change = try await backend.state.read({ try SessionLedger($0, now: Clock.now()).pruning }) {
            try await backend.core.propose(.changeRecords(change), as: leader, deadline: .seconds(10))
        }
        return try await backend.state.read { try SessionLedger.hasRecords(in: $0) } ? .after(Self.interval) : .done
    }
}
