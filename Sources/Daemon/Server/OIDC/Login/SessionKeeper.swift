// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
internal import Logging
internal import Model
internal import OIDCPlan
internal import Raft
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Prunes ended sessions and expired replay records while this node is the leader.
package struct SessionKeeper: Service {
    private let backend: NodeBackend

    /// Also makes the node answer requests for the client secret from other nodes.
    package init(backend: NodeBackend) {
        self.backend = backend
        ClientSecretCall.register(with: backend.calls)
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            while true {
                do { try await Task.sleep(for: .seconds(30)) } catch { return }
                do { try await self.prune() } catch {
                    self.backend.log.debug("cannot prune sessions", metadata: ["error": "\(failureText(error))"])
                }
            }
        }
    }

    private func prune() async throws {
        while backend.core.consensus.status.isReady {
            let change: ChangeRecords? = try await backend.state.read {
                try SessionLedger($0, now: Clock.now()).pruning
            }
            guard let change else { return }
            try await backend.core.propose(.changeRecords(change), as: .duty("login sessions"), deadline: .seconds(10))
        }
    }
}
