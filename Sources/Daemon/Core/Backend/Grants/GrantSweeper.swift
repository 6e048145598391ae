// SPDX-License-Identifier: Apache-2.0
package import Control
internal import DaemonSupport
internal import Model
package import Replication
package import Store

/// Deletes the grants of a namespace that no work uses, and that no rollback or retry could use.
package struct GrantSweeper: Controller {
    package static let name: String = "grants"
    /// A grant is written before its work, so a new one is not in use yet.
    private static let ageMinMilliseconds: Int64 = 600_000
    /// A backup that is still running can save its target again.
    private static let targetAgeMinMilliseconds: Int64 = 7 * 86_400_000

    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package func allKeys(in state: StateView) throws -> [String] {
        Array(Set(try state.keys(StoredGrant.records).map(\.object.namespace)))
    }

    /// The periodic listing is soon enough.
    package func keys(for touched: Touched, in state: StateView) -> [String] { [] }

    package func subject(of namespace: String) -> ControllerSubject { .namespace(namespace) }

    package func reconcile(_ namespace: String, _: inout Void, as leader: Authority) async throws -> NextRun {
        let unused = try await backend.state.read { try Self.unused(in: $0, namespace: namespace, now: Clock.now()) }
        guard !unused.isEmpty else { return .done }
        try await backend.write(.records(Array(unused.prefix(1000))))
        return .after(.zero)
    }

    static func unused(in view: StateView, namespace: String, now: Timestamp) throws -> [ChangeRecords.Item] {
        var old = try view.list(StoredGrant.records, in: namespace).byKey
            .filter {
                now - $0.value.updatedAt >= (TargetChoice.isKey($0.key) ? targetAgeMinMilliseconds : ageMinMilliseconds)
            }
        guard !old.isEmpty else { return [] }
        for row in try view.backupPlaces(namespace: namespace) {
            if let access = row.bucket { old[TargetChoice.key(row.volume, row.place, access)] = nil }
        }
        for work in try CoreWork.all(in: view, namespace: namespace) { old[try work.grantKey(in: view)] = nil }
        for app in try view.apps() where app.key.namespace == namespace && !old.isEmpty {
            try view.forEachRelease(of: app.key) { release in
                for service in release.services + release.inForce {
                    for work in CoreWork.all(of: service, in: app.key) { old[work.ownKey] = nil }
                }
            }
        }
        for job in old.isEmpty ? [] : try view.jobs(namespace: namespace) {
            for key in JobAuthor.keys(of: job) { old[key] = nil }
        }
        return old.values.map(\.deletion)
    }
}
