// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model
package import Store

/// What happened, and who did it.
extension NodeBackend {
    /// Newest first.
    package func timeline(_ filter: TimelineFilter) async throws -> ItemList<TimelineView> {
        try await list { state in
            try state.timeline(filter).map { row in
                TimelineView(
                    at: row.at, kind: row.kind, namespace: row.namespace.isEmpty ? nil : row.namespace, name: row.name,
                    app: row.app, actor: row.actor, what: row.what, detail: row.detail, times: row.times,
                    index: row.index)
            }
        }
    }

    /// Notes who did what; never waits.
    package func record(_ act: Act) { acts.record(act) }

    package func recordDurably(_ act: Act) async { await acts.recordDurably(act) }
}
