// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
package import DockerHTTP
internal import FoundationEssentials
internal import Logging
internal import Model
internal import Store

/// The containers of the cluster, derived from this node's state. It keeps the result until the state changes, and publishes
/// the differences as events.
package actor ContainerCatalog {
    package nonisolated let backend: NodeBackend
    package nonisolated let events: EventLog = EventLog()
    package nonisolated let images: ImageConfigs
    private var latest: ContainerSnapshot?
    private var reading: Task<Void, any Error>?

    package init(backend: NodeBackend) {
        self.backend = backend
        images = ImageConfigs(backend: backend)
    }

    /// Includes every change that this node had applied at the time of the call.
    package func snapshot() async throws -> ContainerSnapshot {
        let index: UInt64 = backend.appliedIndex
        while true {
            if let latest, latest.index >= index { return latest }
            let work: Task<Void, any Error> = reading ?? Task { try await read() }
            reading = work
            try await work.value
        }
    }

    /// The container that the request's path names, or `name`.
    package nonisolated func find(_ request: DockerRequest, name: String? = nil) async throws -> DockerContainer {
        try await snapshot().find(name ?? request.name, for: request)
    }

    /// Waits until the condition holds. The container is nil once it was removed.
    package nonisolated func wait(for id: String, until holds: (DockerContainer?) -> Bool) async throws {
        while case let current = try await snapshot(), !holds(current[id]) {
            try Task.checkCancellation()
            try await backend.waitForIndex(beyond: current.index, limit: .seconds(1))
        }
    }

    /// Follows the state until the task is cancelled, so that events appear without requests.
    package nonisolated func follow() async {
        while !Task.isCancelled {
            do {
                let start: ContinuousClock.Instant = .now
                let index: UInt64 = try await snapshot().index
                // In a large and busy cluster, this takes at most a fifth of one CPU.
                try await Task.sleep(for: min((ContinuousClock.now - start) * 4, .seconds(1)))
                try await backend.waitForIndex(beyond: index, limit: .seconds(30))
            } catch {
                guard !Task.isCancelled else { return }
                backend.log.warning("cannot read the containers for Docker events", metadata: ["error": "\(error)"])
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    private func read() async throws {
        defer { reading = nil }
        let index: UInt64 = backend.appliedIndex
        let previous: UInt64 = latest?.index ?? index
        let next: ContainerSnapshot = try await backend.state.read { view in
            let exits: [ContainerExit] = try view.records(ContainerExit.kind, after: previous).map {
                try JSON.decodeExact(ContainerExit.self, from: Data($0.value.utf8))
            }
            let tasks: TaskContainers = try TaskContainers(view)
            return ContainerSnapshot(
                index: max(index, try view.meta().appliedIndex), containers: tasks.containers(),
                volumes: try DockerVolume.all(in: view),
                exitCodes: tasks.rows.reduce(into: [:]) { $0[$1.id] = $1.status.exitCode }, exits: exits)
        }
        if let latest { events.publish(DockerEvent.between(latest, next)) }
        latest = next
    }
}
