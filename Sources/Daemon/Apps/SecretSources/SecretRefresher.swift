// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Control
internal import DaemonSupport
internal import Logging
package import Model
package import Replication
package import Store

/// Refreshes linked secrets on their schedules. The key is a secret.
package struct SecretRefresher: Controller {
    package struct Memory: Sendable {
        /// A refresh that finds the same value writes nothing, so the record does not have this time.
        var refreshedAt: Timestamp?
    }

    package static let name: String = "secret_sources"

    private let backend: NodeBackend

    /// Also makes the node answer requests for a refresh from other nodes.
    package init(backend: NodeBackend) {
        self.backend = backend
        backend.grants.register(SecretLinkGrants())
        backend.calls.register(SecretSourceCall.self) { call, _ in
            switch call {
            case .refreshSecret(let key):
                return SecretSourceCall.Answer(isChanged: try await SecretLinks(backend: backend).refresh(key))
            }
        }
    }

    package var limits: WorkLimits { WorkLimits(deadline: .seconds(180), backoff: .seconds(5) ... .seconds(60)) }

    package func allKeys(in state: StateView) throws -> [ObjectKey] { try state.keys(SecretSourceView.records) }

    package func keys(for touched: Touched, in state: StateView) -> [ObjectKey] {
        touched.keys(SecretSourceView.records)
    }

    package func subject(of key: ObjectKey) -> ControllerSubject { ControllerSubject(kind: "secret", key) }
    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_ key: ObjectKey, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard let before = try await link(key) else { return .done }
        let wait = RefreshPlan.wait(for: before, refreshedAt: memory.refreshedAt, now: Clock.now())
        if wait > 0 { return .after(.milliseconds(wait)) }
        do { _ = try await SecretLinks(backend: backend).refresh(key) } catch {
            guard let after = try await link(key) else { return .done }
            // An error in the record is shown by `secret info`, and raises an alert.
            guard after.source.error != nil else { throw error }
            backend.log.debug(
                "a secret was not refreshed", metadata: ["secret": "\(key)", "error": "\(failureText(error))"])
        }
        memory.refreshedAt = Clock.now()
        // The next run takes the pause from the record, which may have changed.
        return .after(.zero)
    }

    package static func alerts(_ state: StateMachine, now: Timestamp) async throws -> [Alert] {
        let records = try await state.read { try $0.list(SecretSourceView.records) }
        return RefreshPlan.alerts(records.map(RefreshPlan.Link.init), now: now)
    }

    private func link(_ key: ObjectKey) async throws -> RefreshPlan.Link? {
        try await backend.state.read { try $0.get(SecretSourceView.records, key) }.map(RefreshPlan.Link.init)
    }
}

extension RefreshPlan.Link {
    fileprivate init(_ record: StoredRecord<ObjectKey, SecretSourceView>) {
        self.init(key: record.key, source: record.value, writtenAt: record.updatedAt)
    }
}
