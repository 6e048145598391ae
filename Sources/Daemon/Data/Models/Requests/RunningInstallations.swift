// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Logs
internal import Model
internal import Store

/// Caches the progress of installations for all clients that follow it. A node needs only one.
package struct RunningInstallations: Sendable {
    private let backend: NodeBackend
    private let board: ProgressBoard<[JobView]> = ProgressBoard(empty: [], interval: .milliseconds(500))

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// Those under way, as jobs, as far as their nodes have said.
    package func runningInstallations() async throws -> [JobView] {
        let (keys, index) = try await backend.state.read { view -> (Set<ObjectKey>, UInt64) in
            let busy = try view.weightsVolumes().filter { !$0.phase.isOver }
            return (
                Set(busy.map { $0.key.sibling($0.weights) }), try view.meta().appliedIndex
            )
        }
        guard !keys.isEmpty else { return [] }
        let seen: [JobView] = await board.current(log: backend.log) { [backend] (_: [JobView]) in
            let rows = try await backend.state.read { view in try keys.sorted().compactMap { try view.weights($0) } }
            return try await InstalledModels(backend).weightsViews(rows).map { Installations.job($0, index: index) }
        }
        // One may have ended since.
        return seen.filter { $0.state == .running && keys.contains(ObjectKey(namespace: $0.namespace, name: $0.name)) }
    }
}
