// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Logs
package import Model
internal import Orchestrator
internal import Store

/// What tasks print, on whichever node they run.
package struct AppLogs: Sendable {
    private let backend: NodeBackend
    private let clusterLogs: ClusterLogs

    package init(_ backend: NodeBackend, local: LocalLogs) {
        self.backend = backend
        clusterLogs = ClusterLogs(own: backend.identity.id, state: backend.state, local: local, calls: backend.calls)
    }

    /// - Throws: `notFound` for an unknown app, service or task before the first line.
    package func read(_ key: ObjectKey, _ filter: LogFilter) async throws -> LogLines {
        guard let picture = try await backend.state.read({ try AppPicture($0, key) }) else {
            throw Apps.unknownApp(key)
        }
        if let service = filter.service {
            guard picture.services.contains(where: { $0.name == service || $0.spec.containerNames.contains(service) })
            else {
                throw Problem(.notFound, "app `\(key)` has no service `\(service)`")
            }
        }
        if let wanted = filter.task {
            guard
                picture.tasks.contains(where: { task in
                    ([task.service] + task.spec.containerNames).contains { filter.matches(task: task.id, service: $0) }
                })
            else {
                throw Problem(
                    .notFound, "app `\(key)` has no task `\(wanted)`",
                    hint: "run `hivemind ps \(key.argument) --all` to list the tasks")
            }
        }
        return try await clusterLogs.read(LogSelection(key, filter, isJob: picture.job != nil))
    }

    /// - Throws: `notFound` for a target that does not exist, before the first line.
    package func read(_ selection: LogSelection) async throws -> LogLines {
        if let address = selection.requests?.address { try await requireRoute(address, namespace: selection.namespace) }
        let unknown = try await backend.state.read { view in
            try selection.targets.first { try !$0.isThere(in: view, namespace: selection.namespace) }
        }
        if let unknown {
            throw Problem(
                .notFound, "no app, service or task named `\(unknown)`",
                hint: "run `hivemind ps --all` to list the tasks")
        }
        return try await clusterLogs.read(selection)
    }

    /// Whoever asks about a domain that nobody serves has most often misspelt it.
    private func requireRoute(_ address: WebAddress, namespace: String?) async throws {
        let domains = Set(try await backend.state.read { try $0.webRoutes(namespace: namespace) }.map(\.address.domain))
        let above = "*." + (address.domain.split(separator: ".", maxSplits: 1).last ?? "")
        guard !domains.contains(address.domain), !domains.contains(above) else { return }
        throw Problem(.notFound, "no route `\(address)`", hint: "run `hivemind route ls` to list the routes")
    }
}
