// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Control
internal import Model
internal import ModelWeights
package import Replication
package import Store

/// Records when installed models were last used.
package struct WeightsUseRecorder: Controller {
    package static let name: String = "weights_use"

    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try WeightsUse.changes(in: state).isEmpty ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [WholeCluster] {
        let hasModels = touched.changes.contains { if case .changeWeights = $0 { true } else { false } }
        // The record of the last model must go with it.
        let isConcerned: Bool = hasModels || !touched.volumes.isEmpty || !touched.apps.isEmpty
        guard isConcerned else { return [] }
        return try hasModels || WeightsUse.isTracked(in: state) ? [WholeCluster()] : []
    }

    package func reconcile(_: WholeCluster, _: inout Void, as leader: Authority) async throws -> NextRun {
        let items = try await backend.state.read { try WeightsUse.changes(in: $0) }
        if !items.isEmpty {
            try await backend.core.propose(.records(items), as: leader, deadline: .seconds(5))
        }
        return .done
    }
}
