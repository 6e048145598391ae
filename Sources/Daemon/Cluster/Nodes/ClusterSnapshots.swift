// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Model
package import Replication
package import Store

/// Snapshots of the whole state.
package struct ClusterSnapshots: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// Of this node, newest first.
    package func snapshots() async throws -> ItemList<SnapshotView> {
        let all: [(SnapshotView.Kind, SnapshotStore)] = [
            (.log, backend.core.snapshots.store), (.scheduled, backend.core.snapshots.scheduled),
            (.manual, backend.core.snapshots.manual),
        ]
        let views = all.flatMap { kind, store in store.snapshots.map { SnapshotView($0, kind, in: store) } }
        return ItemList(
            items: views.sorted { ($0.index, $0.createdAt) > ($1.index, $1.createdAt) },
            index: backend.appliedIndex)
    }

    /// Everything the cluster is, as this node has it, made while it is read.
    package func backup() async throws -> BackupStream {
        let worker = backend.core.snapshots
        let reader = try await worker.run { try worker.fresh() }
        return BackupStream(reader: reader, worker: worker, node: backend.identity.name)
    }

    /// Takes one of the state as it is now; running writes are not held up.
    package func takeSnapshot() async throws -> SnapshotView {
        let worker = backend.core.snapshots
        return try await worker.run {
            SnapshotView(try worker.takeManual(), .manual, in: worker.manual)
        }
    }
}

extension SnapshotView {
    init(_ manifest: SnapshotManifest, _ kind: Kind, in store: SnapshotStore) {
        self.init(
            name: manifest.name, index: manifest.position.index, term: manifest.position.term,
            bytes: Int64(clamping: manifest.bytes), createdAt: manifest.createdAt,
            sha256: Hexadecimal.text(manifest.sha256),
            path: store.file(of: manifest), kind: kind)
    }
}

/// A backup that is being read. Its snapshot is kept until this value is released.
package struct BackupStream: Sendable {
    package let reader: SnapshotReader
    package let worker: SnapshotWorker
    package let node: String
}
