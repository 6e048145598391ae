// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
internal import Logging
package import Model
internal import Replication
internal import ServiceLifecycle
package import Store
internal import Synchronization

/// Refreshes linked secrets on their schedules while this node is the leader.
package final class SecretRefresher: Service {
    private let backend: NodeBackend
    private let plan = Mutex(RefreshPlan())

    /// Also makes the node answer requests for a refresh from other nodes.
    package init(backend: NodeBackend) {
        self.backend = backend
        backend.calls.register(SecretSourceCall.self) { call, _ in
            switch call {
            case .refreshSecret(let key):
                return SecretSourceCall.Answer(isChanged: try await SecretLinks(backend: backend).refresh(key))
            }
        }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                var pause: Duration = .seconds(1)
                while true {
                    do { try await Task.sleep(for: pause) } catch { return }
                    let links: [RefreshPlan.Link] = await self.ownLinks()
                    pause = .seconds(links.isEmpty ? 5 : 1)
                    let keys: [ObjectKey] = self.plan.withLock { $0.start(links, now: Clock.now()) }
                    for key in keys { group.addTask { await self.refresh(key) } }
                }
            }
        }
    }

    package static func alerts(_ state: StateMachine, now: Timestamp) async throws -> [Alert] {
        RefreshPlan.alerts(try await links(state), now: now)
    }

    private func refresh(_ key: ObjectKey) async {
        do { _ = try await SecretLinks(backend: backend).refresh(key) } catch {
            // The secret's record has the error, and its first occurrence was logged as a warning.
            backend.log.debug(
                "a secret was not refreshed", metadata: ["secret": "\(key)", "error": "\(failureText(error))"])
        }
        plan.withLock { $0.end(key, now: Clock.now()) }
    }

    /// Empty on a node that does not lead.
    private func ownLinks() async -> [RefreshPlan.Link] {
        guard backend.core.consensus.status.isReady else { return [] }
        do { return try await Self.links(backend.state) } catch {
            backend.log.warning("cannot read the sources of secrets", metadata: ["error": "\(failureText(error))"])
            return []
        }
    }

    private static func links(_ state: StateMachine) async throws -> [RefreshPlan.Link] {
        try await state.read { try $0.list(SecretSourceView.records) }.map {
            RefreshPlan.Link(key: $0.key, source: $0.value, writtenAt: $0.updatedAt)
        }
    }
}
